import type { Canary, HttpRouteRule } from '#api';
import type { RouteMatch } from '../routes/route-match.ts';
import { divideFinely, shareParts } from '../routes/share.ts';
import type { FoundServers, UnusableBackend, WeighedBackend } from './backends.ts';

type Outcome = readonly WeighedBackend[];
export type Variant = Pick<RouteMatch<Outcome>, 'variant' | 'outcome'>;

/**
 * Divides the requests of a rule between its main backend and its canary. Weights and pods change only the outcomes,
 * because other conditions would need a reload.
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
  const { drawn, usual } = divideFinely(weight / total);
  return [
    ...tested,
    { variant: { headers: [], isDrawn: true }, outcome: giveCanary(drawn) },
    { outcome: giveCanary(usual) },
  ];
}
