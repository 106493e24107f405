import { readFileSync } from 'node:fs';

/** What a kernel and real programs said. `record-samples.ts` records a new set. */
export interface Samples {
  /** For each reader and each of its requests, the datagrams of the reply in base64. */
  readonly netlink: Readonly<Record<string, readonly (readonly string[])[]>>;
  /** By file or command. */
  readonly texts: Readonly<Record<string, string>>;
}

export const samples = JSON.parse(readFileSync(new URL('samples.json', import.meta.url), 'utf8')) as Samples;

export function textsOf(pattern: RegExp): string[] {
  return Object.entries(samples.texts).flatMap(([name, text]) => (pattern.test(name) ? text : []));
}
