/** Describes the limits and the canary of a rule. */
import type { Canary, RateLimit } from '#api';
import { formatCidr } from '#base';
import type { NamedWeightedBackend } from './backends.ts';
import { describeCondition } from './describe-routes.ts';

export interface ExplainedDetails {
  /** Such as `10 per second with a burst of 50, for each client`. */
  readonly rateLimit?: string;
  readonly maxBodyBytes?: number;
  /** Such as `Ingress shop/next, by x-canary: always, by weight 10 of 100`. */
  readonly canary?: string;
}

/** Reads the details from the first backend of the rule, because all of them carry the same. */
export function explainDetails([first]: readonly NamedWeightedBackend[]): ExplainedDetails {
  const { rateLimit, maxBodyBytes, canary } = first?.details ?? {};
  return {
    ...(rateLimit && { rateLimit: describeRateLimit(rateLimit) }),
    ...(maxBodyBytes !== undefined && { maxBodyBytes }),
    ...(canary && { canary: describeCanary(canary) }),
  };
}

function describeRateLimit({ rates, exempt }: RateLimit): string {
  const limits = rates.map(({ requests, per, burst }) => `${requests} per ${per} with a burst of ${burst}`);
  const others = exempt.length === 0 ? '' : ` outside ${exempt.map(formatCidr).join(', ')}`;
  return `${limits.join(', and ')}, for each client${others}`;
}

function describeCanary({ ingress, tests, weight, total }: Canary): string {
  const headers = tests
    .filter(({ isForCanary }) => isForCanary)
    .map(({ header }) => describeCondition({ method: undefined, headers: [header], queryParams: [] }));
  return [`Ingress ${ingress}`, ...headers, `weight ${weight} of ${total}`].join(', by ');
}
