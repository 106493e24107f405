import type { NamespacedMetadata, VirtualServiceResource } from '#api';
import { objectKey, parseObjectKey, type IpAddress, type ObjectKey } from '#base';
import { compareByAge, doPortsOverlap, type AddressRecords, type Pools } from '#plan';
import type { AddressOwner } from '../stores/address-owner.ts';

/**
 * An address that a Service or Gateway has had or names, but that is not granted to it yet. It is granted once its
 * record (the spec of its VirtualAddress) lists the owner's VirtualService as a holder.
 */
interface AddressRequest {
  readonly owner: AddressOwner;
  readonly ip: IpAddress;
}

/**
 * Tells which Service or Gateway ("owner") has which address, and which owners request it. Only requests that a pool
 * admits for the owner's namespace count. Owners are keyed by the `namespace/name` of their VirtualService.
 */
export class OwnerAddressRequests {
  /** All requests, the strongest first. `precedenceMetadataOf` defines that order. */
  readonly all: readonly AddressRequest[];
  readonly #records: AddressRecords;
  readonly #pools: Pools;
  readonly #owners: ReadonlyMap<ObjectKey, AddressOwner>;
  readonly #granted = new Map<ObjectKey, IpAddress[]>();
  readonly #byIp: ReadonlyMap<IpAddress, readonly AddressRequest[]>;

  constructor(owners: readonly AddressOwner[], records: AddressRecords, pools: Pools) {
    this.#records = records;
    this.#pools = pools;
    this.#owners = new Map(owners.map((owner) => [owner.key, owner]));
    for (const [ip, { holders }] of Object.entries(records))
      for (const key of holders.filter(({ releasedAt }) => releasedAt === undefined).map(objectKey))
        this.#granted.set(key, [...this.grantedTo(key), ip as IpAddress]);
    this.all = owners
      .flatMap((owner) =>
        addressesRequestedBy(owner)
          .filter((ip) => !this.grantedTo(owner.key).includes(ip) && this.isAdmitted(owner, ip))
          .map((ip) => ({ owner, ip, metadata: precedenceMetadataOf(owner) })),
      )
      .toSorted(compareByAge);
    this.#byIp = Map.groupBy(this.all, ({ ip }) => ip);
  }

  /**
   * The Service or Gateway that has this VirtualService, or will have it. One that another load balancer serves
   * (`foreign`) does not count.
   */
  ownerAt(key: ObjectKey): AddressOwner | undefined {
    const owner = this.#owners.get(key);
    return owner?.state === 'foreign' ? undefined : owner;
  }

  grantedTo(key: ObjectKey): readonly IpAddress[] {
    return this.#granted.get(key) ?? [];
  }

  isAdmitted({ namespace }: AddressOwner, ip: IpAddress): boolean {
    return this.#pools.findAdmittingPool(ip, namespace) !== undefined;
  }

  /**
   * Whether a Service that is restored from a backup can have its earlier address again. Others may hold that address,
   * or have a stronger request for it. Each of them must then be a Service or Gateway that wants the address and can
   * share it with this Service.
   */
  canRestore(owner: AddressOwner, ip: IpAddress): boolean {
    const holders = this.#records[ip]?.holders.map(objectKey) ?? [];
    if (!this.isAdmitted(owner, ip)) return false;
    if (holders.includes(owner.key)) return true;
    const competitors = this.#strongerRequests({ metadata: precedenceMetadataOf(owner) }, ip).map(
      (request) => request.owner.key,
    );
    return [...holders, ...competitors].every((key) => {
      const other = this.#owners.get(key);
      return (
        other !== undefined && addressesRequestedBy(other).includes(ip) && !cannotShareAddress(owner, other)
      );
    });
  }

  /**
   * Finds a Service or Gateway for which this VirtualService must wait: one that has a stronger request, has no
   * VirtualService yet, and could not share the address. Without the wait, the order in which VirtualServices are
   * written would decide. An invalid Service or Gateway (the state `refused`) counts only if its status has that
   * address.
   */
  findOwnerToAwait(
    resource: VirtualServiceResource,
    ip: IpAddress,
    exists: (key: ObjectKey) => boolean,
  ): AddressOwner | undefined {
    const user = { namespace: resource.metadata.namespace, ports: resource.spec.ports };
    return this.#strongerRequests(resource, ip)
      .map(({ owner }) => owner)
      .filter(({ state, statusIps }) => state === 'ours' || (state === 'refused' && statusIps.includes(ip)))
      .find((owner) => !exists(owner.key) && cannotShareAddress(user, owner));
  }

  #strongerRequests(
    competitor: { readonly metadata: NamespacedMetadata },
    ip: IpAddress,
  ): readonly AddressRequest[] {
    return (this.#byIp.get(ip) ?? []).filter(
      ({ owner }) => compareByAge({ metadata: precedenceMetadataOf(owner) }, competitor) < 0,
    );
  }
}

/**
 * Returns the addresses in an owner's status (`statusIps`), in its spec (`requestedIps`), from before a backup (`recordedIps`)
 * and in other load balancers' annotations (`foreignAddressAnnotation`).
 */
export function addressesRequestedBy({
  statusIps,
  requestedIps,
  recordedIps,
  foreignAddressAnnotation,
}: AddressOwner): readonly IpAddress[] {
  return [
    ...new Set([...statusIps, ...requestedIps, ...recordedIps, ...(foreignAddressAnnotation?.ips ?? [])]),
  ];
}

type AddressUser = Pick<AddressOwner, 'namespace' | 'ports'>;

/** Whether two users of an address are in different namespaces or have overlapping ports. */
function cannotShareAddress(a: AddressUser, b: AddressUser): boolean {
  return (
    a.namespace !== b.namespace ||
    a.ports.some((portOfA) => b.ports.some((port) => doPortsOverlap(portOfA, port)))
  );
}

/**
 * Returns the metadata by which the VirtualService of an owner competes for addresses. The oldest wins, and the time at
 * which the controller happened to write the VirtualService must not matter. So the VirtualService gets the creation
 * time of its owner. If the owner has its address already, or had it before a backup, it gets a time in 1970 and so
 * beats all others.
 */
export function precedenceMetadataOf({
  key,
  namespace,
  createdAt,
  requestedIps,
  statusIps,
  recordedIps,
}: AddressOwner): NamespacedMetadata {
  const isStillWanted = (ip: IpAddress): boolean => requestedIps.length === 0 || requestedIps.includes(ip);
  const rank = [statusIps, recordedIps].findIndex((ips) => ips.some(isStillWanted));
  const creationTimestamp = rank < 0 ? createdAt : `1970-01-01T00:00:0${rank}Z`;
  return { namespace, name: parseObjectKey(key).name, creationTimestamp };
}
