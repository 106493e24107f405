/** A slow start has a limited number of steps, because each is a write to the kernel. */
const maxSteps = 10;
const minStepMs = 1000;

export interface SlowStartStep {
  readonly weight: number;
  /** When the next step is due; undefined at the full weight. */
  readonly nextStepAtMs: number | undefined;
}

/**
 * The weight of a server that has just come up. It rises in even steps to the full weight. A weight of 0 stays 0; any
 * other is at least 1 from the start.
 */
export function slowStartWeight(
  fullWeight: number,
  upSinceMs: number,
  durationMs: number,
  nowMs: number,
): SlowStartStep {
  const elapsed = Math.max(0, nowMs - upSinceMs);
  if (fullWeight === 0 || elapsed >= durationMs) return { weight: fullWeight, nextStepAtMs: undefined };
  const stepCount = Math.max(1, Math.min(maxSteps, Math.floor(durationMs / minStepMs)));
  const stepMs = durationMs / stepCount;
  const step = Math.floor(elapsed / stepMs);
  return {
    weight: Math.max(1, Math.round((fullWeight * (step + 1)) / (stepCount + 1))),
    nextStepAtMs: upSinceMs + (step + 1) * stepMs,
  };
}
