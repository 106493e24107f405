import {
  summarizeSpec,
  formatObjectRef,
  isIntercepting,
  objectRefOf,
  type ObjectRef,
  type VirtualServiceResource,
} from '#api';
import { formatErrorForUser, objectKey, type IpAddress, type Problem, type Reason } from '#base';
import { vipsByMark, type DegradedService } from '#plan';
import type { WeightsExplanation } from '#weight-pools';
import { canServeDespite, describeDegradation, isWorse } from '../health/describe-degradation.ts';
import { createDeadLinkFinder } from '../host/uplink-monitor.ts';
import { findBgpProblem } from './bgp-status.ts';
import { describeMissingLinks, findAddressesWithoutLink, noLinkReason } from './dead-links.ts';
import { maxListLength, type VirtualServiceStatus } from './director-status.ts';
import { findDownPorts, listFailedServerChanges, ownersOfUnboundVip } from './port-faults.ts';
import { listServerErrors, summarizeHealth, type ReconcileResult } from './status-parts.ts';

/** Returns the status of each of these VirtualServices after a reconcile. */
export function describeVirtualServices(
  reconcile: ReconcileResult,
  resources: readonly VirtualServiceResource[],
): readonly VirtualServiceStatus[] {
  const byOwner = gatherStatusParts(reconcile, resources);
  return resources.map((resource) => describeVirtualService(resource, byOwner, reconcile));
}

/** Adds the load-based weights of a standalone director. */
export function withWeights(
  status: VirtualServiceStatus,
  explanation: WeightsExplanation | undefined,
): VirtualServiceStatus {
  if (explanation === undefined) return status;
  const { policy, verdict: basis, servers: allServers } = explanation;
  const servers = allServers
    .slice(0, maxListLength)
    .map(({ address, configuredWeight, effectiveWeight }) => ({
      address,
      configuredWeight,
      effectiveWeight,
    }));
  return { ...status, weights: { policy: policy.type, ...basis, count: allServers.length, servers } };
}

/** The parts of the status of one object, collected in one go for all objects. */
interface StatusParts {
  readonly addresses: Set<IpAddress>;
  /** The destination networks of a service that has those instead of VIPs. */
  networks?: readonly string[];
  // Set if its address is this director's own node address, so that no other director can take its clients.
  isOnNode?: true;
  // The number of real servers with a weight above 0.
  serving: number;
  /** The interface without a link of each serving real server that is behind one. */
  readonly deadLinks: string[];
  // The number of real servers with weight 0.
  quiesced: number;
  failing: number;
  // Of its IPVS services with failing servers, the one whose health is worst.
  degradation: DegradedService | undefined;
  // The first fault that keeps the whole VirtualService from serving.
  problem: Problem | undefined;
  /** Describes a partial fault. */
  warning?: string | undefined;
}

function gatherStatusParts(
  reconcile: ReconcileResult,
  listedServices: readonly VirtualServiceResource[],
): ReadonlyMap<string, StatusParts> {
  const { desired, health } = reconcile;
  const byOwner = new Map<string, StatusParts>(
    listedServices.map((resource) => [
      formatObjectRef(objectRefOf(resource)),
      {
        addresses: new Set(),
        serving: 0,
        deadLinks: [],
        quiesced: 0,
        failing: 0,
        degradation: undefined,
        problem: undefined,
      },
    ]),
  );
  const deadLinkTo = createDeadLinkFinder(reconcile.host);
  const vipsOfMark = vipsByMark(desired.allocations.marks);
  const names = new Set(listedServices.map(({ metadata }) => metadata.name));
  for (const service of desired.services.values()) {
    // The name is tested first because that is cheap, and the status lists only the first few of thousands of
    // VirtualServices.
    const parts = names.has(service.owner.name) ? byOwner.get(formatObjectRef(service.owner)) : undefined;
    if (parts === undefined || service.isForProbes === true) continue;
    const vips =
      service.key.kind === 'address' ? [service.key.vip] : (vipsOfMark.get(service.key.mark) ?? []);
    for (const vip of vips) parts.addresses.add(vip);
    if (service.isOnNode) parts.isOnNode = true;
    for (const realServer of service.realServers.values()) {
      // An entry with `refuses` is no server: the director itself rejects its clients.
      if (realServer.isSorry || realServer.refuses) continue;
      if (realServer.config.weight > 0) parts.serving++;
      else parts.quiesced++;
      const deadLink = realServer.config.weight > 0 ? deadLinkTo(realServer.key.rip) : undefined;
      if (deadLink !== undefined) parts.deadLinks.push(deadLink);
    }
  }
  for (const { metadata } of listedServices) {
    const resource = desired.acceptedVersions.virtualServices.get(objectKey(metadata));
    if (resource === undefined || !isIntercepting(resource.spec)) continue;
    const parts = byOwner.get(formatObjectRef(objectRefOf(resource)));
    if (parts !== undefined) parts.networks = summarizeSpec(resource.spec).addresses;
  }
  for (const degraded of summarizeHealth({ health }).services) {
    const parts = byOwner.get(degraded.object);
    if (parts === undefined) continue;
    // Silent servers that an isolated director keeps are counted as serving.
    const { total, up } = health.memory.services.get(degraded.service)?.counts ?? degraded;
    parts.failing += total - up;
    if (parts.degradation === undefined || isWorse(degraded, parts.degradation)) parts.degradation = degraded;
  }
  addRejections(reconcile, byOwner);
  const withoutLink = [...findAddressesWithoutLink(reconcile)];
  for (const parts of byOwner.values())
    parts.problem ??=
      findNetworkProblem(parts, withoutLink, reconcile) ?? findBgpProblem(parts.addresses, reconcile.bgp);
  return byOwner;
}

