import type { Problem } from '#base';
import type { FitnessDecision } from '../fitness/fitness-decision.ts';
import type { HealthStats } from '../health/director-health.ts';
import type { HostCounters, KernelFacts } from '../host/host-state.ts';
import type { DirectorCondition } from '../status/director-status.ts';
import type { Maintenance } from '../state/maintenance.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import type { CountersSource } from './counters-page.ts';
import type { TrafficSnapshot } from './traffic-reader.ts';

/** The data that the HTTP server reads from a director to serve a request. */
export interface DirectorReadings {
  readonly kernel: KernelFacts;
  /** The monotonic time at which the last reconcile finished, or undefined before the first. */
  readonly lastReconcileMs: number | undefined;
  /** Whether a reconcile of the complete desired state has ever succeeded. */
  readonly hasReconciledFully: boolean;
  /** The maintenance that a user has requested to drain this director, or undefined if it accepts new clients. */
  readonly maintenance: Maintenance | undefined;
  /** The decision on this director's fitness, or undefined before the first reconcile. */
  readonly fitness: FitnessDecision | undefined;
  snapshot(): DirectorSnapshot;
  /** Returns the current figures of probes, check states and the prober. */
  readHealth(): HealthStats;
  /**
   * Reads the kernel's traffic counters.
   * @throws LvsError when they cannot be read
   */
  readTraffic(): Promise<TrafficSnapshot>;
  /**
   * Reads the traffic counters and the load reports of real servers. The director polls the real servers only as long
   * as this is being called.
   */
  readCounters(): Promise<CountersSource>;
}

/** The result of the last reconcile, and the counters of kernel requests so far. */
export interface DirectorSnapshot {
  /** Undefined before the first reconcile. */
  readonly lastReconcile: ReconcileResult | undefined;
  readonly conditions: readonly DirectorCondition[];
  readonly host: HostCounters;
  readonly ledgerWrites: number;
  /**
   * What is wrong with the sources of the load figures from which weights are computed, by VirtualService. Absent in a
   * cluster.
   */
  readonly loadFaults?: ReadonlyMap<string, Problem> | undefined;
}
