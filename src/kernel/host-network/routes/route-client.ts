import { release } from 'node:os';
import { ipBits, isLvsError, type IpAddress, type IpFamily, type LvsError } from '#base';
import {
  NETLINK_ROUTE,
  NetlinkConnection,
  NetlinkMonitor,
  errno,
  type Libc,
  type MessageReader,
  type NetlinkDebug,
} from '#netlink';
import {
  addDummyLinkRequest,
  addVipRequest,
  decodeAddress,
  decodeLink,
  deleteLinkRequest,
  deleteVipRequest,
  listAddressesRequest,
  setVipLifetimeRequest,
  listLinksRequest,
  setLinkUpRequest,
  type IndexedAddress,
  type RouteRequest,
} from './rtnetlink-codec.ts';
import {
  decodeNeighbour,
  decodeRoute,
  decodeUnresolvedNeighbour,
  deleteNeighbourRequest,
  findRouteRequest,
  listNeighboursRequest,
  listRoutesRequest,
  probeNeighbourRequest,
  resolveNeighbourRequest,
  type Neighbour,
} from './neighbour-codec.ts';
import { RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR, RTNLGRP_LINK } from './rtnetlink-uapi.ts';
import { AddressCache } from './address-cache.ts';
import { rtnetlinkNames } from './debug-names.ts';
import { makeNodePaths, readNodePaths, removeNodePaths } from './node-paths.ts';
import { keepRingRoutes } from './ring-routes.ts';
import { keepLocalRoutes } from './local-routes.ts';
import { keepVrrpRelayRoutes } from './vrrp-relay-routes.ts';
import { RoutingGuard } from './routing-guard.ts';
import { ensureTunnelEnds, removeTunnelEnds, type TunnelHost } from './tunnel-ends.ts';
import {
  isAnnouncingDevice,
  isOwnAddress,
  routedVipDevice,
  vipAddressProtocol,
  withdrawnVipLoopback,
  type NodePaths,
  type ObservedAddress,
  type ObservedLink,
  type ObservedRoutes,
  type VrrpRelayRoute,
  type RingRoute,
  type SysctlProfile,
  type VipBinding,
  type VipOutcome,
} from '../types.ts';
import { missingLinkError } from './uplinks.ts';

type ReadSysctls = TunnelHost['readSysctls'];

export interface RouteClientOptions {
  readonly libc: Libc;
  readonly debug?: NetlinkDebug;
}

/**
 * Reads and changes the links, addresses, neighbours and routes of one network namespace. It is synchronous. It adds
 * and removes only our own addresses, except that `removeAddresses` removes any that it is given.
 */
export class RouteClient {
  /** Restores our routes, policy rules and neighbour entries after another program has deleted them. */
  readonly guard: RoutingGuard;
  readonly #connection: NetlinkConnection;
  readonly #monitor: NetlinkMonitor;
  readonly #ipv4 = new AddressCache();
  #hasEvents = false;
  #recentAddresses: readonly ObservedAddress[] | undefined;

  private constructor(connection: NetlinkConnection, monitor: NetlinkMonitor, libc: Libc) {
    this.guard = new RoutingGuard(libc, connection);
    this.#connection = connection;
    this.#monitor = monitor;
  }

