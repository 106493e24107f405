/**
 * iptables-nft lists some native rules without an error, but leaves a condition out. Every version does so for a set,
 * 1.8.9 also for `th dport != 80-443`, and 1.8.7 for any port. A ban would then look like a catch-all.
 */
import type { MessageReader } from '#netlink';
import { listExpressions } from './native-rules.ts';

/** Counts the options that iptables must print for a rule. No number of them can stand for a set. */
export function countConditions(message: MessageReader): number {
  let [count, wasComparison] = [0, false];
  for (const { name } of listExpressions(message)) {
    if (name === 'lookup') return Infinity;
    const isComparison = name === 'cmp' || name === 'range';
    // Two comparisons in a row are the ends of a range.
    if (isComparison && !wasComparison) count++;
    wasComparison = isComparison;
  }
  return count;
}

/** @param line as iptables prints the rule; undefined if the chain has changed since */
export function isMisprinted(conditions: number, line: string | undefined): boolean {
  if (conditions === 0 || line === undefined) return conditions === Infinity;
  const [matches = ''] = line.replaceAll(/ --comment (?:"(?:[^"\\]|\\.)*"|\S+)/g, '').split(/ -[jg] /);
  return conditions > (matches.match(/ -(?!m )\S/g)?.length ?? 0);
}
