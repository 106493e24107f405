import { compareAge } from './compare-age.ts';

/** The target of a BackendTLSPolicy. */
export interface TlsTarget {
  readonly group: string;
  readonly kind: string;
  /** The name of an object in the policy's namespace. */
  readonly name: string;
  /** Undefined means all ports. */
  readonly portName: string | undefined;
}

interface TargetingPolicy {
  readonly namespace: string;
  readonly name: string;
  readonly createdAt: string;
  readonly targets: readonly TlsTarget[];
}

/**
 * Finds the policy for a port. One that names the port takes precedence over one for all ports, then the oldest wins.
 * @param policies at least those that name the target
 */
export function findPolicyForTarget<Policy extends TargetingPolicy>(
  policies: readonly Policy[],
  target: TlsTarget & { readonly namespace: string },
): Policy | undefined {
  const findOldestFor = (portName: string | undefined) =>
    policies
      .filter(({ namespace }) => namespace === target.namespace)
      .filter(({ targets }) => targets.some((candidate) => isSameTarget(candidate, { ...target, portName })))
      .toSorted(compareAge)[0];
  return (
    (target.portName === undefined ? undefined : findOldestFor(target.portName)) ?? findOldestFor(undefined)
  );
}

/** Returns the oldest policy that wins one of this policy's targets, or undefined if there is no conflict. */
export function findConflictWinner<Policy extends TargetingPolicy>(
  policy: Policy,
  policies: readonly Policy[],
): Policy | undefined {
  return policies
    .filter(
      (other) =>
        other.namespace === policy.namespace &&
        compareAge(other, policy) < 0 &&
        other.targets.some((target) => policy.targets.some((ownTarget) => isSameTarget(ownTarget, target))),
    )
    .toSorted(compareAge)[0];
}

function isSameTarget(a: TlsTarget, b: TlsTarget): boolean {
  return a.group === b.group && a.kind === b.kind && a.name === b.name && a.portName === b.portName;
}