  /** @throws LvsError LVS_NETLINK_SOCKET */
  static open(options: RouteClientOptions): RouteClient {
    const debug = options.debug === undefined ? {} : { debug: { ...options.debug, names: rtnetlinkNames } };
    const socket = { libc: options.libc, ...debug, protocol: NETLINK_ROUTE };
    const connection = NetlinkConnection.open(socket);
    try {
      const groups = [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR];
      return new RouteClient(connection, NetlinkMonitor.open({ ...socket, groups }), options.libc);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Idempotent. */
  close(): void {
    this.#connection.close();
    this.#monitor.close();
    this.guard.close();
  }

  listLinks(): ObservedLink[] {
    return this.#connection.dump(listLinksRequest, decodeLink);
  }

  /** Lists every IPv4 and IPv6 address of every link, ours and foreign. */
  listAddresses(links: readonly ObservedLink[] = this.listLinks()): ObservedAddress[] {
    const names = new Map(links.map((link) => [link.index, link.name]));
    this.#readEvents();
    const indexed = [...this.#ipv4.list(() => this.#dumpAddresses('IPv4')), ...this.#dumpAddresses('IPv6')];
    const hasMarks = keepsAddressProtocol(indexed);
    return indexed.flatMap(
      ({ ip, prefixLength, family, isTentative, linkIndex, hasVipFlags, protocol: mark }) => {
        const device = names.get(linkIndex);
        // The link appeared between the two dumps. The monitor has reported it, so the next read sees both.
        if (device === undefined) return [];
        // On `lvs0`, an address with the flags of our VIPs counts as ours even without our IFA_PROTO mark. ip(8) sets
        // no IFA_PROTO when keepalived adds an address again, and clears it when it changes the lifetime of an IPv6
        // address.
        const protocol = hasVipFlags && device === routedVipDevice ? vipAddressProtocol : mark;
        return { ip, prefixLength, family, protocol: hasMarks ? protocol : undefined, isTentative, device };
      },
    );
  }

  /**
   * If the kernel lacks the requested family, it replies with the addresses of all other families, so the reply is
   * filtered.
   */
  #dumpAddresses(family: IpFamily): readonly IndexedAddress[] {
    return this.#connection
      .dump(listAddressesRequest(family), decodeAddress)
      .filter((address) => address.family === family);
  }

  /**
   * Like `listAddresses`, but calls in one synchronous run share a dump unless something changes. VRRP failover calls
   * it several times in a row, and a dump of thousands of IPv6 VIPs takes tens of milliseconds.
   */
  observeAddresses(): ObservedAddress[] {
    this.#readEvents();
    queueMicrotask(() => (this.#recentAddresses = undefined));
    return [...(this.#recentAddresses ??= this.listAddresses())];
  }

  /** True when links or addresses may have changed since the last call. Own changes count too. */
  pollChanged(): boolean {
    this.#readEvents();
    const hasEvents = this.#hasEvents;
    this.#hasEvents = false;
    return hasEvents;
  }

  #readEvents(): void {
    const note = (event?: MessageReader): void => {
      if (event === undefined) this.#ipv4.forget();
      else this.#ipv4.applyEvent(event);
      this.#hasEvents = true;
      this.#recentAddresses = undefined;
    };
    if (!this.#monitor.drainEvents(note)) note();
  }

  /** Adds each VIP as a host address, and creates `lvs0` if needed. A VIP that is already bound counts as success. */
  bindVips(bindings: readonly VipBinding[]): VipOutcome[] {
    if (bindings.length === 0) return [];
    // The event of a new IPv6 address comes only after the acknowledgement.
    this.#recentAddresses = undefined;
    let linkList = this.listLinks();
    let routedDeviceError: LvsError | undefined;
    if (bindings.some((binding) => binding.device === routedVipDevice)) {
      routedDeviceError = this.#ensureRoutedDevice(linkList);
      linkList = this.listLinks();
    }
    const links = new Map(linkList.map((link) => [link.name, link]));
    const existing = this.#findAddresses(bindings, linkList);
    this.#removeFromOtherDevice(bindings, links, existing);
    const outcomes = this.#changeVips(bindings, links, (binding, link) => {
      const address = existing.get(bindingKey(binding));
      if (address === undefined) return { request: addVipRequest(binding.vip, link) };
      return { isForeign: !isOwnAddress(address, true) };
    });
    if (routedDeviceError === undefined) return outcomes;
    // Report why `lvs0` could not be created, which helps more than reporting that it is missing.
    return outcomes.map((outcome) =>
      outcome.binding.device === routedVipDevice && outcome.error !== undefined
        ? { ...outcome, error: routedDeviceError }
        : outcome,
    );
  }

  /**
   * Removes each VIP, unless another program added the address. Kernels before Linux 5.18 do not keep IFA_PROTO, so
   * there the caller decides which VIPs are ours. A missing VIP or link counts as success.
   */
  releaseVips(bindings: readonly VipBinding[]): VipOutcome[] {
    if (bindings.length === 0) return [];
    const links = new Map(this.listLinks().map((link) => [link.name, link]));
    const existing = this.#findAddresses(bindings, [...links.values()]);
    const outcomes = this.#changeVips(bindings, links, (binding, link) => {
      const address = existing.get(bindingKey(binding));
      if (address === undefined) return { isForeign: false };
      return isOwnAddress(address, true)
        ? { request: deleteVipRequest(binding.vip, link) }
        : { isForeign: true };
    });
    return outcomes.map((outcome) =>
      links.has(outcome.binding.device) ? outcome : unchanged(outcome.binding, false),
    );
  }

  #findAddresses(
    bindings: readonly VipBinding[],
    links: readonly ObservedLink[],
  ): ReadonlyMap<string, ObservedAddress> {
    const vips = new Set(bindings.map(({ vip }) => vip));
    const found = this.listAddresses(links).filter(({ ip }) => vips.has(ip));
    return new Map(found.map((address) => [addressKey(address), address]));
  }

  removeAddresses(addresses: readonly ObservedAddress[]): void {
    const links = new Map(this.listLinks().map((link) => [link.name, link]));
    const errors = this.#connection.batch(
      addresses.flatMap(({ ip, device, prefixLength }) => {
        const link = links.get(device);
        return link === undefined ? [] : [deleteVipRequest(ip, link, prefixLength)];
      }),
    );
    const error = errors.find((result) => result !== undefined && result.errno !== errno.EADDRNOTAVAIL);
    if (error !== undefined) throw error;
  }

