import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '#base';
import { listEntries } from './configuration/route-map.ts';
import type { DesiredStateSource } from './desired-state-source.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';

/** Translates everything anew from time to time, as a safety net for a translation that has missed a change. */
export class Resync {
  /** How often that has changed what HAProxy gets. */
  repairs = 0;
  readonly #clock: Clock;
  readonly #periodMs: number;
  #dueMs: number;

  constructor(clock: Clock, periodMs = 300_000) {
    this.#clock = clock;
    this.#periodMs = periodMs;
    // A large translation takes a while, so the L7 switches of one rollout should not all pause together.
    const spread = (clock.wallMs() % 1000) / 2000;
    this.#dueMs = clock.monotonicMs() + periodMs * (1 - spread);
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#dueMs;
  }

  /**
   * Computes the desired state, from a new translation if that is due.
   * @param isAtRest whether no change is known. Only then are repairs counted, since new backends may get any number.
   */
  compute(
    source: DesiredStateSource,
    compute: () => DesiredSwitchState,
    isAtRest: boolean,
  ): DesiredSwitchState {
    if (!this.isDue) return compute();
    this.#dueMs = this.#clock.monotonicMs() + this.#periodMs;
    const followed = isAtRest ? compute() : undefined;
    source.forgetTranslation();
    const fresh = compute();
    if (followed !== undefined && !isDeepStrictEqual(contentOf(followed), contentOf(fresh))) this.repairs++;
    return fresh;
  }
}

function contentOf({ rows, configuration, certificates, caCertificates }: DesiredSwitchState): unknown {
  return [new Map(listEntries(rows)), configuration, certificates, caCertificates];
}
