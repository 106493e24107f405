import type { PoolMember } from './member.ts';

/** How far the metrics of a pool (the servers of one virtual service) can be trusted. */
export interface Freshness {
  /**
   * Whether most servers lack fresh metrics. That counts as an outage of the metrics source, and not as a fault of the
   * servers.
   */
  readonly hasFewFreshMetrics: boolean;
  /** The servers without a current sample from the source. */
  readonly unreported: readonly PoolMember[];
}

/**
 * Sets `metricAgeMs`, `isFresh` and `fade` in the trace of every member, which holds the numbers behind its weight.
 * With stale metrics, the capacity estimates are held for some time. Then they fade to the start shares, which apply
 * before any load is known, while `fade` goes from 0 to 1. If only one server lacks metrics, the fading begins after
 * three minutes, because the others are still measured. If most of the pool lacks them, it begins after ten, because
 * old estimates are still better than none.
 *
 * @param sinceMs when the controller began to read metrics
 */
export function measureFreshness(members: readonly PoolMember[], nowMs: number, sinceMs: number): Freshness {
  let freshOrYoungCount = 0;
  for (const { weightTrace, lastSample, lastSampleEndMs, firstSeenMs } of members) {
    const ageMs = nowMs - lastSampleEndMs;
    weightTrace.metricAgeMs = Number.isFinite(ageMs) ? ageMs : undefined;
    weightTrace.isFresh = ageMs <= staleAfterMs + (lastSample?.windowMs ?? 0);
    if (weightTrace.isFresh || (nowMs - firstSeenMs < youngMs && firstSeenMs > sinceMs)) freshOrYoungCount++;
  }
  const hasFewFreshMetrics = freshOrYoungCount < members.length / 2;
  for (const { weightTrace, lastSampleEndMs } of members) {
    const ageMs = nowMs - Math.max(lastSampleEndMs, sinceMs);
    const overdueMs = ageMs - (hasFewFreshMetrics ? outageHoldMs : holdMs);
    weightTrace.fade = Math.min(1, Math.max(0, overdueMs / (hasFewFreshMetrics ? outageFadeMs : fadeMs)));
  }
  const unreported = members.filter(
    ({ lastValidSample: last }) =>
      last === undefined || nowMs - last.timestampMs > staleAfterMs + last.windowMs,
  );
  return { hasFewFreshMetrics, unreported };
}

/**
 * A sample is stale when it is older than its averaging window plus this time, so three scrapes of metrics-server may
 * be missing.
 */
const staleAfterMs = 45_000;
/** For this long, it is normal that a new server has no metrics. */
const youngMs = 90_000;
const holdMs = 180_000;
const fadeMs = 60_000;
const outageHoldMs = 600_000;
const outageFadeMs = 300_000;
