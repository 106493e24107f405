/**
 * Moves the source port of BFD packets to routers into the range from 49152 (RFC 5881, section 4), by setting its
 * two highest bits. BIRD takes any ephemeral port. Nothing replies to that port, so this needs no NAT and no conntrack.
 * Without nf_tables, it does nothing.
 *
 * BIRD has no option for the port, and `ip_local_port_range` belongs to the whole host.
 */
import { createHash } from 'node:crypto';
import { ipFamily, ipToBytes, type IpAddress, type IpFamily } from '#base';
import { ipFamilies } from '../netfilter/iptables-commands.ts';
import { ownTables, type NftablesClient } from '../netfilter/nftables-client.ts';
import {
  compare,
  expression,
  familyConstants,
  firstRegister,
  loadAddress,
  loadBytes,
  loadDestinationPort,
  mask,
  matchProtocol,
  protocolNumbers,
  u16InNetworkOrder,
  type Rule,
} from './expressions.ts';
import { encodeRemoval, encodeTable } from './table-codec.ts';
import { nftablesChains } from '../own-chains.ts';

/** Single-hop and multihop control packets. */
const bfdPorts = [3784, 4784];
/**
 * A kernel that lacks a needed module runs modprobe for each attempt, so this many calls are skipped after a failure.
 */
const callsSkippedAfterFailure = 60;

/** The chain runs before conntrack, so that conntrack sees the final port. */
const chainHook = { type: 'filter', hook: 'output', priority: -300 } as const;
const NFT_PAYLOAD_TRANSPORT_HEADER = 2;
const NFT_PAYLOAD_CSUM_INET = 1;
const udpOffsets = { source: 0, checksum: 6 } as const;

export class BfdPorts {
  readonly #nftables: NftablesClient;
  #callsToSkip = 0;

  constructor(nftables: NftablesClient) {
    this.#nftables = nftables;
  }

  /** Creates or repairs the rules for these routers. An empty list removes them. */
  keep(routers: readonly IpAddress[]): void {
    if (routers.length > 0 && this.#callsToSkip-- > 0) return;
    for (const family of ipFamilies) {
      const familyRouters = routers.filter((ip) => ipFamily(ip) === family);
      if (this.#isCurrent(family, familyRouters)) continue;
      this.#nftables.commit(encodeTableReplacement(family, familyRouters));
      if (!this.#isCurrent(family, familyRouters)) this.#callsToSkip = callsSkippedAfterFailure;
    }
  }

  #isCurrent(family: IpFamily, routers: readonly IpAddress[]): boolean {
    const found = this.#nftables
      .listBaseChains()
      .find((chain) => chain.table === ownTables.bfd && chain.family === familyConstants[family].name);
    if (found === undefined) return routers.length === 0;
    return found.name === nameChain(routers) && found.ruleCount === routers.length * bfdPorts.length;
  }
}

/** The chain's name has a hash of the routers, which tells a new process whether the rules are current. */
function nameChain(routers: readonly IpAddress[]): string {
  return `${nftablesChains.bfd.name}-${createHash('sha256').update(routers.join()).digest('hex').slice(0, 8)}`;
}

function encodeTableReplacement(family: IpFamily, routers: readonly IpAddress[]) {
  const table = { family, name: ownTables.bfd };
  const rules = routers.flatMap((ip) => bfdPorts.map((port) => encodeRule(ip, port)));
  const chains = [{ name: nameChain(routers), base: chainHook, rules }];
  return [...encodeRemoval(table), ...(routers.length > 0 ? encodeTable(table, { sets: [], chains }) : [])];
}

function encodeRule(router: IpAddress, port: number): Rule {
  const sourcePort = [NFT_PAYLOAD_TRANSPORT_HEADER, udpOffsets.source, 2];
  return [
    loadAddress(ipFamily(router), 'destination'),
    compare('==', ipToBytes(router)),
    ...matchProtocol(protocolNumbers.UDP),
    loadDestinationPort(),
    compare('==', u16InNetworkOrder(port)),
    loadBytes('transport', udpOffsets.source, 2),
    mask(u16InNetworkOrder(0x3fff), firstRegister, u16InNetworkOrder(0xc000)),
    // A payload expression that writes has a source register instead of the first attribute.
    expression(
      'payload',
      undefined,
      ...sourcePort,
      firstRegister,
      NFT_PAYLOAD_CSUM_INET,
      udpOffsets.checksum,
    ),
  ];
}
