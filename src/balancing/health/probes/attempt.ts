import type { Timers } from '#base';
import type { Libc } from '#netlink';
import type { Script } from '#runtime';
import type { EchoSockets } from './icmp/echo-sockets.ts';
import { voidOutcome, type ProbeOutcome } from '../policy/outcome.ts';
import type { Target } from '../probe-spec.ts';
import type { GracefulCloser } from './graceful-closer.ts';

/** One running probe. */
export interface Attempt {
  /**
   * Aborts the probe at its deadline and frees its resources. Does nothing if the probe has finished.
   * @returns the outcome of a timeout at the current stage of the probe
   */
  abandon(): ProbeOutcome;
}

/** Called at most once per attempt, when its resources are freed. */
export type OutcomeCallback = (outcome: ProbeOutcome) => void;

/**
 * Starts one probe. The caller aborts it at its deadline with `abandon`, and `timeoutMs` only determines when lost
 * packets are retransmitted. `onOutcome` may be called before this returns.
 */
export type ProbeFunction = (target: Target, timeoutMs: number, onOutcome: OutcomeCallback) => Attempt;

/** What probes need from outside. */
export interface ProbeEnvironment {
  readonly timers: Timers;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Loads the C library at the first call. Only pings and probes that need special socket options use it. */
  readonly libc: () => Libc;
  /** The ICMP sockets of pings. */
  readonly echoSockets: EchoSockets;
  /** Closes the connections of probes with a FIN instead of a reset. */
  readonly closer: GracefulCloser;
  /** The programs that checks may run. @default none */
  readonly scripts?: readonly Script[] | undefined;
}

/**
 * For a spec that cannot be used, such as one with a certificate that cannot be read. Its outcome is void: it counts
 * neither as a success nor as a failure.
 */
export const misconfiguredProbe: ProbeFunction = (_target, _timeoutMs, onOutcome) => {
  onOutcome(voidOutcome('Misconfigured'));
  return { abandon: () => voidOutcome('Misconfigured') };
};
