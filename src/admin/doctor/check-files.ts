import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { defaultDirectorConfiguration, type DirectorConfiguration } from '#api';
import { formatCount, isLvsError } from '#base';
import { validateManifests } from '#director';
import { groupResources, NetworkMounts, readDirectorConfiguration } from '#manifests';
import { findDirectorOf } from '#restart';
import { errnoOf } from '#runtime';
import { error, ok, skipped, outcomeOfError, warning, type CheckOutcome } from './finding.ts';
import type { CheckContext } from './check-context.ts';

/**
 * Reads and checks the director's configuration file. After an error it returns the defaults, so that the other checks
 * can go on.
 */
export function checkConfiguration(file: string | undefined): {
  readonly configuration: DirectorConfiguration;
  readonly outcome: CheckOutcome;
} {
  const configuration = defaultDirectorConfiguration();
  if (file === undefined) return { configuration, outcome: ok('No file was given, so the defaults apply.') };
  if (isForbidden(file)) return { configuration, outcome: skipped(`This user cannot read ${file}.`) };
  try {
    return { configuration: readDirectorConfiguration(file), outcome: ok(`${file} is valid.`) };
  } catch (thrown) {
    return {
      configuration,
      outcome: outcomeOfError(thrown, 'Correct the file. A director does not start with it.'),
    };
  }
}

export function checkManifests(
  folder: string | undefined,
  configuration: DirectorConfiguration,
): Pick<CheckContext, 'resources'> & { readonly outcome: CheckOutcome } {
  const withoutResources = (outcome: CheckOutcome) => ({ resources: undefined, outcome });
  if (folder === undefined)
    return withoutResources(
      skipped('No folder was given.', 'Pass --manifests to check what the services need.'),
    );
  if (isForbidden(folder)) return withoutResources(skipped(`This user cannot read ${folder}.`));
  if (!existsSync(folder))
    return withoutResources(
      error(`${folder} does not exist.`, 'Create the folder, or name another with --manifests.'),
    );
  try {
    const { problems, summary, reading } = validateManifests([folder], configuration);
    const resources = groupResources(reading.objects.values());
    if (reading.incompletePaths.some(isForbidden))
      return { resources, outcome: skipped(`This user cannot read all files in ${folder}.`) };
    const errors = problems.filter(({ severity }) => severity === 'error');
    const [first] = errors;
    if (first === undefined) return { resources, outcome: ok(`${folder} has ${summary}.`) };
    const message = `${folder} has ${formatCount(errors.length, 'error')}. The first is ${first.where}: ${first.message}`;
    return { resources, outcome: error(message, `Run "lvs-operator validate ${folder}" to see all.`) };
  } catch (thrown) {
    // A director starts with an empty folder, and waits for files.
    if (!isLvsError(thrown, 'LVS_MANIFEST_FOLDER') || thrown.cause !== undefined)
      return withoutResources(outcomeOfError(thrown));
    return withoutResources(
      warning(thrown.message, 'Add an AddressPool, a VirtualService and a RealServer.'),
    );
  }
}

export function checkStateDirectory({ stateDirectory, configuration, isRoot }: CheckContext): CheckOutcome {
  const otherDirectoryHint = 'Name another directory with --state-dir.';
  const mount = NetworkMounts.ofThisHost().find(stateDirectory);
  if (mount !== undefined)
    return (configuration.failover === undefined ? warning : error)(
      `${stateDirectory} is on ${mount.type}, where a stalled server blocks the director and keepalived.`,
      `Use a local file system. ${otherDirectoryHint}`,
    );
  const pid = findDirectorOf(stateDirectory);
  if (pid !== undefined) return ok(`A director (pid ${pid}) is running with ${stateDirectory}.`);
  let existingAncestor = resolve(stateDirectory);
  while (!existsSync(existingAncestor)) existingAncestor = dirname(existingAncestor);
  if (!statSync(existingAncestor).isDirectory())
    return error(`${existingAncestor} is not a directory.`, otherDirectoryHint);
  try {
    accessSync(existingAncestor, constants.W_OK);
    return ok(`${stateDirectory} ${existsSync(stateDirectory) ? 'is writable' : 'can be created'}.`);
  } catch (cause) {
    if (!isRoot && errnoOf(cause) === 'EACCES')
      return skipped(`This user cannot write to ${existingAncestor}.`);
    return error(
      `${existingAncestor} cannot be written (${errnoOf(cause)}).`,
      `Make it writable. ${otherDirectoryHint}`,
    );
  }
}

/** Whether only the lack of root keeps this process from reading a path. */
function isForbidden(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return false;
  } catch (cause) {
    return errnoOf(cause) === 'EACCES' && process.geteuid?.() !== 0;
  }
}
