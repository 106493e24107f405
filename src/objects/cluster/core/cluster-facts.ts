import { compareText, formatCidr, type Cidr, type IpAddress } from '#base';
import type { ApiServerSliceRecord } from './api-server-slice.ts';
import { isDirectorNode, type NodeRecord } from './node.ts';
import { nodePaths, type NodePathRecord } from './node-paths.ts';
import type { ServiceCidrRecord } from './service-cidr.ts';

/**
 * The cluster's own addresses, which tenants may not use, in the form that `plan` needs to compute the desired state.
 */
export interface ClusterFacts {
  readonly nodeAddresses: readonly IpAddress[];
  /** All addresses of the director nodes. */
  readonly directorAddresses: readonly IpAddress[];
  /** The director nodes, each with the address at which its peers reach it. */
  readonly peers: readonly PeerFacts[];
  /** Where to reach each node, by its name. */
  readonly nodes: Readonly<
    Record<
      string,
      {
        /** The internal addresses of the node. */
        readonly addresses: readonly IpAddress[];
        /** Present only if the node has further addresses, such as external ones. */
        readonly allAddresses?: readonly IpAddress[];
        /** For a director node: the addresses by which directors reach its pods, bypassing the IPVS of that node. */
        readonly path?: NodePathRecord;
        readonly isNetworkUnavailable?: boolean;
      }
    >
  >;
  readonly podCidrs: readonly Cidr[];
  readonly serviceCidrs: readonly Cidr[];
  readonly apiServerAddresses: readonly IpAddress[];
}

export interface PeerFacts {
  readonly ip: IpAddress;
  readonly isCordoned?: boolean;
  readonly labels: Readonly<Record<string, string>>;
}

export interface ClusterFactsInput {
  readonly nodes: Iterable<NodeRecord>;
  readonly serviceCidrs: Iterable<ServiceCidrRecord>;
  readonly apiServerSlices: Iterable<ApiServerSliceRecord>;
  /** The addresses that we use for the API server. A load balancer in front of it appears in no EndpointSlice. */
  readonly apiServerAddresses?: readonly IpAddress[];
}

/**
 * Collects the cluster's own addresses from its nodes, ServiceCIDRs and API servers. The result is sorted and
 * deduplicated, so that equal clusters give equal results.
 */
export function computeClusterFacts(input: ClusterFactsInput): ClusterFacts {
  const nodes = [...input.nodes];
  const paths = nodePaths(nodes.filter(isDirectorNode));
  return {
    nodeAddresses: sortedAddresses(nodes.flatMap(({ addresses }) => addresses)),
    directorAddresses: sortedAddresses(nodes.filter(isDirectorNode).flatMap(({ addresses }) => addresses)),
    peers: listPeers(nodes.filter(isDirectorNode)),
    nodes: Object.fromEntries(
      nodes
        .toSorted((a, b) => compareText(a.name, b.name))
        .map(({ name, addresses, internalAddresses, isNetworkUnavailable }) => {
          const path = paths.get(name);
          return [
            name,
            {
              addresses: internalAddresses,
              ...(addresses.length > internalAddresses.length && { allAddresses: addresses }),
              ...(path && { path }),
              ...(isNetworkUnavailable && { isNetworkUnavailable }),
            },
          ];
        }),
    ),
    podCidrs: sortedNetworks(nodes.flatMap(({ podCidrs }) => podCidrs)),
    serviceCidrs: sortedNetworks([...input.serviceCidrs].flatMap(({ cidrs }) => cidrs)),
    apiServerAddresses: sortedAddresses([
      ...(input.apiServerAddresses ?? []),
      ...[...input.apiServerSlices].flatMap(({ addresses }) => addresses),
    ]),
  };
}

/** Deduplicates by address, because a recreated node can briefly appear twice. */
function listPeers(directors: readonly NodeRecord[]): readonly PeerFacts[] {
  const byAddress = new Map(
    directors.flatMap(({ internalAddresses: [ip], labels, isUnschedulable }) =>
      ip === undefined ? [] : [[ip, { ip, labels, ...(isUnschedulable && { isCordoned: true }) }]],
    ),
  );
  return [...byAddress.values()].toSorted((a, b) => compareText(a.ip, b.ip));
}

function sortedAddresses(addresses: readonly IpAddress[]): readonly IpAddress[] {
  return [...new Set(addresses)].toSorted();
}

function sortedNetworks(networks: readonly Cidr[]): readonly Cidr[] {
  const byText = new Map(networks.map((cidr) => [formatCidr(cidr), cidr]));
  return [...byText].toSorted(([a], [b]) => compareText(a, b)).map(([, cidr]) => cidr);
}
