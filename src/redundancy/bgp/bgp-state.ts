import type { BgpSessionStatus, UnannouncedPool } from '#api';
import { ipFamily, type IpRange } from '#base';
import type { RoutedPool, BgpSession } from './sessions.ts';

/** What a director knows of its BGP sessions. It keeps its identity while nothing changes. */
export interface BgpState {
  readonly sessions: readonly BgpSessionStatus[];
  /** Why BIRD does not work. */
  readonly problem: string | undefined;
  /** What is wrong with a peer or pool, although sessions may work. */
  readonly warnings: readonly BgpWarning[];
  /** The pools that this director should announce, but that no established session carries. */
  readonly unannounced: readonly (UnannouncedPool & { readonly ranges: readonly IpRange[] })[];
  /** The pools that an established session carries, as `NAME FAMILY`. */
  readonly announced: readonly string[];
  /** The pools that have sessions, none of which is up, in the same form. */
  readonly interrupted: readonly string[];
}

export interface BgpWarning {
  readonly kind: 'BGPPeer' | 'AddressPool';
  readonly name: string;
  readonly reason: 'BGPPeerNotFound' | 'BGPPasswordUnusable' | 'BGPEditWaiting' | 'BFDDown';
  readonly message: string;
}

export function warnOfMissingPeers(
  pools: readonly RoutedPool[],
  existingPeers: readonly string[],
): BgpWarning[] {
  return pools.flatMap(({ name, peers = [] }) =>
    peers
      .filter((peer) => !existingPeers.includes(peer))
      .map((peer) => ({
        kind: 'AddressPool',
        name,
        reason: 'BGPPeerNotFound',
        message: `announce.routed.peers names the BGPPeer ${peer}, which does not exist. Create it, or correct the name.`,
      })),
  );
}

/**
 * Finds the routed pools that no established session announces, each with the reason. Pools that are meant for another
 * BGP speaker are left out: those with an empty list of peers, and those without a list while no BGPPeer exists.
 * @param hasPeers whether any BGPPeer exists, even for other directors
 */
export function findUnannounced(
  pools: readonly RoutedPool[],
  hasPeers: boolean,
  sessions: readonly (BgpSession & { readonly isEstablished: boolean })[],
): BgpState['unannounced'] {
  const poolsToAnnounce = pools.filter(({ peers }) => (peers === undefined ? hasPeers : peers.length > 0));
  return poolsToAnnounce.flatMap(({ name, ranges: allRanges, isDeleted }) =>
    [...Map.groupBy(allRanges, ({ first }) => ipFamily(first))].flatMap(([family, ranges]) => {
      const poolSessions = sessions.filter(
        (session) =>
          ipFamily(session.spec.address) === family && session.pools.some((pool) => pool.name === name),
      );
      if (poolSessions.some(({ isEstablished }) => isEstablished)) return [];
      const remedy = isDeleted
        ? 'The pool is gone, so add the VIPs that it has left behind to another one'
        : 'Create one, or set announce.routed.peers to [] if something else announces the pool';
      const why =
        poolSessions.length === 0
          ? `this director has no ${family} BGPPeer for it. ${remedy}`
          : `no BGP session is established with ${poolSessions
              .slice(0, 2)
              .map(({ peer }) => peer)
              .join(' or ')}`;
      return { name, family, ranges, message: `AddressPool ${name} is not announced, because ${why}.` };
    }),
  );
}

/** Splits the pools of the sessions into those that some session announces, and those whose sessions are all down. */
export function classifyPoolsBySession(
  sessions: readonly BgpSession[],
  isUp: (session: BgpSession) => boolean,
): Pick<BgpState, 'announced' | 'interrupted'> {
  const listPools = (selectedSessions: readonly BgpSession[]) => [
    ...new Set(
      selectedSessions.flatMap(({ spec, pools }) =>
        pools.map(({ name }) => `${name} ${ipFamily(spec.address)}`),
      ),
    ),
  ];
  const announced = listPools(sessions.filter(isUp));
  return { announced, interrupted: listPools(sessions).filter((pool) => !announced.includes(pool)) };
}

/** Whether this director should announce pools, and has no established session at all. */
export function isCutOffFromRouters(bgp: BgpState | undefined): boolean {
  const { sessions = [], unannounced = [] } = bgp ?? {};
  return unannounced.length > 0 && !sessions.some(({ state }) => state === 'Established');
}
