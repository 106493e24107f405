import { defaultWeight } from '../member/start-shares.ts';
import type { PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import type { WeightPolicy } from '../policy.ts';

/** Uses the configured weights, because the policy is Static or the scheduler allows no others. */
export class StaticWeights implements PolicyEngine {
  readonly periodMs = 5000;
  readonly #outcome: PolicyOutcome;

  /** @param blocker why a dynamic policy cannot work with this scheduler */
  constructor(policy: WeightPolicy, blocker: string | undefined) {
    const isBlocked = policy.type !== 'Static' && blocker !== undefined;
    this.#outcome = {
      reason: isBlocked ? 'SchedulerIgnoresWeights' : 'Configured',
      isFromLoad: false,
      hasFewFreshMetrics: false,
      message: isBlocked
        ? `Weights do not follow the load: ${blocker}.`
        : 'The policy is Static, so the configured weights are used.',
    };
  }

  step({ members, shares }: Pool): PolicyOutcome {
    for (const [index, member] of members.entries()) {
      // `weightTrace` records how the weight of a server came about.
      member.weightTrace.reason = this.#outcome.reason;
      member.weightTrace.configured = shares.configured[index] ?? 1;
      member.advisedWeight = member.server.configuredWeight ?? defaultWeight;
    }
    return this.#outcome;
  }
}
