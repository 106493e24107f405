/**
 * The commands `import` and `init` use this file to check whether this host could serve the manifests that they write.
 */
import { existsSync } from 'node:fs';
import { type } from 'node:os';
import { dirname, resolve } from 'node:path';
import { defaultDirectorConfiguration, parseDirectorConfiguration, type DirectorConfiguration } from '#api';
import { isLvsError } from '#base';
import { findVipHolder, findModule, tryHealthCheck, simulateDirectorStart, type TrialOptions } from '#doctor';
import { behaviourChangeNote, formatImport, withoutUndefined, type ImportResult, type Note } from '#import';
import { systemTimers } from '#kube';
import { groupResources, readManifestPaths } from '#manifests';
import { findUntrustedWriteAccess, readText } from '#runtime';
import type { InitialService } from '../flags/first-service-flags.ts';
import { listHostAddresses } from '../process/host-addresses.ts';
import { createLogger } from '../process/logger.ts';
import { systemClock } from '../system-clock.ts';

function trialOptionsFor(configuration: DirectorConfiguration): TrialOptions {
  return {
    configuration,
    clock: systemClock,
    timers: systemTimers,
    logger: createLogger({ level: 'warn' }, 'text', () => {}),
  };
}

/**
 * Returns a note for the user about each problem that would keep this host from serving the imported manifests. It
 * checks only if this host is one of the directors, or serves the imported configuration now (`isServedHere`).
 * @param folder where director.yaml will be
 */
export async function findStartBlockers(
  { objects, isServedHere }: ImportResult,
  folder: string | undefined,
): Promise<readonly Note[]> {
  const settings = objects.find(({ manifest }) => manifest.kind === 'DirectorConfiguration');
  const parsed = settings && parseDirectorConfiguration(withoutUndefined(settings.manifest));
  const configuration = parsed?.ok === true ? parsed.value : defaultDirectorConfiguration();
  const hostAddresses = listHostAddresses();
  // A container that only converts files may have the same private address as a director. It is recognised by not
  // seeing the kernel's modules.
  const isDirector =
    configuration.failover?.directors?.some((ip) => hostAddresses.includes(ip)) === true &&
    findModule('ip_vs') !== 'unknown';
  const [first] = objects;
  if (first === undefined || !(isDirector || isServedHere === true)) return [];
  const manifests = formatImport(
    { objects: objects.filter((object) => object !== settings), notes: [] },
    'files',
  );
  const notes = (await simulateDirectorStart(manifests, trialOptionsFor(configuration))).map(
    ({ object = '', message }) => {
      const [kind, name] = object.split(/ (?:.*\/)?/);
      const { at } =
        objects.find(({ manifest }) => manifest.kind === kind && manifest.metadata?.name === name) ?? first;
      return behaviourChangeNote(at, `On this host: ${message}`);
    },
  );
  // A director runs scripts only from a configuration that no untrusted user can change.
  const writeAccessProblem =
    configuration.scripts && folder !== undefined
      ? findUntrustedWriteAccess(findExistingAncestor(resolve(folder)))
      : undefined;
  if (writeAccessProblem === undefined) return notes;
  return [
    ...notes,
    behaviourChangeNote(
      first.at,
      `A director refuses a configuration with scripts, because ${writeAccessProblem}.`,
    ),
  ];
}

function findExistingAncestor(path: string): string {
  return existsSync(path) ? path : findExistingAncestor(dirname(path));
}

/** The service for which `init` has written a manifest. */
export interface WrittenService {
  readonly service: InitialService;
  readonly file: string;
  readonly configuration: DirectorConfiguration;
  /** If so, a director may hold the VIP already. */
  readonly isVipInOtherManifests: boolean;
}

/** Returns a warning for each reason why clients would not be served. */
export async function checkFirstService({
  service,
  file,
  configuration,
  isVipInOtherManifests,
}: WrittenService): Promise<readonly string[]> {
  if (type() !== 'Linux') return [];
  const { vip, servers } = service;
  const options = trialOptionsFor(configuration);
  const blockers = await simulateDirectorStart(readText(file) ?? '', options);
  const check = groupResources(readManifestPaths([file]).objects.values()).virtualServices[0]?.spec
    .healthCheck;
  const failures = await Promise.all(
    servers.map(async (server) => {
      const why = check && (await tryHealthCheck(check, server, systemTimers));
      return why === undefined
        ? []
        : `${server.ip} fails the health check on port ${server.port}: ${why}. It gets clients once it passes.`;
    }),
  );
  // An error is ignored here, because `simulateDirectorStart` has already reported a network that cannot be read.
  const holder = isVipInOtherManifests
    ? undefined
    : await findVipHolder(vip.ip, options).catch(ignoreLvsError);
  return [
    ...blockers.map(({ message }) => message),
    ...(holder === undefined
      ? []
      : [`The host ${holder} has ${vip.ip}. Unless that is the other director, choose an unused VIP.`]),
    ...failures.flat(),
  ];
}

function ignoreLvsError(error: unknown): undefined {
  if (!isLvsError(error)) throw error;
}
