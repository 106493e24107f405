/** Computes the BGP sessions of one director from the BGPPeers and AddressPools. */
import { createHash } from 'node:crypto';
import {
  isLoopbackPeer,
  matchesLabels,
  type AddressPoolResource,
  type BgpPeerResource,
  type BgpPeerSpec,
} from '#api';
import {
  compareIpAddresses,
  compareText,
  formatCidr,
  ipBits,
  ipFamily,
  ipFromBytes,
  isInCidr,
  maskAddress,
  type IpAddress,
  type IpRange,
} from '#base';
import type { ObservedAddress } from '#host-network/pure';

type RoutedAnnouncement = NonNullable<NonNullable<AddressPoolResource['spec']['announce']>['routed']>;

export interface RoutedPool extends RoutedAnnouncement {
  readonly name: string;
  readonly ranges: readonly IpRange[];
  /** Set if the pool has been deleted, and this entry only stands for its VIPs that are still served. */
  readonly isDeleted?: true;
}

/** The BGP session that this director should have with one BGPPeer. */
export interface BgpSession {
  readonly peer: string;
  /** The name of its protocol in BIRD. */
  readonly protocol: string;
  readonly spec: BgpPeerSpec;
  readonly routerId: IpAddress;
  /** Undefined if BIRD or the kernel chooses the source address. */
  readonly source: IpAddress | undefined;
  /** Undefined if it is the source address. */
  readonly nextHop: IpAddress | undefined;
  readonly multihop: number | undefined;
  readonly password: string | undefined;
  /** The pools that the session announces, each with only the ranges of the router's IP family. */
  readonly pools: readonly RoutedPool[];
  /** Set if BIRD will not even try to connect, because the router is in no subnet of this host. */
  readonly needsMultihop?: true;
  /** Why this session is left out of BIRD's configuration. */
  readonly blocker: string | undefined;
  /**
   * Set while an edit has to wait, or the password cannot be read. BIRD then keeps these running settings instead of
   * the fields above.
   */
  readonly kept?: RunningSession | undefined;
}

/** A session in BIRD's configuration. */
export interface RunningSession {
  /** The text of the session's settings in BIRD's configuration. */
  readonly settings: string;
  /** The text of its `channel`, the block that says which routes BIRD exports. */
  readonly channel: string;
  readonly password: string | undefined;
  readonly address: IpAddress | undefined;
  readonly routerId: IpAddress | undefined;
  /** The address of this host that the session uses as its source or next hop. */
  readonly localAddress: IpAddress | undefined;
  readonly hasBfd: boolean;
}

export type OwnAddress = Pick<ObservedAddress, 'ip' | 'prefixLength' | 'device'>;

export interface SessionsInput {
  readonly peers: readonly BgpPeerResource[];
  readonly pools: readonly RoutedPool[];
  /** The labels of this director's node. */
  readonly labels: Readonly<Record<string, string>>;
  /** The global addresses of the host that never move to another one. */
  readonly addresses: readonly OwnAddress[];
  /** The interfaces of the default routes. */
  readonly defaultDevices: readonly string[];
  /** The sessions that BIRD has, by protocol name. They keep their local addresses when the host gets further ones. */
  readonly running: ReadonlyMap<string, RunningSession>;
  /** The protocol names of the established sessions. */
  readonly established: readonly string[];
  /** Returns the password of a peer that has one, or why there is none. */
  readonly passwordOf: (peer: BgpPeerResource) => string | { readonly problem: string };
}

/**
 * Lists the pools with `announce.routed`. They are sorted by name, so that the first pool sets the BGP attributes of an
 * address that two contain.
 */
export function listRoutedPools(pools: readonly AddressPoolResource[]): readonly RoutedPool[] {
  return pools
    .flatMap(
      ({ metadata: { name, deletionTimestamp }, spec: { announce, addresses, floatingAddresses = [] } }) => {
        const ranges = [...addresses, ...floatingAddresses.map((ip) => ({ first: ip, last: ip }))];
        return announce?.routed === undefined
          ? []
          : {
              ...announce.routed,
              name,
              ranges,
              ...(deletionTimestamp !== undefined && { isDeleted: true as const }),
            };
      },
    )
    .toSorted((a, b) => compareText(a.name, b.name));
}

