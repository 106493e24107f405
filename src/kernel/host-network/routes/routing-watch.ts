import { loadLibc, NETLINK_ROUTE, NetlinkMonitor } from '#netlink';
import type { ObservedAddress } from '../types.ts';
import { RouteClient } from './route-client.ts';
import {
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV4_RULE,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_IPV6_RULE,
} from './rtnetlink-uapi.ts';

export interface RoutingWatch {
  /** Returns the addresses of the host. It is the same list until a link or an address changes. */
  readAddresses(): readonly ObservedAddress[];
  /** Whether a route or a policy rule has changed since the last call. Own changes count too. */
  pollRouteChanges(): boolean;
  close(): void;
}

/**
 * Watches the host's addresses and routes. While nothing changes, each query costs one system call.
 * @throws LvsError LVS_NETLINK_SOCKET
 */
export function openRoutingWatch(): RoutingWatch {
  const libc = loadLibc();
  const client = RouteClient.open({ libc });
  const groups = [RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_RULE];
  const monitor = NetlinkMonitor.open({ libc, protocol: NETLINK_ROUTE, groups });
  let addresses: readonly ObservedAddress[] | undefined;
  return {
    readAddresses: () => {
      if (client.pollChanged()) addresses = undefined;
      return (addresses ??= client.listAddresses());
    },
    pollRouteChanges: () => {
      let hasEvents = false;
      return !monitor.drainEvents(() => (hasEvents = true)) || hasEvents;
    },
    close: () => {
      client.close();
      monitor.close();
    },
  };
}
