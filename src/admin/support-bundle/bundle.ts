import { gzipSync } from 'node:zlib';
import { formatErrorForUser } from '#base';
import { Redactor } from './redactor.ts';
import { encodeTar } from './tar.ts';

/** The commands that describe the network of a director. Our container image has these programs. */
export const networkCommands: Readonly<Record<string, readonly [string, ...string[]]>> = {
  addresses: ['ip', '-s', 'address'],
  routes: ['ip', 'route', 'show', 'table', 'all'],
  rules: ['ip', 'rule'],
  neighbours: ['ip', 'neighbour'],
  // --terse leaves out the elements of sets, which can be millions of connections.
  nftables: ['nft', '--terse', 'list', 'ruleset'],
  ...Object.fromEntries(
    ['iptables-nft', 'iptables-legacy', 'ip6tables-nft', 'ip6tables-legacy'].map((name) => [
      name,
      [`${name}-save`, '-c'],
    ]),
  ),
};

export const maxLogLines = 5000;

/** The files of a support bundle. When they are packed, the redactor removes secrets from all of them. */
export class Bundle {
  readonly redactor = new Redactor();
  /** What could not be read, and why. */
  readonly missing: string[] = [];
  readonly #files = new Map<string, unknown>();

  /** @param read returns text, a value for a JSON file, or undefined for no file. It may be async, and may fail. */
  async add(path: string, read: () => unknown): Promise<void> {
    try {
      const content = await read();
      if (content !== undefined) this.#files.set(path, content);
    } catch (error) {
      this.missing.push(`${path}: ${formatErrorForUser(error)}`);
    }
  }

  /** Returns a tar.gz with one folder. */
  pack(wallMs: number): Buffer {
    const scrub = (_: string, value: unknown): unknown =>
      typeof value === 'string' ? this.redactor.scrub(value) : value;
    const files = [
      ...this.#files,
      ['missing.txt', this.missing.map((line) => `${line}\n`).join('')] as const,
    ].map(
      ([path, content]) =>
        [
          `lvs-support/${path}`,
          typeof content === 'string'
            ? this.redactor.scrub(content)
            : `${JSON.stringify(content, scrub, 2)}\n`,
        ] as const,
    );
    return gzipSync(encodeTar(files, wallMs));
  }
}
