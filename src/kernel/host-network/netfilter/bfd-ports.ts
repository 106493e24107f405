/**
 * Moves the source port of BFD packets to routers into the range from 49152 (RFC 5881, section 4), by setting its
 * two highest bits. BIRD takes any ephemeral port. Nothing replies to that port, so this needs no NAT and no conntrack.
 * Without nf_tables, it does nothing.
 *
 * BIRD has no option for the port, and `ip_local_port_range` belongs to the whole host.
 */
import { createHash } from 'node:crypto';
import { ipFamily, ipToBytes, type IpAddress, type IpFamily } from '#base';
import { ipFamilies } from './iptables-commands.ts';
import { compare, data, expression, families, numbered, request } from './nat-bypass-codec.ts';
import type { NftablesClient } from './nftables-client.ts';

const table = 'lvs-operator-bfd';
/** Single-hop and multihop control packets. */
const bfdPorts = [3784, 4784];
/** A kernel that lacks a part runs modprobe for each attempt, so this many calls are skipped after a failure. */
const skippedCalls = 60;

// include/uapi/linux/netfilter/nf_tables.h
const NF_INET_LOCAL_OUT = 3;
/** Before conntrack, so that it sees the final port. */
const NF_IP_PRI_RAW = -300;
const NFT_REG_1 = 1;
const NFT_META_L4PROTO = 16;
const NFT_CMP_EQ = 0;
const NFT_PAYLOAD_NETWORK_HEADER = 1;
const NFT_PAYLOAD_TRANSPORT_HEADER = 2;
const NFT_PAYLOAD_CSUM_INET = 1;
const IPPROTO_UDP = 17;
const udpOffsets = { source: 0, destination: 2, checksum: 6 } as const;

export class BfdPorts {
  readonly #nftables: NftablesClient;
  #callsToSkip = 0;

  constructor(nftables: NftablesClient) {
    this.#nftables = nftables;
  }

  keep(routers: readonly IpAddress[]): void {
    if (routers.length > 0 && this.#callsToSkip-- > 0) return;
    for (const family of ipFamilies) {
      const own = routers.filter((ip) => ipFamily(ip) === family);
      if (this.#isCurrent(family, own)) continue;
      this.#nftables.commit(encodeTable(family, own));
      if (!this.#isCurrent(family, own)) this.#callsToSkip = skippedCalls;
    }
  }

  #isCurrent(family: IpFamily, routers: readonly IpAddress[]): boolean {
    const found = this.#nftables
      .listBaseChains()
      .find((chain) => chain.table === table && chain.family === (family === 'IPv4' ? 'ip' : 'ip6'));
    if (found === undefined) return routers.length === 0;
    return found.name === nameChain(routers) && found.ruleCount === routers.length * bfdPorts.length;
  }
}

/** The name tells a new process whether the rules are current. */
function nameChain(routers: readonly IpAddress[]): string {
  return `routers-${createHash('sha256').update(routers.join()).digest('hex').slice(0, 8)}`;
}

function encodeTable(family: IpFamily, routers: readonly IpAddress[]) {
  const name = nameChain(routers);
  const addTable = request(family, 'NEWTABLE', { 1: table });
  const removal = [addTable, request(family, 'DELTABLE', { 1: table })];
  if (routers.length === 0) return removal;
  const hook = numbered(NF_INET_LOCAL_OUT, NF_IP_PRI_RAW);
  const rules = routers.flatMap((ip) => bfdPorts.map((port) => encodeRule(ip, port)));
  return [
    ...removal,
    addTable,
    request(family, 'NEWCHAIN', { 1: table, 3: name, 4: hook, 7: 'filter' }),
    ...rules.map((rule) => request(family, 'NEWRULE', { 1: table, 2: name, 4: rule })),
  ];
}

const twoBytes = (value: number) => Uint8Array.of(value >> 8, value);

function encodeRule(router: IpAddress, port: number) {
  const { offset, length } = families[ipFamily(router)];
  const sourcePort = [NFT_PAYLOAD_TRANSPORT_HEADER, udpOffsets.source, 2];
  // A payload expression that writes has a source register instead of the first attribute.
  const write = numbered(0, ...sourcePort, NFT_REG_1, NFT_PAYLOAD_CSUM_INET, udpOffsets.checksum).slice(1);
  return [
    expression('payload', NFT_REG_1, NFT_PAYLOAD_NETWORK_HEADER, offset, length),
    compare(NFT_CMP_EQ, ipToBytes(router)),
    expression('meta', NFT_REG_1, NFT_META_L4PROTO),
    compare(NFT_CMP_EQ, Uint8Array.of(IPPROTO_UDP)),
    expression('payload', NFT_REG_1, NFT_PAYLOAD_TRANSPORT_HEADER, udpOffsets.destination, 2),
    compare(NFT_CMP_EQ, twoBytes(port)),
    expression('payload', NFT_REG_1, ...sourcePort),
    expression('bitwise', NFT_REG_1, NFT_REG_1, 2, data(twoBytes(0x3fff)), data(twoBytes(0xc000))),
    ...numbered(numbered('payload', write)),
  ];
}
