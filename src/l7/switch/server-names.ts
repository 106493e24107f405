import { Resolver } from 'node:dns/promises';
import {
  compareIpAddresses,
  ipFamily,
  isSameList,
  tryParseIpAddress,
  type IpAddress,
  type IpFamily,
  type Logger,
  type Timers,
} from '#base';
import { loadStoredFile, stored, saveFile, type StoredFormat } from '#runtime';

export const namesFormat: StoredFormat<{
  readonly names: readonly { readonly name: string; readonly addresses: readonly string[] }[];
}> = {
  version: 1,
  schema: stored.object({
    names: stored.list(stored.object({ name: stored.text, addresses: stored.list(stored.text) })),
  }),
  fallback: 'A backend by DNS name has no servers until a name server responds.',
};

export interface ServerNamesOptions {
  /** Where the last addresses are kept for the next process. */
  readonly file: string;
  readonly timers: Timers;
  readonly logger: Pick<Logger, 'warn'>;
  /** Such as `192.0.2.53:53`. @default those of /etc/resolv.conf */
  readonly nameServers?: readonly string[] | undefined;
  /** Called when the addresses of a name change. */
  readonly onChange: () => void;
}

interface Followed {
  /** By family. One that fails keeps its last answer, so that an outage of DNS takes no server away. */
  readonly answers: Record<IpFamily, readonly IpAddress[]>;
  addresses: readonly IpAddress[] | undefined;
  isFailing: boolean;
  cancel: () => void;
}

/** A TTL counts within these limits. A name without an address is asked for again after the shortest one. */
const ttlMs = { least: 5000, most: 300_000 };
/** The interval is at least this long for each name, so that thousands of names do not flood the name server. */
const paceMs = 20;
const mostAddresses = 64;

/** Resolves the DNS names of backends, and again when their TTL has passed. */
export class ServerNames {
  readonly #options: ServerNamesOptions;
  readonly #names = new Map<string, Followed>();
  /** The addresses of the last process, until it is known which names are in use. */
  readonly #recalled = new Map<string, readonly IpAddress[]>();
  #version = 0;
  #savedVersion = 0;

  constructor(options: ServerNamesOptions) {
    this.#options = options;
    const saved = loadStoredFile(options.file, namesFormat, { logger: options.logger, keepAside: true });
    for (const { name, addresses } of saved?.names ?? [])
      this.#recalled.set(
        name,
        addresses.flatMap((text) => tryParseIpAddress(text) ?? []),
      );
  }

  /** Increases when the addresses of a name change. */
  get version(): number {
    return this.#version;
  }

  /** Returns undefined until the first lookup has ended. The result keeps its identity until it changes. */
  readonly addressesOf = (name: string): readonly IpAddress[] | undefined => this.#names.get(name)?.addresses;

  /** Sets all names that are in use. Resolves when the first lookup of each new one has ended. */
  async follow(names: readonly string[]): Promise<void> {
    const wanted = new Set(names);
    for (const [name, { cancel }] of this.#names)
      if (!wanted.has(name)) {
        cancel();
        this.#names.delete(name);
      }
    const lookups = [...wanted]
      .filter((name) => !this.#names.has(name))
      .map((name) => {
        const followed: Followed = {
          answers: { IPv4: [], IPv6: [], ...Object.groupBy(this.#recalled.get(name) ?? [], ipFamily) },
          addresses: undefined,
          isFailing: false,
          cancel: () => {},
        };
        this.#names.set(name, followed);
        return this.#refresh(name, followed);
      });
    this.#recalled.clear();
    await Promise.all(lookups);
  }

  /** Stores the addresses if they have changed. */
  save(): void {
    if (this.#savedVersion === this.#version) return;
    const names = [...this.#names].map(([name, { answers }]) => ({
      name,
      addresses: [...answers.IPv4, ...answers.IPv6],
    }));
    saveFile(this.#options.file, JSON.stringify({ schemaVersion: namesFormat.version, names }), {
      sync: false,
    });
    this.#savedVersion = this.#version;
  }

  close(): void {
    void this.follow([]);
  }

  async #refresh(name: string, followed: Followed): Promise<void> {
    const { timers, nameServers, logger } = this.#options;
    // Many Services have an address where Kubernetes expects a name.
    const literal = tryParseIpAddress(name);
    if (literal !== undefined) return this.#publish(followed, [literal]);
    // It uses neither search domains nor /etc/hosts, and no thread that file access would wait for.
    const resolver = new Resolver({ timeout: 1000, tries: 2 });
    if (nameServers !== undefined) resolver.setServers(nameServers);
    followed.cancel = () => resolver.cancel();
    const [four, six] = await Promise.all([
      readAnswer(resolver.resolve4(name, { ttl: true })),
      readAnswer(resolver.resolve6(name, { ttl: true })),
    ]);
    if (this.#names.get(name) !== followed) return;
    const { answers } = followed;
    answers.IPv4 = four.addresses ?? answers.IPv4;
    answers.IPv6 = six.addresses ?? answers.IPv6;
    const error = four.error ?? six.error;
    if (error !== undefined && !followed.isFailing)
      logger.warn('the DNS name of a backend cannot be resolved; its last addresses stay in use', {
        name,
        error,
      });
    followed.isFailing = error !== undefined;
    const ttls = [...four.ttls, ...six.ttls].map((seconds) => seconds * 1000);
    const delayMs = followed.isFailing || ttls.length === 0 ? 0 : Math.min(...ttls, ttlMs.most);
    const pauseMs = Math.max(delayMs, ttlMs.least, this.#names.size * paceMs);
    followed.cancel = timers.after(pauseMs, () => void this.#refresh(name, followed));
    this.#publish(followed, [...answers.IPv4, ...answers.IPv6]);
  }

  #publish(followed: Followed, addresses: readonly IpAddress[]): void {
    if (followed.addresses !== undefined && isSameList(followed.addresses, addresses)) return;
    followed.addresses = addresses;
    this.#version++;
    this.#options.onChange();
  }
}

interface Answer {
  /** Undefined if no name server has told whether the name has any. */
  readonly addresses?: readonly IpAddress[];
  /** In seconds. */
  readonly ttls: readonly number[];
  readonly error?: string;
}

async function readAnswer(query: Promise<readonly { address: string; ttl: number }[]>): Promise<Answer> {
  try {
    const records = await query;
    // Name servers rotate their records, which must not count as a change.
    const addresses = [...new Set(records.flatMap(({ address }) => tryParseIpAddress(address) ?? []))];
    return {
      addresses: addresses.toSorted(compareIpAddresses).slice(0, mostAddresses),
      ttls: records.map(({ ttl }) => ttl),
    };
  } catch (error) {
    const { code = 'EUNKNOWN' } = error as NodeJS.ErrnoException;
    return code === 'ENOTFOUND' || code === 'ENODATA'
      ? { addresses: [], ttls: [] }
      : { ttls: [], error: code };
  }
}
