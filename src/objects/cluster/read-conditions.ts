import type { Condition } from '#api';
import type { V1Condition } from '#kube';
import { fieldsOf, listOf, textOf, type Unchecked } from './read-fields.ts';

/** Reads the conditions in the status of a kind that we do not define, and skips malformed ones. */
export function conditionsOf(status: unknown): readonly Condition[] {
  const { conditions } = fieldsOf(status as Unchecked<{ conditions: V1Condition[] }>);
  return listOf(conditions).flatMap((entry) => {
    const condition = fieldsOf(entry);
    const { type, status: conditionStatus, observedGeneration } = condition;
    if (
      typeof type !== 'string' ||
      (conditionStatus !== 'True' && conditionStatus !== 'False' && conditionStatus !== 'Unknown')
    )
      return [];
    return [
      {
        type,
        status: conditionStatus,
        reason: (textOf(condition.reason) ?? '') as Condition['reason'],
        message: textOf(condition.message) ?? '',
        lastTransitionTime: textOf(condition.lastTransitionTime) ?? '',
        ...(typeof observedGeneration === 'number' ? { observedGeneration } : {}),
      },
    ];
  });
}
