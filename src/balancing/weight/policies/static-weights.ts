import { defaultWeight } from '../member/start-shares.ts';
import type { PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import type { WeightPolicy } from '../policy.ts';

/** Uses the configured weights, because the policy is Static or the scheduler allows no others. */
export class StaticWeights implements PolicyEngine {
  readonly periodMs = 5000;
  readonly #outcome: PolicyOutcome;

  /** @param obstacle why a dynamic policy cannot work with this scheduler */
  constructor(policy: WeightPolicy, obstacle: string | undefined) {
    const isHindered = policy.type !== 'Static' && obstacle !== undefined;
    this.#outcome = {
      reason: isHindered ? 'SchedulerIgnoresWeights' : 'Configured',
      isFromLoad: false,
      isPanic: false,
      message: isHindered
        ? `Weights do not follow the load: ${obstacle}.`
        : 'The policy is Static, so the configured weights are used.',
    };
  }

  step({ members, shares }: Pool): PolicyOutcome {
    for (const [index, member] of members.entries()) {
      member.trace.reason = this.#outcome.reason;
      member.trace.configured = shares.configured[index] ?? 1;
      member.advised = member.server.configuredWeight ?? defaultWeight;
    }
    return this.#outcome;
  }
}
