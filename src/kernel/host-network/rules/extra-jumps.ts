/**
 * Jumps that exist only because of a foreign rule, and stand directly before it. The usual jump cannot move there, since
 * all its packets would then pass the bans in between.
 *
 * - A rule that accepts packets before LVS-GUARD would turn it off. Two jumps take the packets that the guard may reject.
 * - Each jump with `isLast` is repeated for the packets of a catch-all. If the firewall chooses the clients of some
 *   ports, the way to LVS-OPEN leads through a *gate*, which is a chain that returns those ports to the firewall.
 */
import { formatCidr, isEqualJson } from '#base';
import { listNetworks, type Destinations } from '../firewall/destinations.ts';
import { matchPorts, nameChain, type ExtraPlaces, type Jump, type RuleTable } from './chain-parts.ts';
import { toPortableRule } from './older-iptables.ts';

export const guardJump = '-j LVS-GUARD';
export const openJump = '-j LVS-OPEN';
const earlyGuardJumps = [`! -p tcp ${guardJump}`, `-p tcp -m tcp --tcp-flags SYN,ACK SYN ${guardJump}`];
/** Release 0.5.0 knows this comment and the names of gates, so a rollback removes both. */
const closingComment = '-m comment --comment "before a closing rule"';

export function isExtraJump(rule: string): boolean {
  return /^(?:! )?-p tcp .*-j LVS-GUARD$/.test(rule) || rule.includes(`${closingComment} -j LVS-`);
}

/** Jumps that were read do not have `isLast`. */
export const isLastJump = (rule: string): boolean => /-j LVS-(?:OPEN|REPLY|PEERS|TELL)$/.test(rule);

type Extras = ExtraPlaces['present'];
type Placed = Extras['jumps'][number];

const noExtras: Extras = { jumps: [], gates: new Map() };
const formatInsertion = ({ chain, position, rule }: Placed): string => `-I ${chain} ${position} ${rule}`;

function renderExtras({ admitting, openings }: ExtraPlaces, usual: readonly Jump[]): Extras {
  const gates = new Map<string, readonly string[]>();
  const enterGate = (withheld: Destinations): string => {
    const rules = renderGate(withheld);
    const name = `LVS-OPEN-${nameChain('', rules.join()).slice(-12)}`;
    gates.set(name, rules);
    return `-j ${name}`;
  };
  const jumps: Placed[] =
    admitting !== undefined && usual.some(({ rule }) => rule === guardJump)
      ? earlyGuardJumps.map((rule) => ({ chain: 'INPUT', rule, position: admitting }))
      : [];
  for (const { root, chain, position, scope, withheld } of openings)
    for (const { rule } of usual.filter((jump) => jump.chain === root && isLastJump(jump.rule))) {
      // FORWARD may use the same foreign chain.
      const local = chain !== root && /OPEN|REPLY/.test(rule) ? '-m addrtype --dst-type LOCAL ' : '';
      const jump = rule === openJump && withheld.length > 0 ? enterGate(withheld) : rule;
      jumps.push({ chain, position, rule: scope + local + jump.replace('-j ', `${closingComment} -j `) });
    }
  return { jumps: [...new Map(jumps.map((jump) => [formatInsertion(jump), jump])).values()], gates };
}

function renderGate(withheld: Destinations): readonly string[] {
  const spans = withheld.flatMap(({ addresses, protocol, ports: [port, endPort] }) =>
    (listNetworks(addresses)?.map((network) => `-d ${formatCidr(network)} `) ?? ['']).map((match) => ({
      match,
      protocol,
      port,
      endPort,
    })),
  );
  return [
    toPortableRule('-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -g LVS-OPEN'),
    ...[...Map.groupBy(spans, ({ match }) => match)].flatMap(([match, own]) =>
      matchPorts(own).map((ports) => `${match}${ports} -j RETURN`),
    ),
    openJump,
  ];
}

export function areExtraJumpsInPlace(places: ExtraPlaces, usual: readonly Jump[]): boolean {
  const outline = ({ jumps, gates }: Extras) => [
    jumps.map(formatInsertion).toSorted(),
    Object.fromEntries(gates),
  ];
  return isEqualJson(outline(places.present), outline(renderExtras(places, usual)));
}

/**
 * Returns the commands that place all extra jumps anew. They must precede any that shifts the foreign rules.
 * @param last the missing jumps with `isLast`, whose positions depend on foreign rules too
 */
export function placeAmongForeignRules(
  want: RuleTable,
  { extraPlaces, ends }: RuleTable,
  last: readonly Jump[],
): readonly string[] {
  const { present = noExtras } = extraPlaces ?? {};
  const { jumps, gates } = extraPlaces === undefined ? noExtras : renderExtras(extraPlaces, want.jumps);
  const stale = [...present.gates.keys()].filter((name) => !gates.has(name));
  const placed = [...jumps];
  const commands = [
    ...[...gates.keys(), ...stale].map((name) => `:${name} - [0:0]`),
    ...[...gates].flatMap(([name, rules]) => rules.map((rule) => `-A ${name} ${rule}`)),
    ...present.jumps.map(({ chain, rule }) => `-D ${chain} ${rule}`),
    ...stale.map((name) => `-X ${name}`),
  ];
  for (const { chain, rule } of last) {
    const position = ends?.get(chain);
    if (position === undefined) commands.push(`-A ${chain} ${rule}`);
    else placed.unshift({ chain, rule, position });
  }
  return [
    ...commands,
    ...placed
      .toSorted((a, b) => a.position - b.position)
      .toReversed()
      .map(formatInsertion),
  ];
}
