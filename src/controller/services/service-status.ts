import { mergeCondition, type Condition, type VirtualServiceResource, type VirtualServiceStatus } from '#api';
import { ipFamily, type Problem } from '#base';
import { acceptedCondition, readyCondition, type IngressRecord, type ServiceRecord } from '#cluster';
import { addressNotKept } from '../addresses/assign-addresses.ts';
import { storedStatus } from '../addresses/stored-status.ts';
import { withoutRemedy } from '../status/readiness.ts';
import { uninstalledCondition } from '../status/uninstalled.ts';

/** The part of the status of a Service that is ours. */
export interface ServiceStatus {
  readonly loadBalancer: { readonly ingress: readonly IngressRecord[] };
  /** Only our conditions. Those of other controllers are left alone. */
  readonly conditions: readonly Condition[];
}

interface ServiceStatusInput {
  /** Why the Service is not served as requested. */
  readonly problems: readonly Problem[];
  /** Why clients are not served, whether the spec is accepted or not. */
  readonly outages: readonly Problem[];
  readonly virtualService: VirtualServiceResource | undefined;
  /**
   * Whether each node should serve the VIP for its own pods, so that the source ranges are checked against a pod's
   * address instead of its node's.
   */
  readonly hasRangesOnNodes: boolean;
  /**
   * Whether another VirtualService has a port of the Service at this address. With `ipMode: VIP`, nodes would send the
   * clients of that VirtualService to this Service's pods, even if directors reject this Service.
   */
  readonly hasPortConflict: (ip: string) => boolean;
  /** Whether it is the address of a node. With `ipMode: VIP`, kube-proxy in `ipvs` mode would give it to all nodes. */
  readonly isNodeAddress: (ip: string) => boolean;
  /** Whether the Service has lost this address, whatever its VirtualService says. */
  readonly isReleased: (ip: string) => boolean;
  /** RFC 3339, for a condition that changes. */
  readonly now: string;
}

type ConditionState = Pick<Condition, 'status' | 'reason' | 'message'>;

/** Computes our part of a Service's status. A VirtualService that has no status yet changes nothing in it. */
export function serviceStatus(
  service: Pick<ServiceRecord, 'ingress' | 'accepted' | 'ready' | 'ipFamilies' | 'hints'>,
  {
    problems,
    outages,
    virtualService,
    hasRangesOnNodes,
    hasPortConflict,
    isNodeAddress,
    isReleased,
    now,
  }: ServiceStatusInput,
): ServiceStatus {
  const status = virtualService && storedStatus(virtualService).status;
  const accepted = status?.conditions.find(({ type }) => type === 'Accepted');
  const { ingress } = service;
  const desiredAccepted = falseConditionOf(problems) ?? accepted;
  const ready =
    falseConditionOf([...(desiredAccepted?.status === 'False' ? [desiredAccepted] : []), ...outages]) ??
    (accepted && readyConditionWhenServed(status?.conditions));
  const addresses =
    virtualService === undefined || status === undefined || accepted === undefined
      ? ingress
      : status.addresses.length === 0
        ? unservedIngress(service, accepted)
        : ingressOf(service, status, {
            isToNodes: virtualService.spec.forwarding.deliverTo === 'Node',
            hasRangesOnNodes: hasRangesOnNodes && virtualService.spec.sourceRanges.length > 0,
            // The present spec is in force if the controller has accepted this very generation.
            isInForce:
              accepted.status === 'True' &&
              accepted.observedGeneration === virtualService.metadata.generation,
          });
  return {
    loadBalancer: {
      ingress: addresses
        .filter(({ ip }) => ip === undefined || !isReleased(ip))
        .map((entry) =>
          entry.ip !== undefined &&
          entry.ipMode !== 'Proxy' &&
          (hasPortConflict(entry.ip) || isNodeAddress(entry.ip))
            ? { ...entry, ipMode: 'Proxy' }
            : entry,
        ),
    },
    conditions: [
      ...updateCondition(acceptedCondition, service.accepted, desiredAccepted, now),
      ...updateCondition(readyCondition, service.ready, ready, now),
    ],
  };
}

/**
 * Returns the addresses that stay in the status of a Service that we stop serving. They stay only if the Service came
 * from MetalLB, which keeps an address that it finds there, and would otherwise choose another. With `ipMode: VIP`,
 * kube-proxy serves the address again, as MetalLB needs.
 */
