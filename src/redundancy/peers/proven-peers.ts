import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined, tryParseIpAddress, type IpAddress } from '#base';
import { saveFile } from '#runtime';

/**
 * The folder in the state directory with an empty file for each director that has proven that it has the shared key. In
 * a cluster, it also holds a copy of the key.
 */
export const peersFolder = 'peers';

/**
 * The directors that have ever proven that they have the shared key. Unauthenticated messages from their addresses are
 * ignored. The list survives a restart, because a forger would otherwise only have to wait for one.
 */
export class ProvenPeers {
  readonly #folder: string;
  readonly #ips: Set<IpAddress>;

  constructor(stateDirectory: string) {
    this.#folder = join(stateDirectory, peersFolder);
    const names = orUndefined(() => readdirSync(this.#folder)) ?? [];
    this.#ips = new Set(names.flatMap((name) => tryParseIpAddress(name) ?? []));
  }

  has(ip: IpAddress): boolean {
    return this.#ips.has(ip);
  }

  add(ip: IpAddress): void {
    if (this.#ips.has(ip)) return;
    this.#ips.add(ip);
    saveFile(join(this.#folder, ip), '', { sync: false });
  }

  keepOnly(ips: readonly IpAddress[]): void {
    for (const ip of this.#ips) {
      if (ips.includes(ip)) continue;
      this.#ips.delete(ip);
      saveFile(join(this.#folder, ip), undefined);
    }
  }
}
