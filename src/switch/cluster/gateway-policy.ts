import { apiGroup } from '../../api/index.ts';
import type { BalancingPolicyResource } from '../../api/index.ts';
import type { GatewayClassRecord, GatewayRecord } from '../../cluster/index.ts';
import { requestFields } from '../../gateway/pure.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';

/**
 * What BalancingPolicies say about the requests of a Gateway: its own, and beyond it that of its class, field by field. The
 * controller says what is wrong with them.
 */
export function requestPolicyOf(
  gateway: GatewayRecord,
  gatewayClass: GatewayClassRecord | undefined,
  policyBy: (key: string) => BalancingPolicyResource | undefined,
): RequestPolicy | undefined {
  const found = [gateway, gatewayClass].flatMap((referring) => {
    const ref = referring?.parametersRef;
    if (ref?.group !== apiGroup || ref.kind !== 'BalancingPolicy') return [];
    return policyBy(`${ref.namespace ?? referring?.namespace}/${ref.name}`) ?? [];
  });
  const [nearest] = found;
  if (nearest === undefined) return undefined;
  const source = found.find(({ spec }) => spec.requests !== undefined) ?? nearest;
  const { namespace, name, uid = `${namespace}-${name}` } = source.metadata;
  const fields = requestFields.flatMap((field) => {
    const value = found.find(({ spec }) => spec[field] !== undefined)?.spec[field];
    return value === undefined ? [] : [[field, value] as const];
  });
  return {
    id: found.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`).join(' and '),
    cookieKey: uid.replaceAll('.', '_'),
    spec: Object.fromEntries(fields),
  };
}
