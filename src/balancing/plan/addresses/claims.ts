import { objectKey, type IpAddress } from '#base';
import { maxAddressHolders, objectRefOf, type AddressHolder, type VirtualServiceResource } from '#api';
import { formatAddressAndPort } from '#ipvs/pure';
import { ownerName, type AcceptedAddresses } from './address-records.ts';
import type { Pools } from './pools.ts';
import type { RejectionList } from '../rejections.ts';
import type { AddressRecords, DesiredStateInput, Rejection } from '../types.ts';

export interface ClaimsInput {
  /** VirtualServices with the addresses that they should get. Oldest first. */
  readonly claimants: readonly AcceptedAddresses[];
  /** For each VIP, the VirtualServices that already have it (`holders`), with their ports. */
  readonly records: AddressRecords;
  /**
   * The VIPs that were given up but must not be reassigned yet, each with the reason. Undefined outside the controller.
   */
  readonly releases: DesiredStateInput['releases'];
  readonly pools: Pools;
  readonly rejections: RejectionList;
}

/**
 * Decides which VirtualServices get an address and its ports when several request them. A VirtualService with a record
 * keeps them; otherwise the older one wins.
 *
 * An address belongs to the namespace of the first VirtualService on it. Other namespaces may use it only if that
 * VirtualService or the AddressPool shares it. A VirtualService that loses one address or port is rejected as a whole,
 * because users expect all of its ports to work.
 */
export function resolveClaims(input: ClaimsInput): readonly AcceptedAddresses[] {
  const { claimants, rejections } = input;
  const users = new AddressUsers(input);
  return claimants.filter((claimant) => {
    const conflict = users.findConflict(claimant);
    if (conflict === undefined) users.add(claimant);
    else rejections.reject({ object: objectRefOf(claimant.resource), ...conflict });
    return conflict === undefined;
  });
}

type Conflict = Pick<Rejection, 'path' | 'reason' | 'message'>;
type Ports = Pick<AddressHolder['ports'][number], 'protocol' | 'port' | 'endPort'>;

/** A VirtualService on an address, with its accepted ports there. */
interface AddressUser {
  readonly resource: VirtualServiceResource;
  readonly ports: readonly Ports[];
}

/** Tracks which VirtualServices use each address, beginning with those on record. */
class AddressUsers {
  readonly #input: ClaimsInput;
  readonly #users = new Map<IpAddress, AddressUser[]>();
  /** The recorded holders of each address that no longer request it. */
  readonly #formerHolders = new Map<IpAddress, AddressHolder[]>();

