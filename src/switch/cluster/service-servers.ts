import { ipFamily } from '../../base/index.ts';
import type { IpAddress } from '../../base/index.ts';
import type {
  EndpointRecord,
  EndpointSliceRecord,
  EndpointTarget,
  PodRecord,
  PodResources,
  ServicePort,
} from '../../cluster/index.ts';
import type { ServerAddress } from '../goal/server-choice.ts';

export interface ServerRules {
  /** Of the Service. */
  readonly slicesOf: (service: string) => readonly EndpointSliceRecord[];
  /** The pod, if it has this address. Any writer of an EndpointSlice can claim that. */
  readonly podAt: (target: EndpointTarget, ip: IpAddress) => Pick<PodRecord, 'resources'> | undefined;
  /** Whether an address may get requests. @param isPod of the same namespace as the Service */
  readonly admits: (ip: IpAddress, port: number, isPod: boolean) => boolean;
  /** Whether the pods of a node should get no new clients. */
  readonly isNodeLeaving: (node: string) => boolean;
}

export interface PodServer extends ServerAddress {
  readonly resources: PodResources | undefined;
  /** It or its node is ending, and others are ready: only clients who have begun there come back. */
  readonly isLeaving: boolean;
}

/**
 * The pods behind a port of a Service. If none is ready, those that are ending serve on, as kube-proxy does it (KEP-1669).
 * @param service `namespace/name`
 */
export function findServers(
  service: string,
  { name = '' }: ServicePort,
  { slicesOf, podAt, admits, isNodeLeaving }: ServerRules,
): readonly PodServer[] {
  const [namespace] = service.split('/');
  const endpoints = slicesOf(service).flatMap(({ ports, endpoints: all }) => {
    const port = ports.find((each) => each.name === name && each.protocol === 'TCP')?.port;
    return port === undefined
      ? []
      : all.flatMap((endpoint) => {
          const { address, target } = endpoint;
          const pod = target?.kind === 'Pod' ? podAt(target, address) : undefined;
          const isAdmitted =
            target?.kind === 'Pod'
              ? target.namespace === namespace && pod !== undefined && admits(address, port, true)
              : admits(address, port, false);
          return isAdmitted ? [{ ...endpoint, port, resources: pod?.resources }] : [];
        });
  });
  const rankOf = ({ isReady, isTerminating, isServing, nodeName }: EndpointRecord): number => {
    if (!isReady || isTerminating) return isServing ? 2 : notAtAll;
    return nodeName !== undefined && isNodeLeaving(nodeName) ? 1 : 0;
  };
  const serving = endpoints.filter((endpoint) => rankOf(endpoint) < notAtAll);
  const best = Math.min(...serving.map(rankOf));
  // A pod with an address of each family is one server.
  const [family] = serving
    .filter((endpoint) => rankOf(endpoint) === best)
    .map(({ address }) => ipFamily(address))
    .toSorted();
  const own = serving.filter(({ address }) => ipFamily(address) === family);
  // Two slices may list the same pod for a moment.
  const servers = own.map((endpoint) => {
    const { address: ip, port, resources } = endpoint;
    return { ip, port, resources, isLeaving: rankOf(endpoint) > best };
  });
  return [...new Map(servers.map((server) => [`${server.ip} ${server.port}`, server])).values()];
}

/** Behind those that are ready, those of leaving nodes, and those that are ending. */
const notAtAll = 3;
