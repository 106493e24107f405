import { mergeCondition, readVirtualServiceStatus } from '../../api/index.ts';
import type { Condition, VirtualServiceResource, VirtualServiceStatus } from '../../api/index.ts';
import { ipFamily } from '../../base/index.ts';
import { acceptedCondition } from '../../cluster/index.ts';
import type { IngressRecord, ServiceRecord } from '../../cluster/index.ts';
import { uninstalled } from '../status/uninstalled.ts';
import type { ObjectProblem } from './annotations.ts';

/** The part of the status of a Service that is ours. */
export interface ServiceStatus {
  readonly loadBalancer: { readonly ingress: readonly IngressRecord[] };
  /** Those of others stay. */
  readonly conditions: readonly Condition[];
}

/**
 * What the status of a Service says. A VirtualService that has no status yet changes nothing in it.
 * @param problems why the Service is not served as it asks
 * @param now RFC 3339, for a condition that changes
 */
export function serviceStatus(
  service: Pick<ServiceRecord, 'ingress' | 'accepted' | 'ipFamilies'>,
  {
    problems,
    virtualService,
    now,
  }: {
    readonly problems: readonly ObjectProblem[];
    readonly virtualService: VirtualServiceResource | undefined;
    readonly now: string;
  },
): ServiceStatus {
  const status = virtualService && readVirtualServiceStatus(virtualService);
  const isToNodes = virtualService?.spec.forwarding.deliverTo === 'Node';
  const accepted = status?.conditions.find(({ type }) => type === 'Accepted');
  const { ingress, accepted: last } = service;
  const conditions = last === undefined ? [] : [last];
  const [first] = problems;
  const message = problems.map((problem) => problem.message).join(' ');
  const verdict =
    first === undefined ? accepted : { status: 'False' as const, reason: first.reason, message };
  return {
    loadBalancer: {
      ingress:
        status === undefined || accepted === undefined ? ingress : ingressOf(service, status, isToNodes),
    },
    conditions: verdict === undefined ? conditions : mergeCondition(conditions, ofService(verdict), now),
  };
}

function ofService({ status, reason, message }: Pick<Condition, 'status' | 'reason' | 'message'>) {
  return { type: acceptedCondition, status, reason, message };
}

/**
 * The addresses of the VirtualService that a director serves, in the order of the families of the Service. One that was told
 * before stays while the VirtualService has it, since directors come and go. It goes when lvs-operator is uninstalled.
 * `ipMode: Proxy` says that packets come through the director, so kube-proxy leaves them alone (KEP-1860).
 *
 * Nodes that get the packets themselves need the address before it can be served, since they write their rules by it. To them
 * `ipMode: VIP` says that packets come with this address.
 */
function ingressOf(
  { ingress: told, ipFamilies }: Pick<ServiceRecord, 'ingress' | 'ipFamilies'>,
  { addresses, conditions, counts }: VirtualServiceStatus,
  isToNodes: boolean,
): readonly IngressRecord[] {
  if (conditions.some(({ reason }) => reason === uninstalled.reason)) return [];
  const isServed = isToNodes || (counts?.programmed ?? 0) > 0;
  return addresses
    .filter(({ ip }) => isServed || told.some((entry) => entry.ip === ip))
    .toSorted((a, b) => ipFamilies.indexOf(ipFamily(a.ip)) - ipFamilies.indexOf(ipFamily(b.ip)))
    .map(({ ip }) => ({ ip, ipMode: isToNodes ? 'VIP' : 'Proxy' }));
}
