import type { FailureReason, ProbeOutcome } from './outcome.ts';

/** How many consecutive outcomes change a check state. */
export interface Thresholds {
  readonly successThreshold: number;
  readonly failureThreshold: number;
  /**
   * Replaces `failureThreshold` if the connection is refused.
   * @default failureThreshold
   */
  readonly refusalThreshold?: number | undefined;
}

/** Whether one server is up. Immutable: an outcome that changes nothing returns the same object. */
export interface CheckState {
  readonly isUp: boolean;
  /** False while `isUp` is only the initial state of a new server, until its first probe has a result. */
  readonly isProven: boolean;
  /** Consecutive outcomes that contradict `isUp`. */
  readonly contradictions: number;
  /** The reason for the last failure, or undefined once the server is up and its last probe passed. */
  readonly reason: FailureReason | undefined;
  /** The status code of the last failure, while the server is down. An edit of the check forgets it. */
  readonly status?: string | undefined;
  /** The weight that a check script gave in the last probe that passed, while the server is up. */
  readonly weight?: number | undefined;
  /** When `isUp` last changed. */
  readonly sinceMs: number;
}

/**
 * What is assumed before the first probe.
 * - new: nothing is known about the server, and its check sets the initial state.
 * - kept: a check state is known, from the kernel's table or from the check before an edit. Probes may change it.
 */
export type CheckStart =
  | { readonly kind: 'new'; readonly initialState: 'Up' | 'Down' }
  | {
      readonly kind: 'kept';
      readonly isUp: boolean;
      readonly reason?: FailureReason | undefined;
      /** @default now */
      readonly sinceMs?: number | undefined;
    };

export function firstCheckState(start: CheckStart, nowMs: number): CheckState {
  const isKept = start.kind === 'kept';
  return {
    isUp: isKept ? start.isUp : start.initialState === 'Up',
    isProven: isKept,
    contradictions: 0,
    reason: isKept && !start.isUp ? start.reason : undefined,
    sinceMs: (isKept ? start.sinceMs : undefined) ?? nowMs,
  };
}

/** Converts a check state to the starting point of an edited check or a restarted prober. */
export function toCheckStart({ isUp, isProven, reason, sinceMs }: CheckState): CheckStart {
  return isProven
    ? { kind: 'kept', isUp, reason, sinceMs }
    : { kind: 'new', initialState: isUp ? 'Up' : 'Down' };
}

/**
 * The state after one more probe. A void probe, which has failed for a cause on this host, changes nothing and does not
 * interrupt a sequence. A new server comes up with its first success; one that went down has to pass `successThreshold`
 * times.
 */
export function nextCheckState(
  checkState: CheckState,
  outcome: ProbeOutcome,
  thresholds: Thresholds,
  nowMs: number,
): CheckState {
  switch (outcome.kind) {
    case 'void':
      return checkState;
    case 'passed':
      return withWeight(
        checkState.isUp ? confirmUp(checkState) : comeUp(checkState, thresholds, nowMs),
        outcome.weight,
      );
    case 'failed':
      // Probes of an absent host alternate between these two reasons, as they time out before or after its address
      // resolution fails. The first reason is kept, because each change would be reported.
      if (!checkState.isUp && checkState.reason === 'HostUnreachable' && outcome.reason === 'ConnectTimeout')
        return confirmDown(checkState, { ...outcome, reason: checkState.reason });
      return checkState.isUp
        ? goDown(checkState, outcome, thresholds, nowMs)
        : confirmDown(checkState, outcome);
  }
}

/** Whether a server that is up failed its last probe. */
export function isSuspect(checkState: CheckState): boolean {
  return checkState.isUp && checkState.contradictions > 0;
}

type Failure = Extract<ProbeOutcome, { kind: 'failed' }>;

function withWeight(checkState: CheckState, weight: number | undefined): CheckState {
  return !checkState.isUp || checkState.weight === weight ? checkState : { ...checkState, weight };
}

function confirmUp(checkState: CheckState): CheckState {
  if (checkState.isProven && checkState.contradictions === 0) return checkState;
  return { ...checkState, isProven: true, contradictions: 0, reason: undefined };
}

function confirmDown(checkState: CheckState, failure: Failure): CheckState {
  const isSame = checkState.reason === failure.reason && checkState.status === failure.status;
  if (checkState.isProven && checkState.contradictions === 0 && isSame) return checkState;
  return downState(failure, checkState.sinceMs);
}

function downState({ reason, status }: Failure, sinceMs: number): CheckState {
  return {
    isUp: false,
    isProven: true,
    contradictions: 0,
    reason,
    ...(status !== undefined && { status }),
    sinceMs,
  };
}

function comeUp(checkState: CheckState, { successThreshold }: Thresholds, nowMs: number): CheckState {
  const contradictions = checkState.contradictions + 1;
  return !checkState.isProven || contradictions >= successThreshold
    ? { isUp: true, isProven: true, contradictions: 0, reason: undefined, sinceMs: nowMs }
    : { ...checkState, contradictions };
}

function goDown(
  checkState: CheckState,
  failure: Failure,
  { failureThreshold, refusalThreshold = failureThreshold }: Thresholds,
  nowMs: number,
): CheckState {
  const { reason } = failure;
  const contradictions = checkState.contradictions + 1;
  return contradictions >= (reason === 'ConnectionRefused' ? refusalThreshold : failureThreshold)
    ? downState(failure, nowMs)
    : { ...checkState, contradictions, reason };
}
