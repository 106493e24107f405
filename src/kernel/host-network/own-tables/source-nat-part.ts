import type { IpFamily } from '#base';
import {
  accept,
  expression,
  hasDnat,
  isTcp,
  matchInterface,
  matchLocalDestination,
  matchProtocol,
  protocolNumbers,
  type Rule,
} from './expressions.ts';
import { translateToItself } from './nat-bypass.ts';
import type { Chain } from './table-codec.ts';
import { lookUpPorts, portElements, portSets, type TablePart } from './table-part.ts';
import { nftablesChains } from '../own-chains.ts';
import type { PortSpan } from '../types.ts';

const NF_NAT_RANGE_PROTO_RANDOM_FULLY = 0x10;
// The table `nat` of iptables has the priorities -100 (DNAT) and 100 (SNAT). A connection that one chain has translated
// passes no later chain.
const beforeDnat = { type: 'nat', hook: 'prerouting', priority: -101 } as const;
const beforeSnat = { type: 'nat', hook: 'postrouting', priority: 99 } as const;
const afterSnat = { ...beforeSnat, priority: 101 } as const;
const setPrefix = 'snat-';

/** Returns the rules that masquerade connections whose original destination is in the set of SNAT ports. */
function renderSnatRules(family: IpFamily, protocols: readonly PortSpan['protocol'][]): readonly Rule[] {
  const masquerade = expression('masq', NF_NAT_RANGE_PROTO_RANDOM_FULLY);
  return [
    // A packet that is still for the VIP goes to a DR server or to another director.
    ...[hasDnat, ...lookUpPorts(setPrefix, family)].map((match) => [...match, accept]),
    // nft reads an original port only behind a match of the protocol.
    ...protocols.flatMap((protocol) =>
      lookUpPorts(setPrefix, family, { isOriginal: true }).map((match) => [
        ...matchProtocol(protocolNumbers[protocol]),
        ...match,
        masquerade,
      ]),
    ),
  ];
}

/**
 * Says which work the nftables set of SNAT ports does ahead of our iptables chains, so that a new TCP connection costs
 * one lookup instead of a walk through those chains. The chains stay, and take over if our nftables table is deleted.
 * UDP has no shortcut, because our iptables SNAT leaves the datagrams of one-packet scheduling (`onePacket`) to the
 * rules of other programs.
 */
export interface NatShortcuts {
  /**
   * The interfaces on which the set keeps the DNAT rules of other programs away from a service, in place of our
   * iptables chain LVS-KEEP. The destination is translated to itself, so that no later chain changes it.
   */
  readonly keptUplinks: readonly string[];
  /** Whether the set does the SNAT, in place of our iptables chain LVS-SNAT. */
  readonly translates: boolean;
}

function renderShortcuts(family: IpFamily, { keptUplinks, translates }: NatShortcuts): readonly Chain[] {
  const dnatBypassRules = lookUpPorts(setPrefix, family).flatMap((isService) =>
    keptUplinks.map((name) => [
      ...matchInterface('iifname', '==', name),
      ...isTcp,
      ...isService,
      ...matchLocalDestination('=='),
      ...translateToItself(family, 'destination'),
    ]),
  );
  const sourceNatRules = translates ? renderSnatRules(family, ['TCP']) : [];
  return [
    { name: nftablesChains.earlyDnatBypass.name, base: beforeDnat, rules: dnatBypassRules },
    { name: nftablesChains.earlySourceNat.name, base: beforeSnat, rules: sourceNatRules },
  ].filter(({ rules }) => rules.length > 0);
}

/**
 * Returns the part of our nftables table that does the SNAT while a firewall's reload has removed our iptables chain
 * LVS-SNAT. Without any rule that needs NAT, the kernel would also stop translating the open connections.
 */
export function sourceNatPart(
  family: IpFamily,
  protocols: readonly PortSpan['protocol'][],
  shortcuts: NatShortcuts,
): TablePart {
  return {
    key: `source NAT ${protocols.join()} ${JSON.stringify(shortcuts)}`,
    sets: portSets(setPrefix),
    chains: [
      ...renderShortcuts(family, shortcuts),
      { name: nftablesChains.sourceNat.name, base: afterSnat, rules: renderSnatRules(family, protocols) },
    ],
    listElements: ({ sourceNat }) => sourceNat.flatMap((span) => portElements(setPrefix, span)),
  };
}