/** The warnings of the plan that make a VirtualService `Degraded`. */
const degradingReasons: ReadonlySet<Reason> = new Set([
  'PortWithoutServers',
  'FirewallClosed',
  'FirewallRestricts',
]);

/** Adds the rejections of the plan and the errors of the kernel, for each VirtualService and its RealServers. */
function addRejections(reconcile: ReconcileResult, byOwner: ReadonlyMap<string, StatusParts>): void {
  const add = (owner: string, { reason, message }: Problem, isFatal: boolean): void => {
    const parts = byOwner.get(owner);
    if (parts === undefined) return;
    if (isFatal) parts.problem ??= { reason, message };
    else parts.warning ??= message;
  };
  for (const rejection of reconcile.desired.rejections)
    if (rejection.severity === 'error' || degradingReasons.has(rejection.reason))
      add(formatObjectRef(rejection.object), rejection, rejection.severity === 'error');
  for (const failure of reconcile.failures.values()) {
    const problem = { reason: failure.error.code, message: formatErrorForUser(failure.error) };
    for (const owner of failure.owner === undefined
      ? ownersOfUnboundVip(failure, reconcile.desired)
      : [failure.owner])
      add(formatObjectRef(owner), problem, true);
  }
  // A change of a real server that the kernel has rejected is fatal only if its port is left without a serving server
  // (`isClosed`).
  for (const fault of listFailedServerChanges(reconcile))
    add(formatObjectRef(fault.owner), fault, fault.isClosed);
  for (const error of listServerErrors(reconcile))
    add(`VirtualService ${error.virtualService}`, error, false);
}

/** Returns why clients cannot be served here although the kernel has the service. */
function findNetworkProblem(
  { addresses, serving, deadLinks }: StatusParts,
  withoutLink: readonly (readonly [IpAddress, string])[],
  { failover }: ReconcileResult,
): StatusParts['problem'] {
  const affected = withoutLink.filter(([vip]) => addresses.has(vip));
  if (affected.length > 0) return { reason: noLinkReason, message: describeMissingLinks(affected) };
  if (serving > 0 && deadLinks.length === serving)
    return {
      reason: noLinkReason,
      message: `${deadLinks[0]} has no link, so no real server can be reached.`,
    };
  if (failover?.problem === undefined) return undefined;
  // `vipsNotHeld` are the shared VIPs that this host does not hold while the VRRP election does not work.
  const isUnheld = failover.vipsNotHeld?.some((vip) => addresses.has(vip)) === true;
  return isUnheld ? { reason: 'NoElection', message: formatErrorForUser(failover.problem) } : undefined;
}

export const noRealServers: Problem = {
  reason: 'NoRealServers',
  message: 'No real server has a weight above 0.',
};

const inMaintenance: Problem = {
  reason: 'Maintenance',
  message: 'This director is in maintenance and refuses new clients.',
};

const onOtherNode: Problem = { reason: 'Serving', message: 'It is on the address of another director.' };

function describeVirtualService(
  resource: VirtualServiceResource,
  byOwner: ReadonlyMap<string, StatusParts>,
  reconcile: ReconcileResult,
): VirtualServiceStatus {
  const object: ObjectRef = objectRefOf(resource);
  const parts = byOwner.get(formatObjectRef(object));
  const serving = parts?.serving ?? 0;
  const isEmpty = serving === 0 || reconcile.emptyServices.has(formatObjectRef(object));
  const isOnOtherNode =
    parts?.addresses.size === 0 &&
    parts.networks === undefined &&
    reconcile.desired.acceptedServices.plans.has(objectKey(object));
  const degraded = (text: string | undefined): Problem | undefined =>
    text === undefined ? undefined : { reason: 'Degraded', message: text };
  // The first reason that applies is reported. `findDownPorts` lists the services that have a port that fails
  // completely while their other ports work. `canServeDespite` says whether a service with this fault still serves
  // clients.
  const { reason, message }: Problem = parts?.problem ??
    (isOnOtherNode ? onOtherNode : undefined) ??
    (parts?.isOnNode ? undefined : reconcile.maintenance && inMaintenance) ??
    degraded(findDownPorts(reconcile).get(formatObjectRef(object))?.message) ??
    (isEmpty && canServeDespite(parts?.degradation?.fault ?? 'Degraded') ? noRealServers : undefined) ??
    describeDegradation(parts?.degradation, reconcile.health.memory) ??
    degraded(parts?.warning) ?? { reason: 'Serving', message: '' };
  return {
    object,
    addresses: parts?.networks ?? [...(parts?.addresses ?? [])],
    ports: summarizeSpec(resource.spec).ports,
    scheduler: resource.spec.scheduler,
    ready: reason === 'Serving' || reason === 'Degraded' || reason === 'HealthIgnored',
    reason,
    message,
    realServers: {
      serving,
      // Failing servers have weight 0 too, and are counted separately.
      quiesced: Math.max(0, (parts?.quiesced ?? 0) - (parts?.failing ?? 0)),
      failing: parts?.failing ?? 0,
    },
  };
}
