import type { Canary, HttpRouteRule } from '#api';
import type { RouteMatch } from '../routes/route-match.ts';
import { divideFinely, partsPerSplit } from '../routes/share.ts';
import type { FoundServers, UnusableBackend, WeightedBackend } from './backends.ts';

/** The weighted backends that get the requests of a match. */
type Outcome = readonly WeightedBackend[];
/** One case of a match: the conditions that it adds (`variant`), and the backends that then get the request. */
export type Variant = Pick<RouteMatch<Outcome>, 'variant' | 'outcome'>;

/**
 * Divides the requests of a rule between its main backend and its canary. The canary's `tests` are header matches that
 * send a request to one of the two. Of the other requests, the canary gets `weight` out of `total`. A change of weights
 * or pods changes only the outcomes and never the conditions, because new conditions need a reload.
 * @param servers those of the canary
 * @param weigh returns the outcome of the rule with other weights
 * @returns the variants in their order. The last has no condition.
 */
export function splitForCanary(
  { tests, weight, total }: Canary,
  servers: FoundServers | UnusableBackend,
  weigh: (backendRefs: HttpRouteRule['backendRefs']) => Outcome,
): readonly Variant[] {
  const isReady = typeof servers === 'object' && servers.isReady;
  const isUsed = isReady && !servers.isDrained;
  // `parts` is the canary's share, out of `partsPerSplit`. A canary without a ready server also loses its sticky
  // clients.
  const giveCanary = (parts: number): Outcome => {
    const weights = isUsed ? [partsPerSplit - parts, parts] : [1, 0];
    const outcome = weigh(weights.map((share) => ({ weight: share, filters: [] })));
    return isReady
      ? outcome
      : outcome.map((share) => (share.weight > 0 ? share : { ...share, losesSessions: true }));
  };
  const testVariants = tests.map(({ header, isForCanary }) => ({
    variant: { headers: [header] },
    outcome: giveCanary(isForCanary ? partsPerSplit : 0),
  }));
  if (total === partsPerSplit) return [...testVariants, { outcome: giveCanary(weight) }];
  // A split has only `partsPerSplit` steps. For a finer weight, one in `partsPerSplit` requests is drawn at random and
  // gets a split of its own (`drawn`). All other requests get the split `usual`.
  const { drawn, usual } = divideFinely(weight / total);
  return [
    ...testVariants,
    { variant: { headers: [], isRandomShare: true }, outcome: giveCanary(drawn) },
    { outcome: giveCanary(usual) },
  ];
}
