import { requestedAddresses, type AddressRequest, type VirtualServiceResource } from '#api';
import { ipFamily, keepIfEqual, objectKey, type IpAddress, type ObjectKey } from '#base';
import {
  AddressRequestMatcher,
  compareByAge,
  doPortsOverlap,
  type AddressClaims,
  type AddressRecords,
  type Pools,
} from '#plan';
import type { AddressOwner } from '../stores/address-owner.ts';
import type { ClusterView } from '../stores/cluster-view.ts';
import { rankOf, type OwnerClaims } from './owner-claims.ts';

/** Where an address or pool comes from that the spec of a VirtualService leaves open. */
export type Origin =
  | { readonly kind: 'status' | 'backup' | 'partner'; readonly ip: IpAddress }
  | { readonly kind: 'annotation'; readonly ip?: IpAddress; readonly key: string };

export interface FirstAddresses {
  /** The view, in which requests that have no address yet name the one that their owner should get. */
  readonly view: ClusterView;
  readonly origins: ReadonlyMap<ObjectKey, readonly Origin[]>;
  readonly claims: Omit<AddressClaims, 'members'>;
  /** The wall-clock time at which a VirtualService stops waiting for a restore. */
  readonly wakeAtMs: number | undefined;
}

export interface FirstAddressesInput {
  readonly view: ClusterView;
  readonly records: AddressRecords;
  readonly pools: Pools;
  readonly owners: OwnerClaims;
  readonly nowMs: number;
}

/**
 * Chooses the first addresses of Services and Gateways that name none. The first of these that exists counts:
 *
 *   its status ─► its address before a backup ─► another load balancer's annotation ─► its sharing key ─► a pool
 *
 * The choice is not written to the VirtualService. Once an address is recorded, it satisfies the stored request, so
 * nothing here can move it.
 */
export function chooseFirstAddresses(input: FirstAddressesInput): FirstAddresses {
  const { view, owners } = input;
  const chooser = new Chooser(input);
  const virtualServices = view.virtualServices.map((stored) => {
    const specOnly = chooser.complete(stored.specOnly);
    return specOnly === stored.specOnly ? stored : { ...stored, specOnly };
  });
  const claims = {
    reserved: [...Map.groupBy(owners.list, ({ owner }) => owner)].map(([{ namespace }, list]) => ({
      namespace,
      ips: list.map(({ ip }) => ip),
    })),
    published: chooser.published,
    waiting: chooser.waiting,
  };
  return { view: { ...view, virtualServices }, origins: chooser.origins, claims, wakeAtMs: chooser.wakeAtMs };
}

/** How long a restored object waits for its VirtualAddress, if it does not carry its address itself. */
const recordsDueMs = 60_000;
/** How long after the creation of a pool a restored Service waits for the pool that has its address. */
const poolsDueMs = 10_000;

type Entry = NonNullable<VirtualServiceResource['spec']['addresses']>[number];
type PoolRequest = AddressRequest & { readonly kind: 'pool' };
type Choice = { readonly entry: Entry; readonly origin?: Origin };

/** Keeps a completed VirtualService the same object while it is equal, because `plan` compares it by `===`. */
const completed = new WeakMap<VirtualServiceResource, VirtualServiceResource>();

class Chooser {
  readonly origins = new Map<ObjectKey, readonly Origin[]>();
  readonly published: Record<ObjectKey, readonly IpAddress[]> = {};
  readonly waiting: Record<ObjectKey, string> = {};
  wakeAtMs: number | undefined;
  readonly #input: FirstAddressesInput;
  #wishes: AddressRequestMatcher | undefined;
  #keys: ReadonlySet<ObjectKey> | undefined;
  #groups: ReadonlyMap<string, readonly AddressOwner[]> | undefined;

  constructor(input: FirstAddressesInput) {
    this.#input = input;
  }

  complete(resource: VirtualServiceResource): VirtualServiceResource {
    const { owners } = this.#input;
    const key = objectKey(resource.metadata);
    const granted = owners.grantedTo(key);
    const requests = requestedAddresses(resource.spec);
    const owner = this.#ownerOf(resource);
    const hasExtras = (owner?.hinted?.ips.length ?? 0) > 1;
    if (granted.length >= requests.length && !hasExtras) return resource;
    const next = owner === undefined ? resource : this.#withChoices(resource, owner);
    if (granted.length === 0) this.#awaitRivals(next);
    if (next === resource) return resource;
    const kept = keepIfEqual(completed.get(resource), next);
    completed.set(resource, kept);
    return kept;
  }

