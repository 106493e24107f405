/** Finds, in a desired state, the VirtualServices with weights that follow the load, and their servers. */
import type { RealServerResource, VirtualServiceSpec } from '#api';
import { ipFamily, objectKey, type IpAddress } from '#base';
import { routedVipDevice } from '#host-network';
import { followsLoadWithoutCluster, vipsByMark, type DesiredState, type DesiredVirtualService } from '#plan';
import type { PoolServer } from '#weight-pools';

export interface WeightedService {
  /** `namespace/name` */
  readonly key: string;
  readonly spec: VirtualServiceSpec;
  /** Its IPVS services, by name. */
  readonly services: ReadonlyMap<string, DesiredVirtualService>;
  readonly realServers: readonly RealServerResource[];
  /** How clients find a director: by a VIP that one director holds, by routes, or by another program's addresses. */
  readonly reach: 'OnLink' | 'Routed' | 'Elsewhere';
}

/** A server of a `WeightPool`, which computes the weights of one VirtualService, before its weight is known. */
export interface ListedServer extends Omit<PoolServer, 'storedWeight' | 'isInSlice'> {
  /** `namespace/name` of its RealServer. */
  readonly realServer: string;
}

export function listWeightedServices(desired: DesiredState): readonly WeightedService[] {
  const { accepted, vips, allocations } = desired;
  // An IPVS service with `isForProbes` only forwards health probes to one real server, and is left out.
  const servicesByOwner = Map.groupBy(desired.services, ([, { owner, isForProbes }]) =>
    isForProbes === true ? undefined : objectKey(owner),
  );
  const realServersByService = Map.groupBy(accepted.realServers, ({ metadata, spec }) =>
    objectKey({ namespace: metadata.namespace, name: spec.virtualServiceRef?.name ?? '' }),
  );
  const devices = new Map(vips.map(({ vip, device }) => [vip, device]));
  const vipsOfMark = vipsByMark(allocations.marks);
  return accepted.virtualServices.flatMap(({ metadata, spec }) => {
    if (!followsLoadWithoutCluster(spec)) return [];
    const key = objectKey(metadata);
    const services = new Map(servicesByOwner.get(key));
    const vipDevices = [...services.values()]
      .flatMap((service) =>
        service.key.kind === 'address' ? [service.key.vip] : (vipsOfMark.get(service.key.mark) ?? []),
      )
      .map((vip) => devices.get(vip));
    const reach = vipDevices.includes(routedVipDevice)
      ? 'Routed'
      : vipDevices.includes(undefined)
        ? 'Elsewhere'
        : 'OnLink';
    return [{ key, spec, services, realServers: realServersByService.get(key) ?? [], reach }];
  });
}

/**
 * Lists the real servers of a VirtualService, one for each address. A server counts as serving if it takes clients on
 * any port.
 * @param isUp whether a real server of an IPVS service passes its health check, both by name
 */
export function listPoolServers(
  { services, realServers }: WeightedService,
  isUp: (service: string, server: string) => boolean,
): readonly ListedServer[] {
  const entries = new Map<IpAddress, { readonly owner: string; readonly isServing: boolean }>();
  for (const [service, { realServers: servers }] of services) {
    for (const [name, { key, config, owner, isSorry, refuses }] of servers) {
      // An entry with `refuses` is no server: the director itself rejects its clients.
      if (isSorry || refuses || entries.get(key.rip)?.isServing === true) continue;
      entries.set(key.rip, { owner: owner.name, isServing: config.weight > 0 && isUp(service, name) });
    }
  }
  return realServers.flatMap(({ metadata, spec: { addresses = [], weight, weightOf } }) => {
    const ownAddresses = addresses.filter((address) => entries.get(address)?.owner === metadata.name);
    const isServing = (address: IpAddress): boolean => entries.get(address)?.isServing === true;
    const serving = Map.groupBy(ownAddresses.filter(isServing), ipFamily);
    // A RealServer with at most one address of each family counts as one host, whose addresses share its CPU.
    const isOneHost = new Set(addresses.map(ipFamily)).size === addresses.length;
    return ownAddresses.map((address) => ({
      realServer: objectKey(metadata),
      address,
      name: (isOneHost ? addresses[0] : undefined) ?? address,
      podName: undefined,
      hostName: isOneHost ? metadata.name : undefined,
      resources: undefined,
      isServing: isServing(address),
      configuredWeight: weight,
      startWeight: weightOf === 'Group' ? weight / (serving.get(ipFamily(address))?.length ?? 1) : weight,
      ...(weightOf === 'Group' && { group: metadata.name }),
      isHostNetwork: false,
    }));
  });
}
