import { requestedAddresses, type AddressRequest, type VirtualServiceResource } from '#api';
import { ipFamily, keepIfEqual, objectKey, type IpAddress, type ObjectKey } from '#base';
import {
  AddressRequestMatcher,
  compareByAge,
  doPortsOverlap,
  type WantedAddresses,
  type AddressRecords,
  type Pools,
} from '#plan';
import type { AddressOwner } from '../stores/address-owner.ts';
import type { ClusterView } from '../stores/cluster-view.ts';
import { precedenceMetadataOf, type OwnerAddressRequests } from './owner-claims.ts';

/**
 * Where an address or pool comes from that the spec of a VirtualService leaves open. `status`: the status of its
 * Service or Gateway. `backup`: the address that it had before a backup. `partner`: another service with the same
 * sharing key. `annotation`: an annotation of another load balancer.
 */
export type AddressOrigin =
  | { readonly kind: 'status' | 'backup' | 'partner'; readonly ip: IpAddress }
  | { readonly kind: 'annotation'; readonly ip?: IpAddress; readonly key: string };

export interface FirstAddresses {
  /**
   * The cluster's objects, in which each request without an address now names the address that its Service or Gateway
   * should get.
   */
  readonly view: ClusterView;
  readonly origins: ReadonlyMap<ObjectKey, readonly AddressOrigin[]>;
  /**
   * For `plan`: the addresses that pools must not give to other objects (`reserved`), those that clients know
   * (`published`), and why a VirtualService must not get an address yet (`waiting`).
   */
  readonly wantedAddresses: Omit<WantedAddresses, 'sharingMembers'>;
  /** The wall-clock time at which a VirtualService stops waiting for a restore. */
  readonly wakeAtMs: number | undefined;
}

export interface FirstAddressesInput {
  readonly view: ClusterView;
  /** The specs of the VirtualAddress objects, which record who holds each address. */
  readonly records: AddressRecords;
  readonly pools: Pools;
  /**
   * The Services and Gateways ("owners" of VirtualServices). An owner has `requestedIps` addresses in its spec, `published`
   * ones in its status, `recordedIps` ones that we recorded on it before a backup, and `foreignAddressAnnotation` ones in another load
   * balancer's annotation. An address is granted once its VirtualAddress names the owner's VirtualService.
   */
  readonly owners: OwnerAddressRequests;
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
  const chooser = new FirstAddressChooser(input);
  const virtualServices = view.virtualServices.map((stored) => {
    const withoutStatus = chooser.fillInAddresses(stored.withoutStatus);
    return withoutStatus === stored.withoutStatus ? stored : { ...stored, withoutStatus };
  });
  const wantedAddresses = {
    reserved: [...Map.groupBy(owners.all, ({ owner }) => owner)].map(([{ namespace }, list]) => ({
      namespace,
      ips: list.map(({ ip }) => ip),
    })),
    published: chooser.published,
    waiting: chooser.waiting,
  };
  return {
    view: { ...view, virtualServices },
    origins: chooser.origins,
    wantedAddresses,
    wakeAtMs: chooser.wakeAtMs,
  };
}

/** How long a restored object waits for its VirtualAddress, if it does not carry its address itself. */
const recordWaitMs = 60_000;
/** How long after the creation of a pool a restored Service waits for the pool that has its address. */
const poolWaitMs = 10_000;

/** One entry of `spec.addresses`. */
type AddressEntry = NonNullable<VirtualServiceResource['spec']['addresses']>[number];
type PoolRequest = AddressRequest & { readonly kind: 'pool' };
type Choice = { readonly entry: AddressEntry; readonly origin?: AddressOrigin };

/** Keeps a completed VirtualService the same object while it is equal, because `plan` compares it by `===`. */
const completedResources = new WeakMap<VirtualServiceResource, VirtualServiceResource>();

class FirstAddressChooser {
  readonly origins = new Map<ObjectKey, readonly AddressOrigin[]>();
  readonly published: Record<ObjectKey, readonly IpAddress[]> = {};
  readonly waiting: Record<ObjectKey, string> = {};
  wakeAtMs: number | undefined;
  readonly #input: FirstAddressesInput;
  #requestMatcher: AddressRequestMatcher | undefined;
  #virtualServiceKeys: ReadonlySet<ObjectKey> | undefined;
  #groups: ReadonlyMap<string, readonly AddressOwner[]> | undefined;

  constructor(input: FirstAddressesInput) {
    this.#input = input;
  }

