/** What sites differ in. A new feature adds a value here, and its set-up to services.ts, hosts.ts or events.ts. */
import { randomOf } from '../unit/fuzz/fuzz.ts';
import { coverPairs, type RowOf } from './pairwise.ts';

const offOrOn = [false, true] as const;

/** The first value of each dimension is its default. */
export const table = {
  announcement: ['VRRP', 'BGP', 'single'],
  relay: ['WithinSubnet', 'AcrossSubnets'],
  event: [
    'restart',
    'service-added',
    'service-removed',
    'drain',
    'firewall-reload',
    'inserted-accept',
    'ruleset-flush',
    'flush',
    'new-interface',
    'shutdown',
  ],

  // Each method is a service. With Local, the site is a cluster.
  NAT: offOrOn,
  SNAT: offOrOn,
  DR: offOrOn,
  TUN: offOrOn,
  Local: offOrOn,
  scheduler: ['rr', 'mh'],
  protocols: ['TCP+UDP', 'TCP'],
  families: ['IPv4+IPv6', 'IPv4', 'IPv6'],
  persistence: offOrOn,
  portRange: offOrOn,
  sourceRanges: offOrOn,

  // With `owned`, directors have the setting `firewall: Report`.
  firewall: ['none', 'ufw', 'firewalld', 'owned'],
  kubeProxy: offOrOn,
  vlanOnBond: offOrOn,
  sysctls: ['default', 'tuned', 'hardened'],
} as const;

export type Row = RowOf<typeof table>;

export const methods = ['NAT', 'SNAT', 'DR', 'TUN', 'Local'] as const;
export type Method = (typeof methods)[number];

/** A site needs a service, and the manual rules out the other combinations. */
export function isExcluded(row: Partial<Row>): boolean {
  return (
    methods.every((method) => row[method] === false) ||
    (row.NAT === true && row.announcement === 'BGP') ||
    (row.Local === true && row.kubeProxy === false)
  );
}

/** `LVS_FUZZ_SEED` selects other rows. */
export function generateRows(run = 0): Row[] {
  return coverPairs(table, isExcluded, randomOf(run));
}

/** Such as `announcement=BGP DR firewall=ufw`. It omits the defaults. */
export function formatRow(row: Row): string {
  return Object.entries(row)
    .filter(([name, value]) => value !== table[name][0])
    .map(([name, value]) => (value === true ? name : `${name}=${value}`))
    .join(' ');
}

export function parseRow(text: string): Row {
  const row = Object.fromEntries(
    Object.entries(table).map(([name, [value]]): [string, unknown] => [name, value]),
  );
  for (const word of text.trim().split(/\s+/)) {
    const [name, value = true] = word.split('=');
    if (!table[name]?.includes(value)) throw new Error(`the table of sites has no ${word}`);
    row[name] = value;
  }
  return row as Row;
}
