/**
 * A foreign rule that accepts packets before LVS-GUARD would turn source ranges off. The guard's own jump cannot move
 * ahead of it: the guard accepts established TCP packets, which would then pass the bans in between. So two more jumps
 * go directly before that rule, and take only the packets that the guard may reject.
 */
import type { RuleTable } from './chain-parts.ts';

export const guardJump = '-j LVS-GUARD';
export const earlyGuardJumps: readonly string[] = [
  `-p tcp -m tcp --tcp-flags SYN,ACK SYN ${guardJump}`,
  `! -p tcp ${guardJump}`,
];

/**
 * @param input all rules of INPUT
 * @param findAdmitting returns the index of the first rule that can accept a packet, or -1
 */
export function readEarlyGuard(
  input: readonly string[],
  findAdmitting: (rules: readonly string[]) => number,
): RuleTable['earlyGuard'] {
  const present = input.filter((rule) => earlyGuardJumps.includes(rule));
  const index = findAdmitting(input.slice(0, Math.max(0, input.indexOf(guardJump))));
  const missing = index < 0 ? [] : earlyGuardJumps.filter((rule) => !input.slice(0, index).includes(rule));
  return present.length + missing.length === 0 ? undefined : { present, missing, position: index + 1 };
}

/** Returns the commands that put the early jumps in place. They go when the guard goes, or is inserted first again. */
export function placeEarlyGuard(want: RuleTable, have: RuleTable): readonly string[] {
  const { present = [], missing = [], position } = have.earlyGuard ?? {};
  const stays = [want, have].every(({ jumps }) => jumps.some(({ rule }) => rule === guardJump));
  return [
    ...present.filter((rule) => !stays || missing.includes(rule)).map((rule) => `-D INPUT ${rule}`),
    ...(stays ? missing : []).map((rule) => `-I INPUT ${position} ${rule}`),
  ];
}
