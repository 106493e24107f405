import type {
  AddressPoolResource,
  BgpPeerResource,
  RealServerResource,
  RealServerSliceResource,
  VirtualAddressResource,
  VirtualServiceResource,
} from '#api';
import { keepIfEqual, objectKey, type Json, type Logger } from '#base';
import {
  addressPoolType,
  apiServerSliceSelector,
  bgpPeerType,
  endpointSliceType,
  namespaceType,
  nodeType,
  parseApiServerSlice,
  parseNamespace,
  parseNode,
  parserOf,
  parseServiceCidr,
  realServerSliceType,
  realServerType,
  serviceCidrType,
  virtualAddressType,
  virtualServiceType,
  watchKind,
  type ApiServerSliceRecord,
  type ClusterConnection,
  type NamespaceRecord,
  type NodeRecord,
  type ServiceCidrRecord,
  type WatchedKind,
  type WatchKindOptions,
} from '#cluster';
import type { KubeObject, ListOptions, ReflectorHealth, ResourceType } from '#kube';
import { ownerKindAnnotation } from '#plan';
import type { LastGood } from '../state/last-good.ts';

/** The kinds that a director watches. */
export interface ClusterKinds {
  readonly virtualServices: WatchedKind<VirtualServiceResource>;
  readonly realServers: WatchedKind<RealServerResource>;
  readonly realServerSlices: WatchedKind<RealServerSliceResource>;
  readonly addressPools: WatchedKind<AddressPoolResource>;
  readonly bgpPeers: WatchedKind<BgpPeerResource>;
  readonly virtualAddresses: WatchedKind<VirtualAddressResource>;
  readonly namespaces: WatchedKind<NamespaceRecord>;
  readonly nodes: WatchedKind<NodeRecord>;
  readonly serviceCidrs: WatchedKind<ServiceCidrRecord>;
  readonly apiServerSlices: WatchedKind<ApiServerSliceRecord>;
}

export interface ClusterKindsOptions {
  readonly connection: ClusterConnection;
  readonly logger: Logger;
  /**
   * The last good state. If it has objects of a kind and the API server lists none, a second list must confirm that.
   */
  readonly lastGood: Pick<LastGood, 'resources'>;
  readonly onHealth: (type: ResourceType, health: ReflectorHealth) => void;
  /** Gets every version of every VirtualService, as the API server sends it. */
  readonly onVirtualService?: ((object: KubeObject) => void) | undefined;
}

/** Creates the watches. Each begins when its `start` is called. */
export function watchClusterKinds(options: ClusterKindsOptions): ClusterKinds {
  const { lastGood } = options;
  /**
   * Watches one kind. The store keeps its old record if the new one is equal, because many writes change nothing that a
   * director reads.
   */
  const watch = <T>(
    type: ResourceType,
    parse: (object: KubeObject) => Json<T>,
    extraOptions: ListOptions &
      Pick<WatchKindOptions<T, never>, 'expectsEntries' | 'substitute' | 'isOptional'> = {},
  ): WatchedKind<T> => {
    const kind: WatchedKind<T> = watchKind<T>({
      connection: options.connection,
      type,
      parse: (object) => keepIfEqual<T>(kind.store.get(objectKey(object.metadata)), parse(object)),
      logger: options.logger,
      onHealth: (health) => options.onHealth(type, health),
      ...extraOptions,
    });
    return kind;
  };
  const watchCustomResource = <T extends CustomResourceFields>(
    type: ResourceType,
    parse: (object: KubeObject) => Json<T>,
    savedObjects: readonly T[] = [],
  ): WatchedKind<T> =>
    watch<T>(type, (object) => dropUnusedFields(parse(object)), {
      isOptional: type === bgpPeerType,
      expectsEntries: () => savedObjects.length > 0,
      // An object that this version cannot parse stays as the previous process programmed it.
      substitute: ({ metadata }) => savedObjects.find((last) => last.metadata.uid === metadata.uid),
    });
  const { resources } = lastGood;
  const parseVirtualService = parserOf('VirtualService');
  return {
    virtualServices: watchCustomResource(
      virtualServiceType,
      (object) => {
        options.onVirtualService?.(object);
        return parseVirtualService(object);
      },
      resources.virtualServices,
    ),
    realServers: watchCustomResource(realServerType, parserOf('RealServer'), resources.realServers),
    realServerSlices: watchCustomResource(
      realServerSliceType,
      parserOf('RealServerSlice'),
      resources.realServerSlices,
    ),
    addressPools: watchCustomResource(addressPoolType, parserOf('AddressPool'), resources.addressPools),
    bgpPeers: watchCustomResource(bgpPeerType, parserOf('BGPPeer'), resources.bgpPeers),
    virtualAddresses: watch<VirtualAddressResource>(virtualAddressType, (object) =>
      withoutServedFlag(dropUnusedFields(parserOf('VirtualAddress')(object))),
    ),
    namespaces: watch(namespaceType, parseNamespace),
    nodes: watch(nodeType, parseNode),
    serviceCidrs: watch(serviceCidrType, parseServiceCidr),
    apiServerSlices: watch(endpointSliceType, parseApiServerSlice, apiServerSliceSelector),
  };
}

export function clusterKindList(kinds: ClusterKinds): readonly WatchedKind<unknown>[] {
  return Object.values<WatchedKind<unknown>>({ ...kinds });
}

/** The fields that the director's custom resources have in common. */
interface CustomResourceFields {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string | undefined;
    readonly uid?: string;
    readonly creationTimestamp?: string;
    readonly controller?: { readonly kind: string };
  };
  readonly spec: unknown;
  readonly status?: Readonly<Record<string, unknown>>;
}

/** Marks a VirtualService that belongs to a Service. The objects that a director saves have no owner references. */
const serviceOwnerAnnotations = { [ownerKindAnnotation]: 'Service' };

/** Drops fields that a director never reads, because the store holds thousands of these objects for months. */
function dropUnusedFields<T extends CustomResourceFields>(resource: T): T {
  const { name, namespace, uid, creationTimestamp, controller } = resource.metadata;
  const { addresses, ports, intercept } = resource.status ?? {};
  const { status: _whole, ...rest } = resource;
  return {
    ...(rest as T),
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      ...(uid === undefined ? {} : { uid }),
      ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
      ...(resource.kind === 'VirtualService' &&
        controller?.kind === 'Service' && { annotations: serviceOwnerAnnotations }),
    },
    // A director reads only the status of VirtualServices.
    ...(resource.kind === 'VirtualService' && (addresses ?? intercept) !== undefined && ports !== undefined
      ? { status: { addresses, ports, ...(intercept !== undefined && { intercept }) } }
      : {}),
  };
}

/**
 * Drops the flag `served` from the VirtualServices that hold an address. Only the controller needs it, when it
 * allocates from pools. The controller sets it on every address after a director first starts, and each changed object
 * would make the director validate all VirtualServices again.
 */
function withoutServedFlag(resource: VirtualAddressResource): VirtualAddressResource {
  const holders = resource.spec.holders.map(({ served: _unused, ...holder }) => holder);
  return { ...resource, spec: { ...resource.spec, holders } };
}
