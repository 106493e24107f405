import { formatCidr, parseCidr } from '#base';
import type { ClusterFacts, PeerFacts } from '#plan';
import { stored, type StoredFormat } from '#runtime';

/** The first release did not store these facts. */
type LaterFacts = 'directorAddresses' | 'peers' | 'nodes';
type Networks = 'podCidrs' | 'serviceCidrs';

type StoredFacts = Omit<ClusterFacts, LaterFacts | Networks> & {
  readonly [Name in LaterFacts]: ClusterFacts[Name] | undefined;
} & Readonly<Record<Networks, readonly string[]>>;

/** The content of `last-good.json`: the last accepted version of every object, and the facts of the cluster. */
export interface StoredLastGood {
  readonly objects: readonly {
    readonly file: string;
    /** The digest of the manifest document. */
    readonly digest?: string | undefined;
    /** `parseResource` validates each object separately, so that one invalid object does not discard the others. */
    readonly resource: unknown;
  }[];
  readonly namespaceLabels?: Readonly<Record<string, Readonly<Record<string, string>>>> | undefined;
  readonly cluster?: StoredFacts | undefined;
}

const { anything, flag, ip, list, map, object, optional, text, textThat } = stored;
const network = textThat('a network', isNetwork);

export const lastGoodFormat: StoredFormat<StoredLastGood> = {
  version: 1,
  // The first release wrote this same shape with the version number 2. So the next new version must be 3.
  earlierVersions: [2],
  schema: object<StoredLastGood>({
    objects: list(object({ file: text, digest: optional(text), resource: anything })),
    namespaceLabels: optional(map(map(text))),
    cluster: optional(
      object<StoredFacts>({
        nodeAddresses: list(ip),
        directorAddresses: optional(list(ip)),
        peers: optional(list(object<PeerFacts>({ ip, labels: map(text), isCordoned: optional(flag) }))),
        nodes: optional(
          map(
            object<NonNullable<ClusterFacts['nodes']>[string]>({
              addresses: list(ip),
              allAddresses: optional(list(ip)),
              // For a director's node: the addresses by which directors reach its pods, bypassing its IPVS.
              path: optional(object({ addresses: list(ip), hardwareAddress: text })),
              isNetworkUnavailable: optional(flag),
            }),
          ),
        ),
        podCidrs: list(network),
        serviceCidrs: list(network),
        apiServerAddresses: list(ip),
      }),
    ),
  }),
  fallback: 'The director uses only the objects that it can read now.',
};

export function formatClusterFacts(facts: ClusterFacts): StoredFacts {
  return {
    nodeAddresses: facts.nodeAddresses,
    directorAddresses: facts.directorAddresses,
    peers: facts.peers,
    nodes: facts.nodes,
    podCidrs: facts.podCidrs.map(formatCidr),
    serviceCidrs: facts.serviceCidrs.map(formatCidr),
    apiServerAddresses: facts.apiServerAddresses,
  };
}

export function readClusterFacts(facts: StoredFacts): ClusterFacts {
  return {
    nodeAddresses: facts.nodeAddresses,
    directorAddresses: facts.directorAddresses ?? [],
    peers: facts.peers ?? [],
    nodes: facts.nodes ?? {},
    podCidrs: facts.podCidrs.map(parseCidr),
    serviceCidrs: facts.serviceCidrs.map(parseCidr),
    apiServerAddresses: facts.apiServerAddresses,
  };
}

function isNetwork(cidr: string): boolean {
  try {
    parseCidr(cidr);
    return true;
  } catch {
    return false;
  }
}
