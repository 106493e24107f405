import { readFileSync } from 'node:fs';
import type { CommandInput } from '../command.ts';
import { version } from '../version.ts';

/**
 * Where the objects come from, the configuration as it is written, and the version, which may keep other things in the kernel:
 * the same text, the same director.
 */
export function describeOrigin({ strings }: Pick<CommandInput, 'strings'>): string {
  const { manifests, 'node-name': nodeName, config } = strings;
  return JSON.stringify({
    version,
    manifests,
    nodeName,
    config: config === undefined ? undefined : readText(config),
  });
}

/** What is wrong with the file is told when it is parsed. */
function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
