import type { FaultReason } from './reason-table.ts';

/** Why a harmless reason cannot hide an outage, however long it is reported. */
export type HarmlessReasonLimit =
  /** The state is final: nothing is being waited for. */
  | 'Settled'
  /**
   * The state is temporary. The code that reports it reads `seconds` from here, and reports the fault `becomes` after
   * that time.
   */
  | { readonly seconds: number; readonly becomes: FaultReason }
  /** The reason appears only while the fault `beside` is reported too. */
  | { readonly beside: FaultReason }
  /** A timer ends the state, without help from another process. */
  | { readonly endsWith: string };

/** The reasons that describe a state in which nothing needs a repair. */
export const harmlessReasons = {
  Accepted: 'Settled',
  Alone: 'Settled',
  Applied: 'Settled',
  Assigned: 'Settled',
  ClassUnknown: 'Settled',
  ConfigurationChanged: 'Settled',
  Configured: 'Settled',
  ConfiguredZero: 'Settled',
  Connected: 'Settled',
  ConnectionsLeft: { beside: 'Maintenance' },
  CPULimit: 'Settled',
  Deleted: { endsWith: 'the drain timeout' },
  Drained: 'Settled',
  Elected: 'Settled',
  Electing: { seconds: 30, becomes: 'NoElection' },
  Established: 'Settled',
  Following: 'Settled',
  FromLoad: 'Settled',
  Idle: 'Settled',
  InFlight: 'Settled',
  InTime: 'Settled',
  LittleLoad: 'Settled',
  NoConflicts: 'Settled',
  NoConnections: 'Settled',
  NoIngressWithTLS: 'Settled',
  None: 'Settled',
  NoReport: { seconds: 120, becomes: 'Silent' },
  Passing: 'Settled',
  Programmed: 'Settled',
  Quiescing: { beside: 'Maintenance' },
  Ramp: { endsWith: 'the slow start' },
  Read: 'Settled',
  Ready: 'Settled',
  Refusing: 'Settled',
  Resolved: 'Settled',
  ResolvedRefs: 'Settled',
  Responding: 'Settled',
  Retired: 'Settled',
  ReturningToStartWeight: { beside: 'StaleMetrics' },
  Serving: 'Settled',
  Standby: 'Settled',
  StartWeight: 'Settled',
  SupportedVersion: 'Settled',
  TableEqualsGoal: 'Settled',
  Written: 'Settled',
} as const satisfies Record<string, HarmlessReasonLimit>;
