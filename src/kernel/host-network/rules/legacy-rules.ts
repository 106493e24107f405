import { formatMark, legacyMarkRange, legacyVrrpRelayMarks, vrrpRelayMarks, serviceMarks } from '../marks.ts';
import { mapRules, mapTables, type RuleTables } from './chain-parts.ts';
import { isNotRelayed } from './vrrp-relay-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Pairs of a text in the rules of version 0.1.0 and its current form. Most differ in their packet marks. The relay has
 * three: `onward` routes a packet to the next director, `here` delivers it to this host's IPVS, and `lost` means that
 * no director knows the connection. The order matters, because the first pattern contains a mark that a later pair
 * replaces.
 */
const replacements: readonly (readonly [string, string])[] = [
  [`-m connmark ! --mark ${formatMark(legacyVrrpRelayMarks.onward)}`, isNotRelayed],
  [`${legacyMarkRange} -j LVS-PROBES`, `${serviceMarks} -j LVS-PROBES`],
  ...['-p icmp -m icmp --icmp-type 3/3', '-p ipv6-icmp -m icmp6 --icmpv6-type 1/4'].map(
    (match) => [`${match} -m conntrack ! --ctstatus`, '-m conntrack ! --ctstatus'] as const,
  ),
  ...(['onward', 'here', 'lost'] as const).map(
    (name) => [formatMark(legacyVrrpRelayMarks[name]), formatMark(vrrpRelayMarks[name])] as const,
  ),
];

/**
 * Translates rules of version 0.1.0 into what this version would write. If they counted as unknown, an upgraded
 * director would forget the other directors, and reset the connections that they relay to it.
 */
export function translateLegacyRules(tables: RuleTables): RuleTables {
  const translate = (rule: string): string =>
    replacements.reduce((text, [from, to]) => text.replace(from, to), rule);
  return mapTables(tables, (table) => mapRules(table, translate));
}

/**
 * Returns the observed tables without the jumps to the reset queue that the rendered tables lack. Up to version 0.5.0,
 * the host's TCP resets and ICMP errors were sent to NFQUEUE even for a protocol that no service has.
 */
export function withoutUnusedQueueJumps(observed: RuleTables, rendered: RuleTables): RuleTables {
  const filter = observed.get('filter');
  const wanted = new Set(rendered.get('filter')?.jumps.map(({ rule }) => rule));
  const jumps = filter?.jumps.filter(
    ({ rule }) => wanted.has(rule) || !rule.endsWith(iptablesChains.resetQueue.name),
  );
  return filter === undefined || jumps === undefined
    ? observed
    : new Map(observed).set('filter', { ...filter, jumps });
}
