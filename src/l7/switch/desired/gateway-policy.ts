import { apiGroup, defaultCookieName, objectRefOf, type BalancingPolicyResource } from '#api';
import { objectKey, type Cidr } from '#base';
import type { GatewayClassRecord, GatewayRecord } from '#cluster';
import { findProxySenderProblem, type ClusterNetworkContext } from '#gateway';
import { requestFields } from '#gateway/pure';
import type { RequestPolicy } from '../configuration/balancing.ts';

/**
 * Merges the BalancingPolicies of a Gateway and its class. For each field, the Gateway's own policy takes precedence.
 */
export function requestPolicyOf(
  gateway: GatewayRecord,
  gatewayClass: GatewayClassRecord | undefined,
  getPolicy: (key: string) => BalancingPolicyResource | undefined,
): RequestPolicy | undefined {
  const policies = findPolicies([gateway, gatewayClass], getPolicy);
  const [primary] = policies;
  if (primary === undefined) return undefined;
  const requestsPolicy = policies.find(({ spec }) => spec.requests !== undefined) ?? primary;
  const { namespace, name, uid = `${namespace}-${name}` } = requestsPolicy.metadata;
  const fields = requestFields.flatMap((field) => {
    const value = policies.find(({ spec }) => spec[field] !== undefined)?.spec[field];
    return value === undefined ? [] : [[field, value] as const];
  });
  return {
    id: policies.map(({ metadata }) => objectKey(metadata)).join(' and '),
    object: objectRefOf(primary),
    cookieKey: uid.replaceAll('.', '_'),
    spec: Object.fromEntries(fields),
  };
}

/**
 * Returns the networks from which a policy accepts the PROXY protocol (`proxyProtocolFrom`), or undefined if it has
 * none or they are rejected.
 */
export function findProxySenders(
  policy: RequestPolicy | undefined,
  context: ClusterNetworkContext,
): readonly Cidr[] | undefined {
  const senders = policy?.spec.requests?.proxyProtocolFrom ?? [];
  return senders.length === 0 || findProxySenderProblem(senders, context) !== undefined ? undefined : senders;
}

/**
 * Turns the session cookie on, for an Ingress that asks for affinity. The cookie's key is derived from the Gateway and
 * not from the Ingress, because the Ingresses of one host and Service would otherwise overwrite each other's cookie.
 */
export function withSessionCookie(
  policy: RequestPolicy | undefined,
  { namespace, name, uid }: GatewayRecord,
): RequestPolicy {
  if (policy?.spec.requests?.persistence !== undefined) return policy;
  const persistence = { cookie: { name: defaultCookieName } };
  return {
    id: '',
    object: { kind: 'Gateway', namespace, name },
    ...policy,
    cookieKey: (uid || `${namespace}-${name}`).replaceAll('.', '_'),
    spec: { ...policy?.spec, requests: { ...policy?.spec.requests, persistence } },
  };
}

/** Returns the existing BalancingPolicies that these Gateways or GatewayClasses reference. */
export function findPolicies(
  owners: readonly (GatewayRecord | GatewayClassRecord | undefined)[],
  getPolicy: (key: string) => BalancingPolicyResource | undefined,
): readonly BalancingPolicyResource[] {
  return owners.flatMap((owner) => {
    const ref = owner?.parametersRef;
    if (ref?.group !== apiGroup || ref.kind !== 'BalancingPolicy') return [];
    return getPolicy(objectKey({ namespace: ref.namespace ?? owner?.namespace, name: ref.name })) ?? [];
  });
}
