/**
 * An `error` keeps its object or a part of it from being served. A `warning` is a partial fault. Both mark a ready
 * service as `Degraded`, whereas `advice` does not.
 */
export type ReasonSeverity = 'error' | 'warning' | 'advice';

export interface ReasonGroup {
  readonly severity: ReasonSeverity;
  /** The type of the condition that carries these reasons. Absent if only events and commands report them. */
  readonly condition?: string;
  /** A row has no remedy if each message says what to write, as those of invalid fields do. */
  readonly rows: readonly (readonly [reasons: readonly string[], meaning: string, remedy?: string])[];
}
