import type { IpFamily } from '#base';
import { accept, expression, hasDnat, matchProtocol, protocolNumbers } from './expressions.ts';
import { lookUpPorts, portElements, portSets, type TablePart } from './table-part.ts';
import { nftablesChains } from '../own-chains.ts';
import type { PortSpan } from '../types.ts';

const NF_NAT_RANGE_PROTO_RANDOM_FULLY = 0x10;
/** After the table `nat` of iptables, so a connection that LVS-SNAT has translated never comes here. */
const base = { type: 'nat', hook: 'postrouting', priority: 101 } as const;

/**
 * Stands in for LVS-SNAT after a reload of iptables. Without any rule that needs NAT, the kernel would also stop
 * translating the open connections.
 */
export function sourceNatPart(family: IpFamily, protocols: readonly PortSpan['protocol'][]): TablePart {
  const stem = 'snat-';
  const masquerade = expression('masq', NF_NAT_RANGE_PROTO_RANDOM_FULLY);
  const rules = [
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
  return {
    key: `source NAT ${protocols.join()}`,
    sets: portSets(stem),
    chains: [{ name: nftablesChains.sourceNat.name, base, rules }],
    listElements: ({ sourceNat }) => sourceNat.flatMap((span) => portElements(stem, span)),
  };
}
