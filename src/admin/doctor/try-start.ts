/** Tries manifests and settings on this host before they are installed, with the tests of a director that starts. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { previewManifests, type PreviewOptions } from '#director';
import { findAdoptable, isAnnouncingDevice } from '#host-network';
import { checkManifests } from './check-files.ts';
import { checkIptables } from './check-iptables.ts';
import { checkIpvs, checkSchedulers, findMissingCapabilities } from './check-kernel.ts';
import { checkFailover, checkUplinks, observeNetwork, type Network } from './check-network.ts';
import { checkKeepalived } from './check-programs.ts';
import { checkScript } from './check-scripts.ts';
import { error, outcomeOfError, runCheck, type CheckOutcome } from './finding.ts';
import { hasNetAdmin, type CheckContext } from './check-context.ts';

export type TrialOptions = Omit<PreviewOptions, 'stateDirectory'>;

/** Something that would keep clients from being served. */
export interface StartBlocker {
  /** Such as `VirtualService default/web`. Undefined for the host and its settings. */
  readonly object?: string | undefined;
  readonly message: string;
}

/**
 * Returns what would keep a director on this host from serving the manifests. It runs no script.
 * @param manifests YAML documents
 */
export async function simulateDirectorStart(
  manifests: string,
  options: TrialOptions,
): Promise<readonly StartBlocker[]> {
  const { configuration } = options;
  const stateDirectory = mkdtempSync(join(tmpdir(), 'lvs-trial-'));
  try {
    const folder = join(stateDirectory, 'manifests');
    mkdirSync(folder);
    writeFileSync(join(folder, 'new.yaml'), manifests);
    const context: CheckContext = {
      configuration,
      resources: checkManifests(folder, configuration).resources,
      stateDirectory,
      isRoot: process.geteuid?.() === 0,
      missingCapabilities: findMissingCapabilities(configuration.failover !== undefined),
    };
    const blockers = runStartChecks(context).flatMap(toBlockers);
    // The preview below would repeat these blockers. It also needs CAP_NET_ADMIN, and would load the IPVS module if
    // that is not loaded yet.
    if (blockers.length > 0 || !hasNetAdmin(context) || !existsSync('/proc/net/ip_vs')) return blockers;
    const { problems } = await previewManifests(folder, { ...options, stateDirectory });
    // `VirtualServiceNotAccepted` is the problem of a RealServer that only repeats the rejection of its VirtualService.
    return problems.filter(
      ({ severity, reason }) => severity === 'error' && reason !== 'VirtualServiceNotAccepted',
    );
  } catch (thrown) {
    return toBlockers(outcomeOfError(thrown));
  } finally {
    rmSync(stateDirectory, { recursive: true });
  }
}

function runStartChecks(context: CheckContext): readonly CheckOutcome[] {
  const network = observeNetwork();
  return [
    ...[checkIpvs, checkSchedulers, checkIptables, checkKeepalived]
      .flatMap((check) => runCheck(() => check(context)))
      .filter(({ status }) => status === 'error'),
    ...[checkUplinks, checkFailover, checkAdoption].flatMap((check) =>
      runCheck(() => check(context, network)),
    ),
    ...(context.configuration.scripts ?? []).flatMap(checkScript),
  ];
}

/**
 * Checks that the interfaces in the configuration exist, and that failover can move the addresses of `adoptAddresses`,
 * which are VIPs that the host already has.
 */
function checkAdoption(
  { configuration: { failover, virtualRouting = [] } }: CheckContext,
  { links, addresses }: Network,
): readonly CheckOutcome[] {
  const interfaceNames = new Set([
    ...(failover?.interfaces ?? []).map(({ name }) => name),
    ...virtualRouting
      .flatMap(({ routes = [] }) => routes)
      .flatMap((route) => route.match(/(?<=\bdev )\S+/g) ?? []),
  ]);
  const adoptable = findAdoptable(addresses, failover);
  return [
    ...[...interfaceNames]
      .filter((name) => !links.some((link) => link.name === name))
      .map((name) => error(`This host has no interface ${name}.`, 'Create it, or correct the name.')),
    ...addresses
      .filter(
        (address) =>
          failover?.adoptAddresses?.includes(address.ip) === true &&
          isAnnouncingDevice(address.device) &&
          !adoptable.has(address),
      )
      .map(({ ip, device }) =>
        error(
          `${ip} is the first address of its subnet on ${device}, so it would stay there in a failover.`,
          'Give the host an address of its own there, and add that one first.',
        ),
      ),
  ];
}

function toBlockers(outcome: CheckOutcome): readonly StartBlocker[] {
  return outcome.status === 'ok' ? [] : [{ message: `${outcome.message} ${outcome.remedy}` }];
}
