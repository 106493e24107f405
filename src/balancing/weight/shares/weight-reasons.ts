import type { Freshness } from '../member/freshness.ts';
import type { PoolMember, PolicyOutcome } from '../member/member.ts';
import { isFaultOfSource, rejectionTexts } from '../member/metric-intake.ts';
import type { UnreportedServer, WeightReason } from '../types.ts';

/** The text that users see for each weight reason. */
export const weightReasons: Readonly<Record<WeightReason, string>> = {
  Configured: 'the configured weight, because the policy is Static',
  CPULimit: 'in proportion to the CPU limit',
  NoCPULimit: 'as with a typical CPU limit, because the pod has none',
  StartWeight: 'the start weight: the load is not known yet',
  FromLoad: 'computed from completed connections per CPU and the backlog',
  InFlight: 'computed from open connections',
  Ramp: 'rising: the server is new or has recovered',
  StaleMetrics: 'unchanged: this server has no fresh metrics',
  FewFreshMetrics: 'unchanged: most servers have no fresh metrics',
  ReturningToStartWeight: 'returning to the start weight: there were no metrics for too long',
  NoConnectionReadings: 'unchanged: no director reports connections',
  LittleLoad: 'unchanged: there is too little load to compare the servers',
  NoResponseTimes: 'the start weight: connections stay open, and no health check measures response times',
  SlowerThanBefore: 'the start weight for some time: with computed weights, clients waited longer',
  SchedulerIgnoresWeights: 'the configured weight: the scheduler does not read weights as shares',
};

interface OutcomeFacts extends Freshness {
  /** Whether a director has reported connection counts lately. */
  readonly hasConnectionCounts: boolean;
  /** Whether there is too little load to compare the servers. */
  readonly isIdle: boolean;
  /** Whether nothing shows how fast the servers respond, so that their metrics cannot be verified. */
  readonly isUnverifiable: boolean;
  /** Whether computed weights made the pool slower. */
  readonly isHarmful: boolean;
  /** Whether the policy uses metrics at all. */
  readonly hasMetrics: boolean;
  /** Whether the policy ignores CPU usage, because there is no CPU limit to compare it with. */
  readonly lacksLimits?: boolean;
}

/**
 * Sets the reason for the weight of each server in its `weightTrace`, which holds the factors from which the weight was
 * computed. Returns the reason and message for the whole pool. `hasFewFreshMetrics` means that most servers lack fresh metrics.
 */
export function explainOutcome(members: readonly PoolMember[], facts: OutcomeFacts): PolicyOutcome {
  for (const member of members) member.weightTrace.reason = reasonOf(member, facts);
  const reason = reasonOfPool(members, facts);
  return {
    reason,
    isFromLoad: reason === 'FromLoad' || reason === 'InFlight' || reason === 'LittleLoad',
    hasFewFreshMetrics: facts.hasMetrics && facts.hasFewFreshMetrics,
    message: describePool(members, reason, facts),
    missing: {
      connections: !facts.hasConnectionCounts,
      responseTimes: facts.isUnverifiable,
      cpuLimits: facts.lacksLimits === true,
      samples: facts.hasMetrics ? facts.unreported.map(describeUnreported) : [],
    },
  };
}

function describeUnreported(member: PoolMember): UnreportedServer {
  const { lastValidSample, lastRejection } = member;
  const rejection =
    lastRejection && isFaultOfSource(lastRejection) ? rejectionTexts[lastRejection] : undefined;
  return { title: titleOf(member), isNew: lastValidSample === undefined, rejection };
}

function reasonOf(
  member: PoolMember,
  { hasConnectionCounts, isIdle, isUnverifiable, isHarmful, hasFewFreshMetrics, hasMetrics }: OutcomeFacts,
): WeightReason {
  const { weightTrace } = member;
  if (weightTrace.ramp < 1) return 'Ramp';
  // `fade` rises from 0 to 1 while a weight returns to the start weight for lack of metrics.
  if (hasMetrics && weightTrace.fade > 0) return 'ReturningToStartWeight';
  if (!hasConnectionCounts)
    return weightTrace.estimate === undefined ? 'StartWeight' : 'NoConnectionReadings';
  if (isHarmful) return 'SlowerThanBefore';
  if (isUnverifiable) return 'NoResponseTimes';
  if (isIdle) return 'LittleLoad';
  if (!hasMetrics) return 'InFlight';
  // `estimate` is the capacity that the server's metrics suggest. Without it, only `backoff` and `drain`, the two
  // factors that lower the weight for a backlog, can have changed the weight.
  if (weightTrace.estimate === undefined)
    return weightTrace.backoff < 1 || weightTrace.drain < 1 ? 'InFlight' : 'StartWeight';
  if (weightTrace.isFresh) return 'FromLoad';
  return hasFewFreshMetrics ? 'FewFreshMetrics' : 'StaleMetrics';
}

function reasonOfPool(members: readonly PoolMember[], facts: OutcomeFacts): WeightReason {
  const { hasConnectionCounts, isIdle, isUnverifiable, isHarmful, hasFewFreshMetrics, hasMetrics } = facts;
  const hasAnyEstimate = members.some(({ weightTrace }) => weightTrace.estimate !== undefined);
  if (hasMetrics && hasFewFreshMetrics && members.every(({ weightTrace }) => weightTrace.fade > 0))
    return 'ReturningToStartWeight';
  if (!hasConnectionCounts) return 'NoConnectionReadings';
  if (isHarmful) return 'SlowerThanBefore';
  if (isUnverifiable) return 'NoResponseTimes';
  if (!hasMetrics) return 'InFlight';
  if (!hasAnyEstimate) return 'StartWeight';
  if (hasFewFreshMetrics) return 'FewFreshMetrics';
  return isIdle ? 'LittleLoad' : 'FromLoad';
}

function describePool(members: readonly PoolMember[], reason: WeightReason, facts: OutcomeFacts): string {
  const parts = [`Weights: ${weightReasons[reason]}.`];
  const fresh = members.filter(({ weightTrace }) => weightTrace.isFresh).length;
  if (facts.hasMetrics) parts.push(`${fresh} of ${members.length} servers have fresh metrics.`);
  const rejected = members.find(
    ({ lastRejection, weightTrace }) => lastRejection !== undefined && !weightTrace.isFresh,
  );
  if (rejected?.lastRejection !== undefined)
    parts.push(
      `The last sample of ${titleOf(rejected)} was left out: ${rejectionTexts[rejected.lastRejection]}.`,
    );
  return parts.join(' ');
}

function titleOf({ server: { name, title = name } }: PoolMember): string {
  return title;
}
