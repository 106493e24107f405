import type { FlapHistory, Isolation, CheckState } from '#health/pure';
import type { DesiredVirtualService } from '../types.ts';

/** What the prober and the kernel report about the servers. */
export interface HealthObservations {
  /**
   * Returns the check state of an entry, which is one real server in one kernel service (`formatEntry`), or undefined
   * if it has no check.
   */
  stateOf(entry: string): CheckState | undefined;
  /** The present weight in the kernel, for a server that this process sees for the first time. */
  kernelWeightOf(service: string, server: string): number | undefined;
  /** Whether every uplink is down, so that no probe can leave the host. */
  readonly isUplinkDown: boolean;
  /**
   * Set in the first reconcile if the previous process was isolated. The silent servers that are down then count as
   * signs of that isolation (`isCutOff`).
   */
  readonly wasIsolated?: boolean;
}

/** The state that one reconcile keeps for the next. It is lost when the process exits. */
export interface HealthMemory {
  /** By `formatVirtualServiceKey`. Only services with health settings. */
  readonly services: ReadonlyMap<string, ServiceHealth>;
  /** Why the director counts as isolated; undefined if it is not isolated. */
  readonly isolation: Isolation | undefined;
  /** When the last isolation ended; undefined if it continues or there was none. */
  readonly isolatedUntilMs: number | undefined;
}

/** The health of one service. Times are on the monotonic clock that the prober uses for its check states. */
export interface ServiceHealth {
  /** The service as the objects describe it. */
  readonly declared: DesiredVirtualService;
  /** The service as the kernel should have it. */
  readonly effective: DesiredVirtualService;
  /** By `formatRealServerKey`. */
  readonly servers: ReadonlyMap<string, ServerHealth>;
  /** Counts the servers that should get clients according to their objects, without standbys. */
  readonly counts: { readonly up: number; readonly total: number };
  /**
   * The keys of the servers whose check says that they want no clients, such as database replicas, while as many others
   * pass it as the user expects (`expectedUp`). They do not count as failing.
   */
  readonly standbys: ReadonlySet<string>;
  /** Whether no server responds, and servers count as up only because this director is or was isolated. */
  readonly isAllSilent: boolean;
  readonly isQuorumMet: boolean;
  /** Whether so few servers are up that the checks are ignored (`panicThresholdPercent`). */
  readonly isPanicking: boolean;
  /** Whether the sorry server gets the clients, because the quorum is lost. */
  readonly isSorryServing: boolean;
  /**
   * With `deliverTo: Node`, no node gets clients before this time, so that kube-proxy can install its rules. Undefined
   * if there is no delay, and Infinity while no node is up.
   */
  readonly startsAtMs: number | undefined;
  /** Whether the service waits for new servers to pass their first probe or their start delay; see `isSettling`. */
  readonly isSettling: boolean;
  /** When the result changes without a new probe; undefined if never. */
  readonly wakeAtMs: number | undefined;
}

export interface ServerHealth {
  /**
   * The key of the server (`formatEntry`). It is stored because each change of health looks up all servers, and a new
   * string would have to be hashed again.
   */
  readonly entry: string;
  /** Undefined if the server has no check. */
  readonly checkState: CheckState | undefined;
  /** The recent failures, for flap damping. */
  readonly flaps: FlapHistory;
  /**
   * Whether the server counts as up. This can differ from its check: flap damping holds it down (`heldUntilMs`), and
   * the grace period of an isolation keeps it up (`graceUntilMs`).
   */
  readonly isUp: boolean;
  /**
   * Whether the server fell silent during the present isolation. It then still counts as a sign of that isolation after
   * it has been marked down.
   */
  readonly isCutOff: boolean;
  /** The server passes its check, but has failed so often that it gets no clients before this time. */
  readonly heldUntilMs: number | undefined;
  /** The server is silent, but stays up until this time, because this director is or was isolated. May be Infinity. */
  readonly graceUntilMs: number | undefined;
  /** When a new server takes clients at the latest. It is set while its first probe or its start delay is awaited. */
  readonly usableAtMs?: number;
  /** When its slow start began. */
  readonly upSinceMs: number;
}
