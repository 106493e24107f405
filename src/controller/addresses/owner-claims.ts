import type { NamespacedMetadata, VirtualServiceResource } from '#api';
import { objectKey, parseObjectKey, type IpAddress, type ObjectKey } from '#base';
import { compareByAge, doPortsOverlap, type AddressRecords, type Pools } from '#plan';
import type { AddressOwner } from '../stores/address-owner.ts';

/**
 * An address that a Service or Gateway has had or names, but that is not granted to it yet. It is granted once its
 * record (the spec of its VirtualAddress) lists the owner's VirtualService as a holder.
 */
interface Claim {
  readonly owner: AddressOwner;
  readonly ip: IpAddress;
}

/**
 * Tells which Service or Gateway ("owner") has which address, and which owners claim it. Here, a claim is a request for
 * a whole address, and not for ports. Only claims that a pool admits for the owner's namespace count. Owners are keyed
 * by the `namespace/name` of their VirtualService.
 */
export class OwnerClaims {
  /** All claims, the strongest first. `rankOf` defines that order. */
  readonly list: readonly Claim[];
  readonly #records: AddressRecords;
  readonly #pools: Pools;
  readonly #owners: ReadonlyMap<ObjectKey, AddressOwner>;
  readonly #granted = new Map<ObjectKey, IpAddress[]>();
  readonly #byIp: ReadonlyMap<IpAddress, readonly Claim[]>;

  constructor(owners: readonly AddressOwner[], records: AddressRecords, pools: Pools) {
    this.#records = records;
    this.#pools = pools;
    this.#owners = new Map(owners.map((owner) => [owner.key, owner]));
    for (const [ip, { holders }] of Object.entries(records))
      for (const key of holders.filter(({ releasedAt }) => releasedAt === undefined).map(objectKey))
        this.#granted.set(key, [...this.grantedTo(key), ip as IpAddress]);
    this.list = owners
      .flatMap((owner) =>
        addressesClaimedBy(owner)
          .filter((ip) => !this.grantedTo(owner.key).includes(ip) && this.isAdmitted(owner, ip))
          .map((ip) => ({ owner, ip, metadata: rankOf(owner) })),
      )
      .toSorted(compareByAge);
    this.#byIp = Map.groupBy(this.list, ({ ip }) => ip);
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
   * Whether a Service that is restored from a backup can have its earlier address again. Any other holder or stronger
   * claimant must claim the address too, and be able to share it.
   */
  canRestore(owner: AddressOwner, ip: IpAddress): boolean {
    const holders = this.#records[ip]?.holders.map(objectKey) ?? [];
    if (!this.isAdmitted(owner, ip)) return false;
    if (holders.includes(owner.key)) return true;
    const competitors = this.#strongerClaims({ metadata: rankOf(owner) }, ip).map((claim) => claim.owner.key);
    return [...holders, ...competitors].every((key) => {
      const other = this.#owners.get(key);
      return (
        other !== undefined && addressesClaimedBy(other).includes(ip) && !cannotShareAddress(owner, other)
      );
    });
  }

  /**
   * Finds a Service or Gateway for which this VirtualService must wait: one with a stronger claim that has no
   * VirtualService yet, and could not share the address. Without the wait, the order in which VirtualServices are
   * written would decide. An invalid Service or Gateway (the state `refused`) counts only if its status has that
   * address.
   */
  findAwaited(
    resource: VirtualServiceResource,
    ip: IpAddress,
    exists: (key: ObjectKey) => boolean,
  ): AddressOwner | undefined {
    const user = { namespace: resource.metadata.namespace, ports: resource.spec.ports };
    return this.#strongerClaims(resource, ip)
      .map(({ owner }) => owner)
      .filter(({ state, published }) => state === 'ours' || (state === 'refused' && published.includes(ip)))
      .find((owner) => !exists(owner.key) && cannotShareAddress(user, owner));
  }

  #strongerClaims(than: { readonly metadata: NamespacedMetadata }, ip: IpAddress): readonly Claim[] {
    return (this.#byIp.get(ip) ?? []).filter(
      ({ owner }) => compareByAge({ metadata: rankOf(owner) }, than) < 0,
    );
  }
}

/**
 * Returns the addresses in an owner's status (`published`), in its spec (`named`), from before a backup (`assigned`)
 * and in other load balancers' annotations (`hinted`).
 */
export function addressesClaimedBy({
  published,
  named,
  assigned,
  hinted,
}: AddressOwner): readonly IpAddress[] {
  return [...new Set([...published, ...named, ...assigned, ...(hinted?.ips ?? [])])];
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
 * which the controller happened to write the VirtualService must not matter. So it counts as being as old as its owner,
 * and as older than all others if the owner has its address already, or had it before a backup.
 */
export function rankOf({
  key,
  namespace,
  createdAt,
  named,
  published,
  assigned,
}: AddressOwner): NamespacedMetadata {
  const stays = (ip: IpAddress): boolean => named.length === 0 || named.includes(ip);
  const rank = [published, assigned].findIndex((ips) => ips.some(stays));
  const creationTimestamp = rank < 0 ? createdAt : `1970-01-01T00:00:0${rank}Z`;
  return { namespace, name: parseObjectKey(key).name, creationTimestamp };
}
