import { requestedAddresses, requestedNetworks } from '#api';
import { parseObjectKey, type IpAddress, type ObjectKey } from '#base';
import { maxServerEntries, maxServices } from '#plan';
import type { Assignment } from '../addresses/assignment.ts';
import { addressesRequestedBy } from '../addresses/owner-claims.ts';
import type { ServiceObjects } from '../stores/cluster-view.ts';

/** Upper bounds of the numbers of IPVS services and real server entries that a VirtualService needs. */
export interface TableSize {
  readonly services: number;
  readonly entries: number;
}

/**
 * What a VirtualService had at its last decision, which is a run of the controller's `decide`. It is kept after the
 * objects are deleted, so that the next decision knows what they affected.
 */
export interface Footprint extends TableSize {
  /** The addresses that are recorded for it. */
  readonly addresses: readonly IpAddress[];
  readonly realServers: readonly ObjectKey[];
  readonly hasSharingKey: boolean;
}

/** The footprints of all VirtualServices, by key and by namespace. */
export class Footprints {
  readonly #namespaces = new Map<string, Map<ObjectKey, Footprint>>();
  #total: TableSize = zeroSize;

  get(key: ObjectKey): Footprint | undefined {
    return this.#namespaces.get(namespaceOf(key))?.get(key);
  }

  keysIn(namespace: string): Iterable<ObjectKey> {
    return this.#namespaces.get(namespace)?.keys() ?? [];
  }

  set(key: ObjectKey, footprint: Footprint | undefined): void {
    this.#total = adjustTotal(this.#total, this.get(key), footprint);
    const namespace = namespaceOf(key);
    const inNamespace = this.#namespaces.get(namespace) ?? new Map<ObjectKey, Footprint>();
    if (footprint === undefined) inNamespace.delete(key);
    else inNamespace.set(key, footprint);
    if (inNamespace.size === 0) this.#namespaces.delete(namespace);
    else this.#namespaces.set(namespace, inNamespace);
  }

  /**
   * Whether the cluster may exceed a director's limits on IPVS services or entries, before or after these services get
   * new sizes. `plan` then divides the limits among all services, so all must be decided again, and not only the
   * changed ones.
   */
  mayExceedLimits(sizes: Iterable<readonly [ObjectKey, TableSize]>): boolean {
    let next = this.#total;
    for (const [key, size] of sizes) next = adjustTotal(next, this.get(key), size);
    return [this.#total, next].some(
      ({ services, entries }) => services > maxServices.perTenant || entries > maxServerEntries,
    );
  }
}

const zeroSize: TableSize = { services: 0, entries: 0 };

function adjustTotal(total: TableSize, before = zeroSize, after = zeroSize): TableSize {
  return {
    services: total.services - before.services + after.services,
    entries: total.entries - before.entries + after.entries,
  };
}

export function namespaceOf(key: ObjectKey): string {
  return parseObjectKey(key).namespace ?? '';
}

/**
 * Estimates how large a VirtualService is in IPVS. Its Service or Gateway (`owner`) may ask for further addresses in
 * another load balancer's annotation (`foreignAddressAnnotation`).
 * @param assignment the present addresses and ports, which stay in force if the spec is rejected
 */
export function tableSizeOf(
  { virtualService, realServers, slices, owner }: ServiceObjects,
  assignment: Assignment | undefined,
): TableSize {
  if (virtualService === undefined) return zeroSize;
  const { spec } = virtualService.withoutStatus;
  const requested =
    requestedAddresses(spec).length +
    requestedNetworks(spec).length +
    (owner?.foreignAddressAnnotation?.ips.length ?? 0);
  const services = Math.max(
    requested * spec.ports.length,
    assignment === undefined ? 0 : assignment.addresses.length * assignment.ports.length,
  );
  let servers = 0;
  for (const { withoutStatus } of realServers) servers += withoutStatus.spec.addresses?.length ?? 1;
  for (const { object } of slices) servers += object.spec.endpoints.length;
  return { services, entries: services * servers };
}

/**
 * Whether the service may share an address with others of its namespace, by a key in its spec or in an annotation of
 * its Service or Gateway.
 */
export function hasSharingKey({ virtualService, owner }: ServiceObjects): boolean {
  const { addresses = [] } = virtualService?.withoutStatus.spec ?? {};
  return owner?.sharingKey !== undefined || addresses.some(({ sharedAs }) => sharedAs !== undefined);
}

/** The addresses that the spec, the Service or the Gateway asks for. */
export function wantedAddresses({ virtualService, owner }: ServiceObjects): readonly IpAddress[] {
  const { addresses = [] } = virtualService?.withoutStatus.spec ?? {};
  return [
    ...addresses.flatMap(({ ip }) => ip ?? []),
    ...(owner === undefined ? [] : addressesRequestedBy(owner)),
  ];
}

/**
 * Returns the addresses of a service's real servers. They decide which other services must be decided together with
 * this one, because a real server must not have a VIP, and no pool assigns a real server's address.
 */
export function serverAddresses({
  virtualService,
  realServers,
  slices,
}: ServiceObjects): readonly IpAddress[] {
  const addresses = realServers.flatMap(({ withoutStatus }) => withoutStatus.spec.addresses ?? []);
  addresses.push(...(virtualService?.withoutStatus.spec.sorryServer?.addresses ?? []));
  for (const { object } of slices) for (const { address } of object.spec.endpoints) addresses.push(address);
  return addresses;
}
