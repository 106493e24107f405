import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IpFamily } from '../../base/index.ts';
import { isLittleEndianHost, type Libc, type NetlinkDebug } from '../../netlink/index.ts';
import { NftablesClient } from './nftables-client.ts';
import { tableNames, type TableName } from '../rules/chain-parts.ts';

/**
 * Detects changes to the iptables rules. It is called every second and therefore runs no command.
 *
 * - legacy: `IPT_SO_GET_INFO` of each table that is in use (number of rules, bytes, where the built-in chains begin)
 *   and a hash of the rules themselves without their packet counters. In a table larger than `hashedBytesMax` an edit
 *   that keeps the numbers is detected only by a full read.
 * - nft: the generation number of nf_tables, which rises with every commit of any program.
 *
 * A table that is not in use is not queried, because the query would load its module and, for `nat`, enable
 * connection tracking for the whole host (ip_tables.c, xt_request_find_table_lock).
 */
export type NetfilterBackend = 'legacy' | 'nft';

// include/linux/socket.h
const AF_INET = 2;
const AF_INET6 = 10;
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
const IPPROTO_RAW = 255;

// include/uapi/asm-generic/fcntl.h
const LOCK_SH = 1;
const LOCK_NB = 4;
const xtablesLock = '/run/xtables.lock';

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
/** About two thousand rules; reading and hashing them takes a fraction of a millisecond. */
const hashedBytesMax = 512 * 1024;

export interface RuleChangeProbe {
  /**
   * Returns a value that changes when the rules change, or undefined if the host provides none.
   * @param isExact hash tables of any size, so that every edit changes the fingerprint
   */
  fingerprint(backend: NetfilterBackend, isExact?: boolean): string | undefined;
  /** Lists the legacy tables that are in use in this namespace, without loading any. */
  listLegacyTables(family: IpFamily): TableName[];
  /** The number of rules in the legacy tables, as of the last fingerprint. */
  countLegacyRules(): number;
  /** Whether another program holds the xtables lock, for which the legacy commands wait. */
  isLocked(): boolean;
  /** Lists the families in which kube-proxy has its own nftables tables, which iptables does not show. */
  listKubeProxyTables(): IpFamily[];
  /** Lists the firewalls that iptables does not show, by the names of their nftables tables. */
  listFirewalls(): readonly string[];
  close(): void;
}

export interface RuleChangeProbeOptions {
  readonly libc: Libc;
  readonly debug?: NetlinkDebug;
  /** @default /proc */
  readonly procRoot?: string;
  /** The probe closes it. @default a new one */
  readonly nftables?: NftablesClient;
}

export function openRuleChangeProbe(options: RuleChangeProbeOptions): RuleChangeProbe {
  const { libc, procRoot = '/proc', nftables = new NftablesClient(options) } = options;
  const sockets = new Map<IpFamily, number>();
  /** Kept, because mapping megabytes anew costs more than hashing them. */
  let buffer = Buffer.alloc(0);
  let ruleCount = 0;

  const listLegacyTables = (family: IpFamily): TableName[] => {
    const path = join(procRoot, 'self/net', family === 'IPv4' ? 'ip_tables_names' : 'ip6_tables_names');
    try {
      const names = readFileSync(path, 'utf8').split('\n');
      return tableNames.filter((name) => names.includes(name));
    } catch {
      // The module provides the file, so without it there are no tables.
      return [];
    }
  };

  const socketOf = (family: IpFamily): number => {
    const known = sockets.get(family);
    if (known !== undefined) return known;
    const domain = family === 'IPv4' ? AF_INET : AF_INET6;
    const fd = libc.socket(domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    sockets.set(family, fd);
    return fd;
  };

  const readLegacyInfo = (family: IpFamily, table: TableName, isExact: boolean): string | undefined => {
    const fd = socketOf(family);
    if (fd < 0) return undefined;
    const info = Buffer.alloc(IPT_GETINFO_LENGTH);
    info.write(table, 'latin1');
    const length = new Uint8Array(Uint32Array.of(info.length).buffer);
    const level = family === 'IPv4' ? SOL_IP : SOL_IPV6;
    const result = libc.getsockopt(fd, level, IPT_SO_GET_INFO, info, length);
    if (result < 0) return undefined;
    ruleCount += new DataView(info.buffer, info.byteOffset).getUint32(76, isLittleEndianHost);
    const hash = hashRules(fd, family, info, isExact);
    return hash === undefined ? undefined : `${info.subarray(32).toString('base64')} ${hash}`;
  };

  /**
   * Returns an empty string if the table is too large, or changed between the two calls, which the next poll detects
   * anyway. Returns undefined if an exact hash was requested and cannot be computed.
   */
  const hashRules = (fd: number, family: IpFamily, info: Buffer, isExact: boolean): string | undefined => {
    const size = new DataView(info.buffer, info.byteOffset).getUint32(80, isLittleEndianHost);
    if (size > hashedBytesMax && !isExact) return '';
    const needed = IPT_GET_ENTRIES_LENGTH + size;
    if (buffer.length < needed) buffer = Buffer.alloc(needed);
    // The buffer is zeroed, because the kernel leaves gaps in what it copies, and their contents are hashed too.
    const entries = buffer.subarray(0, needed).fill(0);
    info.copy(entries, 0, 0, 32);
    new DataView(entries.buffer, entries.byteOffset).setUint32(32, size, isLittleEndianHost);
    const length = new Uint8Array(Uint32Array.of(entries.length).buffer);
    const level = family === 'IPv4' ? SOL_IP : SOL_IPV6;
    if (libc.getsockopt(fd, level, IPT_SO_GET_ENTRIES, entries, length) < 0) return isExact ? undefined : '';
    clearCounters(entries.subarray(IPT_GET_ENTRIES_LENGTH), family);
    return createHash('sha1').update(entries).digest('base64');
  };

  return {
    listLegacyTables,
    countLegacyRules: () => ruleCount,
    isLocked: () => isLocked(libc),
    listKubeProxyTables: () => nftables.listKubeProxyTables(),
    listFirewalls: () => nftables.listFirewalls(),
    fingerprint: (backend, isExact = false) => {
      if (backend === 'nft') return nftables.readGeneration();
      const parts: string[] = [];
      ruleCount = 0;
      for (const family of ['IPv4', 'IPv6'] as const) {
        for (const table of listLegacyTables(family)) {
          const info = readLegacyInfo(family, table, isExact);
          if (info === undefined) return undefined;
          parts.push(`${family} ${table} ${info}`);
        }
      }
      return parts.join('\n');
    },
    close: () => {
      nftables.close();
      for (const fd of sockets.values()) if (fd >= 0) libc.close(fd);
      sockets.clear();
    },
  };
}

function isLocked(libc: Libc): boolean {
  const fd = libc.openReadOnly(xtablesLock);
  if (fd < 0) return false;
  const isHeld = libc.flock(fd, LOCK_SH | LOCK_NB) < 0;
  libc.close(fd);
  return isHeld;
}

/** Zeroes each rule's two 64-bit counters (struct xt_counters), so that traffic does not change the hash. */
function clearCounters(entries: Buffer, family: IpFamily): void {
  const layout = entryLayouts[family];
  const view = new DataView(entries.buffer, entries.byteOffset, entries.length);
  for (let offset = 0; offset + layout.length <= entries.length;) {
    view.setFloat64(offset + layout.counters, 0);
    view.setFloat64(offset + layout.counters + 8, 0);
    const next = view.getUint16(offset + layout.nextOffset, isLittleEndianHost);
    if (next < layout.length) return;
    offset += next;
  }
}
