import type { PoolMember } from './member.ts';

/** How far the metrics of a pool (the servers of one virtual service) can be trusted. */
export interface Freshness {
  /** Whether most servers lack fresh metrics. The source has then failed, and not the servers. */
  readonly isPanic: boolean;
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
  let freshOrYoung = 0;
  for (const { trace, lastSample, lastSampleEndMs, firstSeenMs } of members) {
    const ageMs = nowMs - lastSampleEndMs;
    trace.metricAgeMs = Number.isFinite(ageMs) ? ageMs : undefined;
    trace.isFresh = ageMs <= staleAfterMs + (lastSample?.windowMs ?? 0);
    if (trace.isFresh || (nowMs - firstSeenMs < youngMs && firstSeenMs > sinceMs)) freshOrYoung++;
  }
  const isPanic = freshOrYoung < members.length / 2;
  for (const { trace, lastSampleEndMs } of members) {
    const ageMs = nowMs - Math.max(lastSampleEndMs, sinceMs);
    const overdueMs = ageMs - (isPanic ? panicHoldMs : holdMs);
    trace.fade = Math.min(1, Math.max(0, overdueMs / (isPanic ? panicFadeMs : fadeMs)));
  }
  const unreported = members.filter(
    ({ lastReport: last }) => last === undefined || nowMs - last.timestampMs > staleAfterMs + last.windowMs,
  );
  return { isPanic, unreported };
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
const panicHoldMs = 600_000;
const panicFadeMs = 300_000;
