/**
 * Reproduces the iptables rules of earlier releases, so that an upgraded director recognises them in the kernel.
 * Otherwise it would forget the state that only those rules record, and count their replacement as a repair.
 */
import { formatMark, vrrpRelayMarks } from '../marks.ts';
import { mapTables, type RuleTables } from './chain-parts.ts';
import { acceptNonSynRule, trackNonSynRule } from './conntrack-bypass-rules.ts';
import { passRoutedRule } from './reset-rules.ts';
import { resetQueueChain, tcpResetMatch, skipRejectResetsRule } from './rule-tables.ts';
import { resetLostRule, serveSynRule } from './vrrp-relay-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Maps a current rule, as "CHAIN RULE", to the rules that version 0.6.0 had in its place. An empty list means that the
 * rule is newer. Where a chain has numbered sub-chains for its addresses, CHAIN stands for all of them.
 */
const formerRules: ReadonlyMap<string, readonly string[]> = new Map([
  [`${iptablesChains.conntrackBypass.name} ${trackNonSynRule}`, []],
  [`${iptablesChains.dnatBypass.name} ${acceptNonSynRule}`, []],
  [`${iptablesChains.relay.name} ${serveSynRule}`, []],
  [
    // One rule now matches both marks of the VRRP relay: `onward` (for the next director) and `lost` (known to none).
    `${iptablesChains.guard.name} ${resetLostRule}`,
    [vrrpRelayMarks.onward, vrrpRelayMarks.lost].map((mark) =>
      resetLostRule.replace(/0x\S+/, formatMark(mark)),
    ),
  ],
  [`${resetQueueChain} ${skipRejectResetsRule}`, []],
  [
    `OUTPUT ${tcpResetMatch} -j ${resetQueueChain}`,
    ['RST', 'RST,ACK -m owner --socket-exists'].map(
      (flags) => `-p tcp -m tcp --tcp-flags RST,ACK ${flags} -j ${resetQueueChain}`,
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

/**
 * Returns rendered tables as version 0.7.0 wrote them. It sent a server's TCP reset for a SYN (a refusal) to NFQUEUE
 * even if the host only routed the connection.
 */
export function withAllRefusalsQueued(rendered: RuleTables): RuleTables {
  return mapTables(rendered, ({ chains, jumps }) => ({
    chains: new Map(
      [...chains].map(([name, rules]) => [name, rules.filter((rule) => rule !== passRoutedRule)]),
    ),
    jumps,
  }));
}
