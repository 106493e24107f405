import { objectKey, type Clock, type ObjectKey, type Problem, type Reason } from '#base';
import type { EventRecorder, ObjectReference, WorkResult } from '#kube';

/** How often a Warning is repeated. Events expire after an hour. */
const repeatMs = 30 * 60_000;

/**
 * A Normal event with this reason marks the end of a problem. Its message is this prefix and the message of the
 * Warning.
 */
const resolved = { reason: 'Resolved', prefix: 'This no longer applies: ' } as const;

export interface Warning extends Problem {
  /**
   * How long the problem must last before it is recorded, in milliseconds. Such a problem is identified by its reason
   * alone, so its message may change meanwhile. `Repeat` is for a problem that gets its first event elsewhere, so that
   * only the repetitions are recorded here.
   */
  readonly after?: number | 'Repeat';
}

interface Schedule {
  /** When the problem is recorded next. */
  readonly dueMs: number;
  /** The message of its last event, if it has had one. */
  readonly note: string | undefined;
}

/** Records a Warning for each problem of an object, and repeats it while the problem lasts. */
export class RepeatedWarnings {
  readonly #recorder: Pick<EventRecorder, 'record'>;
  readonly #clock: Clock;
  readonly #recordsResolved: boolean;
  /** The problems of each object. Losing this is harmless. */
  readonly #schedulesByObject = new Map<ObjectKey, ReadonlyMap<string, Schedule>>();

  /**
   * @param options.recordsEnds whether to record an event when a problem ends. It is for a kind without conditions,
   * where nothing else shows that.
   */
  constructor(recorder: Pick<EventRecorder, 'record'>, clock: Clock, { recordsEnds = false } = {}) {
    this.#recordsResolved = recordsEnds;
    this.#recorder = recorder;
    this.#clock = clock;
  }

  /** @returns when to call it again */
  update(regarding: ObjectReference, warnings: readonly Warning[]): WorkResult {
    const key = objectKey(regarding);
    const last = this.#schedulesByObject.get(key);
    const nowMs = this.#clock.monotonicMs();
    const schedules = new Map<string, Schedule>();
    for (const { reason, message: note, after } of warnings) {
      const id = `${regarding.uid} ${reason} ${after === undefined ? note : ''}`;
      if (schedules.has(id)) continue;
      const dueMs = last?.get(id)?.dueMs ?? nowMs + (after === 'Repeat' ? repeatMs : (after ?? 0));
      schedules.set(
        id,
        dueMs > nowMs ? { dueMs, note: last?.get(id)?.note } : { dueMs: nowMs + repeatMs, note },
      );
      if (dueMs <= nowMs)
        this.#recorder.record({ regarding, type: 'Warning', reason, action: 'Serve', note });
    }
    for (const [id, { note }] of last ?? [])
      if (
        this.#recordsResolved &&
        note !== undefined &&
        !schedules.has(id) &&
        id.startsWith(`${regarding.uid} `)
      ) {
        const { reason, prefix } = resolved;
        this.#recorder.record({ regarding, type: 'Normal', reason, action: 'Serve', note: prefix + note });
      }
    if (schedules.size === 0) {
      this.forget(key);
      return { kind: 'done' };
    }
    this.#schedulesByObject.set(key, schedules);
    return {
      kind: 'again',
      afterMs: Math.min(...Array.from(schedules.values(), ({ dueMs }) => dueMs)) - nowMs,
    };
  }

  forget(key: ObjectKey): void {
    this.#schedulesByObject.delete(key);
  }
}

interface RecordedEvent extends Problem<string> {
  readonly type: string;
  /** RFC 3339 */
  readonly at: string;
}

/** Returns the Warnings among the events of one object that are neither resolved nor overdue for their repetition. */
export function findLastingWarnings(events: readonly RecordedEvent[], nowMs: number): readonly Problem[] {
  const ends = events.filter(({ reason }) => reason === resolved.reason);
  // Event messages are truncated to a limit. A Resolved event has a prefix, so it may contain less of the message than
  // the Warning does.
  const hasEnded = ({ at, message }: RecordedEvent): boolean =>
    ends.some(
      (end) => Date.parse(end.at) >= Date.parse(at) && (resolved.prefix + message).startsWith(end.message),
    );
  const lasting = events.filter(
    (event) =>
      event.type === 'Warning' && nowMs - Date.parse(event.at) < repeatMs + 60_000 && !hasEnded(event),
  );
  return [
    ...new Map(
      lasting.map(({ reason, message }) => [message, { reason: reason as Reason, message }]),
    ).values(),
  ];
}
