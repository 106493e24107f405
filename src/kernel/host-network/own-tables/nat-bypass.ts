/**
 * Keeps NAT in the nftables tables of other programs, such as Podman, Docker or portmap, away from VIPs. An iptables
 * rule cannot do that: after its ACCEPT the other tables still follow, and NOTRACK would break NAT services, which need
 * conntrack. Our chains exist only while another program has such a table, because they would enable conntrack on a
 * host that does not use it.
 *
 * The nat chains translate an address to itself, which changes no packet. But the kernel makes one NAT decision for
 * each connection, and then skips all later nat chains of every table (nf_nat_inet_fn).
 */
import type { IpFamily } from '#base';
import { serviceMarkBase, serviceMarkMask } from '../marks.ts';
import { nodePathDevices } from '../types.ts';
import {
  accept,
  compare,
  expression,
  familyConstants,
  firstRegister,
  hasDnat,
  u32InHostOrder,
  isInSet,
  isNotIn,
  loadAddress,
  loadMeta,
  loadOriginalDestination,
  mask,
  matchInterface,
  matchLocalDestination,
  type Rule,
} from './expressions.ts';
import type { Chain } from './table-codec.ts';
import {
  addressElements,
  addressSet,
  lookUpPorts,
  portElements,
  portSets,
  type TablePart,
} from './table-part.ts';
import { nftablesChains } from '../own-chains.ts';

/** The lowest priority that the kernel accepts for a chain of type nat. */
export const bypassPriority = -199;

export interface NatBypassOptions {
  readonly family: IpFamily;
  /** Whether to keep the destination address unchanged, because another table has DNAT rules. */
  readonly keepsDestination: boolean;
  /**
   * Whether to keep the source address unchanged, because another table has SNAT rules, and DR packets may be tracked.
   */
  readonly keepsSource: boolean;
  /** Whether to untrack INVALID packets, because another table drops them. */
  readonly hidesInvalid: boolean;
  /** Whether some VIPs leave their unclaimed ports to the host, and so are matched by port. */
  readonly hasPorts: boolean;
  /** The interfaces on which clients arrive; undefined for all. */
  readonly uplinks: readonly string[] | undefined;
}

// include/uapi/linux/netfilter/nf_tables.h
const natTypes = { source: 0, destination: 1 } as const;

const isLocalDestination = matchLocalDestination('==');
/** Matches health checks through a VIP. Their sockets set the firewall mark of the service. */
const isProbe = [
  loadMeta('mark'),
  mask(u32InHostOrder(serviceMarkMask)),
  compare('==', u32InHostOrder(serviceMarkBase)),
];

/** Translates an address to itself, so that no later nat chain changes it. */
export function translateToItself(family: IpFamily, direction: keyof typeof natTypes): Rule {
  return [
    loadAddress(family, direction),
    expression('nat', natTypes[direction], familyConstants[family].protocol, firstRegister),
  ];
}

type Base = NonNullable<Chain['base']>;

function makeEarliestChain(
  name: string,
  type: Base['type'],
  hook: Base['hook'],
  rules: readonly Rule[],
): Chain {
  return { name, base: { type, hook, priority: bypassPriority }, rules };
}

/** Returns the sets and chains of the bypass, as one part of our nftables table. */
export function natBypassPart(bypass: NatBypassOptions): TablePart {
  return {
    key: JSON.stringify(bypass),
    sets: [addressSet('vips'), ...(bypass.hasPorts ? portSets('') : [])],
    chains: listChains(bypass),
    listElements: ({ vips, claims, sharedVips, openVips }) => {
      // Addresses that other programs use too (`sharedVips`) keep their DNAT, as they do in our iptables rules. On a
      // VIP that leaves its unclaimed ports to the host (`openVips`), only the claimed ports are matched.
      if (sharedVips.length > 0) return [];
      return openVips.length > 0
        ? claims.flatMap((claim) => portElements('', claim))
        : addressElements('vips', vips);
    },
  };
}

/**
 * The filter chains come after conntrack, where `notrack` changes only INVALID packets (nft_notrack_eval). The firewall
 * then decides on those by address and port. They occur on a port with several forwarding methods, and after a
 * failover.
 */
function listChains({ family, hasPorts, uplinks, ...features }: NatBypassOptions): readonly Chain[] {
  const vipMatches = [
    [loadAddress(family, 'destination'), isInSet('vips')],
    ...(hasPorts ? lookUpPorts('', family) : []),
  ];
  const rulesForVips = (...rest: Rule): readonly Rule[] => vipMatches.map((target) => [...target, ...rest]);
  const chains: Chain[] = [];
  if (features.keepsDestination) {
    // Packets that arrive on `lvs-in` are for this node's own pods, and kube-proxy must translate them.
    const arrivals = uplinks?.map((name) => matchInterface('iifname', '==', name)) ?? [
      matchInterface('iifname', '!=', nodePathDevices.in),
    ];
    const rules = arrivals.flatMap((arrival) =>
      rulesForVips(...arrival, ...isLocalDestination, ...translateToItself(family, 'destination')),
    );
    chains.push(
      makeEarliestChain(nftablesChains.clients.name, 'nat', 'prerouting', rules),
      makeEarliestChain(nftablesChains.probes.name, 'nat', 'output', [
        [...isProbe, ...translateToItself(family, 'destination')],
      ]),
    );
  }
  if (features.keepsSource) {
    const rules = rulesForVips(
      ...matchInterface('oifname', '!=', 'lo'),
      ...isLocalDestination,
      ...translateToItself(family, 'source'),
    );
    chains.push(makeEarliestChain(nftablesChains.direct.name, 'nat', 'postrouting', rules));
  }
  if (features.hidesInvalid) {
    const untrack = expression('notrack');
    const fromVips = [loadAddress(family, 'source'), isInSet('vips'), untrack];
    chains.push(
      makeEarliestChain(nftablesChains.invalidInput.name, 'filter', 'input', rulesForVips(untrack)),
      makeEarliestChain(nftablesChains.invalidForward.name, 'filter', 'forward', [
        ...rulesForVips(untrack),
        fromVips,
      ]),
    );
  }
  return chains;
}

/**
 * Keeps the clients' addresses on the way to NAT servers. The host's `masquerade` rules see these packets only because
 * we have turned conntrack on for IPVS.
 */
export function clientAddressesPart(family: IpFamily): TablePart {
  const set = 'nat-vips';
  const isSentToNatServer = [
    loadOriginalDestination(family),
    isInSet(set),
    loadAddress(family, 'destination'),
    isNotIn(set),
  ];
  const rules = [
    [...hasDnat, accept],
    [...isSentToNatServer, ...translateToItself(family, 'source')],
  ];
  return {
    key: 'client addresses',
    sets: [addressSet(set)],
    chains: [makeEarliestChain(nftablesChains.clientAddresses.name, 'nat', 'postrouting', rules)],
    listElements: ({ vips }) => addressElements(set, vips),
  };
}
