import {
  describeRequest,
  formatObjectRef,
  isIntercepting,
  objectRefOf,
  type ObjectRef,
  type VirtualServiceResource,
} from '#api';
import { formatErrorForPeople, objectKey, type IpAddress, type Problem, type Reason } from '#base';
import { vipsByMark, type DegradedService } from '#plan';
import type { WeightsExplanation } from '#weight-pools';
import { canServe, describeTrouble, isWorse } from '../health/describe-trouble.ts';
import { findDeadLinkIn } from '../host/uplink-monitor.ts';
import { findBgpProblem } from './bgp-status.ts';
import { describeCutAddresses, findCutAddresses, noLink } from './dead-links.ts';
import { listCap, type VirtualServiceStatus } from './director-status.ts';
import { findDownPorts, listRefusedServers, ownersOfVip } from './port-faults.ts';
import { listServerErrors, summarizeHealth, type ReconcileResult } from './status-parts.ts';

/** Returns the status of each of these VirtualServices after a reconcile. */
export function describeVirtualServices(
  pass: ReconcileResult,
  resources: readonly VirtualServiceResource[],
): readonly VirtualServiceStatus[] {
  const byOwner = gatherOwnedParts(pass, resources);
  return resources.map((resource) => describeVirtualService(resource, byOwner, pass));
}

/** Adds the load-based weights of a standalone director. */
export function withWeights(
  status: VirtualServiceStatus,
  explanation: WeightsExplanation | undefined,
): VirtualServiceStatus {
  if (explanation === undefined) return status;
  const { policy, verdict, servers: all } = explanation;
  const servers = all.slice(0, listCap).map(({ address, configuredWeight, effectiveWeight }) => ({
    address,
    configuredWeight,
    effectiveWeight,
  }));
  return { ...status, weights: { policy: policy.type, ...verdict, count: all.length, servers } };
}

/** The parts of the status of one object, collected in one go for all objects. */
interface OwnedParts {
  readonly addresses: Set<IpAddress>;
  /** What it has instead of VIPs. */
  networks?: readonly string[];
  isOnNode?: true;
  serving: number;
  /** The interface without a link of each serving real server that is behind one. */
  readonly deadLinks: string[];
  quiesced: number;
  failing: number;
  trouble: DegradedService | undefined;
  problem: Problem | undefined;
  /** Describes a partial fault. */
  warning?: string | undefined;
}

function gatherOwnedParts(
  pass: ReconcileResult,
  listed: readonly VirtualServiceResource[],
): ReadonlyMap<string, OwnedParts> {
  const { desired, health } = pass;
  const byOwner = new Map<string, OwnedParts>(
    listed.map((resource) => [
      formatObjectRef(objectRefOf(resource)),
      {
        addresses: new Set(),
        serving: 0,
        deadLinks: [],
        quiesced: 0,
        failing: 0,
        trouble: undefined,
        problem: undefined,
      },
    ]),
  );
  const deadLinkTo = findDeadLinkIn(pass.host);
  const vipsOfMark = vipsByMark(desired.allocations.marks);
  const names = new Set(listed.map(({ metadata }) => metadata.name));
  for (const service of desired.services.values()) {
    // Only the first few of thousands are listed.
    const parts = names.has(service.owner.name) ? byOwner.get(formatObjectRef(service.owner)) : undefined;
    if (parts === undefined || service.isForProbes === true) continue;
    const vips =
      service.key.kind === 'address' ? [service.key.vip] : (vipsOfMark.get(service.key.mark) ?? []);
    for (const vip of vips) parts.addresses.add(vip);
    if (service.isOnNode) parts.isOnNode = true;
    for (const realServer of service.realServers.values()) {
      if (realServer.isSorry || realServer.refuses) continue;
      if (realServer.config.weight > 0) parts.serving++;
      else parts.quiesced++;
      const deadLink = realServer.config.weight > 0 ? deadLinkTo(realServer.key.rip) : undefined;
      if (deadLink !== undefined) parts.deadLinks.push(deadLink);
    }
  }
  for (const { metadata } of listed) {
    const resource = desired.acceptedVersions.virtualServices.get(objectKey(metadata));
    if (resource === undefined || !isIntercepting(resource.spec)) continue;
    const parts = byOwner.get(formatObjectRef(objectRefOf(resource)));
    if (parts !== undefined) parts.networks = describeRequest(resource.spec).addresses;
  }
  for (const troubled of summarizeHealth({ health }).services) {
    const parts = byOwner.get(troubled.object);
    if (parts === undefined) continue;
    // Silent servers that an isolated director keeps are counted as serving.
    const { total, up } = health.memory.services.get(troubled.service)?.counts ?? troubled;
    parts.failing += total - up;
    if (parts.trouble === undefined || isWorse(troubled, parts.trouble)) parts.trouble = troubled;
  }
  addRefusals(pass, byOwner);
  const cut = [...findCutAddresses(pass)];
  for (const parts of byOwner.values())
    parts.problem ??= findNetworkProblem(parts, cut, pass) ?? findBgpProblem(parts.addresses, pass.bgp);
  return byOwner;
}

