import type { VirtualServiceResource } from '#api';
import { diffLists, formatCidr, ipFamily, isEqualJson, parseCidr, type Cidr, type IpAddress } from '#base';
import { ipSet } from '../addresses/ip-set.ts';
import { embeddedIpv4 } from '../addresses/reserved-addresses.ts';
import type { HostRules } from './host-rules.ts';

/**
 * Finds the VirtualServices that a change of the host or the cluster affects. Pods, nodes and namespaces come and go
 * all day, and each matters only to the services that mention it. Any other change affects all services.
 */

/** An address, `node NAME` or `namespace NAME`. */
type Mention = string;

/** What a VirtualService mentions with these addresses. The policy also checks the IPv4 address inside an IPv6 one. */
export function listMentions(
  { metadata, spec }: VirtualServiceResource,
  addresses: readonly IpAddress[],
  nodeNames: readonly string[] = [],
): readonly Mention[] {
  const mentions = [`namespace ${metadata.namespace}`, ...nodeNames.map((name) => `node ${name}`)];
  for (const ip of [...addresses, ...(spec.sorryServer?.addresses ?? [])]) {
    const embedded = ipFamily(ip) === 'IPv6' ? embeddedIpv4(ip) : undefined;
    mentions.push(ip);
    if (embedded !== undefined) mentions.push(embedded.ip);
  }
  return mentions;
}

/**
 * @param readIndex returns the VirtualServices by their mentions
 * @returns undefined if all are affected
 */
export function findAffected(
  was: HostRules,
  is: HostRules,
  readIndex: () => ReadonlyMap<Mention, readonly string[]>,
): readonly string[] | undefined {
  if (was === is) return [];
  if (was.placement !== is.placement || !isEqualJson(sharedByAll(was), sharedByAll(is))) return undefined;
  const differing = <Item>(listOf: (rules: HostRules) => readonly Item[] | undefined): readonly Item[] => {
    const { removed, added } = diffLists(listOf(was) ?? [], listOf(is) ?? []);
    return [...removed, ...added];
  };
  const mentions = new Set<Mention>([
    // Their services depend on the nodes and the pod network, and are few.
    ...is.pools.nodeAddresses,
    ...differing(({ facts }) => facts.ownAddresses),
    ...(isEqualJson(was.vrrpRole, is.vrrpRole) ? [] : is.facts.ownAddresses),
    ...differing(({ facts }) => facts.nextHops),
    ...differing(({ facts }) => facts.addressesOfOthers),
    ...differing(({ facts }) => facts.cluster?.nodeAddresses),
    ...differing(({ admissions }) => admissions).map((admission) => `namespace ${admission.split(' ')[1]}`),
  ]);
  for (const [name, { addresses }] of Object.entries({ ...was.nodes, ...is.nodes }))
    if (!isEqualJson(was.nodes?.[name], is.nodes?.[name]) || addresses.some((ip) => mentions.has(ip)))
      mentions.add(`node ${name}`);
  const networks = differing(({ facts }) => facts.cluster?.podCidrs.map(formatCidr)).map(parseCidr);
  if (mentions.size + networks.length === 0) return [];
  const index = readIndex();
  return [...mentions, ...listWithin(networks, index)].flatMap((mention) => index.get(mention) ?? []);
}

/** A new fact counts for all services until it is listed here. */
function sharedByAll({ facts, nodePaths, policy }: HostRules): object {
  const foundByMention = {
    ownAddresses: facts.ownAddresses.length > 0,
    nextHops: 0,
    addressesOfOthers: 0,
    vrrpRole: 0,
  };
  const cluster = facts.cluster && { ...facts.cluster, nodeAddresses: 0, nodes: 0, podCidrs: 0, peers: 0 };
  const readByNone = {
    denyingChains: 0,
    hasOtherFirewall: 0,
    leavesFirewall: 0,
    stateRules: 0,
    isFlooded: 0,
    reservedPages: 0,
    vrrpPeers: 0,
    synchronizesConnections: 0,
  };
  return { ...facts, ...foundByMention, ...readByNone, cluster, nodePaths, spared: policy.spared };
}

function listWithin(networks: readonly Cidr[], index: ReadonlyMap<Mention, unknown>): readonly Mention[] {
  if (networks.length === 0) return [];
  const set = ipSet(networks);
  // Comparing the leading bytes as text spares the parsing of nearly all addresses.
  const starts = networks.map(({ address, prefixLength }) =>
    ipFamily(address) === 'IPv4' ? address.split('.', prefixLength >> 3).join('.') : undefined,
  );
  const isNear = (text: string) =>
    starts.some((start) => (start === undefined ? text.includes(':') : text.startsWith(start)));
  return [...index.keys()].filter(
    (text) => isNear(text) && !text.includes(' ') && set.has(text as IpAddress),
  );
}
