import { formatMark, legacyMarks, legacyPassingMarks, passingMarks, serviceMarks } from '../marks.ts';
import { mapRules, mapTables, type RuleTables } from './chain-parts.ts';
import { isNotPassedOn, unroutedChain } from './passing-rules.ts';

/** The order matters, because the first pattern contains a mark that a later one replaces. */
const replacements: readonly (readonly [string, string])[] = [
  [`-m connmark ! --mark ${formatMark(legacyPassingMarks.onward)}`, isNotPassedOn],
  [`${legacyMarks} -j LVS-PROBES`, `${serviceMarks} -j LVS-PROBES`],
  ...['-p icmp -m icmp --icmp-type 3/3', '-p ipv6-icmp -m icmp6 --icmpv6-type 1/4'].map(
    (match) => [`${match} -m conntrack ! --ctstatus`, '-m conntrack ! --ctstatus'] as const,
  ),
  ...(['onward', 'here', 'lost'] as const).map(
    (name) => [formatMark(legacyPassingMarks[name]), formatMark(passingMarks[name])] as const,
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

/** Version 0.3.0 relays without `unroutedChain`. Its rules must stay known, so the chain is optional when reading. */
export function omitLaterChain(rendered: RuleTables, observed: RuleTables): RuleTables {
  const mangle = rendered.get('mangle');
  if (!mangle?.chains.has(unroutedChain) || observed.get('mangle')?.chains.has(unroutedChain))
    return rendered;
  return new Map(rendered).set('mangle', {
    ...mangle,
    chains: new Map([...mangle.chains].filter(([name]) => name !== unroutedChain)),
    jumps: mangle.jumps.filter(({ rule }) => !rule.endsWith(unroutedChain)),
  });
}