  /**
   * Returns a copy of the VirtualService whose open address requests are filled in, or the same object if there is
   * nothing to fill in.
   */
  fillInAddresses(resource: VirtualServiceResource): VirtualServiceResource {
    const { owners } = this.#input;
    const key = objectKey(resource.metadata);
    const granted = owners.grantedTo(key);
    const requests = requestedAddresses(resource.spec);
    const owner = this.#ownerOf(resource);
    // An annotation with several addresses may add some beyond the requests (`#extraAddresses`).
    const hasSeveralHintedIps = (owner?.foreignAddressAnnotation?.ips.length ?? 0) > 1;
    if (granted.length >= requests.length && !hasSeveralHintedIps) return resource;
    const next = owner === undefined ? resource : this.#withChoices(resource, owner);
    if (granted.length === 0) this.#waitForOlderOwners(next);
    if (next === resource) return resource;
    const kept = keepIfEqual(completedResources.get(resource), next);
    completedResources.set(resource, kept);
    return kept;
  }

  /**
   * Returns the Service or Gateway of a VirtualService. Backup programs may restore a VirtualService without its owner
   * reference, so a Service of that name counts too if it has had addresses from us.
   */
  #ownerOf({ metadata }: VirtualServiceResource): AddressOwner | undefined {
    const owner = this.#input.owners.ownerAt(objectKey(metadata));
    const { controller } = metadata;
    const isOwned =
      controller === undefined ? owner?.recordedIps.length !== 0 : controller.kind === owner?.kind;
    return isOwned ? owner : undefined;
  }

  /**
   * Returns a copy of an owner's VirtualService with the chosen addresses in its spec. It also records where each came
   * from, and whether the VirtualService must wait for a restore.
   */
  #withChoices(resource: VirtualServiceResource, owner: AddressOwner): VirtualServiceResource {
    const { owners, records, pools } = this.#input;
    const granted = owners.grantedTo(owner.key);
    const recorded = (this.#requestMatcher ??= new AddressRequestMatcher(records, pools)).match(resource);
    const requests = requestedAddresses(resource.spec);
    const used = new Set([
      ...granted,
      ...requests.flatMap((request) => (request.kind === 'fixed' ? request.ip : [])),
    ]);
    const choices = requests.map((request, index): Choice => {
      const recordedIp = recorded.get(index);
      if (request.kind === 'fixed' || (recordedIp !== undefined && granted.includes(recordedIp)))
        return { entry: entryOf(request) };
      const choice = this.#choose(owner, request, { used, hasRecord: recordedIp !== undefined });
      if (choice.entry.ip !== undefined) used.add(choice.entry.ip);
      return choice;
    });
    const taken = choices.flatMap(({ entry }, index) => entry.ip ?? recorded.get(index) ?? []);
    choices.push(...this.#extraAddresses(owner, requests, taken));
    const origins = choices.flatMap(({ origin }) => origin ?? []);
    this.origins.set(owner.key, origins);
    if (owner.statusIps.length > 0) this.published[owner.key] = owner.statusIps;
    const lacksAddress = choices.some(({ entry }, index) => entry.ip === undefined && !recorded.has(index));
    if (lacksAddress && granted.length === 0) this.#awaitRestore(owner);
    const { addressFamilies: _replaced, ...spec } = resource.spec;
    // `plan` breaks ties between objects of the same second by uid. That is random, so it is removed.
    const { uid: _random, ...metadata } = resource.metadata;
    const isChanged = choices.some(
      ({ origin, entry }) => origin !== undefined || entry.sharedAs !== undefined,
    );
    return {
      ...resource,
      // `precedenceMetadataOf` gives the VirtualService the age of its owner, by which it competes for addresses.
      metadata: granted.length === 0 ? { ...metadata, ...precedenceMetadataOf(owner) } : resource.metadata,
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
    const fixedChoice = (origin: AddressOrigin & { readonly ip: IpAddress }): Choice => ({
      entry: { ip: origin.ip, ...(request.pool === undefined ? {} : { pool: request.pool }) },
      origin,
    });
    // All services with the same `sharedAs` key must have one address, so the first member that has a preferred address
    // decides for the group.
    if (request.sharedAs !== undefined) {
      if (this.#hasSharedAddress(owner.namespace, request)) return { entry: entryOf(request) };
      const [origin] = this.#groupOf(owner)
        .filter(({ requestedIps }) => requestedIps.length === 0)
        .flatMap(
          (member) =>
            this.#preferredAddressOf(member, (ip) => fits(ip) && this.#input.owners.isAdmitted(member, ip)) ??
            [],
        );
      if (origin !== undefined)
        return fixedChoice(
          owner.statusIps.includes(origin.ip)
            ? { kind: 'status', ip: origin.ip }
            : { kind: 'partner', ip: origin.ip },
        );
    }
    const preferred = this.#preferredAddressOf(owner, fits);
    if (preferred !== undefined) return fixedChoice(preferred);
    const { foreignPoolAnnotation } = owner;
    const pooled = { ...request, pool: foreignPoolAnnotation?.value ?? request.pool };
    const origin = foreignPoolAnnotation && ({ kind: 'annotation', key: foreignPoolAnnotation.key } as const);
    const mayShare = request.sharedAs === undefined && owner.sharingKey !== undefined && !hasRecord;
    const shared = mayShare ? this.#chooseSharedAddress(owner, (ip) => fits(ip, pooled.pool)) : {};
    if (shared.ip !== undefined) return fixedChoice({ kind: 'partner', ip: shared.ip });
    return { entry: { ...entryOf(pooled), ...shared }, ...(origin && { origin }) };
  }

  /**
   * Returns the address that an owner should get: from its status, else from before a backup, else from another load
   * balancer's annotation. A Service keeps the address in its status even if no pool admits it. A Gateway does not,
   * because its address may come from another class.
   */
  #preferredAddressOf(
    owner: AddressOwner,
    fits: (ip: IpAddress) => boolean,
  ): (AddressOrigin & { readonly ip: IpAddress }) | undefined {
    const { owners } = this.#input;
    const { kind, statusIps, recordedIps, foreignAddressAnnotation } = owner;
    const publishedIp = statusIps.find(
      (ip) => fits(ip) && (kind === 'Service' || owners.isAdmitted(owner, ip)),
    );
    if (publishedIp !== undefined) return { kind: 'status', ip: publishedIp };
    const restored = recordedIps.find((ip) => fits(ip) && owners.canRestore(owner, ip));
    if (restored !== undefined) return { kind: 'backup', ip: restored };
    const ip = foreignAddressAnnotation?.ips.find((candidate) => fits(candidate));
    return foreignAddressAnnotation && ip && { kind: 'annotation', ip, key: foreignAddressAnnotation.key };
  }

  /**
   * Returns the further addresses in a foreign annotation, because kube-vip and Cilium allow several of one family. A
   * Service that already has addresses gains no new ones.
   */
  #extraAddresses(
    owner: AddressOwner,
    requests: readonly AddressRequest[],
    taken: readonly IpAddress[],
  ): Choice[] {
    const { foreignAddressAnnotation, statusIps } = owner;
    if (
      foreignAddressAnnotation === undefined ||
      !taken.every((ip) => foreignAddressAnnotation.ips.includes(ip))
    )
      return [];
    const granted = this.#input.owners.grantedTo(owner.key);
    const currentIps = granted.length > 0 ? granted : statusIps;
    return foreignAddressAnnotation.ips
      .filter((ip) => !taken.includes(ip) && (currentIps.length === 0 || currentIps.includes(ip)))
      .filter((ip) => requests.some(({ family }) => family === ipFamily(ip)))
      .map((ip) => ({
        entry: { ip },
        origin: { kind: 'annotation', ip, key: foreignAddressAnnotation.key },
      }));
  }

  /**
   * Chooses the address of an owner with another load balancer's sharing key, which permits sharing but does not demand
   * it. The owner joins the first address of its group on which its ports are free. Members without an address get one
   * together, through a generated `sharedAs` key.
   */
  #chooseSharedAddress(
    owner: AddressOwner,
    fits: (ip: IpAddress) => boolean,
  ): Pick<AddressEntry, 'ip' | 'sharedAs'> {
    const { owners, records } = this.#input;
    // A number stands for an address that a pool has yet to choose.
    const portsByAddress = new Map<IpAddress | number, AddressOwner['ports']>();
    const withoutAddress: AddressOwner[] = [];
    for (const member of this.#groupOf(owner)) {
      const isUsable = (ip: IpAddress): boolean => fits(ip) && owners.isAdmitted(member, ip);
      const ip =
        [...owners.grantedTo(member.key), ...member.requestedIps].find(isUsable) ??
        this.#preferredAddressOf(member, isUsable)?.ip;
      if (ip === undefined) withoutAddress.push(member);
      else {
        const held = portsByAddress.get(ip) ?? records[ip]?.holders.flatMap(({ ports }) => ports) ?? [];
        portsByAddress.set(ip, [...held, ...member.ports]);
      }
    }
    for (const member of withoutAddress) {
      const isFree = (held: AddressOwner['ports']): boolean =>
        !held.some((heldPort) => member.ports.some((port) => doPortsOverlap(heldPort, port)));
      const [address, held] = [...portsByAddress].find(([, ports]) => isFree(ports)) ?? [
        portsByAddress.size,
        [],
      ];
      // The space keeps this key apart from those that users can write.
      if (member === owner)
        return typeof address === 'number' ? { sharedAs: `${owner.sharingKey} ${address}` } : { ip: address };
      portsByAddress.set(address, [...held, ...member.ports]);
    }
    return {};
  }

  /**
   * The owners with the same namespace and sharing key, in the order in which they get addresses (`precedenceMetadataOf`). Those that
   * another program serves (`foreign`) are left out.
   */
  #groupOf(owner: AddressOwner): readonly AddressOwner[] {
    const nameOf = ({ namespace, sharingKey }: AddressOwner): string => `${namespace} ${sharingKey}`;
    this.#groups ??= Map.groupBy(
      this.#input.view.addressOwners
        .filter(({ sharingKey, state }) => sharingKey !== undefined && state !== 'foreign')
        .toSorted((a, b) =>
          compareByAge({ metadata: precedenceMetadataOf(a) }, { metadata: precedenceMetadataOf(b) }),
        ),
      nameOf,
    );
    return this.#groups.get(nameOf(owner)) ?? [];
  }

  /** Whether a VirtualService with the sharing key of this request already has an address for it. */
  #hasSharedAddress(namespace: string, { sharedAs, family, pool }: PoolRequest): boolean {
    const { view, owners } = this.#input;
    return view.virtualServices.some(
      ({ entry, withoutStatus: { metadata, spec } }) =>
        metadata.namespace === namespace &&
        spec.addresses?.some((other) => other.sharedAs === sharedAs && other.pool === pool) === true &&
        owners.grantedTo(entry.key).some((ip) => ipFamily(ip) === family),
    );
  }

  /**
   * Makes a VirtualService wait if an older Service or Gateway wants one of its addresses, and has no VirtualService
   * yet.
   */
  #waitForOlderOwners(resource: VirtualServiceResource): void {
    const { view, owners } = this.#input;
    const exists = (key: ObjectKey): boolean =>
      (this.#virtualServiceKeys ??= new Set(view.virtualServices.map(({ entry }) => entry.key))).has(key);
    for (const { ip } of resource.spec.addresses ?? []) {
      const competitor = ip && owners.findOwnerToAwait(resource, ip, exists);
      if (competitor === undefined) continue;
      this.waiting[objectKey(resource.metadata)] =
        `${ip} is reserved for ${competitor.kind} ${objectKey(competitor)}, which claimed it first; choose another address.`;
    }
  }

  /**
   * Makes an owner that was restored from a backup wait for its VirtualAddress or AddressPool, which may be restored
   * later.
   */
  #awaitRestore({ key, isRestoredFromBackup, createdAt, recordedIps, namespace }: AddressOwner): void {
    const { view, pools, nowMs } = this.#input;
    const lacksPool = recordedIps.some((ip) => pools.findAdmittingPool(ip, namespace) === undefined);
    const waits = [
      ...(isRestoredFromBackup && recordedIps.length === 0 ? [[createdAt, recordWaitMs] as const] : []),
      ...(lacksPool
        ? view.addressPools.map(
            ({ withoutStatus }) => [withoutStatus.metadata.creationTimestamp ?? '', poolWaitMs] as const,
          )
        : []),
    ];
    const untilMs = Math.max(...waits.map(([since, dueMs]) => Date.parse(since) + dueMs));
    if (!(nowMs < untilMs)) return;
    this.wakeAtMs = Math.min(this.wakeAtMs ?? untilMs, untilMs);
    this.waiting[key] =
      'It was restored from a backup, and waits up to a minute for the VirtualAddress and AddressPool of its address.';
  }
}

function entryOf(request: AddressRequest): AddressEntry {
  const pool = request.pool === undefined ? {} : { pool: request.pool };
  if (request.kind === 'fixed') return { ip: request.ip, ...pool };
  const { family, sharedAs } = request;
  return { family, ...pool, ...(sharedAs === undefined ? {} : { sharedAs }) };
}
