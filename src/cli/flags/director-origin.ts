import { readText } from '#runtime';
import type { CommandInput } from '../command.ts';

/**
 * Returns a text that identifies a director by its object source and the content of its configuration file. After a
 * reboot, the saved IPVS table is restored only if this text is unchanged.
 */
export function formatTableOrigin({ strings }: Pick<CommandInput, 'strings'>): string {
  const { manifests, 'node-name': nodeName, config } = strings;
  return JSON.stringify({
    manifests,
    nodeName,
    // What is wrong with the file is reported when it is parsed.
    config: config === undefined ? undefined : readText(config),
  });
}
