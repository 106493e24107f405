/** MetalLB has lists of label selectors, of which one must match. Our objects have one selector. */
import type { LabelSelector } from '#api';
import { compareText, isEqualJson } from '#base';
import type { Field } from './field.ts';

type Requirement = NonNullable<LabelSelector['matchExpressions']>[number];

const operators = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const;

/** A misspelt field is an error, because the selector would match everything without it. */
export function readSelector(selector: Field): LabelSelector {
  // The old ConfigMap has the spelling with hyphens.
  const isOld = selector.fields().some(({ key }) => key.startsWith('match-'));
  const keys = isOld
    ? (['match-labels', 'match-expressions'] as const)
    : (['matchLabels', 'matchExpressions'] as const);
  const unknown = selector.fields().find(({ key }) => key !== keys[0] && key !== keys[1]);
  if (unknown !== undefined)
    throw unknown.error('is unknown; a selector has matchLabels and matchExpressions');
  const [labels, expressions] = [selector.get(keys[0]), selector.get(keys[1])];
  return {
    ...(labels.isSet && { matchLabels: labels.textMap() }),
    ...(expressions.isSet && { matchExpressions: expressions.items().map(readRequirement) }),
  };
}

export function readSelectors(list: Field): readonly LabelSelector[] {
  return list.items().map(readSelector);
}

function readRequirement(requirement: Field): Requirement {
  const operator = operators.find((known) => known === requirement.get('operator').text());
  if (operator === undefined)
    throw requirement.get('operator').error(`must be one of ${operators.join(', ')}`);
  const values = requirement.get('values');
  return { key: requirement.get('key').text(), operator, ...(values.isSet && { values: values.texts() }) };
}

export function selectsAll(selector: LabelSelector): boolean {
  return requirementsOf(selector).length === 0;
}

/**
 * Returns one selector that matches whatever any of these matches, or undefined if that cannot be written as one
 * selector. It can if they differ only in the values of one label, as a list of host names does.
 */
export function uniteSelectors(selectors: readonly LabelSelector[]): LabelSelector | undefined {
  if (selectors.some(selectsAll)) return {};
  const requirementLists = selectors.map(requirementsOf);
  const [first = []] = requirementLists;
  if (requirementLists.every((list) => isEqualJson(list, first))) return selectors[0];
  const index = first.findIndex((requirement, at) =>
    requirementLists.some((list) => !isEqualJson(list[at], requirement)),
  );
  const key = first[index]?.key;
  const rest = first.toSpliced(index, 1);
  const differsOnlyAtIndex = (list: readonly Requirement[]): boolean =>
    list[index]?.key === key && list[index]?.operator === 'In' && isEqualJson(list.toSpliced(index, 1), rest);
  if (key === undefined || !requirementLists.every(differsOnlyAtIndex)) return undefined;
  const values = [...new Set(requirementLists.flatMap((list) => list[index]?.values ?? []))];
  return { matchExpressions: first.with(index, { key, operator: 'In', values }) };
}

function requirementsOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector): readonly Requirement[] {
  const labels = Object.entries(matchLabels).map(([key, value]): Requirement => ({
    key,
    operator: 'In',
    values: [value],
  }));
  return [...labels, ...matchExpressions].toSorted((a, b) => compareText(a.key, b.key));
}