  /** Sets the lifetime of these addresses; undefined means forever. An address that is not bound would be added. */
  setVipLifetime(bindings: readonly VipBinding[], seconds: number | undefined): void {
    if (bindings.length === 0) return;
    this.#recentAddresses = undefined;
    const links = new Map(this.listLinks().map((link) => [link.name, link]));
    this.#connection.batch(
      bindings.flatMap(({ vip, device }) => {
        const link = links.get(device);
        return link === undefined ? [] : [setVipLifetimeRequest(vip, link, seconds)];
      }),
    );
  }

  /** Makes the kernel resolve these addresses again, by ARP or neighbour solicitation. Does not wait for replies. */
  resolveNeighbours(bindings: readonly VipBinding[]): void {
    const vipLinks = this.#withLinks(bindings);
    // Delete old entries, so that only a fresh reply counts. If a request fails, there is no reply, and the VIP is
    // bound as if it were free.
    this.#connection.batch(vipLinks.map(({ vip, link }) => deleteNeighbourRequest(vip, link)));
    this.#connection.batch(vipLinks.map(({ vip, link }) => resolveNeighbourRequest(vip, link)));
  }

  deleteNeighbours(bindings: readonly VipBinding[]): void {
    this.#connection.batch(
      this.#withLinks(bindings).map(({ vip, link }) => deleteNeighbourRequest(vip, link)),
    );
  }

  #withLinks(
    bindings: readonly VipBinding[],
  ): readonly { readonly vip: IpAddress; readonly link: ObservedLink }[] {
    const links = new Map(this.listLinks().map((link) => [link.name, link]));
    return bindings.flatMap(({ vip, device }) => {
      const link = links.get(device);
      return link === undefined ? [] : [{ vip, link }];
    });
  }

  /** Makes the kernel probe whether known neighbours are still reachable. Packets are still sent to them meanwhile. */
  probeNeighbours(bindings: readonly VipBinding[]): void {
    const links = new Map(this.listLinks().map((link) => [link.name, link]));
    this.#connection.batch(
      bindings.flatMap(({ vip, device }) => {
        const link = links.get(device);
        return link === undefined
          ? []
          : [resolveNeighbourRequest(vip, link), probeNeighbourRequest(vip, link)];
      }),
    );
  }

  /** Returns the hardware addresses of the hosts that have replied for these addresses on their devices. */
  listNeighbours(bindings: readonly VipBinding[]): ReadonlyMap<VipBinding, string> {
    if (bindings.length === 0) return new Map();
    const names = new Map(this.listLinks().map((link) => [link.index, link.name]));
    const hardwareAddresses = new Map(
      this.#connection
        .dump(listNeighboursRequest, decodeNeighbour)
        .map(({ ip, linkIndex, hardwareAddress }) => [`${ip} ${names.get(linkIndex)}`, hardwareAddress]),
    );
    return new Map(
      bindings.flatMap((binding) => {
        const hardwareAddress = hardwareAddresses.get(bindingKey(binding));
        return hardwareAddress === undefined ? [] : [[binding, hardwareAddress] as const];
      }),
    );
  }

  listAllNeighbours(): readonly Neighbour[] {
    return this.#connection.dump(listNeighboursRequest, decodeNeighbour);
  }

  /**
   * Lists the neighbours that do not reply to ARP or neighbour discovery. With `pending`, it lists only those that the
   * kernel is still probing.
   */
  listUnresolvedNeighbours(which?: 'pending'): readonly IpAddress[] {
    return this.#connection.dump(listNeighboursRequest, (message) =>
      decodeUnresolvedNeighbour(message, which === 'pending'),
    );
  }

  listRoutes(): ObservedRoutes {
    const routes = this.#connection.dump(listRoutesRequest, decodeRoute);
    const defaults = routes.filter(({ isDefault }) => isDefault).toSorted((a, b) => a.metric - b.metric);
    const links = defaults.length === 0 ? [] : this.listLinks();
    return {
      nextHops: [...new Set(routes.flatMap(({ hops }) => hops))].toSorted(),
      defaultRoutes: defaults.map(({ family, linkIndexes }) => ({
        family,
        devices: links.filter(({ index }) => linkIndexes.includes(index)).map(({ name }) => name),
      })),
    };
  }

  /** Whether the kernel would send a packet to this address. */
  hasRoute(ip: IpAddress): boolean {
    try {
      this.#connection.request(findRouteRequest(ip));
      return true;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      // These errors mean that there is no route, or one of the type unreachable, prohibit or blackhole.
      return [errno.ENETUNREACH, errno.EHOSTUNREACH, errno.EACCES, errno.EINVAL].every(
        (code) => code !== error.errno,
      );
    }
  }

  /**
   * A *node path* is a pair of macvlan interfaces (`lvs-out` and `lvs-in`). Through it, directors reach the pods on a
   * director's node, and bypass the IPVS of that node; see node-paths.ts.
   */
  listNodePaths(): NodePaths | undefined {
    return readNodePaths(this.#nodePathHost);
  }

  makeNodePaths(paths: NodePaths, applySysctls: (profile: SysctlProfile) => unknown): void {
    makeNodePaths(paths, { ...this.#nodePathHost, applySysctls });
  }

  removeNodePaths(): void {
    removeNodePaths(this.#nodePathHost);
  }

  /**
   * Directors form a ring, in which each relays the packets of routed VIPs to the next. This sets up the route to the
   * next director. Undefined removes it.
   */
  keepRingRoutes(route: RingRoute | undefined): void {
    const make = () =>
      keepRingRoutes(route, { connection: this.#connection, listLinks: () => this.listLinks() });
    this.guard.registerSetUp('ring', route && make);
    make();
  }

  /** Sets up policy routing for packets that this host relays to other directors. Undefined removes it. */
  keepVrrpRelayRoutes(route: VrrpRelayRoute | undefined): void {
    const make = () =>
      keepVrrpRelayRoutes(route, { connection: this.#connection, listLinks: () => this.listLinks() });
    this.guard.registerSetUp('relay', route && make);
    make();
  }

  /**
   * Keeps local routes for exactly these VIPs, so that the host accepts their packets even while no device has them.
   */
  keepLocalRoutes(vips: readonly IpAddress[]): void {
    const make = () => keepLocalRoutes(vips, this.#connection);
    this.guard.registerSetUp('localRoutes', vips.length > 0 ? make : undefined);
    make();
  }

  /**
   * Sets up the devices on which this node receives tunnelled (TUN) packets.
   * @returns what was missing
   */
  keepTunnelEnds(readSysctls: ReadSysctls): readonly string[] {
    return ensureTunnelEnds({ ...this.#tunnelHost, readSysctls });
  }

  removeTunnelEnds(readSysctls: ReadSysctls): void {
    removeTunnelEnds({ ...this.#tunnelHost, readSysctls });
  }

  get #tunnelHost() {
    return {
      connection: this.#connection,
      listLinks: () => this.listLinks(),
      listAddresses: (links: readonly ObservedLink[]) => this.listAddresses(links),
    };
  }

  get #nodePathHost() {
    return {
      connection: this.#connection,
      listLinks: () => this.listLinks(),
      listNeighbours: () => this.#connection.dump(listNeighboursRequest, decodeNeighbour),
    };
  }

  /**
   * Removes a VIP from `lvs0` before it is bound on `lo`, where withdrawn VIPs are kept, and vice versa. FRR does not
   * notice that an address leaves `lvs0` if it is on two devices for a moment.
   */
  #removeFromOtherDevice(
    bindings: readonly VipBinding[],
    links: ReadonlyMap<string, ObservedLink>,
    existing: ReadonlyMap<string, ObservedAddress>,
  ): void {
    const requests = bindings.flatMap(({ vip, device }) => {
      if (isAnnouncingDevice(device)) return [];
      const other = device === routedVipDevice ? withdrawnVipLoopback : routedVipDevice;
      const link = links.get(other);
      const address = existing.get(`${vip} ${other}`);
      // Without IFA_PROTO (before Linux 5.18), only an address on our own device is known to be ours.
      return link !== undefined && address !== undefined && isOwnAddress(address, other === routedVipDevice)
        ? [deleteVipRequest(vip, link)]
        : [];
    });
    if (requests.length > 0) this.#connection.batch(requests);
  }

  /** Deletes `lvs0` when it is a dummy device that holds no address but link-local ones. For `cleanup`. */
  removeRoutedDevice(): void {
    const link = this.listLinks().find(({ name }) => name === routedVipDevice);
    if (link?.kind !== 'dummy') return;
    const isUsed = this.listAddresses([link]).some(({ ip }) => !ip.startsWith('fe80:'));
    if (isUsed) return;
    const [error] = this.#connection.batch([deleteLinkRequest(link)]);
    if (error !== undefined && error.errno !== errno.ENODEV) throw error;
  }

  /** Creates `lvs0`, or brings it up. @returns the error if that failed */
  #ensureRoutedDevice(links: readonly ObservedLink[]): LvsError | undefined {
    const routed = links.find(({ name }) => name === routedVipDevice);
    if (routed?.isUp === true) return undefined;
    const request = routed === undefined ? addDummyLinkRequest(routedVipDevice) : setLinkUpRequest(routed);
    const [error] = this.#connection.batch([request]);
    return error?.errno === errno.EEXIST ? undefined : error;
  }

  #changeVips(
    bindings: readonly VipBinding[],
    links: ReadonlyMap<string, ObservedLink>,
    decide: (binding: VipBinding, link: ObservedLink) => { request: RouteRequest } | { isForeign: boolean },
  ): VipOutcome[] {
    const pending: { index: number; binding: VipBinding; request: RouteRequest }[] = [];
    const outcomes = bindings.map((binding, index): VipOutcome => {
      const link = links.get(binding.device);
      if (link === undefined) return { ...unchanged(binding, false), error: missingLinkError(binding) };
      const decision = decide(binding, link);
      if ('isForeign' in decision) return unchanged(binding, decision.isForeign);
      pending.push({ index, binding, request: decision.request });
      return unchanged(binding, false);
    });
    const errors = this.#connection.batch(pending.map(({ request }) => request));
    for (const [position, { index, binding }] of pending.entries()) {
      outcomes[index] = outcomeOf(binding, errors[position]);
    }
    return outcomes;
  }
}

/** Treats "already done" errors as success, because another program may have made the change since our read. */
function outcomeOf(binding: VipBinding, error: LvsError | undefined): VipOutcome {
  const isDone =
    error?.errno === errno.EEXIST || error?.errno === errno.EADDRNOTAVAIL || error?.errno === errno.ENODEV;
  if (isDone) return unchanged(binding, false);
  return { binding, isChanged: error === undefined, isForeign: false, error, warning: undefined };
}

function unchanged(binding: VipBinding, isForeign: boolean): VipOutcome {
  return { binding, isChanged: false, isForeign, error: undefined, warning: undefined };
}

/** Whether the kernel keeps IFA_PROTO. It came with Linux 5.18, and a backport shows in the addresses themselves. */
function keepsAddressProtocol(addresses: readonly Pick<ObservedAddress, 'protocol'>[]): boolean {
  const [major = 0, minor = 0] = release().split('.').map(Number);
  const isNewEnough = major > 5 || (major === 5 && minor >= 18);
  return isNewEnough || addresses.some((address) => address.protocol !== 0);
}

function bindingKey(binding: VipBinding): string {
  return `${binding.vip} ${binding.device}`;
}

/** Only host addresses can be VIPs of ours; the same IP with another prefix length is another address. */
function addressKey(address: ObservedAddress): string {
  const suffix = address.prefixLength === ipBits(address.family) ? '' : `/${address.prefixLength}`;
  return `${address.ip}${suffix} ${address.device}`;
}
