import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '#base';
import { listEntries } from './configuration/route-map.ts';
import type { DesiredStateSource } from './desired-state-source.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';

/**
 * The L7 switch translates its objects into a desired state, and normally updates that change by change. As a safety
 * net for a missed change, this class has all objects translated anew from time to time.
 */
export class Resync {
  /** How often a full translation has differed from the incrementally updated state. */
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
   * @param hasSameInputs whether no input has changed. Repairs are counted only then, because two translations may give
   * a new backend different numbers.
   */
  compute(
    source: DesiredStateSource,
    compute: () => DesiredSwitchState,
    hasSameInputs: boolean,
  ): DesiredSwitchState {
    if (!this.isDue) return compute();
    this.#dueMs = this.#clock.monotonicMs() + this.#periodMs;
    const incremental = hasSameInputs ? compute() : undefined;
    source.forgetTranslation();
    const fresh = compute();
    if (incremental !== undefined && !isDeepStrictEqual(contentOf(incremental), contentOf(fresh)))
      this.repairs++;
    return fresh;
  }
}

/** `rows` are the entries of HAProxy's route map. */
function contentOf({ rows, configuration, certificates, caCertificates }: DesiredSwitchState): unknown {
  return [new Map(listEntries(rows)), configuration, certificates, caCertificates];
}
