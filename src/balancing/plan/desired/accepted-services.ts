import { isIntercepting, objectRefOf, type VirtualServiceResource } from '#api';
import { emptyMap, objectKey, type IpAddress } from '#base';
import {
  findOriginalPort,
  ownerName,
  recordAccepted,
  recordLastPools,
  type AcceptedAddresses,
} from '../addresses/address-records.ts';
import { resolveClaims } from '../addresses/claims.ts';
import { warnOfFailoverAddresses } from '../addresses/failover-addresses.ts';
import { findLastPool } from '../addresses/kept-addresses.ts';
import { MarkAllocator, type MarkCandidate } from '../addresses/mark-allocation.ts';
import { findVipsMissingOnHost, rejectOnNodeAddress } from '../addresses/node-addresses.ts';
import type { Pools } from '../addresses/pools.ts';
import { allocateVips } from '../addresses/vip-allocation.ts';
import { compareByAge } from '../age.ts';
import { hasCluster, warnOfStandaloneWeights, warnOfMissingPrometheus } from '../needs-cluster.ts';
import { findSorryServerError } from '../real-servers/sorry-server.ts';
import { RejectionList } from '../rejections.ts';
import { planKernelServices, listPortRanges } from '../services/service-plan.ts';
import { limitServices } from '../services/service-limit.ts';
import {
  rejectManagedElsewhere,
  rejectSourceRanges,
  rejectVirtualService,
  warnOfVirtualService,
} from '../services/virtual-service-rules.ts';
import type {
  AcceptedServices,
  DesiredStateInput,
  DirectorFacts,
  ObjectProblem,
  PlanInput,
  VirtualServicePlan,
} from '../types.ts';
import type { HostPlanInputs } from './host-rules.ts';
import { rejectInterceptingService } from '../real-servers/intercept-servers.ts';
import { admitInterceptions, networksOf } from '../services/intercept-admission.ts';

/** VirtualServices that are decided together, with the records of their addresses. */
export interface AcceptInput extends Pick<
  DesiredStateInput,
  | 'facts'
  | 'virtualServices'
  | 'allocations'
  | 'addressRecords'
  | 'releases'
  | 'wantedAddresses'
  | 'otherAddresses'
> {
  /** The addresses of servers, which matter only while a pool assigns an address. */
  readonly serverAddresses: () => readonly IpAddress[];
}

/** Decides which of these VirtualServices are served, and on which addresses, ports and marks. */
export function decideAcceptance(
  rules: HostPlanInputs,
  input: AcceptInput,
): Pick<AcceptedServices, 'plans' | 'poolNames' | 'rejections' | 'allocations'> {
  const { facts, allocations, releases } = input;
  const { pools } = rules;
  const rejections = new RejectionList();
  const assigned = assignAddresses(input, rules, rejections);
  addWarnings(
    assigned.flatMap((accepted) => warnOfHostAddresses(accepted, rules.additionalAddresses)),
    rejections,
  );
  for (const accepted of assigned) addWarnings(warnOfFailoverAddresses(accepted, facts, pools), rejections);

  let candidates: readonly MarkCandidate[] | undefined;
  const marks = new MarkAllocator(allocations.marks, () => (candidates ??= assigned.map(toMarkCandidate)));
  const plans = new Map<string, VirtualServicePlan>();
  const poolNames = new Map<string, readonly (string | undefined)[]>();
  for (const { resource, addresses } of assigned) {
    const vips = addresses.map(({ ip }) => ip);
    const plan = planKernelServices(resource, vips, marks, rejections, pools.nodeAddresses);
    if (plan === undefined) continue;
    const name = ownerName(resource);
    const recordedHolder = vips
      .flatMap((vip) => (input.addressRecords?.[vip] ?? allocations.addresses[vip])?.holders ?? [])
      .find((candidate) => objectKey(candidate) === name);
    plans.set(name, { ...plan, ...findOriginalPort(recordedHolder, resource) });
    poolNames.set(
      name,
      vips.map((vip) => pools.findAdmittingPool(vip, resource.metadata.namespace)?.name),
    );
  }
  const resources = [...plans.values()].map(({ resource }) => resource);
  addWarnings(listWarnings(resources, facts), rejections);

  // Only the controller tracks released addresses (`releases`), which cannot be assigned again yet.
  const isController = releases !== undefined;
  const records = recordAccepted(allocations.addresses, assigned, isController);
  const poolContext = { pools, uplinks: isController ? undefined : facts.uplinks };
  const addresses = recordLastPools(records, assigned, (ip) =>
    findLastPool(ip, [input.addressRecords?.[ip], records[ip]], poolContext),
  );
  return { plans, poolNames, rejections: rejections.list, allocations: { addresses, marks: marks.marks } };
}

function toMarkCandidate({ resource, addresses }: AcceptedAddresses): MarkCandidate {
  return {
    owner: ownerName(resource),
    vips: addresses.map(({ ip }) => ip),
    claims: listPortRanges(resource.spec),
    needsMark: resource.spec.portGrouping !== 'Separate',
  };
}

