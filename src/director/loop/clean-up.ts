import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { DirectorConfiguration } from '#api';
import { formatCount, isLvsError, type Clock, type Logger } from '#base';
import { bgpFolder, BirdProcess } from '#bgp';
import type { IpvsOperation } from '#ipvs';
import { isOwnAddress, type ObservedAddress, type SysctlProfile, type VipBinding } from '#host-network';
import { hasOwnerFlag, ownerFlag } from '#plan';
import { acquireDirectorLock, compiledCodeFolder, savedTableFile } from '#restart';
import { drainedServersFile, drainedServersLock } from '#manifests';
import { peersFolder } from '#peers';
import { scriptMemoryFile } from '../scripts/script-memory.ts';
import { readSavedRouting, removeRouting, routingFile } from '../scripts/virtual-routing.ts';
import { LedgerStore, peekLedger, type Ledger } from '../state/ledger.ts';
import type { Host } from '../host/host.ts';
import { openHost } from '../host/open-host.ts';

export interface CleanUpOptions {
  readonly stateDirectory: string;
  readonly configuration: DirectorConfiguration;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly netlinkDebug?: ((line: string) => void) | undefined;
  readonly isDryRun: boolean;
  /** Leaves services and VIPs to another program. @default false */
  readonly keepsServing?: boolean;
  /** Gets one line for each step. */
  readonly report: (step: string) => void;
}

/** The files and folders of the state directory, besides the ledger. */
const stateDirectoryEntries = [
  'last-good.json',
  'status.json',
  savedTableFile,
  drainedServersFile,
  drainedServersLock,
  routingFile,
  scriptMemoryFile,
  'failover',
  bgpFolder,
  peersFolder,
  compiledCodeFolder,
];

/**
 * Removes everything that a director has created on this host, as identified by its marks in the kernel and its ledger.
 * VIPs go first, so that no client reaches a partly removed service. Services, iptables rules and the dummy device
 * follow, and sysctls and timeouts get back the values they had before the first director. Entries of other programs stay.
 * @returns true when everything is removed; otherwise the ledger is kept for a retry
 * @throws LvsError LVS_LEDGER_LOCKED while a director runs.
 */
export async function cleanUp(options: CleanUpOptions): Promise<boolean> {
  const lock = await acquireDirectorLock(options);
  try {
    return await cleanUpHoldingLock(options);
  } finally {
    await lock.release();
  }
}

