/**
 * Restores our routes, policy rules and neighbour entries after another program has deleted them, by repeating the
 * calls that made them.
 *
 * The director polls the kernel's notifications ten times a second.
 */
import { ipFromBytes, isLvsError, type IpAddress } from '#base';
import {
  AF_INET,
  AF_INET6,
  NETLINK_ROUTE,
  NetlinkConnection,
  NetlinkMonitor,
  type Libc,
  type MessageReader,
} from '#netlink';
import { vipAddressProtocol } from '../types.ts';
import { listNeighboursRequest, listOwnRoutesRequest } from './neighbour-codec.ts';
import { decodeRule, listRulesRequest } from './policy-codec.ts';
import { decodeAddressEvent } from './rtnetlink-codec.ts';
import {
  NDA_DST,
  NDA_PROTOCOL,
  NDMSG_LENGTH,
  NUD_PERMANENT,
  RTA_DST,
  RTA_TABLE,
  RTMSG_LENGTH,
  RTM_DELADDR,
  RTM_DELLINK,
  RTM_DELNEIGH,
  RTM_DELROUTE,
  RTM_DELRULE,
  RTM_NEWLINK,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV4_RULE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_IPV6_RULE,
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
} from './rtnetlink-uapi.ts';

/** What the kernel has announced as deleted. Own deletions count too. */
export interface RoutingLosses {
  readonly addresses: readonly IpAddress[];
  /**
   * Whether some of our routing was deleted. It is `Likely` after the deletion of a policy rule, or of a route or
   * neighbour entry of ours. It is `Possible` after lost events or an event of a link or address, because IPv4 routes
   * leave with their link or its last address, without an event of their own.
   */
  readonly routing: 'None' | 'Possible' | 'Likely';
}

/**
 * What a piece of routing is for: relaying packets between directors with VRRP (`relay`) or for routed VIPs (`ring`),
 * local routes for VIPs, transparent caches (`interception`), or reaching the pods of directors (`nodePaths`).
 */
type Purpose = 'relay' | 'ring' | 'localRoutes' | 'interception' | 'nodePaths';

const groups = [
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV4_RULE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_IPV6_RULE,
];
/** A routing daemon can send events faster than they are read. */
const datagramsPerPoll = 1000;

export class RoutingGuard {
  readonly #libc: Libc;
  readonly #connection: Pick<NetlinkConnection, 'dump'>;
  readonly #setUpCalls = new Map<Purpose, () => unknown>();
  #monitor: NetlinkMonitor | undefined;

  constructor(libc: Libc, connection: Pick<NetlinkConnection, 'dump'>) {
    this.#libc = libc;
    this.#connection = connection;
  }

  /**
   * Registers the call that sets up the routing of one purpose, so that `restore` can repeat it.
   * @param setUp must be idempotent. Undefined ends the repairs.
   */
  registerSetUp(purpose: Purpose, setUp: (() => unknown) | undefined): void {
    if (setUp === undefined) this.#setUpCalls.delete(purpose);
    else this.#setUpCalls.set(purpose, setUp);
  }

  /** The first call starts listening. Later ones cost one system call while nothing changes. */
  poll(): RoutingLosses {
    const addresses: IpAddress[] = [];
    const routing = { isLikely: false, isPossible: this.#monitor === undefined };
    this.#monitor ??= NetlinkMonitor.open({ libc: this.#libc, protocol: NETLINK_ROUTE, groups });
    const isComplete = this.#monitor.drainEvents((event) => {
      const { type } = event;
      const address = type === RTM_DELADDR ? decodeAddressEvent(event) : undefined;
      if (address !== undefined) addresses.push(address.ip);
      routing.isPossible ||= [RTM_DELADDR, RTM_NEWLINK, RTM_DELLINK].includes(type);
      routing.isLikely ||=
        type === RTM_DELRULE ||
        (type === RTM_DELROUTE && nameRoute(event) !== undefined) ||
        (type === RTM_DELNEIGH && nameNeighbour(event) !== undefined);
    }, datagramsPerPoll);
    if (routing.isLikely) return { addresses, routing: 'Likely' };
    return { addresses, routing: routing.isPossible || !isComplete ? 'Possible' : 'None' };
  }

  /** @returns the names of what was missing @throws LvsError if the kernel cannot be read */
  restore(): readonly string[] {
    if (this.#setUpCalls.size === 0) return [];
    const before = new Set(this.#listOwnRouting());
    // A failure is ignored. An interface that is down takes no route, and when it comes up, its event starts the next
    // repair.
    for (const setUp of this.#setUpCalls.values()) ignoreLvsError(setUp);
    return this.#listOwnRouting().filter((name) => !before.has(name));
  }

  close(): void {
    this.#monitor?.close();
  }

  /** Names our policy rules (they have priority 0), routes and neighbour entries that the kernel has now. */
  #listOwnRouting(): readonly string[] {
    const connection = this.#connection;
    // A kernel may lack IPv6 or policy routing.
    const rules = (['IPv4', 'IPv6'] as const).flatMap((family) =>
      (ignoreLvsError(() => connection.dump(listRulesRequest(family), decodeRule)) ?? [])
        .filter(({ priority }) => priority === 0)
        .map(({ table, device = 'any interface' }) => `${family} rule from ${device} to table ${table}`),
    );
    const neighbours = connection.dump(listNeighboursRequest, (entry) =>
      entry.u16(8) === NUD_PERMANENT ? nameNeighbour(entry) : undefined,
    );
    return [...rules, ...this.#listOwnRoutes(), ...neighbours];
  }

  /**
   * This runs whenever a pod starts, and a router has many routes. So the kernel filters them, which it does only for a
   * socket with strict checking (NETLINK_GET_STRICT_CHK).
   */
  #listOwnRoutes(): readonly string[] {
    const strict = NetlinkConnection.open({ libc: this.#libc, protocol: NETLINK_ROUTE, isStrict: true });
    try {
      return strict.dump(listOwnRoutesRequest, nameRoute);
    } finally {
      strict.close();
    }
  }
}

function ignoreLvsError<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (!isLvsError(error)) throw error;
    return undefined;
  }
}

/** @returns undefined for a route of another program */
function nameRoute(message: MessageReader): string | undefined {
  // Our routes carry the same protocol number as our addresses.
  if (message.u8(5) !== vipAddressProtocol) return undefined;
  let [destination, table] = [message.u8(0) === AF_INET ? '0.0.0.0/0' : '::/0', 0];
  const attributes = message.attributes(RTMSG_LENGTH, 'RTM_NEWROUTE');
  while (attributes.next()) {
    if (attributes.type === RTA_DST) destination = ipFromBytes(attributes.bytes('RTA_DST'));
    else if (attributes.type === RTA_TABLE) table = attributes.u32('RTA_TABLE');
  }
  return `route to ${destination} in table ${table}`;
}

/** @returns undefined for an entry of the kernel or another program */
function nameNeighbour(message: MessageReader): string | undefined {
  if (![AF_INET, AF_INET6].includes(message.u8(0))) return undefined;
  let [ip, isOwnEntry] = ['', false];
  const attributes = message.attributes(NDMSG_LENGTH, 'RTM_NEWNEIGH');
  while (attributes.next()) {
    if (attributes.type === NDA_DST) ip = ipFromBytes(attributes.bytes('NDA_DST'));
    else if (attributes.type === NDA_PROTOCOL)
      isOwnEntry = attributes.u8('NDA_PROTOCOL') === vipAddressProtocol;
  }
  return isOwnEntry ? `neighbour ${ip}` : undefined;
}
