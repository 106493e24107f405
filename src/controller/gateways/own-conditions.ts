import { mergeCondition, type Condition, type UndatedCondition } from '#api';
import type { Reason } from '#base';

/** A condition of the Gateway API, about the present spec. */
export type DesiredCondition = Pick<UndatedCondition, 'type' | 'status' | 'reason' | 'message'>;

/** Merges our conditions into the stored ones. Other condition types belong to other controllers and are preserved. */
export function withConditions(
  conditions: readonly Condition[],
  desired: readonly DesiredCondition[],
  { generation, now }: { readonly generation: number; readonly now: string },
): readonly Condition[] {
  return desired.reduce<readonly Condition[]>(
    (list, desiredCondition) =>
      mergeCondition(list, { ...desiredCondition, observedGeneration: generation }, now),
    conditions,
  );
}

export function trueCondition(type: string, reason: Reason, message: string): DesiredCondition {
  return { type, status: 'True', reason, message };
}

export function falseCondition(type: string, reason: Reason, message: string): DesiredCondition {
  return { type, status: 'False', reason, message };
}
