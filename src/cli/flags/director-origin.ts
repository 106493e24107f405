import { readText } from '#runtime';
import type { CommandInput } from '../command.ts';

/** Serializes the object source and the raw configuration. Equal results identify the same director. */
export function describeOrigin({ strings }: Pick<CommandInput, 'strings'>): string {
  const { manifests, 'node-name': nodeName, config } = strings;
  return JSON.stringify({
    manifests,
    nodeName,
    // What is wrong with the file is reported when it is parsed.
    config: config === undefined ? undefined : readText(config),
  });
}
