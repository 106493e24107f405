import type { Place } from './goal/places.ts';
import type { SwitchGoal } from './goal/switch-goal.ts';
import type { WeightOf } from './goal/weighed-pools.ts';

/** What a host adds to the objects. */
export interface HostFacts {
  readonly ownAddresses: readonly string[];
  /** Whether a server passes its check, by the id of the check. */
  readonly isUp: (check: string) => boolean;
  readonly weightOf: WeightOf;
  /** Whether the drain of a server is over, so that clients with its cookie get another one. */
  readonly hasLeft: (server: string) => boolean;
  /** Those of the last goal. */
  readonly places: readonly Place[];
  /** Where other programs of this host listen. */
  readonly takenPorts: ReadonlySet<string>;
  /** Certificates that HAProxy cannot use, as `NAMESPACE/SECRET`. */
  readonly refusedCertificates: ReadonlySet<string>;
}

/** Where the objects come from: a folder or a cluster. */
export interface GoalSource {
  /** Calls the listener when the objects may have changed. */
  watch(onChange: () => void): void;
  /** Reads again now, if that is needed to see every change. */
  refresh(): void;
  /** Called before each pass. @returns another value when the objects have changed; undefined: they are not complete yet */
  version(): unknown;
  /** What HAProxy should have by the objects of the last `version`. */
  compute(facts: HostFacts): SwitchGoal;
  /** What people must correct. */
  problems(goal: SwitchGoal): readonly string[];
  /** When a server ends by itself, since 1970; undefined: not known. */
  deadlineOf(server: string): number | undefined;
  /** Called after each pass, so that others hear of certificates that HAProxy cannot use. */
  tellRefused(certificates: ReadonlySet<string>): void;
  close(): Promise<void>;
}
