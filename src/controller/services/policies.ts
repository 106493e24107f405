import { formatFieldPath, type BalancingPolicyResource, type FieldPath } from '#api';

/** The merged BalancingPolicies of one VirtualService. */
export interface AppliedPolicy {
  /** Fields of the VirtualService. */
  readonly fields: BalancingPolicyResource['spec'];
  /** The policy's `requests`: the settings for HTTP requests, which L7 switches apply and no VirtualService has. */
  readonly requests?: BalancingPolicyResource['spec']['requests'];
  /** Names the policy that a field comes from, for messages. */
  sourceOf(field: string): string | undefined;
}

export const noPolicy: AppliedPolicy = { fields: {}, sourceOf: () => undefined };

/** Merges policies field by field. @param policies highest precedence first */
export function joinPolicies(policies: readonly BalancingPolicyResource[]): AppliedPolicy {
  const { requests, ...fields } = Object.assign(
    {},
    ...policies.toReversed().map(({ spec }) => spec),
  ) as BalancingPolicyResource['spec'];
  return {
    fields,
    ...(requests && { requests }),
    sourceOf: (field) => {
      const source = policies.find(({ spec }) => Object.hasOwn(spec, field));
      return source && `BalancingPolicy ${source.metadata.name}`;
    },
  };
}

/** Names a field and its policy for a message. Returns undefined if no policy sets it, or if it is in `overrides`. */
export function fieldOfPolicy(
  [, field, ...rest]: FieldPath,
  policy: AppliedPolicy,
  overrides: Readonly<Record<string, unknown>>,
): string | undefined {
  if (typeof field !== 'string' || Object.hasOwn(overrides, field)) return undefined;
  const source = policy.sourceOf(field);
  return source && `${formatFieldPath(['spec', field, ...rest])} of ${source}`;
}
