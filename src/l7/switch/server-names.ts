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

export const resolvedNamesFormat: StoredFormat<{
  readonly names: readonly { readonly name: string; readonly addresses: readonly string[] }[];
}> = {
  version: 1,
  schema: stored.object({
    names: stored.list(stored.object({ name: stored.text, addresses: stored.list(stored.text) })),
  }),
  fallback: 'A backend by DNS name has no servers until a name server responds.',
};

export interface BackendResolverOptions {
  /** Where the last addresses are kept for the next process. */
  readonly file: string;
  readonly timers: Timers;
  readonly logger: Pick<Logger, 'warn'>;
  /** Such as `192.0.2.53:53`. @default those of /etc/resolv.conf */
  readonly nameServers?: readonly string[] | undefined;
  /** Called when the addresses of a name change. */
  readonly onChange: () => void;
}

interface NameState {
  /** If the lookup for a family fails, its last addresses stay, so that an outage of DNS takes no server away. */
  readonly byFamily: Record<IpFamily, readonly IpAddress[]>;
  addresses: readonly IpAddress[] | undefined;
  isFailing: boolean;
  cancel: () => void;
}

/** A TTL is clamped to these limits. A name without an address is looked up again after the minimum. */
const ttlMs = { min: 5000, max: 300_000 };
/**
 * The refresh interval is at least this long times the number of names, so that thousands of names do not flood the
 * name server.
 */
const intervalPerNameMs = 20;
const maxAddresses = 64;

/** Resolves the DNS names of backends, and again when their TTL has passed. */
export class BackendResolver {
  readonly #options: BackendResolverOptions;
  readonly #names = new Map<string, NameState>();
  /** The addresses of the last process, until it is known which names are in use. */
  readonly #savedAddresses = new Map<string, readonly IpAddress[]>();
  #version = 0;
  #savedVersion = 0;

  constructor(options: BackendResolverOptions) {
    this.#options = options;
    const saved = loadStoredFile(options.file, resolvedNamesFormat, {
      logger: options.logger,
      renamesUnreadable: true,
    });
    for (const { name, addresses } of saved?.names ?? [])
      this.#savedAddresses.set(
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
  async setNames(names: readonly string[]): Promise<void> {
    const wanted = new Set(names);
    for (const [name, { cancel }] of this.#names)
      if (!wanted.has(name)) {
        cancel();
        this.#names.delete(name);
      }
    const lookups = [...wanted]
      .filter((name) => !this.#names.has(name))
      .map((name) => {
        const state: NameState = {
          byFamily: { IPv4: [], IPv6: [], ...Object.groupBy(this.#savedAddresses.get(name) ?? [], ipFamily) },
          addresses: undefined,
          isFailing: false,
          cancel: () => {},
        };
        this.#names.set(name, state);
        return this.#refresh(name, state);
      });
    this.#savedAddresses.clear();
    await Promise.all(lookups);
  }

  /** Stores the addresses if they have changed. */
  save(): void {
    if (this.#savedVersion === this.#version) return;
    const names = [...this.#names].map(([name, { byFamily }]) => ({
      name,
      addresses: [...byFamily.IPv4, ...byFamily.IPv6],
    }));
    saveFile(this.#options.file, JSON.stringify({ schemaVersion: resolvedNamesFormat.version, names }), {
      sync: false,
    });
    this.#savedVersion = this.#version;
  }

  close(): void {
    void this.setNames([]);
  }

  async #refresh(name: string, state: NameState): Promise<void> {
    const { timers, nameServers, logger } = this.#options;
    // Many ExternalName Services have an IP address where Kubernetes expects a name.
    const literal = tryParseIpAddress(name);
    if (literal !== undefined) return this.#publish(state, [literal]);
    // Unlike getaddrinfo, this resolver uses neither search domains nor /etc/hosts, and does not block the thread pool
    // that file access needs.
    const resolver = new Resolver({ timeout: 1000, tries: 2 });
    if (nameServers !== undefined) resolver.setServers(nameServers);
    state.cancel = () => resolver.cancel();
    const [ipv4, ipv6] = await Promise.all([
      settleLookup(resolver.resolve4(name, { ttl: true })),
      settleLookup(resolver.resolve6(name, { ttl: true })),
    ]);
    if (this.#names.get(name) !== state) return;
    const { byFamily } = state;
    byFamily.IPv4 = ipv4.addresses ?? byFamily.IPv4;
    byFamily.IPv6 = ipv6.addresses ?? byFamily.IPv6;
    const error = ipv4.error ?? ipv6.error;
    if (error !== undefined && !state.isFailing)
      logger.warn('the DNS name of a backend cannot be resolved; its last addresses stay in use', {
        name,
        error,
      });
    state.isFailing = error !== undefined;
    const ttls = [...ipv4.ttls, ...ipv6.ttls].map((seconds) => seconds * 1000);
    const delayMs = state.isFailing || ttls.length === 0 ? 0 : Math.min(...ttls, ttlMs.max);
    const pauseMs = Math.max(delayMs, ttlMs.min, this.#names.size * intervalPerNameMs);
    state.cancel = timers.after(pauseMs, () => void this.#refresh(name, state));
    this.#publish(state, [...byFamily.IPv4, ...byFamily.IPv6]);
  }

  #publish(state: NameState, addresses: readonly IpAddress[]): void {
    if (state.addresses !== undefined && isSameList(state.addresses, addresses)) return;
    state.addresses = addresses;
    this.#version++;
    this.#options.onChange();
  }
}

interface LookupResult {
  /** Undefined if the lookup has failed, and empty if the name has no addresses. */
  readonly addresses?: readonly IpAddress[];
  /** In seconds. */
  readonly ttls: readonly number[];
  readonly error?: string;
}

async function settleLookup(
  query: Promise<readonly { address: string; ttl: number }[]>,
): Promise<LookupResult> {
  try {
    const records = await query;
    // Name servers rotate their records, which must not count as a change.
    const addresses = [...new Set(records.flatMap(({ address }) => tryParseIpAddress(address) ?? []))];
    return {
      addresses: addresses.toSorted(compareIpAddresses).slice(0, maxAddresses),
      ttls: records.map(({ ttl }) => ttl),
    };
  } catch (error) {
    const { code = 'EUNKNOWN' } = error as NodeJS.ErrnoException;
    return code === 'ENOTFOUND' || code === 'ENODATA'
      ? { addresses: [], ttls: [] }
      : { ttls: [], error: code };
  }
}
