import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { IpFamily } from '#base';
import { AF_INET, AF_INET6, SOCK_CLOEXEC, SOCK_RAW, isLittleEndianHost, type Libc } from '#netlink';
import type { TableName } from '../rules/chain-parts.ts';

// include/uapi/linux/in.h
const IPPROTO_RAW = 255;

// include/uapi/linux/netfilter_ipv4/ip_tables.h and netfilter_ipv6/ip6_tables.h
const IPT_SO_GET_INFO = 64;
const SOL_IP = 0;
const SOL_IPV6 = 41;
/** struct ipt_getinfo: name[32], valid_hooks, hook_entry[5], underflow[5], num_entries, size. */
const IPT_GETINFO_LENGTH = 84;
const IPT_SO_GET_ENTRIES = 65;
/** struct ipt_get_entries: name[32], size, padding, then the entries. */
const IPT_GET_ENTRIES_LENGTH = 40;
/** The offsets of the entry's length and counters in struct ipt_entry and struct ip6t_entry, and their sizes. */
const entryLayouts = {
  IPv4: { nextOffset: 90, counters: 96, length: 112 },
  IPv6: { nextOffset: 142, counters: 152, length: 168 },
} as const;
/**
 * The largest table whose rules are hashed for a fingerprint that need not be exact. That is about two thousand rules,
 * and reading and hashing them takes a fraction of a millisecond.
 */
const maxHashedBytes = 512 * 1024;

const bytesPerStep = 4 * 1024 * 1024;

export type LegacyTable = readonly [IpFamily, TableName];

/**
 * A generator that computes a hash. It yields the arguments of a slow getsockopt for the caller to run, or nothing to
 * give the event loop a turn.
 */
type HashingSteps = Generator<Parameters<Libc['getsockopt']> | undefined, string | undefined, number>;

const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Computes fingerprints of the tables of iptables-legacy. */
export class LegacyTables {
  /** The number of entries at the last `fingerprint`. */
  ruleCount = 0;
  readonly #libc: Libc;
  readonly #sockets = new Map<IpFamily, number>();
  /**
   * The buffer is reused, because mapping megabytes anew costs more than hashing them. Undefined while it is in use.
   */
  #buffer: Buffer | undefined;

  constructor(libc: Libc) {
    this.#libc = libc;
  }

  /**
   * Returns a text that changes when the tables change, or undefined if they cannot be read. Unless `isExact` is set,
   * only the sizes of a large table count.
   */
  fingerprint(tables: readonly LegacyTable[], isExact: boolean): string | undefined {
    this.ruleCount = 0;
    const steps = this.#hashTables(tables, isExact, (count) => (this.ruleCount += count));
    let step = steps.next();
    while (step.done !== true) step = steps.next(step.value ? this.#libc.getsockopt(...step.value) : 0);
    return step.value;
  }

  /** Returns the exact `fingerprint` without blocking, because the table of kube-proxy can have 100 MB. */
  async fingerprintInBackground(tables: readonly LegacyTable[]): Promise<string | undefined> {
    const steps = this.#hashTables(tables, true);
    let step = steps.next();
    while (step.done !== true)
      step = steps.next(
        await (step.value ? this.#libc.getsockoptInBackground(...step.value) : setImmediate(0)),
      );
    return step.value;
  }

  close(): void {
    for (const fd of this.#sockets.values()) if (fd >= 0) this.#libc.close(fd);
    this.#sockets.clear();
  }

  *#hashTables(
    tables: readonly LegacyTable[],
    isExact: boolean,
    onCount?: (count: number) => void,
  ): HashingSteps {
    const parts: string[] = [];
    for (const [family, table] of tables) {
      const info = Buffer.alloc(IPT_GETINFO_LENGTH);
      info.write(table, 'latin1');
      if (this.#libc.getsockopt(...this.#buildGetsockoptArguments(family, IPT_SO_GET_INFO, info)) < 0)
        return undefined;
      onCount?.(viewOf(info).getUint32(76, isLittleEndianHost));
      const size = viewOf(info).getUint32(80, isLittleEndianHost);
      const hash = isExact || size <= maxHashedBytes ? yield* this.#hashRules(family, table, size) : '';
      if (hash === undefined && isExact) return undefined;
      parts.push(`${family} ${table} ${info.subarray(32).toString('base64')} ${hash ?? ''}`);
    }
    return parts.join('\n');
  }

  /** Returns undefined if the table no longer has this size, which the next poll detects anyway. */
  *#hashRules(family: IpFamily, table: TableName, size: number): HashingSteps {
    const needed = IPT_GET_ENTRIES_LENGTH + size;
    // The buffer gets twice the size, because every new Service enlarges the table. Its unused pages take no memory.
    const buffer =
      this.#buffer !== undefined && this.#buffer.length >= needed ? this.#buffer : Buffer.alloc(2 * needed);
    this.#buffer = undefined;
    // The buffer is zeroed, because the kernel leaves gaps in what it copies, and their contents are hashed too.
    for (let start = 0; start < needed; start += bytesPerStep) {
      buffer.fill(0, start, Math.min(start + bytesPerStep, needed));
      yield;
    }
    const entries = buffer.subarray(0, needed);
    entries.write(table, 'latin1');
    viewOf(entries).setUint32(32, size, isLittleEndianHost);
    if ((yield this.#buildGetsockoptArguments(family, IPT_SO_GET_ENTRIES, entries)) < 0) return undefined;
    const hash = createHash('sha1');
    for (let rest = entries.subarray(IPT_GET_ENTRIES_LENGTH); rest.length > 0;) {
      const length = clearCounters(rest, family);
      hash.update(rest.subarray(0, length));
      rest = rest.subarray(length);
      yield;
    }
    this.#buffer = buffer;
    return hash.digest('base64');
  }

  #buildGetsockoptArguments(family: IpFamily, option: number, value: Buffer): Parameters<Libc['getsockopt']> {
    const [domain, level] = family === 'IPv4' ? [AF_INET, SOL_IP] : [AF_INET6, SOL_IPV6];
    const fd = this.#sockets.get(family) ?? this.#libc.socket(domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    this.#sockets.set(family, fd);
    return [fd, level, option, value, new Uint8Array(Uint32Array.of(value.length).buffer)];
  }
}

/**
 * Zeroes each rule's two 64-bit counters (struct xt_counters), so that traffic does not change the hash. One call stops
 * after about `bytesPerStep`.
 * @returns the number of bytes that it has covered
 */
function clearCounters(entries: Buffer, family: IpFamily): number {
  const layout = entryLayouts[family];
  const view = viewOf(entries);
  for (let offset = 0; offset + layout.length <= entries.length;) {
    if (offset >= bytesPerStep) return offset;
    view.setFloat64(offset + layout.counters, 0);
    view.setFloat64(offset + layout.counters + 8, 0);
    const next = view.getUint16(offset + layout.nextOffset, isLittleEndianHost);
    if (next < layout.length) break;
    offset += next;
  }
  return entries.length;
}
