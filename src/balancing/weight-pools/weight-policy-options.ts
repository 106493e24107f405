import type { VirtualServiceSpec, WeightPolicySpec } from '#api';
import type { LvsDynamicFeedbackPolicy, WeightPolicy } from '#weight';

/** Converts the `weightPolicy` of a spec to the options that the folder `weight` takes. */
export function weightPolicyOf({ weightPolicy }: Pick<VirtualServiceSpec, 'weightPolicy'>): WeightPolicy {
  switch (weightPolicy?.type) {
    case undefined:
    case 'Static':
      return { type: 'Static' };
    case 'CPULimit':
      return { type: 'CPULimit' };
    case 'CapacityEstimate':
    case 'InFlight': {
      const { type, base, minPercent, maxPercent } = weightPolicy;
      return { type, ...omitUndefined({ base, minPercent, maxPercent }) };
    }
    case 'LVSDynamicFeedback':
      return feedbackPolicy(weightPolicy.dynamicFeedback ?? {});
  }
}

/** Whether a real server's kernel alone can pass the health check, even if the application hangs. */
export function hasKernelOnlyCheck({ healthCheck }: Pick<VirtualServiceSpec, 'healthCheck'>): boolean {
  const { icmp, tcp, udp } = healthCheck ?? {};
  const exchange = tcp ?? udp;
  return icmp !== undefined || (exchange !== undefined && exchange.expect === undefined);
}

function feedbackPolicy(spec: NonNullable<WeightPolicySpec['dynamicFeedback']>): LvsDynamicFeedbackPolicy {
  const { shares, periodSeconds, gain, target, scale, floor, threshold } = spec;
  return {
    type: 'LVSDynamicFeedback',
    ...omitUndefined({ gain, target, scale, floor, threshold }),
    ...(shares === undefined ? {} : { shares: omitUndefined(shares) }),
    ...(periodSeconds === undefined ? {} : { periodMs: periodSeconds * 1000 }),
  };
}

type Defined<Fields> = { [Name in keyof Fields]?: Exclude<Fields[Name], undefined> };

/** Drops fields that are not set, so that the defaults of `weight` apply. */
function omitUndefined<Fields extends Readonly<Record<string, unknown>>>(fields: Fields): Defined<Fields> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  ) as Defined<Fields>;
}