/** Like `cleanUp`, for a caller that already holds the lock. */
export async function cleanUpHoldingLock(options: CleanUpOptions): Promise<boolean> {
  const { isDryRun, keepsServing = false, report } = options;
  const store = new LedgerStore(options.stateDirectory);
  const { ledger, damage } = isDryRun ? peekLedger(options.stateDirectory) : store.read();
  if (damage !== undefined) report(`Warning: ${damage}`);
  const host = openHost(options);
  try {
    host.observe({ isFull: true });
    const vips = findVips(host.state.addresses, ledger);
    const services = [...host.state.table].filter(([, { config }]) => hasOwnerFlag(config));
    for (const { vip, device } of vips)
      report(
        keepsServing
          ? `${describeAction(isDryRun, 'keep')} ${vip} on ${device}`
          : `${describeAction(isDryRun, 'release')} ${vip} from ${device}`,
      );
    for (const [key, service] of services) {
      report(
        `${describeAction(isDryRun, keepsServing ? 'keep' : 'delete')} ${key} with ${formatCount(service.realServers.size, 'real server')}`,
      );
    }
    for (const [path, value] of findSysctlsToRestore(host, ledger))
      report(`${describeAction(isDryRun, 'restore')} ${path.replaceAll('/', '.')} = ${value}`);
    for (const entry of readSavedRouting(options, false))
      report(`${describeAction(isDryRun, keepsServing ? 'keep' : 'delete')} ${entry}`);
    const bird = new BirdProcess(options.stateDirectory, options.clock, options.configuration.bird);
    const hasSessions = bird.configuration !== undefined;
    if (hasSessions)
      report(`${describeAction(isDryRun, keepsServing ? 'keep' : 'end')} the BGP sessions of BIRD`);
    report(
      `${describeAction(isDryRun, 'remove')} the iptables rules, the director's device, and the state file`,
    );
    if (isDryRun) return true;
    deleteSavedTable(options.stateDirectory);

    const failures: string[] = [];
    const noteFailure = (outcome: unknown): void => {
      if (isLvsError(outcome)) failures.push(outcome.message);
    };
    if (hasSessions && !keepsServing)
      await bird.stop().catch((error: unknown) => failures.push(String(error)));
    for (const ip of host.endFailover(options, keepsServing ? 'OtherProgram' : 'None'))
      report(`keep ${ip} on lo for a minute: start the program that adds it now`);
    // With no routers, this removes our nftables rules for the source port of BFD packets.
    if (!keepsServing) host.keepBfdPorts([]);
    if (!keepsServing) removeRouting(options);
    if (!keepsServing) host.releaseVips(vips).forEach(noteFailure);
    const operations = services.map(([, { key, config }]): IpvsOperation =>
      keepsServing
        ? {
            type: 'editVirtualService',
            service: key,
            config: { ...config, flags: (config.flags & ~ownerFlag) >>> 0 },
          }
        : { type: 'deleteVirtualService', service: key },
    );
    (await host.applyOperations(operations)).forEach(noteFailure);
    try {
      host.removePacketRulesAndDevice();
      if (!keepsServing) host.restoreTimeouts(ledger.timeoutsBefore);
    } catch (error) {
      if (!isLvsError(error)) throw error;
      noteFailure(error);
    }
    // Sysctls are restored last, because some disappear with our devices.
    host.writeSysctls(findSysctlsToRestore(host, ledger)).forEach(noteFailure);
    for (const failure of new Set(failures)) report(`Failed: ${failure}`);
    if (failures.length > 0) return false;
    store.remove();
    for (const name of stateDirectoryEntries)
      rmSync(join(options.stateDirectory, name), { recursive: true, force: true });
    report(
      keepsServing
        ? 'Done. The kernel keeps forwarding, without health checks.'
        : 'Done. Nothing of the director is left on this host.',
    );
    return true;
  } finally {
    host.close();
  }
}

/** Deletes the saved table. This comes first, so that nothing is restored if the host reboots during the cleanup. */
function deleteSavedTable(stateDirectory: string): void {
  try {
    rmSync(join(stateDirectory, savedTableFile), { force: true });
  } catch {
    // A read-only disk must not prevent the kernel cleanup. The removal is retried at the end.
  }
}

/** Returns the sysctls to restore, except those of an interface or module that no longer exists. */
function findSysctlsToRestore(host: Host, { sysctlsBefore }: Ledger): SysctlProfile {
  // Every host has this sysctl. If it is missing, `sysctlRoot` is wrong, and other missing ones prove nothing.
  const sentinelPath = 'net/ipv4/ip_forward';
  host.observeSysctls(new Map([[sentinelPath, ''], ...Object.entries(sysctlsBefore)]), true);
  const { sysctls } = host.state;
  const isMounted = sysctls.has(sentinelPath);
  return new Map(Object.entries(sysctlsBefore).filter(([path]) => sysctls.has(path) || !isMounted));
}

/**
 * Returns the VIPs that a director has bound: by their mark in the kernel, or by the ledger if the kernel keeps no
 * marks.
 */
function findVips(addresses: readonly ObservedAddress[], { vips }: Ledger): readonly VipBinding[] {
  const isListed = ({ ip, device }: ObservedAddress): boolean =>
    vips.some((binding) => binding.vip === ip && binding.device === device);
  return addresses
    .filter((address) => isOwnAddress(address, isListed(address)))
    .map(({ ip, device }) => ({ vip: ip, device, announce: false }));
}

function describeAction(isDryRun: boolean, verb: string): string {
  return isDryRun ? `would ${verb}` : verb;
}
