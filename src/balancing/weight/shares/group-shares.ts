import type { PoolMember } from '../member/member.ts';
import { sum } from '../member/statistics.ts';
import { defaultWeight } from '../member/start-shares.ts';
import { toKernelWeight } from './whole-weights.ts';

/**
 * Returns the groups of servers that keep a fixed share (`weightOf: Group`). All servers without a group count as one
 * further group. If there is only one group, the result is empty.
 */
export function listGroups(members: readonly PoolMember[]): readonly (readonly PoolMember[])[] {
  const groups = [...Map.groupBy(members, ({ server }) => server.group).values()];
  return groups.length > 1 ? groups : [];
}

/** Divides the configured share of each group among its servers, in proportion to their advised weights. */
export function divideGroupShares(
  groups: readonly (readonly PoolMember[])[],
  meanWeight: number,
): ReadonlyMap<PoolMember, number> {
  const allMembers = groups.flat();
  // The server with the smallest configured weight is scaled to a whole number, because rounding would change its share
  // most.
  const smallest = Math.min(...allMembers.map(configuredWeightOf));
  const scale =
    toKernelWeight((meanWeight * allMembers.length * smallest) / sum(allMembers.map(configuredWeightOf))) /
    smallest;
  return new Map(
    groups.flatMap((group) => {
      const factor = (scale * sum(group.map(configuredWeightOf))) / sum(group.map(advisedWeightOf));
      return group.map((member) => [member, toKernelWeight(factor * advisedWeightOf(member))] as const);
    }),
  );
}

const configuredWeightOf = ({ server }: PoolMember): number => server.configuredWeight ?? defaultWeight;
const advisedWeightOf = ({ advisedWeight }: PoolMember): number => advisedWeight ?? defaultWeight;