export function ingressToHandBack({
  ingress,
  hints,
}: Pick<ServiceRecord, 'ingress' | 'hints'>): readonly IngressRecord[] {
  return hints.isFromMetalLB ? ingress.map((entry) => ({ ...entry, ipMode: 'VIP' })) : [];
}

/**
 * Returns the addresses for a Service whose VirtualService has none. It keeps an address that it came with, because
 * clients know it. Addresses that we assigned (`hints.assignedAddresses`) are removed, unless the VirtualService is
 * rejected because the Service must not be renumbered (`addressNotKept`).
 */
function unservedIngress(
  { ingress, hints }: Pick<ServiceRecord, 'ingress' | 'hints'>,
  { reason }: Condition,
): readonly IngressRecord[] {
  if (reason === addressNotKept) return ingress;
  return ingress.filter(({ ip = '' }) => !hints.assignedAddresses.includes(ip));
}

/**
 * Returns the Ready condition of a served Service. The advice in the VirtualService's message is removed, because it is
 * about objects that the user of a Service does not write.
 */
function readyConditionWhenServed(conditions: readonly Condition[] = []): ConditionState {
  const fault = conditions.find(
    ({ type, reason }) => (type === 'Ready' && reason === 'Degraded') || type === 'ClientsServed',
  );
  const mainMessage = withoutRemedy(fault?.message ?? 'The directors have it, and ready pods for it.');
  // A Service has no condition `Warnings`, so they are appended to this message.
  const warnings = conditions.flatMap(({ type, message }) => (type === 'Warnings' ? message : []));
  return {
    status: 'True',
    reason: fault ? 'Degraded' : 'Ready',
    message: [mainMessage, ...warnings].join('\n'),
  };
}

/** The first problem gives the reason, and the message names all. */
function falseConditionOf(problems: readonly Problem[]): ConditionState | undefined {
  const [first] = problems;
  const message = [...new Set(problems.map((problem) => problem.message))].join(' ');
  return first && { status: 'False', reason: first.reason, message };
}

function updateCondition(
  type: string,
  last: Condition | undefined,
  desiredCondition: ConditionState | undefined,
  now: string,
): readonly Condition[] {
  const stored = last === undefined ? [] : [last];
  if (desiredCondition === undefined) return stored;
  const { status, reason, message } = desiredCondition;
  return mergeCondition(stored, { type, status, reason, message }, now);
}

/**
 * Returns the VirtualService's addresses that a director serves, in the order of the Service's IP families. Once
 * published, an address stays as long as the VirtualService has it, because directors come and go. An uninstall removes
 * it.
 *
 * `ipMode: Proxy` tells kube-proxy that packets pass through the director, so it leaves them alone (KEP-1860). Source
 * ranges need `ipMode: VIP`, with which each node checks the ranges for its own pods and serves them itself.
 *
 * With delivery to nodes, the address is published before it is served, because nodes derive their rules from it.
 * `ipMode: VIP` tells them that packets arrive with this address. While the spec is not in force, directors serve an
 * older one, so the mode is kept.
 */
function ingressOf(
  { ingress: published, ipFamilies, hints }: Pick<ServiceRecord, 'ingress' | 'ipFamilies' | 'hints'>,
  { addresses, conditions, counts }: VirtualServiceStatus,
  { isToNodes, hasRangesOnNodes, isInForce }: Record<'isToNodes' | 'hasRangesOnNodes' | 'isInForce', boolean>,
): readonly IngressRecord[] {
  if (conditions.some(({ reason }) => reason === uninstalledCondition.reason))
    return ingressToHandBack({ ingress: published, hints });
  const isServed = isToNodes || (counts?.programmed ?? 0) > 0;
  // kube-proxy serves an address of mode VIP, such as one from MetalLB, and must go on until the directors do.
  const isProgrammed = conditions.some(({ type, status }) => type === 'Programmed' && status === 'True');
  return addresses
    .filter(({ ip }) => isServed || published.some((entry) => entry.ip === ip))
    .toSorted((a, b) => ipFamilies.indexOf(ipFamily(a.ip)) - ipFamilies.indexOf(ipFamily(b.ip)))
    .map(({ ip }) => {
      const mode = published.find((entry) => entry.ip === ip)?.ipMode;
      const keptMode = isInForce && (isProgrammed || mode !== 'VIP') ? undefined : mode;
      return { ip, ipMode: keptMode ?? (isToNodes || hasRangesOnNodes ? 'VIP' : 'Proxy') };
    });
}
