import { parseIpAddress } from '#base';
import { NftablesClient } from '../../../src/kernel/host-network/netfilter/nftables-client.ts';
import {
  decodeNatConnection,
  decodeSourceNat,
  listSourceNatRequest,
} from '../../../src/kernel/host-network/netfilter/conntrack-codec.ts';
import { RouteClient } from '../../../src/kernel/host-network/routes/route-client.ts';
import { IpvsClient } from '#ipvs';
import { NetlinkConnection, type Libc } from '#netlink';

const NETLINK_NETFILTER = 12;
const neighbour = { vip: parseIpAddress('192.0.2.200'), device: 'eth0', announce: true };

/** Conversations with the kernel. They are recorded in the lab, and replayed with damaged replies. */
export const netlinkReaders: Readonly<Record<string, (libc: Libc, procRoot: string) => unknown>> = {
  'IPVS table': (libc) => IpvsClient.open({ libc }).observeTable({ stats: true }),
  'IPVS settings and errors, with debug output': (libc) => {
    const client = IpvsClient.open({ libc, debug: () => {} });
    return [client.getTimeouts(), client.listSyncDaemons(), client.isSchedulerAvailable('none-such')];
  },
  'links and addresses': (libc) => RouteClient.open({ libc }).listAddresses(),
  'routes, rules and neighbours': (libc) => {
    const client = RouteClient.open({ libc });
    client.keepVrrpRelayRoutes(undefined);
    client.keepLocalRoutes([]);
    return [client.listRoutes(), client.listNeighbours([neighbour])];
  },
  conntrack: (libc) =>
    NetlinkConnection.open({ libc, protocol: NETLINK_NETFILTER }).dump(
      listSourceNatRequest(true),
      (message) => [decodeSourceNat(message), decodeNatConnection(message)],
    ),
  nftables: (libc, procRoot) => {
    const client = new NftablesClient({ libc, procRoot });
    return [client.readGeneration(), client.listFirewalls(), client.listKubeProxyTables()];
  },
};
