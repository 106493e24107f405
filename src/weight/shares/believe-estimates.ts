import type { Pool } from '../member/member.ts';

/**
 * The learnt capacities, as far as they can be true.
 *
 * A connection costs about the same CPU on every server of a pool, because all do the same work; CPUs differ by less
 * than half. So a server that needs much less than the others has no better CPU: it fails its requests fast, or its metric
 * does not show all of its CPU. It then gets no more than its size promises. A server that needs more is believed
 * as far as its answers leave no doubt.
 */
export function believeEstimates({ members, shares }: Pool): readonly Belief[] {
  const sizes = shares.capacities ?? shares.start;
  const speeds = members.map(({ learner, lastSample }, index) => {
    // A source that knows only the used part of a server tells its size as well.
    const isSizeKnown = shares.capacities !== undefined || lastSample?.utilisation === undefined;
    return learner.estimate === undefined || !isSizeKnown
      ? undefined
      : learner.estimate / (sizes[index] ?? 1);
  });
  const known = speeds
    .flatMap((speed, index) => (speed === undefined || members[index]?.isTooFast === true ? [] : [speed]))
    .toSorted((a, b) => a - b);
  // Of two servers, the faster one is the measure, because the other may be slow.
  const typical = known[Math.floor(known.length / 2)] ?? 0;
  return members.map(({ learner: { estimate }, doubt }, index) => {
    const found = speeds[index];
    if (found === undefined) {
      const assumed = estimate === undefined && typical > 0 ? typical * (sizes[index] ?? 1) : undefined;
      return { estimate, speed: undefined, assumed };
    }
    const speed = Math.min(mostFaster, Math.max(1 / mostFaster, found / typical));
    if (found < typical) {
      const hidden = (found / typical) ** doubt;
      return { estimate: (found / hidden) * (sizes[index] ?? 1), speed, cost: typical / found };
    }
    if (found <= mostFaster * typical) return { estimate, speed };
    return {
      estimate: Math.max(typical, 2 * mostFaster * typical - found) * (sizes[index] ?? 1),
      speed,
    };
  });
}

interface Belief {
  readonly estimate: number | undefined;
  /** How many connections its CPU completes in a second, relative to a typical one; undefined if its size is not known. */
  readonly speed: number | undefined;
  /** The CPU that its metric shows for a connection, in multiples of the typical. Absent: no more than that. */
  readonly cost?: number;
  /** Without an estimate, what it can do if its CPU is a typical one. */
  readonly assumed?: number | undefined;
}

/** Beyond this the advantage shrinks, and at twice the typical speed nothing is left of it. */
const mostFaster = 1.5;
