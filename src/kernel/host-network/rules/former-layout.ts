/**
 * Earlier versions wrote other rules. Those are recognized, or an upgraded director would forget what only its rules
 * record, and count their replacement as a repair.
 */
import { formatMark, vrrpRelayMarks } from '../marks.ts';
import { mapTables, type RuleTables } from './chain-parts.ts';
import { keepStraysRule, trackOpenRule } from './evasion-rules.ts';
import { passRoutedRule } from './reset-rules.ts';
import { heldAnswersChain, isReset, passRejectionsRule } from './rule-tables.ts';
import { resetLostRule, serveSynRule } from './vrrp-relay-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/** What stood in the place of a rule, by the root of its tree and its text. */
const formerRules: ReadonlyMap<string, readonly string[]> = new Map([
  [`${iptablesChains.evasion.name} ${trackOpenRule}`, []],
  [`${iptablesChains.kept.name} ${keepStraysRule}`, []],
  [`${iptablesChains.relay.name} ${serveSynRule}`, []],
  [
    `${iptablesChains.guard.name} ${resetLostRule}`,
    [vrrpRelayMarks.onward, vrrpRelayMarks.lost].map((mark) =>
      resetLostRule.replace(/0x\S+/, formatMark(mark)),
    ),
  ],
  [`${heldAnswersChain} ${passRejectionsRule}`, []],
  [
    `OUTPUT ${isReset} -j ${heldAnswersChain}`,
    ['RST', 'RST,ACK -m owner --socket-exists'].map(
      (flags) => `-p tcp -m tcp --tcp-flags RST,ACK ${flags} -j ${heldAnswersChain}`,
    ),
  ],
]);

/** Returns rendered tables as version 0.6.0 wrote them. */
export function toFormerLayout(rendered: RuleTables): RuleTables {
  const restore = (chain: string, rule: string): readonly string[] =>
    formerRules.get(`${chain.replace(/-\d+$/, '')} ${rule}`) ?? [rule];
  return mapTables(rendered, ({ chains, jumps }) => ({
    chains: new Map([...chains].map(([name, rules]) => [name, rules.flatMap((rule) => restore(name, rule))])),
    jumps: jumps.flatMap((jump) => restore(jump.chain, jump.rule).map((rule) => ({ ...jump, rule }))),
  }));
}

/** Returns rendered tables as version 0.7.0 wrote them, which queued the refusals of routed connections too. */
export function withAllRefusalsQueued(rendered: RuleTables): RuleTables {
  return mapTables(rendered, ({ chains, jumps }) => ({
    chains: new Map(
      [...chains].map(([name, rules]) => [name, rules.filter((rule) => rule !== passRoutedRule)]),
    ),
    jumps,
  }));
}