  constructor(input: ClaimsInput) {
    this.#input = input;
    const claimants = new Map(input.claimants.map((claimant) => [ownerName(claimant.resource), claimant]));
    const addresses = new Set(input.claimants.flatMap((claimant) => claimant.addresses.map(({ ip }) => ip)));
    for (const ip of addresses) {
      for (const holder of input.records[ip]?.holders ?? []) {
        const claimant = claimants.get(objectKey(holder));
        if (claimant?.addresses.some((address) => address.ip === ip) !== true)
          push(this.#formerHolders, ip, holder);
        else {
          const { resource } = claimant;
          const ports = resource.spec.ports.flatMap((port) =>
            holder.ports.filter((held) => doPortsOverlap(held, port)).map((held) => commonPorts(held, port)),
          );
          push(this.#users, ip, { resource, ports });
        }
      }
    }
  }

  add({ resource, addresses }: AcceptedAddresses): void {
    const user = { resource, ports: resource.spec.ports };
    for (const { ip } of addresses) {
      const users = this.#users.get(ip) ?? [];
      const index = users.findIndex((other) => other.resource === resource);
      this.#users.set(ip, index < 0 ? [...users, user] : users.with(index, user));
    }
  }

  findConflict({ resource, addresses }: AcceptedAddresses): Conflict | undefined {
    for (const [index, { ip }] of addresses.entries()) {
      const users = this.#users.get(ip) ?? [];
      const path =
        resource.spec.addresses === undefined ? ['spec', 'addresses'] : ['spec', 'addresses', index];
      const ownerConflict = users.some((user) => user.resource === resource)
        ? undefined
        : (this.#foreignOwnerConflict(resource, ip, users) ?? this.#tooManyUsers(ip, users));
      if (ownerConflict !== undefined) return { path, ...ownerConflict };
      const conflict = this.#portConflict(resource, ip, users);
      if (conflict !== undefined) return conflict;
    }
    return undefined;
  }

  /** Why a VirtualService may not use an address together with others, or one that another namespace has released. */
  #foreignOwnerConflict(
    { metadata: { namespace } }: VirtualServiceResource,
    ip: IpAddress,
    users: readonly AddressUser[],
  ): Omit<Conflict, 'path'> | undefined {
    const [first] = users;
    if (first === undefined) return this.#formerOwnerConflict(namespace, ip);
    const owner = first.resource.metadata.namespace;
    const sharedNamespaces = [
      ...users
        .filter(({ resource }) => resource.metadata.namespace === owner)
        .map(({ resource }) => resource.spec),
      ...this.#input.pools.list.filter(({ addresses }) => addresses.has(ip)),
    ].flatMap(({ shareAddressesWith = [] }) => shareAddressesWith);
    if (owner === namespace || sharedNamespaces.includes('*') || sharedNamespaces.includes(namespace))
      return undefined;
    return {
      reason: 'AddressTaken',
      message:
        `${ip} belongs to namespace ${owner}, where VirtualService ${first.resource.metadata.name} has it; choose another ` +
        `address, or let shareAddressesWith of that VirtualService or of the AddressPool name ${namespace}.`,
    };
  }

  /** Why an address without users is not free yet for this namespace: its release is still pending. */
  #formerOwnerConflict(namespace: string, ip: IpAddress): Omit<Conflict, 'path'> | undefined {
    const { releases } = this.#input;
    const [former, ...others] = this.#formerHolders.get(ip) ?? [];
    const why = releases?.get(ip);
    if (releases === undefined || (former === undefined && why === undefined)) return undefined;
    if (former !== undefined && [former, ...others].some((holder) => holder.namespace === namespace))
      return undefined;
    const reason = 'AddressNotFree';
    return { reason, message: why ?? `${ip} is being released by another VirtualService.` };
  }

  #tooManyUsers(ip: IpAddress, users: readonly AddressUser[]): Omit<Conflict, 'path'> | undefined {
    if (users.length < maxAddressHolders) return undefined;
    const message = `${maxAddressHolders} VirtualServices share ${ip}, and no more can; choose another address.`;
    return { reason: 'AddressFull', message };
  }

  #portConflict(
    resource: VirtualServiceResource,
    ip: IpAddress,
    users: readonly AddressUser[],
  ): Conflict | undefined {
    const others = users.filter((user) => user.resource !== resource);
    // A director without a cluster knows when it has finished with a service, so former holders block nothing. In a
    // cluster, their ports are free only when all directors have reported that.
    const former = this.#input.releases === undefined ? [] : (this.#formerHolders.get(ip) ?? []);
    if (others.length === 0 && former.length === 0) return undefined;
    for (const [index, port] of resource.spec.ports.entries()) {
      const path = ['spec', 'ports', index, 'port'];
      const competitor = others.find(({ ports }) => ports.some((other) => doPortsOverlap(port, other)));
      const claim = formatClaimedPort(ip, port);
      if (competitor !== undefined) {
        const message = `${claim} belongs to VirtualService ${ownerName(competitor.resource)}; choose another port or address.`;
        return { path, reason: 'Conflicted', message };
      }
      const formerHolder = former.find(({ ports }) => ports.some((other) => doPortsOverlap(port, other)));
      if (formerHolder === undefined) continue;
      const why = this.#input.releases?.get(ip);
      const message =
        `${claim} belonged to VirtualService ${objectKey(formerHolder)} and is not free yet.` +
        (why === undefined ? '' : ` ${why}`);
      return { path, reason: 'AddressNotFree', message };
    }
    return undefined;
  }
}

function push<Key, Value>(map: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [value]);
  else list.push(value);
}

/** Returns the intersection of two overlapping ranges. */
function commonPorts(a: Ports, b: Ports): Ports {
  return {
    protocol: a.protocol,
    port: Math.max(a.port, b.port),
    endPort: Math.min(a.endPort ?? a.port, b.endPort ?? b.port),
  };
}

/** The ports of a Service may have any protocol. */
type AnyPorts = Omit<Ports, 'protocol'> & { readonly protocol: string };

export function doPortsOverlap(a: AnyPorts, b: AnyPorts): boolean {
  return a.protocol === b.protocol && a.port <= (b.endPort ?? b.port) && b.port <= (a.endPort ?? a.port);
}

/** `TCP 192.0.2.1:80`, `UDP 192.0.2.1:5000-5010` */
function formatClaimedPort(ip: IpAddress, { protocol, port, endPort = port }: Ports): string {
  const first = `${protocol} ${formatAddressAndPort(ip, port)}`;
  return endPort === port ? first : `${first}-${endPort}`;
}
