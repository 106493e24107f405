import type { DesiredSwitchState } from './desired/desired-state.ts';
import type { RuntimeFacts } from './desired/translate.ts';
import type { FoundSwitchProblem } from './switch-report.ts';

/** The facts about this host that the desired state depends on, in addition to the objects. */
export interface HostFacts extends RuntimeFacts {
  readonly ownAddresses: readonly string[];
  /** The addresses and ports on which other programs of this host listen. */
  readonly takenPorts: ReadonlySet<string>;
}

/** Where the objects come from: a folder or a cluster. */
export interface DesiredStateSource {
  /** Calls the listener when the objects may have changed. */
  watch(onChange: () => void): void;
  /** Rereads the objects now, if the source could otherwise miss a change. */
  refresh(): void;
  /**
   * Called before each reconcile.
   * @returns a value that changes with the objects, or undefined while they are incomplete
   */
  version(): unknown;
  /** Computes the desired state of HAProxy from the objects of the last `version`. */
  compute(facts: HostFacts): DesiredSwitchState;
  /**
   * Discards the cached translation of the objects into HAProxy's configuration, so that the next `compute` translates
   * all of them.
   */
  forgetTranslation(): void;
  /** The problems that users must correct. */
  problems(desired: DesiredSwitchState): readonly FoundSwitchProblem[];
  /**
   * When the pod of a server will terminate by itself, in milliseconds since the epoch, or undefined if that is
   * unknown.
   */
  deadlineOf(server: string): number | undefined;
  /** Called after each computation, to report the certificates that are not served. */
  reportRejectedCertificates(certificates: HostFacts['rejectedCertificates']): void;
  close(): Promise<void>;
}
