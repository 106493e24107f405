/**
 * Queues forwarded resets. The rules are not in the table `filter`, because packets that a queue accepts skip the rest
 * of their table, and a firewall must see them.
 */
import { iptablesChains } from '../own-chains.ts';
import {
  portLists,
  serverNetworkBits,
  unlessEmpty,
  type Dispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';

/** The queues that `AnswerQueue` reads: "LV" in ASCII, and the next. A flood of refusals cannot fill the first. */
export const queueNumbers = { answers: 0x4c56, refusals: 0x4c57 } as const;

export function toQueue(name: keyof typeof queueNumbers): string {
  return `-j NFQUEUE --queue-num ${queueNumbers[name]} --queue-bypass`;
}

/** Without a queue, the rules only record the ports, so that they can be read back. */
export const refusalTree: Dispatch = {
  table: 'mangle',
  root: iptablesChains.strayResets.name,
  by: 'source',
  prefixLengths: serverNetworkBits,
  isInline: true,
  leaf: ({ refusals }, { holdsAnswers }) =>
    unlessEmpty(
      portLists(refusals).map(
        (ports) =>
          `-p tcp -m multiport --sports ${ports} ${holdsAnswers ? toQueue('refusals') : '-j RETURN'}`,
      ),
    ),
};

/**
 * Lets the refusals of connections pass that the host only routes, such as those from an L7 switch to a pod. Their
 * clients would repeat the SYN to the same server, instead of trying another at once. No match tells them from the
 * connections of NAT without SNAT. Those are INVALID while `net.ipv4.vs.conntrack` is 0.
 */
export const passRoutedRule = '-m conntrack ! --ctstate INVALID,SNAT -j RETURN';

/**
 * A reset without ACK may be a client's. While the IPVS table is empty, responses of NAT real servers reach clients
 * with the server's address. The client knows no such connection, and its reset would terminate the real one.
 *
 * A reset with ACK may be a server's refusal. Both kinds share one jump, so other packets meet only one rule.
 */
export function renderForwardedResets(rules: FamilyRules): RuleTable | undefined {
  const { holdsAnswers, isTracking, accepts, has, enter } = rules;
  if (!holdsAnswers || !has('TCP')) return enter(refusalTree, []);
  const { root } = refusalTree;
  const jump = (flags: string) => [
    { chain: 'FORWARD', rule: `-p tcp -m tcp --tcp-flags ${flags} -j ${root}` },
  ];
  // Open connections and those of kube-proxy need not wait. These matches would turn conntrack on elsewhere.
  const others = ['-m conntrack --ctstatus ASSURED -j RETURN', '-m conntrack --ctstate DNAT -j RETURN'];
  const hasPlainNat = has(accepts.PREROUTING ? 'plainNat' : 'tcpWithoutSourceNat');
  const preamble = [
    `-p tcp -m tcp --tcp-flags ACK NONE ${toQueue('answers')}`,
    ...(isTracking ? others : []),
    ...(has('sourceNat') && !hasPlainNat ? [passRoutedRule] : []),
  ];
  return (
    enter(refusalTree, jump('RST RST'), preamble) ?? {
      chains: new Map([[root, [toQueue('answers')]]]),
      jumps: jump('RST,ACK RST'),
    }
  );
}
