/**
 * Jumps that exist only because of a foreign rule, and stand directly before it. The usual jump cannot move there, since
 * all its packets would then pass the bans in between.
 *
 * - A rule that accepts packets before LVS-GUARD would turn it off. Two jumps take the packets that the guard may reject.
 * - A closing rule may deny only one interface or protocol. Each jump with `isLast` is repeated for those packets.
 */
import { isSameList } from '#base';
import type { ExtraPlaces, Jump, RuleTable } from './chain-parts.ts';

export const guardJump = '-j LVS-GUARD';
const earlyGuardJumps = [`! -p tcp ${guardJump}`, `-p tcp -m tcp --tcp-flags SYN,ACK SYN ${guardJump}`];
const closingComment = '-m comment --comment "before a closing rule"';

export function isExtraJump(rule: string): boolean {
  return /^(?:! )?-p tcp .*-j LVS-GUARD$/.test(rule) || rule.includes(`${closingComment} -j LVS-`);
}

/** Jumps that were read do not have `isLast`. */
export const isLastJump = (rule: string): boolean => /-j LVS-(?:OPEN|REPLY|PEERS|TELL)$/.test(rule);

type Placed = ExtraPlaces['present'][number];

function listWanted({ admitting, closing }: ExtraPlaces, jumps: readonly Jump[]): readonly Placed[] {
  const hasGuard = jumps.some(({ rule }) => rule === guardJump);
  const last = jumps.filter(({ rule }) => isLastJump(rule));
  return [
    ...(hasGuard && admitting !== undefined
      ? earlyGuardJumps.map((rule) => ({ chain: 'INPUT', rule, position: admitting }))
      : []),
    ...closing.flatMap(({ chain, position, scope }) =>
      last
        .filter((jump) => jump.chain === chain)
        .map(({ rule }) => ({ chain, position, rule: scope + rule.replace('-j ', `${closingComment} -j `) })),
    ),
  ];
}

const formatInsertion = ({ chain, position, rule }: Placed): string => `-I ${chain} ${position} ${rule}`;

export function areExtraJumpsInPlace(places: ExtraPlaces, jumps: readonly Jump[]): boolean {
  const format = (some: readonly Placed[]): readonly string[] => some.map(formatInsertion).toSorted();
  return isSameList(format(places.present), format(listWanted(places, jumps)));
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
  const placed = [...(extraPlaces === undefined ? [] : listWanted(extraPlaces, want.jumps))];
  const commands = (extraPlaces?.present ?? []).map(({ chain, rule }) => `-D ${chain} ${rule}`);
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
