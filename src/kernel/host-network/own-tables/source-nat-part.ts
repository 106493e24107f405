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
import { keep } from './nat-bypass.ts';
import type { Chain } from './table-codec.ts';
import { lookUpPorts, portElements, portSets, type TablePart } from './table-part.ts';
import { nftablesChains } from '../own-chains.ts';
import type { PortSpan } from '../types.ts';

const NF_NAT_RANGE_PROTO_RANDOM_FULLY = 0x10;
// The table `nat` of iptables is at -100 and 100, and a translated connection passes no later chain.
const beforeDnat = { type: 'nat', hook: 'prerouting', priority: -101 } as const;
const beforeSnat = { type: 'nat', hook: 'postrouting', priority: 99 } as const;
const afterSnat = { ...beforeSnat, priority: 101 } as const;
const stem = 'snat-';

function renderRules(family: IpFamily, protocols: readonly PortSpan['protocol'][]): readonly Rule[] {
  const masquerade = expression('masq', NF_NAT_RANGE_PROTO_RANDOM_FULLY);
  return [
    // A packet that is still for the VIP goes to a DR server or to another director.
    ...[hasDnat, ...lookUpPorts(stem, family)].map((match) => [...match, accept]),
    // nft reads an original port only behind a match of the protocol.
    ...protocols.flatMap((protocol) =>
      lookUpPorts(stem, family, { isOriginal: true }).map((match) => [
        ...matchProtocol(protocolNumbers[protocol]),
        ...match,
        masquerade,
      ]),
    ),
  ];
}

/**
 * Where the set spares a new TCP connection a tree of iptables. Those stay, and take over if this table is deleted. UDP
 * has no shortcut, because LVS-SNAT leaves datagrams with `onePacket` to foreign rules.
 */
export interface Shortcuts {
  /** The interfaces for which it does the work of LVS-KEEP. */
  readonly keptUplinks: readonly string[];
  /** Whether it does that of LVS-SNAT. */
  readonly translates: boolean;
}

function renderShortcuts(family: IpFamily, { keptUplinks, translates }: Shortcuts): readonly Chain[] {
  const kept = lookUpPorts(stem, family).flatMap((isService) =>
    keptUplinks.map((name) => [
      ...matchInterface('iifname', '==', name),
      ...isTcp,
      ...isService,
      ...matchLocalDestination('=='),
      ...keep(family, 'destination'),
    ]),
  );
  const translated = translates ? renderRules(family, ['TCP']) : [];
  return [
    { name: nftablesChains.earlyKept.name, base: beforeDnat, rules: kept },
    { name: nftablesChains.earlySourceNat.name, base: beforeSnat, rules: translated },
  ].filter(({ rules }) => rules.length > 0);
}

/**
 * Stands in for LVS-SNAT after a reload of iptables. Without any rule that needs NAT, the kernel would also stop
 * translating the open connections.
 */
export function sourceNatPart(
  family: IpFamily,
  protocols: readonly PortSpan['protocol'][],
  shortcuts: Shortcuts,
): TablePart {
  return {
    key: `source NAT ${protocols.join()} ${JSON.stringify(shortcuts)}`,
    sets: portSets(stem),
    chains: [
      ...renderShortcuts(family, shortcuts),
      { name: nftablesChains.sourceNat.name, base: afterSnat, rules: renderRules(family, protocols) },
    ],
    listElements: ({ sourceNat }) => sourceNat.flatMap((span) => portElements(stem, span)),
  };
}
