import { attempt, type IpFamily, type LvsError } from '#base';
import { errno, NETLINK_ROUTE, NetlinkConnection, NLM_F_CREATE, NLM_F_EXCL, type Libc } from '#netlink';
import { interceptMarks } from '../marks.ts';
import type { PacketRules } from '../types.ts';
import { listRules, sendRequests, type RoutingHost } from './vrrp-relay-routes.ts';
import { deleteRouteRequest, ownRuleRequest, replaceRouteRequest } from './policy-codec.ts';
import type { RoutingGuard } from './routing-guard.ts';
import { RT_TABLE_MAIN } from './rtnetlink-uapi.ts';
import { addXfrmBlockRequest, deleteXfrmBlockRequest, NETLINK_XFRM } from './xfrm-codec.ts';

type NetlinkAccess = Pick<RoutingHost, 'connection'>;

/** The number of our routing table: "LX" in ASCII. */
const table = 0x4c58;
/** LOOPBACK_IFINDEX is the same in every network namespace. */
const loopback = { index: 1, name: 'lo' };
const marks = { mark: interceptMarks.first, mask: interceptMarks.mask };
const policyRules = [
  // Overlay devices and `src_valid_mark` also look routes up with the mark. Those lookups count as coming from `lo`,
  // and must use the main table.
  { ...marks, table: RT_TABLE_MAIN, device: loopback.name },
  { ...marks, table, device: undefined },
];

/**
 * Routes the packets that are intercepted for transparent caches to this host, because IPVS sees only local packets,
 * and keeps them from the host's own sockets.
 *
 * IPVS leaves a packet to the host if it knows neither its service nor its connection, and no iptables chain that could
 * drop it comes later. So an XFRM policy blocks it (xfrm4_policy_check in tcp_v4_rcv). That also prevents the host's
 * reset, so connections survive a flush of IPVS.
 */
export class InterceptRoutes {
  readonly #libc: Libc;
  /** Repeats the set-up after another program has deleted our routes or policy rules. */
  readonly #guard: Pick<RoutingGuard, 'registerSetUp'>;
  readonly #families = new Set<IpFamily>();

  constructor(libc: Libc, guard: Pick<RoutingGuard, 'registerSetUp'>) {
    this.#guard = guard;
    this.#libc = libc;
  }

  /**
   * Creates the missing routes and policies for each IP family in which the packet rules intercept traffic.
   * @returns the kernel's error, if any
   */
  add(rules: PacketRules | undefined): LvsError | undefined {
    return attempt((): undefined => {
      for (const family of familiesOf(rules)) this.#create(family);
    });
  }

  /**
   * Removes the routes and policies of each IP family in which the packet rules intercept nothing. Errors are ignored,
   * because a leftover route or policy matches no packet.
   */
  prune(rules: PacketRules): void {
    for (const family of this.#families) if (!familiesOf(rules).has(family)) this.#remove(family);
  }

  removeAll(): void {
    for (const family of ['IPv4', 'IPv6'] as const) this.#remove(family);
  }

  #create(family: IpFamily): void {
    this.#families.add(family);
    this.#guard.registerSetUp('interception', () => {
      for (const knownFamily of this.#families) this.#create(knownFamily);
    });
    this.#withNetlink(NETLINK_XFRM, (kernel) =>
      sendRequests(kernel, [addXfrmBlockRequest(family, marks)], [errno.EEXIST]),
    );
    this.#withNetlink(NETLINK_ROUTE, (kernel) => {
      const route = replaceRouteRequest(family, { table, link: loopback, gateway: undefined });
      sendRequests(kernel, [{ ...route, flags: NLM_F_CREATE | NLM_F_EXCL }], [errno.EEXIST]);
      if (countPolicyRules(family, kernel) >= policyRules.length) return;
      // The order of the rules matters, so all are deleted and added again.
      changePolicyRules(family, 'RTM_DELRULE', kernel);
      changePolicyRules(family, 'RTM_NEWRULE', kernel);
    });
  }

  #remove(family: IpFamily): void {
    this.#families.delete(family);
    if (this.#families.size === 0) this.#guard.registerSetUp('interception', undefined);
    attempt(() =>
      this.#withNetlink(NETLINK_ROUTE, (kernel) => {
        if (countPolicyRules(family, kernel) === 0) return;
        changePolicyRules(family, 'RTM_DELRULE', kernel);
        sendRequests(kernel, [deleteRouteRequest(family, table)], [errno.ESRCH]);
        this.#withNetlink(NETLINK_XFRM, (xfrm) =>
          sendRequests(xfrm, [deleteXfrmBlockRequest(family, marks)]),
        );
      }),
    );
  }

  #withNetlink(protocol: number, work: (kernel: NetlinkAccess) => void): void {
    const connection = NetlinkConnection.open({ libc: this.#libc, protocol });
    try {
      work({ connection });
    } finally {
      connection.close();
    }
  }
}

function familiesOf(rules: PacketRules | undefined): ReadonlySet<IpFamily> {
  return new Set(rules?.interceptions?.map(({ family }) => family));
}

function countPolicyRules(family: IpFamily, kernel: NetlinkAccess): number {
  return listRules(family, kernel).filter(({ mark }) => mark === marks.mark).length;
}

function changePolicyRules(
  family: IpFamily,
  change: 'RTM_NEWRULE' | 'RTM_DELRULE',
  kernel: NetlinkAccess,
): void {
  sendRequests(
    kernel,
    policyRules.map((rule) => ownRuleRequest(family, rule, change)),
    [errno.ENOENT],
  );
}
