import type { Pool } from '../member/member.ts';

/**
 * Limits the learnt capacities (`learner.estimate`, in connections per second at full CPU) to what is plausible. The
 * size of a server is its CPU limit, or without limits its share before any load is known.
 *
 * A connection costs about the same CPU on every server of a pool, because all do the same work; CPUs differ by less
 * than half. So a server that needs much less than the others has no better CPU: it fails its requests fast, or its
 * metric misses some of its CPU use. It then gets no more than its size justifies. A server that needs more is trusted
 * as far as its response times confirm it.
 */
export function toPlausibleEstimates({ members, shares }: Pool): readonly PlausibleEstimate[] {
  const sizes = shares.capacities ?? shares.start;
  const speeds = members.map(({ learner, lastSample }, index) => {
    // A source that reports only utilisation already accounts for the size of the server.
    const isSizeKnown = shares.capacities !== undefined || lastSample?.utilisation === undefined;
    return learner.estimate === undefined || !isSizeKnown
      ? undefined
      : learner.estimate / (sizes[index] ?? 1);
  });
  const knownSpeeds = speeds
    .flatMap((speed, index) => (speed === undefined || members[index]?.isFailingFast === true ? [] : [speed]))
    .toSorted((a, b) => a - b);
  // Of two servers, the faster one is the reference, because the other may be degraded.
  const typicalSpeed = knownSpeeds[Math.floor(knownSpeeds.length / 2)] ?? 0;
  return members.map(({ learner: { estimate }, metricDistrust }, index) => {
    const measuredSpeed = speeds[index];
    if (measuredSpeed === undefined) return { estimate, speed: undefined };
    const speed = Math.min(maxSpeedRatio, Math.max(1 / maxSpeedRatio, measuredSpeed / typicalSpeed));
    if (measuredSpeed < typicalSpeed) {
      // `metricDistrust` goes from 0 to 1. At 1, response times have refuted the slowness, and it is wholly ignored.
      const ignoredSlowness = (measuredSpeed / typicalSpeed) ** metricDistrust;
      return {
        estimate: (measuredSpeed / ignoredSlowness) * (sizes[index] ?? 1),
        speed,
        cost: typicalSpeed / measuredSpeed,
      };
    }
    if (measuredSpeed <= maxSpeedRatio * typicalSpeed) return { estimate, speed };
    return {
      estimate:
        Math.max(typicalSpeed, 2 * maxSpeedRatio * typicalSpeed - measuredSpeed) * (sizes[index] ?? 1),
      speed,
    };
  });
}

interface PlausibleEstimate {
  readonly estimate: number | undefined;
  /** The connections that its CPU completes per second, relative to a typical one; undefined if its size is unknown. */
  readonly speed: number | undefined;
  /** The CPU per connection according to its metric, as a multiple of the typical. Absent if it is at most typical. */
  readonly cost?: number;
}

/**
 * A server may be this many times faster than the typical one. Beyond that its estimate shrinks again, and from twice
 * the typical speed on it counts as typical.
 */
const maxSpeedRatio = 1.5;
