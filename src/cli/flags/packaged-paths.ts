import { existsSync } from 'node:fs';
import type { CommandInput } from '../command.ts';

export const packagedConfigFolder = '/etc/lvs-operator';

/** The paths that the systemd units of the Debian package use. */
export const packagedPaths = {
  config: `${packagedConfigFolder}/director.yaml`,
  manifests: `${packagedConfigFolder}/manifests`,
} as const;

/** Returns the path that the Debian package uses for this flag, if it exists on this host. */
export function findPackagedPath(flag: keyof typeof packagedPaths): string | undefined {
  return existsSync(packagedPaths[flag]) ? packagedPaths[flag] : undefined;
}

/** If a command line names no manifests and no node, adds the paths of the package's manifests and configuration. */
export function withDefaultPackagePaths(input: CommandInput, find = findPackagedPath): CommandInput {
  const { strings, positionals } = input;
  const isNamed = positionals.length > 0 || 'manifests' in strings || 'node-name' in strings;
  const manifests = isNamed ? undefined : find('manifests');
  if (manifests === undefined) return input;
  const config = find('config');
  return { ...input, strings: { manifests, ...(config !== undefined && { config }), ...strings } };
}
