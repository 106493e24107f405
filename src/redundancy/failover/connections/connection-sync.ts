import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { compareIpAddresses, ipToBigInt, isLvsError, LvsError } from '#base';
import type { IpvsClient, SyncDaemon } from '#ipvs';
import { errno } from '#netlink';
import { repairSubjects } from '#plan';
import { readText, saveFile } from '#runtime';
import { immediateRepairGate, type RepairGate } from '../repair-gate.ts';
import type { VrrpInterface } from '../keepalived/keepalived-configuration.ts';

export type SyncDaemons = Pick<
  IpvsClient,
  'getTimeouts' | 'listSyncDaemons' | 'startSyncDaemon' | 'stopSyncDaemon'
>;

/** A director runs both sync daemons: it sends the connections of its own VIPs, and receives all others. */
const roles = ['master', 'backup'] as const;

/**
 * Manages the kernel's IPVS sync daemons, which keep running without a director process. keepalived could start them
 * only for a host that holds either all VIPs or none.
 */
export class ConnectionSync {
  readonly #daemons: SyncDaemons;
  readonly #repairGate: RepairGate;
  /** A marker file that tells the next process that the daemons are ours. It holds `#boundTo`. */
  readonly #markerFile: string;
  /**
   * The interface index and the address of the daemons' sockets. The kernel lists only the name, which a new interface
   * can have too. Empty if unknown.
   */
  #boundTo: string;
  #areDaemonsExpected = false;
  /** Whether this process has started the daemons. On a full disk, the marker file cannot record that. */
  #hasStartedDaemons = false;

  constructor(daemons: SyncDaemons, stateDirectory: string, repairGate = immediateRepairGate) {
    this.#daemons = daemons;
    this.#repairGate = repairGate;
    this.#markerFile = join(stateDirectory, 'connection-sync');
    this.#boundTo = readText(this.#markerFile) ?? '';
  }

  /**
   * Starts both daemons unless they already run with these settings.
   * @returns whether a daemon had stopped or was bound to an old interface, so that connections may have been missed
   * @throws LvsError LVS_KERNEL_REFUSED, or LVS_SYNC_FAILED while the repair backs off
   */
  ensure(vrrpInterface: VrrpInterface, linkIndex: number): boolean {
    const desired = { interface: vrrpInterface.device, syncId: syncId(vrrpInterface) };
    const boundTo = `${linkIndex} ${vrrpInterface.ip}`;
    const isStale = ![boundTo, ''].includes(this.#boundTo);
    const runningDaemons = this.#daemons.listSyncDaemons();
    const isWanted = (daemon: SyncDaemon): boolean =>
      !isStale && daemon.interface === desired.interface && daemon.syncId === desired.syncId;
    const missing = roles.filter(
      (state) => !runningDaemons.some((daemon) => daemon.state === state && isWanted(daemon)),
    );
    const start = (): readonly string[] => {
      for (const { state } of runningDaemons.filter((daemon) => !isWanted(daemon)))
        this.#daemons.stopSyncDaemon(state);
      if (missing.length > 0 || (this.#boundTo === '' && existsSync(this.#markerFile))) {
        this.#hasStartedDaemons = true;
        saveFile(this.#markerFile, boundTo, { sync: false });
      }
      this.#boundTo = boundTo;
      for (const state of missing) this.#start({ state, ...desired });
      return missing.map((state) => `${state} sync daemon on ${desired.interface}`);
    };
    const areDaemonsLost =
      (isStale && runningDaemons.length > 0) ||
      (this.#areDaemonsExpected && runningDaemons.length < roles.length);
    if (!areDaemonsLost) start();
    else if (!this.#repairGate.run(repairSubjects.syncDaemons, start))
      throw new LvsError('LVS_SYNC_FAILED', 'The sync daemons of IPVS are lost again and again.', {
        hint: 'Find out which program stops them, or creates their interface anew.',
      });
    this.#areDaemonsExpected = true;
    return areDaemonsLost;
  }

  #start(daemon: SyncDaemon): void {
    try {
      this.#daemons.startSyncDaemon(daemon);
    } catch (error) {
      // See ip_vs_genl_new_daemon in ip_vs_ctl.c.
      if (!isLvsError(error, 'LVS_KERNEL_REFUSED') || error.errno !== errno.EINVAL) throw error;
      throw new LvsError(
        'LVS_KERNEL_REFUSED',
        'The kernel starts no sync daemon, most likely because a service has a tunnel between IPv4 and IPv6.',
        {
          cause: error,
          errno: error.errno,
          hint: "Set failover.synchronizeConnections: false, or give that service servers of its VIP's family.",
        },
      );
    }
  }

  /** Stops the daemons, unless another program started them. It is idempotent. */
  end(): void {
    this.#areDaemonsExpected = false;
    if (!this.#hasStartedDaemons && !existsSync(this.#markerFile)) return;
    for (const state of roles) this.#daemons.stopSyncDaemon(state);
    this.#hasStartedDaemons = false;
    saveFile(this.#markerFile, undefined);
  }
}

/**
 * Derives a sync ID that all directors in a network share, and that differs from another cluster's on the same network.
 * Otherwise, the kernel would import that cluster's connections.
 */
export function syncId({ ip, others }: VrrpInterface): number {
  const [first = ip] = [ip, ...others].toSorted(compareIpAddresses);
  return Number(ipToBigInt(first) % 255n) + 1;
}