  /** A restored Service adopts the VirtualService that a backup program has restored without its owner. */
  #ownerOf({ metadata }: VirtualServiceResource): AddressOwner | undefined {
    const owner = this.#input.owners.ownerAt(objectKey(metadata));
    const { controller } = metadata;
    const isOwned = controller === undefined ? owner?.assigned.length !== 0 : controller.kind === owner?.kind;
    return isOwned ? owner : undefined;
  }

  #withChoices(resource: VirtualServiceResource, owner: AddressOwner): VirtualServiceResource {
    const { owners, records, pools } = this.#input;
    const granted = owners.grantedTo(owner.key);
    const recorded = (this.#wishes ??= new AddressRequestMatcher(records, pools)).match(resource);
    const requests = requestedAddresses(resource.spec);
    const used = new Set([...granted, ...requests.flatMap((one) => (one.kind === 'fixed' ? one.ip : []))]);
    const choices = requests.map((request, index): Choice => {
      const own = recorded.get(index);
      if (request.kind === 'fixed' || (own !== undefined && granted.includes(own)))
        return { entry: entryOf(request) };
      const choice = this.#choose(owner, request, { used, hasRecord: own !== undefined });
      if (choice.entry.ip !== undefined) used.add(choice.entry.ip);
      return choice;
    });
    const taken = choices.flatMap(({ entry }, index) => entry.ip ?? recorded.get(index) ?? []);
    choices.push(...this.#extras(owner, requests, taken));
    const origins = choices.flatMap(({ origin }) => origin ?? []);
    this.origins.set(owner.key, origins);
    if (owner.published.length > 0) this.published[owner.key] = owner.published;
    const isOpen = choices.some(({ entry }, index) => entry.ip === undefined && !recorded.has(index));
    if (isOpen && granted.length === 0) this.#awaitRestore(owner);
    const { addressFamilies: _replaced, ...spec } = resource.spec;
    // The uid is random, and would decide between owners of the same second.
    const { uid: _random, ...metadata } = resource.metadata;
    const isChanged = choices.some(
      ({ origin, entry }) => origin !== undefined || entry.sharedAs !== undefined,
    );
    return {
      ...resource,
      metadata: granted.length === 0 ? { ...metadata, ...rankOf(owner) } : resource.metadata,
      spec: isChanged ? { ...spec, addresses: choices.map(({ entry }) => entry) } : resource.spec,
    };
  }

  /** @param hasRecord whether an address is still kept for this name, after a deletion or a restore */
  #choose(
    owner: AddressOwner,
    request: PoolRequest,
    { used, hasRecord }: { readonly used: ReadonlySet<IpAddress>; readonly hasRecord: boolean },
  ): Choice {
    // A pool that does not exist yet may turn out to have the address.
    const fits = (ip: IpAddress, pool = request.pool): boolean =>
      ipFamily(ip) === request.family &&
      !used.has(ip) &&
      (pool === undefined || this.#input.pools.get(pool)?.addresses.has(ip) !== false);
    const fix = (origin: Origin & { readonly ip: IpAddress }): Choice => ({
      entry: { ip: origin.ip, ...(request.pool === undefined ? {} : { pool: request.pool }) },
      origin,
    });
    // With our own key, all members must have one address, so the group decides.
    if (request.sharedAs !== undefined) {
      if (this.#hasAddress(owner.namespace, request)) return { entry: entryOf(request) };
      const [origin] = this.#groupOf(owner)
        .filter(({ named }) => named.length === 0)
        .flatMap(
          (member) =>
            this.#wishOf(member, (ip) => fits(ip) && this.#input.owners.isAdmitted(member, ip)) ?? [],
        );
      if (origin !== undefined)
        return fix(
          owner.published.includes(origin.ip)
            ? { kind: 'status', ip: origin.ip }
            : { kind: 'partner', ip: origin.ip },
        );
    }
    const wish = this.#wishOf(owner, fits);
    if (wish !== undefined) return fix(wish);
    const { hintedPool } = owner;
    const pooled = { ...request, pool: hintedPool?.value ?? request.pool };
    const origin = hintedPool && ({ kind: 'annotation', key: hintedPool.key } as const);
    const mayShare = request.sharedAs === undefined && owner.sharingKey !== undefined && !hasRecord;
    const shared = mayShare ? this.#share(owner, (ip) => fits(ip, pooled.pool)) : {};
    if (shared.ip !== undefined) return fix({ kind: 'partner', ip: shared.ip });
    return { entry: { ...entryOf(pooled), ...shared }, ...(origin && { origin }) };
  }

  /** A Service stays with an address that no pool admits. A Gateway that comes from another class cannot expect that. */
  #wishOf(
    owner: AddressOwner,
    fits: (ip: IpAddress) => boolean,
  ): (Origin & { readonly ip: IpAddress }) | undefined {
    const { owners } = this.#input;
    const { kind, published, assigned, hinted } = owner;
    const known = published.find((ip) => fits(ip) && (kind === 'Service' || owners.isAdmitted(owner, ip)));
    if (known !== undefined) return { kind: 'status', ip: known };
    const restored = assigned.find((ip) => fits(ip) && owners.canRestore(owner, ip));
    if (restored !== undefined) return { kind: 'backup', ip: restored };
    const ip = hinted?.ips.find((one) => fits(one));
    return hinted && ip && { kind: 'annotation', ip, key: hinted.key };
  }

  /** kube-vip and Cilium allow several addresses of a family. A Service that has other addresses gains none. */
  #extras(owner: AddressOwner, requests: readonly AddressRequest[], taken: readonly IpAddress[]): Choice[] {
    const { hinted, published } = owner;
    if (hinted === undefined || !taken.every((ip) => hinted.ips.includes(ip))) return [];
    const granted = this.#input.owners.grantedTo(owner.key);
    const had = granted.length > 0 ? granted : published;
    return hinted.ips
      .filter((ip) => !taken.includes(ip) && (had.length === 0 || had.includes(ip)))
      .filter((ip) => requests.some(({ family }) => family === ipFamily(ip)))
      .map((ip) => ({ entry: { ip }, origin: { kind: 'annotation', ip, key: hinted.key } }));
  }

  /**
   * Another load balancer's key permits sharing but does not demand it. The owner joins the first address of its group
   * on which its ports are free. Members without an address get one together, through a key of ours.
   */
  #share(owner: AddressOwner, fits: (ip: IpAddress) => boolean): Pick<Entry, 'ip' | 'sharedAs'> {
    const { owners, records } = this.#input;
    const places = new Map<IpAddress | number, AddressOwner['ports']>();
    const open: AddressOwner[] = [];
    for (const member of this.#groupOf(owner)) {
      const isUsable = (ip: IpAddress): boolean => fits(ip) && owners.isAdmitted(member, ip);
      const ip =
        [...owners.grantedTo(member.key), ...member.named].find(isUsable) ??
        this.#wishOf(member, isUsable)?.ip;
      if (ip === undefined) open.push(member);
      else {
        const held = places.get(ip) ?? records[ip]?.holders.flatMap(({ ports }) => ports) ?? [];
        places.set(ip, [...held, ...member.ports]);
      }
    }
    for (const member of open) {
      const isFree = (held: AddressOwner['ports']): boolean =>
        !held.some((one) => member.ports.some((port) => doPortsOverlap(one, port)));
      const [place, held] = [...places].find(([, ports]) => isFree(ports)) ?? [places.size, []];
      // The space keeps this key apart from those that users can write.
      if (member === owner)
        return typeof place === 'number' ? { sharedAs: `${owner.sharingKey} ${place}` } : { ip: place };
      places.set(place, [...held, ...member.ports]);
    }
    return {};
  }

  /** The owners with the same namespace and sharing key, the strongest first. */
  #groupOf(owner: AddressOwner): readonly AddressOwner[] {
    const nameOf = ({ namespace, sharingKey }: AddressOwner): string => `${namespace} ${sharingKey}`;
    this.#groups ??= Map.groupBy(
      this.#input.view.addressOwners
        .filter(({ sharingKey, state }) => sharingKey !== undefined && state !== 'foreign')
        .toSorted((a, b) => compareByAge({ metadata: rankOf(a) }, { metadata: rankOf(b) })),
      nameOf,
    );
    return this.#groups.get(nameOf(owner)) ?? [];
  }

  /** Whether a VirtualService with the key of this request has an address for it. */
  #hasAddress(namespace: string, { sharedAs, family, pool }: PoolRequest): boolean {
    const { view, owners } = this.#input;
    return view.virtualServices.some(
      ({ entry, specOnly: { metadata, spec } }) =>
        metadata.namespace === namespace &&
        spec.addresses?.some((other) => other.sharedAs === sharedAs && other.pool === pool) === true &&
        owners.grantedTo(entry.key).some((ip) => ipFamily(ip) === family),
    );
  }

  #awaitRivals(resource: VirtualServiceResource): void {
    const { view, owners } = this.#input;
    const exists = (key: ObjectKey): boolean =>
      (this.#keys ??= new Set(view.virtualServices.map(({ entry }) => entry.key))).has(key);
    for (const { ip } of resource.spec.addresses ?? []) {
      const rival = ip && owners.findAwaited(resource, ip, exists);
      if (rival === undefined) continue;
      this.waiting[objectKey(resource.metadata)] =
        `${ip} is reserved for ${rival.kind} ${objectKey(rival)}, which claimed it first; choose another address.`;
    }
  }

  #awaitRestore({ key, isRestored, createdAt, assigned, namespace }: AddressOwner): void {
    const { view, pools, nowMs } = this.#input;
    const lacksPool = assigned.some((ip) => pools.holding(ip, namespace) === undefined);
    const starts = [
      ...(isRestored && assigned.length === 0 ? [[createdAt, recordsDueMs] as const] : []),
      ...(lacksPool
        ? view.addressPools.map(
            ({ specOnly }) => [specOnly.metadata.creationTimestamp ?? '', poolsDueMs] as const,
          )
        : []),
    ];
    const untilMs = Math.max(...starts.map(([since, dueMs]) => Date.parse(since) + dueMs));
    if (!(nowMs < untilMs)) return;
    this.wakeAtMs = Math.min(this.wakeAtMs ?? untilMs, untilMs);
    this.waiting[key] =
      'It was restored from a backup, and waits up to a minute for the VirtualAddress and AddressPool of its address.';
  }
}

function entryOf(request: AddressRequest): Entry {
  const pool = request.pool === undefined ? {} : { pool: request.pool };
  if (request.kind === 'fixed') return { ip: request.ip, ...pool };
  const { family, sharedAs } = request;
  return { family, ...pool, ...(sharedAs === undefined ? {} : { sharedAs }) };
}
