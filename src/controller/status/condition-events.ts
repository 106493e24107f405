import type { Condition } from '#api';
import type { Timers } from '#base';
import type { EventRecorder, ObjectReference } from '#kube';
import { listTransitionEvents } from './transition-events.ts';

/**
 * How long warnings about real servers wait before they become events. A few seconds are enough, because servers that
 * fail together are detected within one interval of their checks, and directors report once a second.
 */
const healthDelayMs = 5000;

interface DelayedTransition {
  readonly before: readonly Condition[];
  after: readonly Condition[];
  readonly cancel: () => void;
}

/**
 * Records an event when a condition changes. Warnings about real servers wait for a few seconds: if all servers of a
 * service fail, the service first loses some, then its quorum, then all, and one event with the last state is enough.
 * A problem that ends earlier causes no event; the status shows it at once.
 */
export class ConditionEvents {
  readonly #recorder: Pick<EventRecorder, 'record'>;
  readonly #timers: Timers;
  readonly #pending = new Map<string, DelayedTransition>();

  constructor(recorder: Pick<EventRecorder, 'record'>, timers: Timers) {
    this.#recorder = recorder;
    this.#timers = timers;
  }

  record(regarding: ObjectReference, before: readonly Condition[], after: readonly Condition[]): void {
    const health = after.filter(isDelayedCondition);
    this.#record(
      regarding,
      before,
      after.filter((condition) => !isDelayedCondition(condition)),
    );
    const pending = this.#pending.get(regarding.uid);
    if (pending !== undefined) {
      pending.after = health;
      return;
    }
    if (!listTransitionEvents(before, health).some(({ type }) => type === 'Warning')) {
      this.#record(regarding, before, health);
      return;
    }
    const cancel = this.#timers.after(healthDelayMs, () => {
      this.#pending.delete(regarding.uid);
      this.#record(regarding, newPending.before, newPending.after);
    });
    const newPending: DelayedTransition = { before, after: health, cancel };
    this.#pending.set(regarding.uid, newPending);
  }

  /** Drops the events that still wait. */
  stop(): void {
    for (const { cancel } of this.#pending.values()) cancel();
    this.#pending.clear();
  }

  #record(regarding: ObjectReference, before: readonly Condition[], after: readonly Condition[]): void {
    for (const note of listTransitionEvents(before, after)) this.#recorder.record({ regarding, ...note });
  }
}

function isDelayedCondition({ type }: Condition): boolean {
  return type === 'RealServersAvailable' || type === 'Warnings';
}
