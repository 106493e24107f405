import type { Canary, HttpRouteRule } from '#api';
import type { RouteMatch } from '../routes/route-match.ts';
import { divideFinely, shareParts } from '../routes/share.ts';
import type { FoundServers, UnusableBackend, WeightedBackend } from './backends.ts';

/** The weighted backends that get the requests of a match. */
type Outcome = readonly WeightedBackend[];
export type Variant = Pick<RouteMatch<Outcome>, 'variant' | 'outcome'>;

/**
 * Divides the requests of a rule between its main backend and its canary. The conditions are the same whatever the
 * weights and pods are, and only their outcomes change, because a change of conditions needs a reload.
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
  const giveCanary = (parts: number): Outcome => {
    const weights = isUsed ? [shareParts - parts, parts] : [1, 0];
    const outcome = weigh(weights.map((share) => ({ weight: share, filters: [] })));
    return isReady
      ? outcome
      : outcome.map((share) => (share.weight > 0 ? share : { ...share, losesSessions: true }));
  };
  const tested = tests.map(({ header, isForCanary }) => ({
    variant: { headers: [header] },
    outcome: giveCanary(isForCanary ? shareParts : 0),
  }));
  if (total === shareParts) return [...tested, { outcome: giveCanary(weight) }];
  // A split has only `shareParts` steps. For a finer weight, one in `shareParts` requests is drawn at random and gets a
  // split of its own.
  const { drawn, usual } = divideFinely(weight / total);
  return [
    ...tested,
    { variant: { headers: [], isDrawn: true }, outcome: giveCanary(drawn) },
    { outcome: giveCanary(usual) },
  ];
}
