import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IpFamily } from '#base';
import type { Libc, NetlinkDebug } from '#netlink';
import { LegacyTables, type LegacyTable } from './legacy-tables.ts';
import { NftablesClient } from './nftables-client.ts';
import type { NativeAccess } from './unreadable-chains.ts';
import { tableNames, type TableName } from '../rules/chain-parts.ts';

/**
 * Detects changes to the iptables rules. It is called every second and therefore runs no command.
 *
 * - legacy: `IPT_SO_GET_INFO` of each table that is in use (number of rules, bytes, where the built-in chains begin)
 *   and a hash of the rules themselves without their packet counters. In a table larger than `maxHashedBytes` an edit
 *   that keeps the numbers is detected only by a full read.
 * - nft: the generation number of nf_tables, which rises with every commit of any program.
 *
 * A table that is not in use is not queried, because the query would load its module and, for `nat`, enable
 * connection tracking for the whole host (ip_tables.c, xt_request_find_table_lock).
 */
export type NetfilterBackend = 'legacy' | 'nft';

// include/uapi/asm-generic/fcntl.h
const LOCK_SH = 1;
const LOCK_NB = 4;
const xtablesLock = '/run/xtables.lock';

export interface RuleChangeProbe {
  /** Reads by netlink the chains that iptables cannot list, because of rules that were written with nft. */
  readonly nftables?: NativeAccess;
  /**
   * Returns a value that changes when the rules change, or undefined if the host provides none.
   * @param isExact hash tables of any size, so that every edit changes the fingerprint
   */
  fingerprint(backend: NetfilterBackend, isExact?: boolean): string | undefined;
  /** Returns the exact fingerprint of the legacy backend without blocking. */
  hashLegacyTables(): Promise<string | undefined>;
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
  const legacy = new LegacyTables(libc);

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

  const listAll = (): readonly LegacyTable[] =>
    (['IPv4', 'IPv6'] as const).flatMap((family) =>
      listLegacyTables(family).map((table) => [family, table] as const),
    );

  return {
    nftables,
    listLegacyTables,
    countLegacyRules: () => legacy.ruleCount,
    isLocked: () => isLocked(libc),
    listKubeProxyTables: () => nftables.listKubeProxyTables(),
    listFirewalls: () => nftables.listFirewalls(),
    fingerprint: (backend, isExact = false) =>
      backend === 'nft' ? nftables.readGeneration() : legacy.fingerprint(listAll(), isExact),
    hashLegacyTables: () => legacy.fingerprintInBackground(listAll()),
    close: () => {
      nftables.close();
      legacy.close();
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