const degradingReasons: ReadonlySet<Reason> = new Set([
  'PortWithoutServers',
  'FirewallClosed',
  'FirewallRestricts',
]);

/** Adds what the plan or the kernel has refused of each VirtualService and its RealServers. */
function addRefusals(pass: ReconcileResult, byOwner: ReadonlyMap<string, OwnedParts>): void {
  const add = (owner: string, { reason, message }: Problem, isFatal: boolean): void => {
    const parts = byOwner.get(owner);
    if (parts === undefined) return;
    if (isFatal) parts.problem ??= { reason, message };
    else parts.warning ??= message;
  };
  for (const one of pass.desired.rejections)
    if (one.severity === 'error' || degradingReasons.has(one.reason))
      add(formatObjectRef(one.object), one, one.severity === 'error');
  for (const failure of pass.failures.values()) {
    const problem = { reason: failure.error.code, message: formatErrorForPeople(failure.error) };
    for (const owner of failure.owner === undefined ? ownersOfVip(failure, pass.desired) : [failure.owner])
      add(formatObjectRef(owner), problem, true);
  }
  for (const one of listRefusedServers(pass)) add(formatObjectRef(one.owner), one, one.isClosed);
  for (const one of listServerErrors(pass)) add(`VirtualService ${one.virtualService}`, one, false);
}

/** Returns why clients cannot be served here although the kernel has the service. */
function findNetworkProblem(
  { addresses, serving, deadLinks }: OwnedParts,
  cut: readonly (readonly [IpAddress, string])[],
  { failover }: ReconcileResult,
): OwnedParts['problem'] {
  const own = cut.filter(([vip]) => addresses.has(vip));
  if (own.length > 0) return { reason: noLink, message: describeCutAddresses(own) };
  if (serving > 0 && deadLinks.length === serving)
    return { reason: noLink, message: `${deadLinks[0]} has no link, so no real server can be reached.` };
  if (failover?.problem === undefined) return undefined;
  const isUnheld = failover.unelected?.some((vip) => addresses.has(vip)) === true;
  return isUnheld ? { reason: 'NoElection', message: formatErrorForPeople(failover.problem) } : undefined;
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
  byOwner: ReadonlyMap<string, OwnedParts>,
  pass: ReconcileResult,
): VirtualServiceStatus {
  const object: ObjectRef = objectRefOf(resource);
  const parts = byOwner.get(formatObjectRef(object));
  const serving = parts?.serving ?? 0;
  const isEmpty = serving === 0 || pass.emptyServices.has(formatObjectRef(object));
  const isElsewhere =
    parts?.addresses.size === 0 &&
    parts.networks === undefined &&
    pass.desired.acceptedServices.plans.has(objectKey(object));
  const degraded = (text: string | undefined): Problem | undefined =>
    text === undefined ? undefined : { reason: 'Degraded', message: text };
  const { reason, message }: Problem = parts?.problem ??
    (isElsewhere ? onOtherNode : undefined) ??
    (parts?.isOnNode ? undefined : pass.maintenance && inMaintenance) ??
    degraded(findDownPorts(pass).get(formatObjectRef(object))?.message) ??
    (isEmpty && canServe(parts?.trouble?.fault ?? 'Degraded') ? noRealServers : undefined) ??
    describeTrouble(parts?.trouble) ??
    degraded(parts?.warning) ?? { reason: 'Serving', message: '' };
  return {
    object,
    addresses: parts?.networks ?? [...(parts?.addresses ?? [])],
    ports: describeRequest(resource.spec).ports,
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
