import type { FaultReason } from './reason-table.ts';

/** Why a state hides no outage, however long it lasts. */
export type Duration =
  /** Nothing is awaited. */
  | 'Settled'
  /** The code that reports it reads this time, and reports the fault afterwards. */
  | { readonly seconds: number; readonly becomes: FaultReason }
  /** It appears only while that fault is reported. */
  | { readonly beside: FaultReason }
  /** A timer ends it, which needs no other process. */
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
} as const satisfies Record<string, Duration>;
