import type { Reason } from '#base';

/** The shape that Kubernetes tools expect of a condition (metav1.Condition). */
export interface Condition<Type extends string = string> {
  readonly type: Type;
  readonly status: 'True' | 'False' | 'Unknown';
  /** CamelCase, stable, never empty. */
  readonly reason: Reason;
  /** A human-readable explanation. */
  readonly message: string;
  /** An RFC 3339 time that changes only when `status` changes. */
  readonly lastTransitionTime: string;
  /** Generation of the spec that this condition describes. */
  readonly observedGeneration?: number | undefined;
}

export type UndatedCondition<Type extends string = string> = Omit<Condition<Type>, 'lastTransitionTime'>;

/**
 * Replaces the condition of the condition's type, or appends the condition if there is none. Returns the same array if
 * nothing changed, so that a caller can tell by identity that there is nothing to write.
 * @param now an RFC 3339 time, which becomes the transition time if the status has changed.
 */
export function mergeCondition<Type extends string>(
  conditions: readonly Condition<Type>[],
  desired: UndatedCondition<Type>,
  now: string,
): readonly Condition<Type>[] {
  const index = conditions.findIndex(({ type }) => type === desired.type);
  const existing = conditions[index];
  if (existing === undefined) return [...conditions, { ...desired, lastTransitionTime: now }];
  if (isSameCondition(existing, desired)) return conditions;
  const lastTransitionTime = existing.status === desired.status ? existing.lastTransitionTime : now;
  return conditions.with(index, { ...desired, lastTransitionTime });
}

function isSameCondition(a: UndatedCondition, b: UndatedCondition): boolean {
  return (
    a.status === b.status &&
    a.reason === b.reason &&
    a.message === b.message &&
    a.observedGeneration === b.observedGeneration
  );
}

/** Whether this condition keeps its object from being ready: `Ready` is False and has the same reason. */
export function blocksReady({ status, reason }: Condition, conditions: readonly Condition[]): boolean {
  return (
    status !== 'True' &&
    conditions.some(
      (condition) =>
        condition.type === 'Ready' && condition.status === 'False' && condition.reason === reason,
    )
  );
}
