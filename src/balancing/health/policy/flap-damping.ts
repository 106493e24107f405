/**
 * Flap damping. A server that fails goes down at once. After the second failure within `flapWindowMs`, it comes up again no
 * sooner than `minDownMs` after the last failure. So the first recovery is not delayed, and a flapping server changes
 * its state at most twice a minute.
 */
const minDownMs = 60_000;
const flapWindowMs = 600_000;

export interface FlapHistory {
  /** When the server went down, oldest first, at most the last two times. */
  readonly fallsMs: readonly number[];
  /** The damped state, which may differ from the check state. */
  readonly isUp: boolean;
}

export interface DampedState {
  readonly history: FlapHistory;
  readonly isUp: boolean;
  /** The time until which a passing server is held down, or undefined if it is not held. */
  readonly heldUntilMs: number | undefined;
}

export function newFlapHistory(isUp: boolean): FlapHistory {
  return { fallsMs: [], isUp };
}

/** The damped state for a check state. Calling it again with the same check state changes nothing. */
export function dampCheckState(history: FlapHistory, checkIsUp: boolean, nowMs: number): DampedState {
  if (checkIsUp === history.isUp) return { history, isUp: checkIsUp, heldUntilMs: undefined };
  const recentFallsMs = history.fallsMs.filter((fall) => nowMs - fall < flapWindowMs);
  if (!checkIsUp) {
    // Two entries are enough to detect flapping and to know when the server last went down.
    const fallsMs = [...recentFallsMs, nowMs].slice(-2);
    return { history: { fallsMs, isUp: false }, isUp: false, heldUntilMs: undefined };
  }
  const lastFall = recentFallsMs.at(-1);
  const heldUntilMs = recentFallsMs.length < 2 || lastFall === undefined ? undefined : lastFall + minDownMs;
  return heldUntilMs !== undefined && nowMs < heldUntilMs
    ? { history, isUp: false, heldUntilMs }
    : { history: { fallsMs: recentFallsMs, isUp: true }, isUp: true, heldUntilMs: undefined };
}

/** Ends the hold on a flapping server early, because its service needs it. Its failures still count. */
export function endHold({ fallsMs }: FlapHistory): FlapHistory {
  return { fallsMs, isUp: true };
}
