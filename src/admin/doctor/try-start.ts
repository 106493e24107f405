/** Tries manifests and settings on this host before they are installed, with the tests of a director that starts. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { previewManifests, type PreviewOptions } from '#director';
import { findAdoptable, isAnnouncedOn } from '#host-network';
import { checkManifests } from './check-files.ts';
import { checkIptables } from './check-iptables.ts';
import { checkIpvs, checkSchedulers, findMissingCapabilities } from './check-kernel.ts';
import { checkFailover, checkUplinks, observeNetwork, type Network } from './check-network.ts';
import { checkKeepalived } from './check-programs.ts';
import { checkScript } from './check-scripts.ts';
import { error, outcomeOf, runCheck, type Outcome } from './finding.ts';
import { canAdminister, type Subject } from './subject.ts';

export type TrialOptions = Omit<PreviewOptions, 'stateDirectory'>;

/** Something that would keep clients from being served. */
export interface Obstacle {
  /** Such as `VirtualService default/web`. Undefined for the host and its settings. */
  readonly object?: string | undefined;
  readonly message: string;
}

/** Runs no script. @param manifests YAML documents */
export async function tryStart(manifests: string, options: TrialOptions): Promise<readonly Obstacle[]> {
  const { configuration } = options;
  const stateDirectory = mkdtempSync(join(tmpdir(), 'lvs-trial-'));
  try {
    const folder = join(stateDirectory, 'manifests');
    mkdirSync(folder);
    writeFileSync(join(folder, 'new.yaml'), manifests);
    const subject: Subject = {
      configuration,
      resources: checkManifests(folder, configuration).resources,
      stateDirectory,
      isRoot: process.geteuid?.() === 0,
      missingCapabilities: findMissingCapabilities(configuration.failover !== undefined),
    };
    const obstacles = examine(subject).flatMap(toObstacles);
    // The plan would repeat these, and would load IPVS.
    if (obstacles.length > 0 || !canAdminister(subject) || !existsSync('/proc/net/ip_vs')) return obstacles;
    const { problems } = await previewManifests(folder, { ...options, stateDirectory });
    return problems.filter(
      ({ severity, reason }) => severity === 'error' && reason !== 'VirtualServiceNotAccepted',
    );
  } catch (thrown) {
    return toObstacles(outcomeOf(thrown));
  } finally {
    rmSync(stateDirectory, { recursive: true });
  }
}

function examine(subject: Subject): readonly Outcome[] {
  const network = observeNetwork();
  return [
    ...[checkIpvs, checkSchedulers, checkIptables, checkKeepalived]
      .flatMap((check) => runCheck(() => check(subject)))
      .filter(({ status }) => status === 'error'),
    ...[checkUplinks, checkFailover, checkTakeover].flatMap((check) =>
      runCheck(() => check(subject, network)),
    ),
    ...(subject.configuration.scripts ?? []).flatMap(checkScript),
  ];
}

function checkTakeover(
  { configuration: { failover, virtualRouting = [] } }: Subject,
  { links, addresses }: Network,
): readonly Outcome[] {
  const named = new Set([
    ...(failover?.interfaces ?? []).map(({ name }) => name),
    ...virtualRouting
      .flatMap(({ routes = [] }) => routes)
      .flatMap((route) => route.match(/(?<=\bdev )\S+/g) ?? []),
  ]);
  const adoptable = findAdoptable(addresses, failover);
  return [
    ...[...named]
      .filter((name) => !links.some((link) => link.name === name))
      .map((name) => error(`This host has no interface ${name}.`, 'Create it, or correct the name.')),
    ...addresses
      .filter(
        (one) =>
          failover?.adoptAddresses?.includes(one.ip) === true &&
          isAnnouncedOn(one.device) &&
          !adoptable.has(one),
      )
      .map(({ ip, device }) =>
        error(
          `${ip} is the first address of its subnet on ${device}, so it would stay there in a failover.`,
          'Give the host an address of its own there, and add that one first.',
        ),
      ),
  ];
}

function toObstacles(outcome: Outcome): readonly Obstacle[] {
  return outcome.status === 'ok' ? [] : [{ message: `${outcome.message} ${outcome.remedy}` }];
}
