import { compareAge } from './compare-age.ts';

/** What a BackendTLSPolicy is for. */
export interface TlsTarget {
  readonly group: string;
  readonly kind: string;
  /** In the namespace of the policy. */
  readonly name: string;
  /** Undefined: all ports. */
  readonly portName: string | undefined;
}

interface TargetingPolicy {
  readonly namespace: string;
  readonly name: string;
  readonly createdAt: string;
  readonly targets: readonly TlsTarget[];
}

/**
 * The policy for a port: one that names the port counts more than one for all ports, and then the oldest.
 * @param policies at least those that name the target
 */
export function findPolicyOf<Policy extends TargetingPolicy>(
  policies: readonly Policy[],
  target: TlsTarget & { readonly namespace: string },
): Policy | undefined {
  const named = (portName: string | undefined) =>
    policies
      .filter(({ namespace }) => namespace === target.namespace)
      .filter(({ targets }) => targets.some((one) => isSameTarget(one, { ...target, portName })))
      .toSorted(compareAge)[0];
  return (target.portName === undefined ? undefined : named(target.portName)) ?? named(undefined);
}

/** The policy that has one of the targets of this one; undefined: it has all of them itself. */
export function findWinner<Policy extends TargetingPolicy>(
  policy: Policy,
  policies: readonly Policy[],
): Policy | undefined {
  return policies
    .filter(
      (other) =>
        other.namespace === policy.namespace &&
        compareAge(other, policy) < 0 &&
        other.targets.some((target) => policy.targets.some((own) => isSameTarget(own, target))),
    )
    .toSorted(compareAge)[0];
}

function isSameTarget(a: TlsTarget, b: TlsTarget): boolean {
  return a.group === b.group && a.kind === b.kind && a.name === b.name && a.portName === b.portName;
}
