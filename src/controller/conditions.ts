import { mergeCondition, type Condition, type UndatedCondition } from '#api';

/**
 * Merges the desired conditions into the stored conditions. A condition with an unchanged status keeps its transition
 * time. Stored conditions that are not desired are dropped, because some exist only while they are true.
 */
export function mergeConditions(
  stored: readonly Condition[],
  desired: readonly UndatedCondition[],
  now: string,
): readonly Condition[] {
  const kept = stored.filter(({ type }) =>
    desired.some((desiredCondition) => desiredCondition.type === type),
  );
  return desired.reduce<readonly Condition[]>(
    (list, desiredCondition) => mergeCondition(list, desiredCondition, now),
    kept,
  );
}
