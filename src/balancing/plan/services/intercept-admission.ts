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
  /** Validates what a VirtualService with VIPs has too. */
  readonly rejectRest: (resource: VirtualServiceResource) => ObjectProblem | undefined;
}

/**
 * Returns the VirtualServices with networks that their pools allow, and rejects the others.
 * @param candidates oldest first, because the older of two gets the traffic that both ask for
 */
export function admitInterceptions(
  candidates: readonly VirtualServiceResource[],
  { pools, facts, rejectRest }: AdmissionRules,
  refusals: RejectionList,
): readonly AcceptedAddresses[] {
  const admitted: VirtualServiceResource[] = [];
  for (const resource of candidates.filter(({ spec }) => isIntercepting(spec))) {
    const problem =
      rejectOnHost(facts) ??
      rejectFamilies(resource.spec) ??
      rejectByPools(resource, pools) ??
      rejectRest(resource) ??
      rejectOverlap(resource, admitted);
    if (problem === undefined) admitted.push(resource);
    else refusals.reject({ object: objectRefOf(resource), ...problem });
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
  const stray = lists
    .flat()
    .find((one) => !lists.every((list) => list.some((other) => isSameFamily(one, other))));
  if (stray === undefined) return undefined;
  const message =
    `${formatCidr(stray)} matches nothing without both an ${ipFamily(stray.address)} network and a ` +
    'source range; add the other, or remove it.';
  return { path: ['spec', 'sourceRanges'], reason: 'SourceRangeFamilyMismatch', message };
}

function rejectByPools(
  { metadata: { namespace }, spec }: VirtualServiceResource,
  pools: Pools,
): Problem | undefined {
  for (const [index, { network, pool: name }] of requestedNetworks(spec).entries()) {
    const pool = pools.get(name);
    const at = ['addresses', index];
    const refuse = (path: FieldPath, what: string, field: string): Problem => ({
      path: ['spec', ...path],
      reason: 'InterceptNotAllowed',
      message: `AddressPool ${name} does not allow ${what}; an administrator can change that in its spec.${field}.`,
    });
    if (pool === undefined)
      return {
        path: ['spec', ...at, 'pool'],
        reason: 'PoolNotFound',
        message: `There is no AddressPool ${name}; an administrator can create it with spec.intercept.`,
      };
    if (!pool.admits(namespace)) return refuse([...at, 'pool'], `the namespace ${namespace}`, 'namespaces');
    const { intercept } = pool;
    if (intercept === undefined) return refuse([...at, 'pool'], 'networks', 'intercept');
    if (findOutside([network], intercept.networks) !== undefined)
      return refuse([...at, 'network'], `all of ${formatCidr(network)}`, 'intercept.networks');
    const clients = findOutside(
      spec.sourceRanges.filter((range) => isSameFamily(range, network)),
      intercept.sourceRanges,
    );
    if (clients !== undefined)
      return refuse(
        ['sourceRanges', spec.sourceRanges.indexOf(clients)],
        `all clients in ${formatCidr(clients)}`,
        'intercept.sourceRanges',
      );
    for (const [position, wanted] of spec.ports.entries()) {
      const port = firstPortOutside(wanted, intercept.ports);
      if (port <= lastOf(wanted))
        return refuse(['ports', position], `port ${port}/${wanted.protocol}`, 'intercept.ports');
    }
  }
  return undefined;
}

function findOutside(wanted: readonly Cidr[], allowed: readonly Cidr[]): Cidr | undefined {
  const merged = mergeNetworks(allowed);
  return wanted.find((network) => !merged.some((outer) => containsNetwork(outer, network)));
}

const lastOf = ({ port, endPort = port }: VirtualPort): number => endPort;

const overlapsPorts = (a: VirtualPort, b: VirtualPort): boolean =>
  a.protocol === b.protocol && a.port <= lastOf(b) && b.port <= lastOf(a);

function firstPortOutside({ protocol, port }: VirtualPort, allowed: readonly VirtualPort[]): number {
  const range = allowed.find((one) => overlapsPorts(one, { protocol, port }));
  return range === undefined ? port : firstPortOutside({ protocol, port: lastOf(range) + 1 }, allowed);
}

function rejectOverlap(
  { metadata, spec }: VirtualServiceResource,
  admitted: readonly VirtualServiceResource[],
): Problem | undefined {
  const rival = admitted.find(({ spec: other }) => {
    if (!spec.ports.some((port) => other.ports.some((one) => overlapsPorts(one, port)))) return false;
    const shared = networksOf(spec).filter((network) => overlapsNetworks(network, networksOf(other)));
    return spec.sourceRanges.some(
      (range) =>
        shared.some((network) => isSameFamily(network, range)) && overlapsNetworks(range, other.sourceRanges),
    );
  });
  if (rival === undefined) return undefined;
  const who =
    rival.metadata.namespace === metadata.namespace
      ? `VirtualService ${ownerName(rival)}`
      : 'A VirtualService of another namespace';
  const message = `${who} already intercepts some of this traffic; choose other networks, clients or ports.`;
  return { path: ['spec', 'addresses'], reason: 'InterceptConflict', message };
}