/** Returns the valid VirtualServices with their VIPs, oldest first, and rejects those that lose a conflict. */
function assignAddresses(
  input: AcceptInput,
  rules: HostPlanInputs,
  rejections: RejectionList,
): readonly AcceptedAddresses[] {
  const { facts, releases } = input;
  const { pools, policy } = rules;
  const candidates = input.virtualServices.toSorted(compareByAge).filter((resource) => {
    const rejection = rejectVirtualService(resource, facts);
    if (rejection !== undefined) rejections.reject(rejection);
    return rejection === undefined;
  });
  const records = { ...input.allocations.addresses, ...input.addressRecords };
  const vips = allocateVips({
    virtualServices: candidates.filter(({ spec }) => !isIntercepting(spec)),
    pools,
    policy,
    records,
    releases,
    wantedAddresses: input.wantedAddresses,
    otherAddresses: input.otherAddresses,
    // In a cluster, only the controller, which alone passes `releases`, applies the limits of pools.
    appliesLimits: !rules.hasCluster || releases !== undefined,
    avoidsSubnetEnds: rules.hasCluster,
    realServerAddresses: () => new Set(input.serverAddresses()),
    rejections,
  });
  const validServices = candidates.flatMap((resource) =>
    checkAssignedVips(resource, vips.get(resource), rules, rejections),
  );
  const claimants = limitServices(validServices, { records, hasTenants: rules.hasCluster }, rejections);
  const rejectOtherSettings = (resource: VirtualServiceResource): ObjectProblem | undefined =>
    rejectInterceptingService(resource, rules) ??
    findSorryServerError(
      resource,
      networksOf(resource.spec).map(({ address }) => address),
      rules,
    );
  return [
    ...resolveClaims({ claimants, records, releases, pools, rejections }),
    ...admitInterceptions(candidates, { pools, facts, rejectOtherSettings }, rejections),
  ];
}

function listWarnings(
  resources: readonly VirtualServiceResource[],
  facts: DirectorFacts,
): readonly (ObjectProblem | undefined)[] {
  const general = resources.flatMap(warnOfVirtualService);
  if (hasCluster(facts)) return general;
  const prometheusWarnings = facts.hasPrometheus === false ? resources.map(warnOfMissingPrometheus) : [];
  return [...general, ...resources.map(warnOfStandaloneWeights), ...prometheusWarnings];
}

/** Warns of VIPs that another program has already added to this host. */
function warnOfHostAddresses(
  { resource, addresses }: AcceptedAddresses,
  addedByOtherPrograms: ReadonlySet<IpAddress>,
): readonly ObjectProblem[] {
  return addresses
    .filter(({ ip }) => addedByOtherPrograms.has(ip))
    .map(({ ip }) => ({
      object: objectRefOf(resource),
      path: ['spec', 'addresses'],
      reason: 'AddressOfHost',
      message:
        `${ip} is on this host already. The director serves on it, and leaves it to the program that put it there. ` +
        'If that program is to keep it, write "announce: { none: {} }" into its AddressPool. Otherwise remove it ' +
        'from the host: the director adds it then. With failover, list it in failover.adoptAddresses to avoid that gap.',
    }));
}

export function addWarnings(
  findings: readonly (ObjectProblem | undefined)[],
  rejections: RejectionList,
): void {
  for (const finding of findings) if (finding !== undefined) rejections.warn(finding);
}

/**
 * Applies the checks that need the assigned VIPs. Returns the VirtualService with them, or nothing if it is rejected.
 */
function checkAssignedVips(
  resource: VirtualServiceResource,
  addresses: AcceptedAddresses['addresses'] | undefined,
  rules: HostPlanInputs,
  rejections: RejectionList,
): readonly AcceptedAddresses[] {
  if (addresses === undefined) return [];
  const vips = addresses.map(({ ip }) => ip);
  const missingOnHost = findVipsMissingOnHost(resource, vips, rules);
  if (missingOnHost?.areAllMissing === false) rejections.warn(missingOnHost.problem);
  const rejection =
    vips.map((ip) => rejectOnNodeAddress(resource, ip, rules)).find(Boolean) ??
    (missingOnHost?.areAllMissing ? missingOnHost.problem : undefined) ??
    rejectSourceRanges(resource, vips) ??
    rejectManagedElsewhere(
      resource,
      vips.find((vip) => rules.pools.isManagedElsewhere(vip)),
    ) ??
    findSorryServerError(resource, vips, rules);
  if (rejection !== undefined) {
    rejections.reject(rejection);
    return [];
  }
  return [{ resource, addresses }];
}

/**
 * Lists the addresses of sorry servers and real servers, from files or as the controller resolved them. None may become
 * a VIP. Addresses that no pool allows as servers do not count, or any tenant could block the pool of another by
 * listing its addresses.
 */
export function listServerAddresses(input: PlanInput, pools: Pools): readonly IpAddress[] {
  const { virtualServices, realServers, realServerSlices = emptyMap, facts } = input;
  // From files, a RealServer counts even without a VirtualService, because HTTP routes can use it too.
  const isUsed = (namespace: string, name = ''): boolean =>
    !hasCluster(facts) || virtualServices.has(objectKey({ namespace, name }));
  return [
    ...[...realServers.values()]
      .filter(({ metadata, spec }) => isUsed(metadata.namespace, spec.virtualServiceRef?.name))
      .flatMap(({ metadata, spec: { addresses = [] } }) =>
        addresses.filter((ip) => pools.realServerSet(metadata.namespace).has(ip)),
      ),
    ...[...virtualServices.values()].flatMap(({ metadata, spec }) =>
      (spec.sorryServer?.addresses ?? []).filter((ip) => pools.realServerSet(metadata.namespace).has(ip)),
    ),
    ...[...realServerSlices.values()]
      .filter(({ metadata, spec }) => isUsed(metadata.namespace, spec.virtualServiceName))
      .flatMap(({ spec }) => spec.endpoints.map(({ address }) => address)),
  ];
}
