import type { Problem } from '#base';
import type { CelRule } from './cel.ts';
import { choice, fields, list, text, textMap } from './fields.ts';
import type { Immutable } from './immutable.ts';
import type { FieldPath, FieldError } from './problem.ts';

/** A label key is a name of up to 63 characters, with an optional DNS prefix before a slash. */
const labelKeyDescription = 'the key of a label, such as app or app.kubernetes.io/name';
const labelKeyPattern =
  /^([a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?[/])?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const labelKey = text(labelKeyDescription, labelKeyPattern, 317);

const labelValue = text(
  'the value of a label: at most 63 letters, digits, "-", "_" and ".", beginning and ending with a letter or digit',
  /^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$/,
  63,
);

const requirementSchema = fields({
  key: labelKey.describe('The label key.'),
  operator: choice(['In', 'NotIn', 'Exists', 'DoesNotExist']).describe(
    'In requires the label to have one of the values. NotIn requires it to have none of them or to be absent. ' +
      'Exists and DoesNotExist test only its presence.',
  ),
  values: list(labelValue, 0, 64)
    .optional()
    .describe('Values for In and NotIn. Must be empty for Exists and DoesNotExist.'),
});

/** A Kubernetes label selector. It is atomic, so the client that applies it owns all of it. */
export function labelSelector() {
  return fields({
    matchLabels: textMap(labelKey, labelValue, 64)
      .optional()
      .describe('Labels and values that an object must have.'),
    matchExpressions: list(requirementSchema, 0, 64)
      .optional()
      .describe('Additional requirements. An object must meet all of them.'),
  }).meta({ 'x-kubernetes-map-type': 'atomic' });
}

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>> | undefined;
  readonly matchExpressions?: readonly LabelRequirement[] | undefined;
}

type LabelRequirement = Immutable<(typeof requirementSchema)['_zod']['output']>;

/**
 * Returns a warning if the selector of a spec is empty, and so matches everything. That is seldom meant: without strict
 * validation, the API server stores the mistake `{ app: web }` as `{}`.
 */
export function findEmptySelectorWarning({
  podSelector,
  namespaceSelector,
}: {
  readonly podSelector?: LabelSelector | undefined;
  readonly namespaceSelector?: LabelSelector | undefined;
}): Problem | undefined {
  const selector = podSelector ?? namespaceSelector;
  if (selector === undefined) return undefined;
  const { matchLabels = {}, matchExpressions = [] } = selector;
  if (Object.keys(matchLabels).length + matchExpressions.length > 0) return undefined;
  const message =
    podSelector === undefined
      ? 'namespaceSelector is empty, so it admits every namespace. Write namespaceSelector: { matchLabels: { team: web } }, or namespaces: ["*"] for all.'
      : 'podSelector is empty, so it selects every pod of the namespace. Write podSelector: { matchLabels: { app: web } }.';
  return { reason: 'EmptySelector', message };
}

/** Whether a selector matches these labels. An empty selector matches everything, as in Kubernetes. */
export function matchesLabels(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: Readonly<Record<string, string>>,
): boolean {
  for (const key of Object.keys(matchLabels)) if (valueOf(labels, key) !== matchLabels[key]) return false;
  return matchExpressions.every((requirement) => isMet(requirement, valueOf(labels, requirement.key)));
}

/** Reads only own properties, so that a key such as `constructor` does not match an inherited one. */
function valueOf(labels: Readonly<Record<string, string>>, key: string): string | undefined {
  return Object.hasOwn(labels, key) ? labels[key] : undefined;
}

function isMet({ operator, values = [] }: LabelRequirement, value: string | undefined): boolean {
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
  }
}

/** The sentence that describes the rule of `selectorViolations` in the reference. */
export const selectorRuleSummary =
  'In a selector, In and NotIn have at least one value, and Exists and DoesNotExist have none.';

/** Checks that the values of each requirement fit its operator. */
export function selectorViolations(
  selector: LabelSelector | undefined,
  path: FieldPath,
): readonly FieldError[] {
  return (selector?.matchExpressions ?? []).flatMap(({ operator, values = [] }, index) => {
    const needsValues = operator === 'In' || operator === 'NotIn';
    if (needsValues === values.length > 0) return [];
    return [
      {
        path: [...path, 'matchExpressions', index, 'values'],
        message: needsValues
          ? `must not be empty: ${operator} compares with them`
          : `must be empty: ${operator} asks for the key alone`,
      },
    ];
  });
}

/**
 * The CEL equivalent of `selectorViolations`. It also checks the keys of `matchLabels`, which a structural schema
 * cannot constrain. `path` is the path of the selector.
 */
export function selectorCel(path: readonly string[]): readonly CelRule[] {
  const requirementPath = [...path, 'matchExpressions', '[]'];
  const hasValuesCel = 'has(self.values) && self.values.size() > 0';
  return [
    {
      at: [...path, 'matchLabels'],
      rule: `self.all(key, key.matches('${labelKeyPattern.source}'))`,
      message: `must have keys that are each ${labelKeyDescription}`,
    },
    {
      at: requirementPath,
      rule: `(self.operator != 'In' && self.operator != 'NotIn') || (${hasValuesCel})`,
      message: 'must not be empty: In and NotIn compare with them',
      messageExpression: "'must not be empty: %s compares with them'.format([self.operator])",
      fieldPath: '.values',
      reason: 'FieldValueRequired',
    },
    {
      at: requirementPath,
      rule: `self.operator == 'In' || self.operator == 'NotIn' || !(${hasValuesCel})`,
      message: 'must be empty: Exists and DoesNotExist ask for the key alone',
      messageExpression: "'must be empty: %s asks for the key alone'.format([self.operator])",
      fieldPath: '.values',
      reason: 'FieldValueForbidden',
    },
  ];
}
