import { LvsError } from '#base';
import type { IpvsCommand, IpvsNetlinkFamily } from './family.ts';
import { decodeRealServer } from './codec/real-server-codec.ts';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  type IpvsTable,
  type ObservedRealServer,
  type ObservedVirtualService,
  type VirtualServiceKey,
} from './types.ts';
import {
  IPVS_CMD_ATTR_DEST,
  IPVS_CMD_ATTR_SERVICE,
  IPVS_CMD_GET_DEST,
  IPVS_CMD_GET_SERVICE,
} from './codec/uapi.ts';
import {
  decodeVirtualService,
  encodeVirtualServiceKey,
  virtualServiceFamily,
  type DecodedVirtualService,
} from './codec/virtual-service-codec.ts';

/**
 * The limit of rereads for an inconsistent dump. A dump that fits one datagram (about 80 records of 400 bytes) is taken
 * under one lock. A longer one resumes by position after releasing the lock, and the kernel never reports concurrent
 * changes. An added entry duplicates another, a deleted one hides another, and deleting a service ends its dump early
 * without an error (ip_vs_ctl.c, ip_vs_genl_dump_dests). The number of records does not show whether a dump was split,
 * because the kernel falls back to one-page datagrams when memory is short (af_netlink.c, netlink_dump).
 */
const maxAttempts = 6;

type RealServers = ReadonlyMap<string, ObservedRealServer>;

/**
 * Reads the whole table. The services are listed before and after their real servers until both lists agree, so that a
 * service that was added or deleted meanwhile is not reported in part.
 * @throws LvsError LVS_NETLINK_INTERRUPTED when other programs change the table faster than it can be read
 */
export function observeTable(family: IpvsNetlinkFamily, wantStats: boolean): IpvsTable {
  let services = dumpVirtualServices(family, wantStats);
  const realServers = new Map<string, RealServers>();
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    for (const [key, service] of services) {
      if (!realServers.has(key)) realServers.set(key, observeRealServers(family, service.key, wantStats));
    }
    const servicesAfter = dumpVirtualServices(family, wantStats);
    if (hasSameKeys(services, servicesAfter)) return join(servicesAfter, realServers);
    // Forget the servers of a deleted service, because another service may appear under the same key.
    for (const key of services.keys()) if (!servicesAfter.has(key)) realServers.delete(key);
    services = servicesAfter;
  }
  throw interrupted('the list of virtual services');
}

/**
 * Reads the real servers of one service, keyed by `formatRealServerKey`, in the order in which they were added. A
 * service that does not exist has none, because the kernel replies as it does for an empty service.
 * @throws LvsError LVS_NETLINK_INTERRUPTED when other programs change the service faster than it can be read
 */
export function observeRealServers(
  family: IpvsNetlinkFamily,
  service: VirtualServiceKey,
  wantStats: boolean,
): RealServers {
  let dump = dumpRealServers(family, service, wantStats);
  if (dump.isAtomic) return dump.realServers;
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const nextDump = dumpRealServers(family, service, wantStats);
    if (nextDump.isAtomic || hasSameKeys(dump.realServers, nextDump.realServers)) return nextDump.realServers;
    dump = nextDump;
  }
  throw interrupted(`the real servers of ${formatVirtualServiceKey(service)}`);
}

export function dumpVirtualServices(
  family: IpvsNetlinkFamily,
  wantStats: boolean,
): Map<string, DecodedVirtualService> {
  const services = family.dump(
    { command: IPVS_CMD_GET_SERVICE, operation: 'IPVS_CMD_GET_SERVICE' },
    (attributes) => {
      while (attributes.next()) {
        if (attributes.type === IPVS_CMD_ATTR_SERVICE)
          return decodeVirtualService(attributes.nested('IPVS_CMD_ATTR_SERVICE'), wantStats);
      }
      return undefined;
    },
  );
  return new Map(services.map((service) => [formatVirtualServiceKey(service.key), service]));
}

interface RealServerDump {
  readonly realServers: Map<string, ObservedRealServer>;
  /** Whether the dump fit one datagram, and so is a consistent snapshot. */
  readonly isAtomic: boolean;
}

function dumpRealServers(
  family: IpvsNetlinkFamily,
  service: VirtualServiceKey,
  wantStats: boolean,
): RealServerDump {
  const serviceFamily = virtualServiceFamily(service);
  const command: IpvsCommand = {
    command: IPVS_CMD_GET_DEST,
    operation: 'IPVS_CMD_GET_DEST',
    encode: (writer) => encodeVirtualServiceKey(writer, service),
  };
  const datagrams = new Set<number>();
  const found = family.dump(command, (attributes, datagram) => {
    while (attributes.next()) {
      if (attributes.type !== IPVS_CMD_ATTR_DEST) continue;
      datagrams.add(datagram);
      return decodeRealServer(attributes.nested('IPVS_CMD_ATTR_DEST'), serviceFamily, wantStats);
    }
    return undefined;
  });
  // The kernel lists the newest one first (list_add_rcu in __ip_vs_update_dest).
  found.reverse();
  return {
    realServers: new Map(found.map((realServer) => [formatRealServerKey(realServer.key), realServer])),
    isAtomic: datagrams.size <= 1,
  };
}

function join(
  services: ReadonlyMap<string, DecodedVirtualService>,
  realServers: ReadonlyMap<string, RealServers>,
): IpvsTable {
  const table = new Map<string, ObservedVirtualService>();
  for (const [key, service] of services) {
    table.set(key, {
      ...service,
      realServers: realServers.get(key) ?? new Map<string, ObservedRealServer>(),
    });
  }
  return table;
}

function hasSameKeys(a: ReadonlyMap<string, unknown>, b: ReadonlyMap<string, unknown>): boolean {
  if (a.size !== b.size) return false;
  for (const key of a.keys()) if (!b.has(key)) return false;
  return true;
}

function interrupted(subject: string): LvsError {
  return new LvsError(
    'LVS_NETLINK_INTERRUPTED',
    `Another program keeps changing ${subject} while it is read.`,
    {
      operation: 'IPVS_CMD_GET_DEST',
      hint: 'Find the other program that programs IPVS on this host (kube-proxy, keepalived, ipvsadm in a loop).',
    },
  );
}
