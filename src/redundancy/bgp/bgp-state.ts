import type { BgpSessionStatus, UnannouncedPool } from '#api';
import { ipFamily, type IpRange } from '#base';
import type { RoutedPool, Session } from './sessions.ts';

/** What a director knows of its BGP sessions. It keeps its identity while nothing changes. */
export interface BgpState {
  readonly sessions: readonly BgpSessionStatus[];
  /** Why BIRD does not work. */
  readonly problem: string | undefined;
  /** What is wrong with a peer or pool, although sessions may work. */
  readonly warnings: readonly BgpWarning[];
  readonly unannounced: readonly (UnannouncedPool & { readonly ranges: readonly IpRange[] })[];
  /** The pools that an established session carries, as `NAME FAMILY`. */
  readonly announced: readonly string[];
  /** The other pools that have a session. */
  readonly interrupted: readonly string[];
}

export interface BgpWarning {
  readonly kind: 'BGPPeer' | 'AddressPool';
  readonly name: string;
  readonly reason: 'BGPPeerNotFound' | 'BGPPasswordUnusable' | 'BGPEditWaiting' | 'BFDDown';
  readonly message: string;
}

export function warnOfMissingPeers(pools: readonly RoutedPool[], known: readonly string[]): BgpWarning[] {
  return pools.flatMap(({ name, peers = [] }) =>
    peers
      .filter((peer) => !known.includes(peer))
      .map((peer) => ({
        kind: 'AddressPool',
        name,
        reason: 'BGPPeerNotFound',
        message: `announce.routed.peers names the BGPPeer ${peer}, which does not exist. Create it, or correct the name.`,
      })),
  );
}

/**
 * Pools that something else announces are left out: those with an empty list of peers, and all without any BGPPeer.
 * @param hasPeers whether any BGPPeer exists, even for other directors
 */
export function findUnannounced(
  pools: readonly RoutedPool[],
  hasPeers: boolean,
  sessions: readonly (Session & { readonly isEstablished: boolean })[],
): BgpState['unannounced'] {
  const ours = pools.filter(({ peers }) => (peers === undefined ? hasPeers : peers.length > 0));
  return ours.flatMap(({ name, ranges: all, isDeleted }) =>
    [...Map.groupBy(all, ({ first }) => ipFamily(first))].flatMap(([family, ranges]) => {
      const own = sessions.filter(
        (session) =>
          ipFamily(session.spec.address) === family && session.pools.some((pool) => pool.name === name),
      );
      if (own.some(({ isEstablished }) => isEstablished)) return [];
      const remedy = isDeleted
        ? 'The pool is gone, so add the VIPs that it has left behind to another one'
        : 'Create one, or set announce.routed.peers to [] if something else announces the pool';
      const why =
        own.length === 0
          ? `this director has no ${family} BGPPeer for it. ${remedy}`
          : `no BGP session is established with ${own
              .slice(0, 2)
              .map(({ peer }) => peer)
              .join(' or ')}`;
      return { name, family, ranges, message: `AddressPool ${name} is not announced, because ${why}.` };
    }),
  );
}

export function listCarriedPools(
  sessions: readonly Session[],
  isUp: (session: Session) => boolean,
): Pick<BgpState, 'announced' | 'interrupted'> {
  const list = (some: readonly Session[]) => [
    ...new Set(
      some.flatMap(({ spec, pools }) => pools.map(({ name }) => `${name} ${ipFamily(spec.address)}`)),
    ),
  ];
  const announced = list(sessions.filter(isUp));
  return { announced, interrupted: list(sessions).filter((pool) => !announced.includes(pool)) };
}

/** Whether this director should announce pools, and has no session at all. */
export function isCutOff(bgp: BgpState | undefined): boolean {
  const { sessions = [], unannounced = [] } = bgp ?? {};
  return unannounced.length > 0 && !sessions.some(({ state }) => state === 'Established');
}
