import type { BalancingPolicyResource } from '#api';
import { objectKey, type ObjectKey, type Problem } from '#base';
import {
  balancingPolicyType,
  type GatewayClassRecord,
  type GatewayRecord,
  type ParametersRef,
} from '#cluster';
import { findProxySenderProblem } from '#gateway';
import type { ReadableStore } from '#kube';
import { joinPolicies, noPolicy, type AppliedPolicy } from '../services/policies.ts';
import type { TrackedKinds } from '../stores/tracked-kinds.ts';

type Policies = Pick<ReadableStore<BalancingPolicyResource>, 'get'>;

/** Returns the `namespace/name` of the BalancingPolicy in `parametersRef`, or undefined if it refers to none. */
export function policyKeyOf({ parametersRef, namespace }: PolicyReferrer): ObjectKey | undefined {
  if (parametersRef === undefined || !isPolicy(parametersRef)) return undefined;
  return objectKey({ namespace: parametersRef.namespace ?? namespace, name: parametersRef.name });
}

type PolicyReferrer = Pick<GatewayRecord | GatewayClassRecord, 'parametersRef' | 'namespace'>;

function isPolicy({ group, kind }: ParametersRef): boolean {
  return group === balancingPolicyType.group && kind === balancingPolicyType.kind;
}

/** What is wrong with the parameters of a Gateway or of its class. */
export function problemOfParameters(referrer: PolicyReferrer, policies: Policies): Problem | undefined {
  const { parametersRef, namespace } = referrer;
  if (parametersRef === undefined) return undefined;
  const { group, kind, name } = parametersRef;
  const reject = (message: string): Problem => ({ reason: 'InvalidParameters', message });
  if (!isPolicy(parametersRef))
    return reject(`parametersRef names ${kind}.${group} ${name}; only a BalancingPolicy can be there.`);
  if (namespace === '' && parametersRef.namespace === undefined)
    return reject(`parametersRef names BalancingPolicy ${name} without its namespace.`);
  const key = policyKeyOf(referrer);
  return key !== undefined && policies.get(key) !== undefined
    ? undefined
    : reject(`parametersRef names BalancingPolicy ${key}, which does not exist.`);
}

/**
 * Returns why a Gateway must not accept the PROXY protocol from the senders in its policy.
 * @param snatRemedy advice for the user if SNAT hides the senders' addresses, and otherwise undefined
 */
export function problemOfProxySenders(
  policy: AppliedPolicy,
  snatRemedy: string | undefined,
  { nodes }: Pick<TrackedKinds, 'nodes'>,
): Problem | undefined {
  const senders = policy.requests?.proxyProtocolFrom ?? [];
  if (senders.length === 0) return undefined;
  const allNodes = [...nodes.store.values()];
  const why = findProxySenderProblem(senders, {
    snatRemedy,
    nodeAddresses: allNodes.flatMap(({ addresses }) => addresses),
    podCidrs: allNodes.flatMap(({ podCidrs }) => podCidrs),
  });
  if (why === undefined) return undefined;
  return {
    reason: 'InvalidParameters',
    message: `requests.proxyProtocolFrom of ${policy.sourceOf('requests')} ${why}.`,
  };
}

/** Merges the policies of a Gateway and its class. The Gateway's takes precedence. */
export function policyOf(
  gateway: GatewayRecord,
  gatewayClass: GatewayClassRecord | undefined,
  policies: Policies,
): AppliedPolicy {
  const found = [gateway, gatewayClass].flatMap((referrer) => {
    const key = referrer && policyKeyOf(referrer);
    return (key !== undefined && policies.get(key)) || [];
  });
  return found.length === 0 ? noPolicy : joinPolicies(found);
}
