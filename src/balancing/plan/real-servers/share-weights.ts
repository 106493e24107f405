import { maxAdvisedWeight, schedulerTraits } from '#api';
import { areWeightsInterdependent, toSchedulerWeights } from './effective-weight.ts';
import type { DesiredRealServer } from '../types.ts';

/**
 * Sets the weights that depend on the other real servers of the service. Those are the weights in a group, which is a
 * RealServer with `weightOf: Group` whose servers divide its weight, and all weights under schedulers with a fixed-size
 * table. Servers with weight 0 are left out.
 *
 * @param realServers by `formatRealServerKey`; entries are replaced if their weight changes
 */
export function setInterdependentWeights(
  scheduler: string,
  realServers: Map<string, DesiredRealServer>,
): void {
  if (!areWeightsInterdependent(scheduler) && !hasGroups(realServers)) return;
  // Sorted by key, so that the remainder of a division goes to the same server whatever the order of the objects.
  const sorted = [...realServers].toSorted(([a], [b]) => (a < b ? -1 : 1));
  // Sorry servers never serve beside the others.
  for (const servers of Map.groupBy(sorted, ([, { isSorry }]) => isSorry).values()) {
    const weights = toSchedulerWeights(
      scheduler,
      divideGroupWeights(
        scheduler,
        servers.map(([, server]) => server),
      ),
    );
    for (const [index, [key, server]] of servers.entries()) {
      const weight = weights[index];
      if (weight === undefined || weight === server.config.weight) continue;
      realServers.set(key, { ...server, config: { ...server.config, weight } });
    }
  }
}

/** Whether the weight of a server depends on how many others its RealServer has. */
export function hasGroups(realServers: ReadonlyMap<string, DesiredRealServer>): boolean {
  for (const { hasGroupWeight } of realServers.values()) if (hasGroupWeight === true) return true;
  return false;
}

/**
 * Divides the weight of each group by the number of its servers that take clients. If weights are shares, the result
 * consists of small integers. If they are connection limits, each server gets its part of the limit.
 */
function divideGroupWeights(scheduler: string, servers: readonly DesiredRealServer[]): readonly number[] {
  const originalWeights = servers.map(({ config }) => config.weight);
  const serving = servers.filter(({ config }) => config.weight > 0);
  if (!serving.some(({ hasGroupWeight }) => hasGroupWeight)) return originalWeights;
  if (serving.some(({ isAdvised }) => isAdvised)) return restoreGroupShares(servers, serving);
  const groupSizes = new Map<string, number>();
  // A server that is a node stands for several endpoints (`endpointCount`).
  for (const { owner, endpointCount = 1 } of serving)
    groupSizes.set(owner.name, (groupSizes.get(owner.name) ?? 0) + endpointCount);
  const divide = ({ configuredWeight, hasGroupWeight, owner }: DesiredRealServer): number =>
    hasGroupWeight === true ? configuredWeight / (groupSizes.get(owner.name) ?? 1) : configuredWeight;
  // `Turns` are connections per round (wrr), and `Buckets` parts of a hash table; like `Share`, they are relative.
  // `Limit` and `Overload` are connection counts.
  const weightMeaning = schedulerTraits(scheduler)?.weight;
  let weights: Iterator<number>;
  if (weightMeaning === 'Share' || weightMeaning === 'Turns' || weightMeaning === 'Buckets') {
    const shares = serving.map((server) => ({ share: divide(server), group: server.owner.name }));
    weights = smallWholeWeights(shares).values();
  } else if (weightMeaning === 'Limit' || weightMeaning === 'Overload') {
    weights = serving.map((server) => Math.max(1, Math.round(divide(server)))).values();
  } else return originalWeights;
  return originalWeights.map((weight) => (weight > 0 ? (weights.next().value as number) : 0));
}

/**
 * Advised weights give each group its share only while all of its servers are up, and once all RealServerSlices have
 * arrived. This raises the weights of the groups that fall short. All servers without a group count as one further
 * group.
 */
function restoreGroupShares(
  servers: readonly DesiredRealServer[],
  serving: readonly DesiredRealServer[],
): readonly number[] {
  const groupOf = ({ hasGroupWeight, owner }: DesiredRealServer): string =>
    hasGroupWeight ? owner.name : '';
  const scales = new Map<string, number>();
  for (const [name, group] of Map.groupBy(serving, groupOf)) {
    const configured =
      group.reduce((sum, server) => sum + server.configuredWeight, 0) / (name === '' ? 1 : group.length);
    scales.set(name, group.reduce((sum, { config }) => sum + config.weight, 0) / configured);
  }
  const largest = Math.max(...scales.values());
  return servers.map((server) => {
    const factor = largest / (scales.get(groupOf(server)) ?? largest);
    const { weight } = server.config;
    return factor > 1 + allowedError.ofShare
      ? Math.min(maxAdvisedWeight, Math.round(weight * factor))
      : weight;
  });
}

/** How far a group may miss its share: as a fraction of all connections, and as a fraction of that share. */
const allowedError = { ofAll: 0.01, ofShare: 0.1 };
/** The largest multiplier tried. At this value the error is already below 1 in 64 for each server. */
const maxMultiplier = 32;

/**
 * Returns the smallest integer weights that give each group its share. They must be small, because `wrr` serves the
 * highest weights first, and its round is as long as the sum of the weights. For example, with server weights of 4901
 * and 901, the first group got all of 500 connections; with 11 and 2, it got the intended 70 percent.
 *
 * @param servers the exact share of each server, above 0
 */
function smallWholeWeights(
  servers: readonly { readonly share: number; readonly group: string }[],
): readonly number[] {
  const smallest = Math.min(...servers.map(({ share }) => share));
  const desired = fractionsByGroup(servers, ({ share }) => share);
  let best: { readonly weights: readonly number[]; readonly error: number } | undefined;
  for (let multiplier = 1; multiplier <= maxMultiplier; multiplier++) {
    const weights = servers.map(({ share }) => Math.max(1, Math.round((share / smallest) * multiplier)));
    const actual = fractionsByGroup(servers, (_server, index) => weights[index] ?? 0);
    const error = Math.max(
      ...[...desired].map(([group, part]) => {
        const allowed = Math.min(allowedError.ofAll, allowedError.ofShare * part);
        return Math.abs((actual.get(group) ?? 0) - part) / allowed;
      }),
    );
    if (best === undefined || error < best.error) best = { weights, error };
    if (error <= 1) break;
  }
  return best?.weights ?? [];
}

/** Returns each group's fraction of the total. */
function fractionsByGroup<Server extends { readonly group: string }>(
  servers: readonly Server[],
  sizeOf: (server: Server, index: number) => number,
): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  let sum = 0;
  for (const [index, server] of servers.entries()) {
    const size = sizeOf(server, index);
    sum += size;
    sizes.set(server.group, (sizes.get(server.group) ?? 0) + size);
  }
  return new Map([...sizes].map(([group, size]) => [group, size / sum]));
}
