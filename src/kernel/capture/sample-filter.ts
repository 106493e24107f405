import { ipToBytes, type IpAddress } from '#base';
import { assemble, coverSpans, drop, dropIf, switchOnA, ifElse, type Code, type Span } from './bpf.ts';
import { frameBytes } from './packet-ring.ts';
import * as uapi from './uapi.ts';

/**
 * This file compiles the classic BPF filter with which a packet socket samples the connections of clients. In its
 * instructions, A is the accumulator, X the index register, M the scratch memory and k the operand.
 * The scope has the addresses and ports that clients connect to. The filter may let more pass, because it merges
 * ranges.
 */
export interface CaptureScope {
  /** An undefined address stands for all. */
  readonly listeners: readonly {
    readonly vip: IpAddress | undefined;
    readonly port: number;
    readonly endPort: number;
  }[];
  /** The UDP ports of GUE tunnels to real servers, whose inner headers the filter reads. */
  readonly guePorts: readonly number[];
}

/**
 * Each connection is hashed into one of this many buckets. Its packets pass if the bucket's number is below their
 * limit.
 */
export const bucketCount = 0x8000;

/**
 * The number of buckets that pass. `control` is for packets with SYN, FIN or RST. `plain` is for all others, and has
 * its own limit because old connections can send any number of them.
 */
export type BucketLimits = Readonly<Record<'control' | 'plain', number>>;

export interface SampleSelection {
  /** The limits of single *endpoints* (a VIP and port), by `hashEndpoint`. `others` applies to the rest. */
  readonly endpoints: ReadonlyMap<number, BucketLimits>;
  readonly others: BucketLimits;
  /** The buckets of bulk transfers, whose plain packets never pass. */
  readonly muted: readonly number[];
  /**
   * The limit for handshakes with servers. Their bucket is a hash of the sequence number, which NAT leaves as it is.
   */
  readonly forwarded: number;
}

/**
 * For the endpoints without limits of their own, this many times more SYNs pass than connections are sampled, so that
 * `SynRepeatWatch` can count repeats.
 */
const synFactor = 8;

/** Knuth's multiplicative hash. */
const multiplier = 0x9e37_79b1;

/** Hashes an address and a port into one number, as the filter does. */
export function hashEndpoint(address: number, port: number): number {
  return (Math.imul(address, multiplier) + port) | 0;
}

export function bucketOf(value: number): number {
  return Math.imul(value, multiplier) >>> 17;
}

/** Cells of the filter's memory. */
const [source, destination, protocol, flags, sourcePort, destinationPort, bucket] = [
  0, 1, 2, 3, 4, 5, 6,
] as const;

const keep: Code = [['return', frameBytes]];
const hashToBucket: Code = [
  ['A*=k', multiplier],
  ['A>>=k', 17],
];
const advanceByA: Code = [['A+=X'], ['X=A']];

function copyToMemory(load: 'A=u8[X+k]' | 'A=u16[X+k]' | 'A=u32[X+k]', offset: number, cell: number): Code {
  return [
    [load, offset],
    ['M[k]=A', cell],
  ];
}

/**
 * Reads the IP header at X, and moves X behind it. A must hold the packet's family.
 * @param ipv4 the value of A that means IPv4, such as its EtherType or version number
 */
function readIp(ipv4: number, ipv6: number): Code {
  const readIpv4: Code = [
    // Only the first fragment has ports.
    ['A=u16[X+k]', 6],
    ...ifElse('A&k', 0x1fff, drop),
    ...copyToMemory('A=u8[X+k]', 9, protocol),
    ...copyToMemory('A=u32[X+k]', 12, source),
    ...copyToMemory('A=u32[X+k]', 16, destination),
    ['A=u8[X+k]', 0],
    ['A&=k', 0xf],
    ['A<<=k', 2],
  ];
  const readIpv6: Code = [
    ...copyToMemory('A=u8[X+k]', 6, protocol),
    ...copyToMemory('A=u32[X+k]', 20, source),
    ...copyToMemory('A=u32[X+k]', 36, destination),
    ['A=k', 40],
  ];
  return [
    ...switchOnA(
      [
        [ipv4, readIpv4],
        [ipv6, readIpv6],
      ],
      drop,
    ),
    ...advanceByA,
    ['A=M[k]', protocol],
  ];
}

/** Keeps outgoing ICMP errors, and reads the inner IP header of outgoing tunnels. */
function unwrapTunnel(guePorts: readonly Span[]): Code {
  const keepType = (type: number): Code => [['A=u8[X+k]', 0], ...ifElse('A==k', type, keep), ...drop];
  const gue: Code = [
    ['A=u16[X+k]', 2],
    ...dropIf('outside', guePorts),
    ['A=u8[X+k]', 8],
    ['A&=k', 0x1f],
    ['A<<=k', 2],
    ['A+=k', 12],
  ];
  return [
    ['A=metadata', uapi.SKF_AD_PKTTYPE],
    ...switchOnA([[uapi.PACKET_OUTGOING, []]], drop),
    ['A=M[k]', protocol],
    ...switchOnA(
      [
        [uapi.IPPROTO_UDP, gue],
        [uapi.IPPROTO_IPIP, [['A=k', 0]]],
        [uapi.IPPROTO_IPV6, [['A=k', 0]]],
        [uapi.IPPROTO_GRE, [['A=u8[X+k]', 0], ...ifElse('A&k', 0x80, [['A=k', 8]], [['A=k', 4]])]],
        [uapi.IPPROTO_ICMP, keepType(uapi.ICMP_DEST_UNREACH)],
        [uapi.IPPROTO_ICMPV6, keepType(uapi.ICMPV6_DEST_UNREACH)],
      ],
      drop,
    ),
    ...advanceByA,
    ['A=u8[X+k]', 0],
    ['A>>=k', 4],
    ...readIp(4, 6),
  ];
}

