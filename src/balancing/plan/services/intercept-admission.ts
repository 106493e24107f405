import {
  isIntercepting,
  objectRefOf,
  requestedNetworks,
  type FieldPath,
  type VirtualPort,
  type VirtualServiceResource,
  type VirtualServiceSpec,
} from '#api';
import { containsNetwork, formatCidr, ipFamily, mergeNetworks, overlapsNetworks, type Cidr } from '#base';
import { ownerName, type AcceptedAddresses } from '../addresses/address-records.ts';
import type { Pools } from '../addresses/pools.ts';
import type { RejectionList } from '../rejections.ts';
import type { DirectorFacts, ObjectProblem } from '../types.ts';

type Problem = Omit<ObjectProblem, 'object'>;

interface AdmissionRules {
  readonly pools: Pools;
  readonly facts: DirectorFacts;
  /** Validates the remaining settings, which are not specific to networks. */
  readonly rejectOtherSettings: (resource: VirtualServiceResource) => ObjectProblem | undefined;
}

/**
 * Returns the intercepting VirtualServices that their pools allow, and rejects the others. Such a service has networks
 * instead of VIPs, and takes routed traffic, for example for transparent caches.
 * @param candidates oldest first, because the older of two gets the traffic that both ask for
 */
export function admitInterceptions(
  candidates: readonly VirtualServiceResource[],
  { pools, facts, rejectOtherSettings }: AdmissionRules,
  rejections: RejectionList,
): readonly AcceptedAddresses[] {
  const admitted: VirtualServiceResource[] = [];
  for (const resource of candidates.filter(({ spec }) => isIntercepting(spec))) {
    const problem =
      rejectOnHost(facts) ??
      rejectFamilies(resource.spec) ??
      rejectByPools(resource, pools) ??
      rejectOtherSettings(resource) ??
      rejectOverlap(resource, admitted);
    if (problem === undefined) admitted.push(resource);
    else rejections.reject({ object: objectRefOf(resource), ...problem });
  }
  return admitted.map((resource) => ({ resource, addresses: [] }));
}

export function networksOf(spec: VirtualServiceSpec): readonly Cidr[] {
  return requestedNetworks(spec).map(({ network }) => network);
}

function rejectOnHost({ hasPacketRules }: DirectorFacts): Problem | undefined {
  if (hasPacketRules !== false) return undefined;
  const message = 'Networks need iptables rules; remove "netfilter: Off" from the director configuration.';
  return { path: ['spec', 'addresses'], reason: 'NeedsPacketRules', message };
}

const isSameFamily = (a: Cidr, b: Cidr): boolean => ipFamily(a.address) === ipFamily(b.address);

function rejectFamilies(spec: VirtualServiceSpec): Problem | undefined {
  const lists = [networksOf(spec), spec.sourceRanges];
  const unmatched = lists
    .flat()
    .find((network) => !lists.every((list) => list.some((other) => isSameFamily(network, other))));
  if (unmatched === undefined) return undefined;
  const message =
    `${formatCidr(unmatched)} matches nothing without both an ${ipFamily(unmatched.address)} network and a ` +
    'source range; add the other, or remove it.';
  return { path: ['spec', 'sourceRanges'], reason: 'SourceRangeFamilyMismatch', message };
}

function rejectByPools(
  { metadata: { namespace }, spec }: VirtualServiceResource,
  pools: Pools,
): Problem | undefined {
  for (const [index, { network, pool: name }] of requestedNetworks(spec).entries()) {
    const pool = pools.get(name);
    const addressPath = ['addresses', index];
    const notAllowed = (path: FieldPath, subject: string, field: string): Problem => ({
      path: ['spec', ...path],
      reason: 'InterceptNotAllowed',
      message: `AddressPool ${name} does not allow ${subject}; an administrator can change that in its spec.${field}.`,
    });
    if (pool === undefined)
      return {
        path: ['spec', ...addressPath, 'pool'],
        reason: 'PoolNotFound',
        message: `There is no AddressPool ${name}; an administrator can create it with spec.intercept.`,
      };
    if (!pool.admits(namespace))
      return notAllowed([...addressPath, 'pool'], `the namespace ${namespace}`, 'namespaces');
    const { intercept } = pool;
    if (intercept === undefined) return notAllowed([...addressPath, 'pool'], 'networks', 'intercept');
    if (findOutside([network], intercept.networks) !== undefined)
      return notAllowed([...addressPath, 'network'], `all of ${formatCidr(network)}`, 'intercept.networks');
    const forbiddenRange = findOutside(
      spec.sourceRanges.filter((range) => isSameFamily(range, network)),
      intercept.sourceRanges,
    );
    if (forbiddenRange !== undefined)
      return notAllowed(
        ['sourceRanges', spec.sourceRanges.indexOf(forbiddenRange)],
        `all clients in ${formatCidr(forbiddenRange)}`,
        'intercept.sourceRanges',
      );
    for (const [position, requestedPort] of spec.ports.entries()) {
      const port = firstPortOutside(requestedPort, intercept.ports);
      if (port <= lastPortOf(requestedPort))
        return notAllowed(['ports', position], `port ${port}/${requestedPort.protocol}`, 'intercept.ports');
    }
  }
  return undefined;
}

function findOutside(requested: readonly Cidr[], allowed: readonly Cidr[]): Cidr | undefined {
  const merged = mergeNetworks(allowed);
  return requested.find((network) => !merged.some((outer) => containsNetwork(outer, network)));
}

const lastPortOf = ({ port, endPort = port }: VirtualPort): number => endPort;

const overlapsPorts = (a: VirtualPort, b: VirtualPort): boolean =>
  a.protocol === b.protocol && a.port <= lastPortOf(b) && b.port <= lastPortOf(a);

function firstPortOutside({ protocol, port }: VirtualPort, allowed: readonly VirtualPort[]): number {
  const range = allowed.find((allowedPort) => overlapsPorts(allowedPort, { protocol, port }));
  return range === undefined ? port : firstPortOutside({ protocol, port: lastPortOf(range) + 1 }, allowed);
}

function rejectOverlap(
  { metadata, spec }: VirtualServiceResource,
  admitted: readonly VirtualServiceResource[],
): Problem | undefined {
  const competitor = admitted.find(({ spec: other }) => {
    if (!spec.ports.some((port) => other.ports.some((otherPort) => overlapsPorts(otherPort, port))))
      return false;
    const sharedNetworks = networksOf(spec).filter((network) => overlapsNetworks(network, networksOf(other)));
    return spec.sourceRanges.some(
      (range) =>
        sharedNetworks.some((network) => isSameFamily(network, range)) &&
        overlapsNetworks(range, other.sourceRanges),
    );
  });
  if (competitor === undefined) return undefined;
  const competitorName =
    competitor.metadata.namespace === metadata.namespace
      ? `VirtualService ${ownerName(competitor)}`
      : 'A VirtualService of another namespace';
  const message = `${competitorName} already intercepts some of this traffic; choose other networks, clients or ports.`;
  return { path: ['spec', 'addresses'], reason: 'InterceptConflict', message };
}