/** The labels of a host without a cluster. */
export function standaloneLabels(hostname: string): SessionsInput['labels'] {
  return { 'kubernetes.io/hostname': hostname.toLowerCase() };
}

export function selectPeers({
  peers,
  labels,
}: Pick<SessionsInput, 'peers' | 'labels'>): readonly BgpPeerResource[] {
  return peers
    .filter(({ spec }) => matchesLabels(spec.nodeSelector ?? {}, labels))
    .toSorted((a, b) => compareText(a.metadata.name, b.metadata.name));
}

export function computeSessions(input: SessionsInput): readonly BgpSession[] {
  const peerByRouter = new Map<string, string>();
  return selectPeers(input).map((peer) => {
    const session = computeSession(peer, input);
    if (session.blocker !== undefined) return session;
    const router = `${peer.spec.address} port ${peer.spec.port}`;
    const firstPeer = peerByRouter.get(router);
    if (firstPeer === undefined) {
      peerByRouter.set(router, session.peer);
      return session;
    }
    return { ...session, blocker: `BGPPeer ${firstPeer} already connects to ${router}. Remove one of them.` };
  });
}

/**
 * Returns the name of a BGPPeer's protocol in BIRD. A symbol of BIRD has at most 64 letters, digits and underscores.
 * The hash keeps similar names apart.
 */
export function toProtocolName(peer: string): string {
  return `peer_${peer.replaceAll(/\W/g, '_').slice(0, 40)}_${hash(peer).toString('hex', 0, 4)}`;
}

function computeSession(peer: BgpPeerResource, input: SessionsInput): BgpSession {
  const { metadata, spec } = peer;
  const family = ipFamily(spec.address);
  const protocol = toProtocolName(metadata.name);
  const { problem, ...addresses } = chooseAddresses(spec, protocol, input);
  const password = spec.passwordSecretRef && input.passwordOf(peer);
  // If the password cannot be read, an established session keeps its running settings. A new session does not start.
  const isKept = typeof password === 'object' && input.established.includes(protocol);
  // iBGP is multihop by default, except with BFD.
  const isDirect = addresses.multihop === undefined && (spec.asn !== spec.localASN || spec.bfd !== undefined);
  const isOnLink = input.addresses.some(({ ip, prefixLength }) =>
    isInCidr(spec.address, { address: maskAddress(ip, prefixLength), prefixLength }),
  );
  return {
    ...(isDirect && !isOnLink && { needsMultihop: true }),
    peer: metadata.name,
    protocol,
    spec,
    ...addresses,
    password: typeof password === 'string' ? password : undefined,
    pools: input.pools
      .filter(({ peers }) => peers?.includes(metadata.name) ?? true)
      .map((pool) => ({ ...pool, ranges: pool.ranges.filter(({ first }) => ipFamily(first) === family) }))
      .filter(({ ranges }) => ranges.length > 0),
    blocker: isKept ? undefined : typeof password === 'object' ? password.problem : problem,
    kept: isKept ? input.running.get(protocol) : undefined,
  };
}

/**
 * Chooses the router ID, source address and next hop of a session. `problem` says why this host has no suitable
 * address.
 */
