import {
  objectRefOf,
  schedulerTraits,
  virtualServiceKeyOf,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import { objectKey } from '#base';
import type { Rejection } from '#plan';

/** Users of other load balancers read the weights of groups of pods as shares. It is valid, so only `validate` says it. */
export function hintAtGroups({
  virtualServices,
  realServers,
}: {
  readonly virtualServices: readonly VirtualServiceResource[];
  readonly realServers: readonly RealServerResource[];
}): readonly (Omit<Rejection, 'severity'> & { readonly severity: 'note' })[] {
  const schedulers = new Map(
    virtualServices.map(({ metadata, spec }) => [objectKey(metadata), spec.scheduler]),
  );
  const groups = realServers.filter(
    ({ spec }) =>
      (spec.podSelector ?? spec.serviceRef) !== undefined && spec.weight > 0 && spec.backup !== true,
  );
  const rivals = Map.groupBy(
    groups,
    (one) => `${virtualServiceKeyOf(one)} ${one.spec.virtualServiceRef?.port}`,
  );
  return [...rivals.values()].flatMap((some) => {
    const weights = some.map(({ spec }) => spec.weight);
    const first = some.find(({ spec }) => spec.weightOf === 'Server');
    const looksLikeShares = new Set(weights).size > 1 || weights.reduce((sum, one) => sum + one) === 100;
    if (first === undefined || some.length < 2 || !looksLikeShares) return [];
    const reading = schedulerTraits(schedulers.get(virtualServiceKeyOf(first) ?? '') ?? 'wlc')?.weight;
    if (reading !== 'Share' && reading !== 'Turns' && reading !== 'Buckets') return [];
    const message =
      `The weight ${first.spec.weight} applies to each pod, so the share depends on the number of pods. To split the ` +
      `clients ${weights.join(' to ')}, write weightOf: Group in ${some.map(({ metadata }) => metadata.name).join(' and ')}.`;
    return {
      object: objectRefOf(first),
      path: ['spec', 'weight'],
      severity: 'note',
      reason: 'WeightOfEachPod',
      message,
    };
  });
}
