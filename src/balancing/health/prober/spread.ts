/**
 * Probe scheduling. Every probe has a phase, a fixed offset within its interval, so that thousands of probes stay
 * evenly spread and a new one does not move the others.
 */

/** Multiples of the golden ratio fill an interval more evenly than random numbers, however many there are. */
const goldenRatio = 0.618_033_988_749_894_9;

/**
 * Random shift of each probe, as a share of the interval, half of it either way. Without it, probes could always
 * coincide with periodic work of the servers.
 */
export const jitterShare = 0.05;

/**
 * Probes start at multiples of this share of the interval. Probes that start together wake the thread once, and usually
 * once more for all their responses. At 400 probes per second, this halves the CPU usage.
 */
const slotShare = 1 / 200;

/** Time between the first probes of targets that are added together. */
const firstProbeGapMs = 1;

/** The phase of the n-th probe that this director has started, in [0, 1). */
export function phaseOf(ordinal: number): number {
  return (ordinal * goldenRatio) % 1;
}

/**
 * The time of the next probe: the next time at which its phase comes round, moved by jitter.
 *
 * - It is at least half an interval after the start of the last probe, so that a late probe is not followed at once by
 *   another.
 * - The duration of the last probe does not matter: silent servers are probed as often as others.
 * - A time that passed more than a quarter of an interval before the last probe ended is skipped.
 * @param random a random number in [0, 1)
 */
export function nextProbeAtMs(
  phase: number,
  intervalMs: number,
  last: { readonly startMs: number; readonly endMs: number },
  random: number,
): number {
  const soonest = Math.max(last.startMs + intervalMs / 2, last.endMs - intervalMs / 4);
  const turn = Math.ceil(soonest / intervalMs - phase);
  const slot = (turn + phase + (random - 0.5) * jitterShare) / slotShare;
  return Math.round(slot) * slotShare * intervalMs;
}

/**
 * How long a new target waits for its first probe. A single target does not wait. Targets that are added together start
 * one millisecond apart, or closer if that would take more than one interval.
 */
export function firstProbeDelayMs(index: number, addedCount: number, intervalMs: number): number {
  const windowMs = Math.min(intervalMs, addedCount * firstProbeGapMs);
  return (index / Math.max(addedCount, 1)) * windowMs;
}
