import {
  gatewayControllerName,
  gatewayType,
  type BackendTlsPolicyRecord,
  type GatewayRecord,
  type PolicyAncestor,
  type ServicePortsRecord,
} from '#cluster';
import { isEqualJson } from '#base';
import { findConflictWinner, validateTlsPolicy, type FindCaProblem, type TlsCondition } from '#gateway';
import { withConditions } from './own-conditions.ts';

export interface TlsPolicyInput {
  /** Our Gateways with routes to a Service of the policy. */
  readonly gateways: readonly Pick<GatewayRecord, 'namespace' | 'name'>[];
  /** All policies that may target one of the same Services. */
  readonly policies: readonly BackendTlsPolicyRecord[];
  /** Returns what the L7 switches report about a ConfigMap with CA certificates. */
  readonly caProblemOf: FindCaProblem;
  /** Looks up a Service by name in the policy's namespace. */
  readonly service: (name: string) => ServicePortsRecord | undefined;
  /** RFC 3339 */
  readonly now: string;
}

/** The Gateway API's limit on `status.ancestors`. */
const maxAncestors = 16;

/** `status.ancestors` of a BackendTLSPolicy: an entry for each Gateway of ours, and those of other controllers as they are. */
export function policyAncestors(
  policy: BackendTlsPolicyRecord,
  { gateways, policies, caProblemOf, service, now }: TlsPolicyInput,
): readonly PolicyAncestor[] {
  const { generation, ancestors } = policy;
  const others = ancestors.filter(({ controllerName }) => controllerName !== gatewayControllerName);
  const { accepted, resolved } = validateTlsPolicy(policy, caProblemOf);
  const desired = [
    { type: 'Accepted', ...(checkTargets(policy, policies, service) ?? accepted) },
    { type: 'ResolvedRefs', ...resolved },
  ];
  const ourEntries = gateways.map(({ namespace, name }): PolicyAncestor => {
    const { group, kind } = gatewayType;
    const ancestorRef = { group, kind, namespace, name };
    const stored = ancestors.find(
      ({ controllerName, ancestorRef: storedRef }) =>
        controllerName === gatewayControllerName && isEqualJson(storedRef, ancestorRef),
    );
    return {
      ancestorRef,
      controllerName: gatewayControllerName,
      conditions: withConditions(stored?.conditions ?? [], desired, { generation, now }),
    };
  });
  return [...others, ...ourEntries].slice(0, maxAncestors);
}

/** Returns why the policy cannot apply to its targets, or undefined if it can. */
function checkTargets(
  policy: BackendTlsPolicyRecord,
  policies: readonly BackendTlsPolicyRecord[],
  service: TlsPolicyInput['service'],
): TlsCondition | undefined {
  const winner = findConflictWinner(policy, policies);
  if (winner !== undefined) {
    const message = `BackendTLSPolicy ${winner.name} is older and targets the same Service.`;
    return { status: 'False', reason: 'Conflicted', message };
  }
  const missing = policy.targets.find(
    ({ name, portName }) =>
      portName !== undefined && service(name)?.ports.every((port) => port.name !== portName) === true,
  );
  if (missing === undefined) return undefined;
  const message = `Service ${missing.name} has no port named ${missing.portName}.`;
  return { status: 'False', reason: 'TargetNotFound', message };
}
