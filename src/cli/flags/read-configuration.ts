import { resolve } from 'node:path';
import { defaultDirectorConfiguration, type DirectorConfiguration } from '#api';
import { isEqualJson, LvsError } from '#base';
import { readDirectorConfiguration } from '#manifests';
import { findUntrustedWriteAccess, readText } from '#runtime';
import type { CommandIo } from '../command.ts';
import { packagedPaths } from './packaged-paths.ts';

/**
 * Reads the configuration of this host. Without a file, returns the defaults.
 * @throws LvsError LVS_CONFIG_INVALID with all mistakes, each with file and line.
 */
export function readConfiguration(path: string | undefined): DirectorConfiguration {
  return path === undefined ? defaultDirectorConfiguration() : readDirectorConfiguration(path);
}

/**
 * Like `readConfiguration`, for a process that runs the file's scripts. Throws if other users can write the file,
 * because they could choose what runs.
 */
export function readProtectedConfiguration(path: string | undefined): DirectorConfiguration {
  const configuration = readConfiguration(path);
  const isFile = path !== undefined && path !== '-';
  const writeAccessProblem =
    isFile && configuration.scripts !== undefined ? findUntrustedWriteAccess(resolve(path)) : undefined;
  if (writeAccessProblem === undefined) return configuration;
  throw new LvsError('LVS_CONFIG_INVALID', `${path} declares scripts, and ${writeAccessProblem}.`, {
    hint: 'Make root its owner, and the only one who can write it and its folders.',
  });
}

/**
 * Returns the file with this host's settings, for manifests that are checked without --config, and tells the user that
 * it applies. A file with only the defaults is ignored, because such a host may merely check the manifests of other
 * hosts.
 */
export function findHostConfiguration(
  io: Pick<CommandIo, 'err'>,
  path: string = packagedPaths.config,
): string | undefined {
  if (readText(path) === undefined || isEqualJson(readConfiguration(path), defaultDirectorConfiguration()))
    return undefined;
  io.err(`The settings of ${path} apply. --config names others.\n`);
  return path;
}