function readHeaders(guePorts: readonly Span[]): Code {
  const transport = Symbol();
  const chunks = [...uapi.tcpFlagsBySctpChunk].map(([chunk, bits]): [number, Code] => [
    chunk,
    [['A=k', bits]],
  ]);
  return [
    ['A=metadata', uapi.SKF_AD_HATYPE],
    ...ifElse('A==k', uapi.ARPHRD_ETHER, [['X=k', uapi.ETH_HLEN]]),
    ['A=metadata', uapi.SKF_AD_PROTOCOL],
    ...readIp(uapi.ETH_P_IP, uapi.ETH_P_IPV6),
    ['A==k', uapi.IPPROTO_TCP, transport],
    ['A==k', uapi.IPPROTO_SCTP, transport],
    ...unwrapTunnel(guePorts),
    transport,
    ...switchOnA(
      [
        [
          uapi.IPPROTO_TCP,
          [
            ['A=u8[X+k]', 13],
            ['A&=k', uapi.FIN | uapi.SYN | uapi.RST | uapi.ACK],
          ],
        ],
        [uapi.IPPROTO_SCTP, [['A=u8[X+k]', 12], ...switchOnA(chunks, drop)]],
      ],
      drop,
    ),
    ['M[k]=A', flags],
  ];
}

/**
 * Keeps or drops the packets of handshakes with servers, by their own bucket limit. For all other packets, it stores
 * the client as the source, whatever their direction.
 */
function normalizeDirection(serverHandshakeLimit: number): Code {
  const decide: Code = [...hashToBucket, ...ifElse('A>=k', serverHandshakeLimit, drop), ...keep];
  const incoming: Code = [
    ['A=M[k]', flags],
    ...ifElse('A==k', uapi.SYN | uapi.ACK, [['A=u32[X+k]', 8], ['A+=k', -1], ...decide]),
    ...copyToMemory('A=u16[X+k]', 0, sourcePort),
    ...copyToMemory('A=u16[X+k]', 2, destinationPort),
  ];
  const outgoing: Code = [
    ['A=M[k]', flags],
    ...ifElse('A==k', uapi.SYN, [['A=u32[X+k]', 4], ...decide]),
    ...copyToMemory('A=u16[X+k]', 2, sourcePort),
    ...copyToMemory('A=u16[X+k]', 0, destinationPort),
    ['X=M[k]', source],
    ['A=M[k]', destination],
    ['M[k]=A', source],
    ['M[k]=X', destination],
  ];
  return [
    ['A=metadata', uapi.SKF_AD_PKTTYPE],
    ...switchOnA(
      [
        [uapi.PACKET_HOST, incoming],
        [uapi.PACKET_OUTGOING, outgoing],
      ],
      drop,
    ),
  ];
}

/**
 * Keeps a packet if its connection's bucket is below the limit. Both limits of its endpoint are loaded into X: the one
 * for control packets in the upper half, and the one for plain packets in the lower.
 */
function sample({ endpoints, others, muted }: SampleSelection): Code {
  const endpoint = (address: number, port: number): Code => [
    ['A=M[k]', address],
    ['A*=k', multiplier],
    ['X=M[k]', port],
    ['A+=X'],
  ];
  const loadLimits = ({ control, plain }: BucketLimits): Code => [['X=k', control * 0x1_0000 + plain]];
  const decideSyn: Code = [['A=M[k]', bucket], ...ifElse('A>=k', synFactor * others.control, drop), ...keep];
  const dropAboveLimit: Code = [['X=M[k]', bucket], ...ifElse('A>X', 0, [], drop)];
  return [
    ...endpoint(source, sourcePort),
    ...hashToBucket,
    ['M[k]=A', bucket],
    ...endpoint(destination, destinationPort),
    ...switchOnA(
      [...endpoints].map(([key, limits]) => [key, loadLimits(limits)]),
      [['A=M[k]', flags], ...ifElse('A==k', uapi.SYN, decideSyn), ...loadLimits(others)],
    ),
    ['A=M[k]', flags],
    ...ifElse('A&k', uapi.SYN | uapi.FIN | uapi.RST, [['A=X'], ['A>>=k', 16], ...dropAboveLimit, ...keep]),
    ['A=X'],
    ['A&=k', 0xffff],
    ...dropAboveLimit,
    ['A=X'],
    ...dropIf(
      'inside',
      coverSpans(
        muted.map((mutedBucket) => [mutedBucket, mutedBucket]),
        Infinity,
      ),
    ),
    ...keep,
  ];
}

/**
 * Returns a function that compiles the BPF filter of a selection, for this scope. The filter is small enough that the
 * old and the new one together fit into a `net.core.optmem_max` of 20 KiB.
 */
export function prepareFilter({
  listeners,
  guePorts,
}: CaptureScope): (selection: SampleSelection) => Uint8Array {
  const addresses = listeners.map(({ vip }): Span => {
    const low32Bits = vip && Buffer.from(ipToBytes(vip).subarray(-4)).readUInt32BE();
    return [low32Bits ?? 0, low32Bits ?? 0xffff_ffff];
  });
  const headers = readHeaders(
    coverSpans(
      guePorts.map((port) => [port, port]),
      4,
    ),
  );
  const inScope: Code = [
    ['A=M[k]', destination],
    ...dropIf('outside', coverSpans(addresses, 32)),
    ['A=M[k]', destinationPort],
    ...dropIf(
      'outside',
      coverSpans(
        listeners.map(({ port, endPort }) => [port, endPort]),
        16,
      ),
    ),
  ];
  return (selection) =>
    assemble([...headers, ...normalizeDirection(selection.forwarded), ...inScope, ...sample(selection)]);
}