function chooseAddresses(
  spec: BgpPeerSpec,
  protocol: string,
  input: SessionsInput,
): Pick<BgpSession, 'routerId' | 'source' | 'nextHop' | 'multihop'> & {
  readonly problem: string | undefined;
} {
  const { address, sourceAddress: configuredSource, bfd } = spec;
  const family = ipFamily(address);
  const isPeerOnThisHost = isLoopbackPeer(address) || input.addresses.some(({ ip }) => ip === address);
  // BIRD does not accept an address of its own host as a direct neighbour, so such a peer is made multihop.
  const multihop = spec.multihop ?? (isPeerOnThisHost ? 2 : undefined);
  const loopbackSource =
    configuredSource?.prefixLength === ipBits(family) && isLoopbackPeer(configuredSource.address)
      ? configuredSource.address
      : undefined;
  const isLoopbackSession =
    isLoopbackPeer(address) && (configuredSource === undefined || loopbackSource !== undefined);
  const sourceAddress = isLoopbackSession ? undefined : configuredSource;
  const running = input.running.get(protocol);
  const ownAddress = chooseOwnAddress(
    { address, sourceAddress },
    input,
    running?.localAddress ?? running?.routerId,
  );
  // BIRD cannot run multihop BFD without a source address.
  const needsSource = sourceAddress !== undefined || (bfd !== undefined && multihop !== undefined);
  const source =
    (isLoopbackSession ? loopbackSource : undefined) ?? (needsSource ? ownAddress?.ip : undefined);
  const addressDescription =
    sourceAddress === undefined ? `for ${family}` : `in ${formatCidr(sourceAddress)}`;
  let problem: string | undefined;
  if (ownAddress === undefined && (needsSource || isLoopbackSession))
    problem = `This host has no address ${addressDescription}. Add one, or correct sourceAddress or nodeSelector.`;
  else if (isPeerOnThisHost && !isLoopbackSession && (source ?? address) === address)
    problem = `${address} is an address of this host. Use a loopback address for the peer, or another sourceAddress.`;
  const runningRouterId = input.established.includes(protocol) ? running?.routerId : undefined;
  const isStillOwn = input.addresses.some(
    ({ ip }) => ip === runningRouterId || deriveRouterId(ip) === runningRouterId,
  );
  return {
    routerId:
      runningRouterId !== undefined && isStillOwn
        ? runningRouterId
        : chooseRouterId(ownAddress, input.addresses),
    source,
    // A loopback address is no valid next hop.
    nextHop: isLoopbackSession ? ownAddress?.ip : undefined,
    multihop,
    problem,
  };
}

/** Prefers an address in the router's subnet, then one on the interface of a default route, then the current one. */
function chooseOwnAddress(
  { address, sourceAddress }: Pick<BgpPeerSpec, 'address' | 'sourceAddress'>,
  { addresses, defaultDevices }: SessionsInput,
  current: IpAddress | undefined,
): OwnAddress | undefined {
  const candidates = addresses
    .filter(({ ip }) => ipFamily(ip) === ipFamily(address))
    .filter(({ ip }) => sourceAddress === undefined || isInCidr(ip, sourceAddress))
    .toSorted(
      (a, b) => Number(b.ip === current) - Number(a.ip === current) || compareIpAddresses(a.ip, b.ip),
    );
  return (
    candidates.find(
      ({ ip, prefixLength }) => maskAddress(ip, prefixLength) === maskAddress(address, prefixLength),
    ) ??
    candidates.find(({ device }) => defaultDevices.includes(device)) ??
    candidates[0]
  );
}

/**
 * Prefers an IPv4 address of the session's interface. The choice is not left to BIRD, which could pick a VIP that all
 * directors have.
 */
function chooseRouterId(sessionAddress: OwnAddress | undefined, addresses: readonly OwnAddress[]): IpAddress {
  const ipv4 = [sessionAddress, ...addresses.filter(({ device }) => device === sessionAddress?.device)].find(
    (address) => address !== undefined && ipFamily(address.ip) === 'IPv4',
  );
  return ipv4?.ip ?? deriveRouterId(sessionAddress?.ip ?? '');
}

/**
 * A router ID may be any 32 bits but zero (RFC 6286). Some routers still reject one that is no unicast address, so it
 * begins with 10.
 */
function deriveRouterId(ip: string): IpAddress {
  return ipFromBytes(Uint8Array.of(10, ...hash(ip).subarray(0, 3)));
}

function hash(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
