import { inParts, ipToBytes, type IpAddress, type IpFamily } from '#base';
import type { MessageWriter, NetlinkRequest } from '#netlink';
import { serviceMarkBase, serviceMarkMask } from '../marks.ts';
import { nodePathDevices, type PortSpan } from '../types.ts';
import { nftablesRequest } from './nftables-client.ts';

/** Our table in nftables. `nft list table ip lvs-operator` shows what this file encodes. */
export const bypassTable = 'lvs-operator';
/** The lowest priority that the kernel accepts for a chain of type nat. */
export const bypassPriority = -199;

/** What the chains of our table depend on. The VIPs are in sets. */
export interface Bypass {
  readonly family: IpFamily;
  /** Whether another table has DNAT rules. */
  readonly keepsDestination: boolean;
  /** Whether another table has SNAT rules, and DR packets may be tracked. */
  readonly keepsSource: boolean;
  /** Whether another table drops INVALID packets. */
  readonly hidesInvalid: boolean;
  /** Whether some VIPs leave their other ports to the host. */
  readonly hasPorts: boolean;
  /** The interfaces on which clients arrive; undefined for all. */
  readonly uplinks: readonly string[] | undefined;
}

// include/uapi/linux/netfilter/nf_tables.h. Attributes appear by their numbers in that file.
const messages = {
  NEWTABLE: 0,
  DELTABLE: 2,
  NEWCHAIN: 3,
  NEWRULE: 6,
  NEWSET: 9,
  NEWSETELEM: 12,
  DELSETELEM: 14,
} as const;
const NLM_F_CREATE = 0x400;
const NLM_F_APPEND = 0x800;
const hooks = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4 } as const;
const NFT_REG_1 = 1;
/** The first four bytes of NFT_REG_1. */
const NFT_REG32_00 = 8;
const NFT_META_MARK = 3;
const NFT_META_IIFNAME = 6;
const NFT_META_OIFNAME = 7;
const NFT_META_L4PROTO = 16;
const NFT_CMP_EQ = 0;
const NFT_CMP_NEQ = 1;
const NFT_PAYLOAD_NETWORK_HEADER = 1;
const NFT_PAYLOAD_TRANSPORT_HEADER = 2;
const NFT_FIB_RESULT_ADDRTYPE = 3;
const NFTA_FIB_F_DADDR = 2;
const NFT_NAT_SNAT = 0;
const NFT_NAT_DNAT = 1;
const RTN_LOCAL = 2;
const IFNAMSIZ = 16;
/** `keyType` lets nft print the set. `offset` is that of the destination address in the IP header. */
export const families = {
  IPv4: { protocol: 2, keyType: 7, offset: 16, length: 4 },
  IPv6: { protocol: 10, keyType: 8, offset: 24, length: 16 },
} as const;
const protocolNumbers = { TCP: 6, UDP: 17, SCTP: 132 } as const;
/** An attribute holds at most 64 KiB. */
const elementsPerMessage = 1500;
/** nft gives each part of a key's type six bits. These are `inet_proto` and `inet_service`. */
const withPortType = (addressType: number): number => (addressType << 12) | (12 << 6) | 13;
const blockSize = 256;

export interface SetElement {
  readonly set: 'vips' | 'ports' | 'blocks';
  readonly key: Uint8Array;
}

export function vipElement(vip: IpAddress): SetElement {
  return { set: 'vips', key: ipToBytes(vip) };
}

/** Covers a range with whole blocks and single ports, because keys of several parts have ranges only from Linux 5.6. */
export function portElements({ vip, protocol, port, endPort }: PortSpan): readonly SetElement[] {
  const elements: SetElement[] = [];
  // Each part is padded to four bytes.
  const prefix = [...ipToBytes(vip), protocolNumbers[protocol], 0, 0, 0];
  for (let next = port; next <= endPort;) {
    const isBlock = next % blockSize === 0 && next + blockSize - 1 <= endPort;
    elements.push({
      set: isBlock ? 'blocks' : 'ports',
      key: Uint8Array.of(...prefix, next >> 8, next, 0, 0),
    });
    next += isBlock ? blockSize : 1;
  }
  return elements;
}

export function encodeElements(
  family: IpFamily,
  message: 'NEWSETELEM' | 'DELSETELEM',
  elements: readonly SetElement[],
): readonly NetlinkRequest[] {
  return [...Map.groupBy(elements, ({ set }) => set)].flatMap(([set, ofSet]) =>
    inParts(ofSet, elementsPerMessage).map((part) =>
      request(family, message, { 2: set, 3: part.map(({ key }): Attribute => [1, numbered(data(key))]) }),
    ),
  );
}

/** The chains of `encodeBypass`, each with its number of rules. */
export function outlineBypass(bypass: Bypass): readonly string[] {
  return listChains(bypass)
    .map(({ name, rules }) => `${name} ${rules.length}`)
    .toSorted();
}

type Value = number | string | Uint8Array | readonly Attribute[];
type Attribute = readonly [type: number, value: Value];

/** Deletes our table, whether or not it exists. */
export function encodeRemoval(family: IpFamily): readonly NetlinkRequest[] {
  return [request(family, 'NEWTABLE'), request(family, 'DELTABLE')];
}

/** Creates our table with empty sets. */
export function encodeBypass(bypass: Bypass): readonly NetlinkRequest[] {
  const { family, hasPorts } = bypass;
  const { keyType, length } = families[family];
  return [
    request(family, 'NEWTABLE'),
    // The last attribute is an ID that the kernel insists on.
    request(family, 'NEWSET', { 2: 'vips', 4: keyType, 5: length, 10: 1 }),
    ...(hasPorts ? ['ports', 'blocks'] : []).map((set, index) =>
      request(family, 'NEWSET', { 2: set, 4: withPortType(keyType), 5: length + 8, 10: 2 + index }),
    ),
    ...listChains(bypass).flatMap(({ name, type, hook, rules }) => [
      request(family, 'NEWCHAIN', { 3: name, 4: numbered(hooks[hook], bypassPriority), 7: type }),
      ...rules.map((rule) => request(family, 'NEWRULE', { 2: name, 4: rule })),
    ]),
  ];
}

interface Chain {
  readonly name: string;
  readonly type: 'nat' | 'filter';
  readonly hook: keyof typeof hooks;
  readonly rules: readonly (readonly Attribute[])[];
}

const isHeld = [
  expression('fib', NFT_REG_1, NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_DADDR),
  compare(NFT_CMP_EQ, hostOrder(RTN_LOCAL)),
];
const isProbe = [
  expression('meta', NFT_REG_1, NFT_META_MARK),
  expression('bitwise', NFT_REG_1, NFT_REG_1, 4, data(hostOrder(serviceMarkMask)), data(hostOrder(0))),
  compare(NFT_CMP_EQ, hostOrder(serviceMarkBase)),
];

/**
 * The nat chains translate an address to itself, which changes no packet. But the kernel makes one decision for each
 * connection, and skips all later nat chains of every table (nf_nat_inet_fn).
 *
 * The filter chains come after conntrack, where `notrack` changes only INVALID packets (nft_notrack_eval). The firewall
 * then judges them by address and port. They occur on a port with several methods, and after a failover.
 */
function listChains({ family, hasPorts, uplinks, ...wanted }: Bypass): readonly Chain[] {
  const { protocol, offset, length } = families[family];
  const load = (at: number) => expression('payload', NFT_REG_1, NFT_PAYLOAD_NETWORK_HEADER, at, length);
  const [source, destination] = [load(offset - length), load(offset)];
  const isVip = expression('lookup', 'vips', NFT_REG_1);
  const toVips = (...rest: readonly Attribute[]) =>
    [[isVip], ...(hasPorts ? matchPorts(length) : [])].map((target) => [destination, ...target, ...rest]);
  const chains: Chain[] = [];
  if (wanted.keepsDestination) {
    const keep = [destination, expression('nat', NFT_NAT_DNAT, protocol, NFT_REG_1)];
    // What arrives on lvs-in is meant for a service proxy.
    const arrivals = uplinks?.map((name) => matchInterface(NFT_CMP_EQ, name)) ?? [
      matchInterface(NFT_CMP_NEQ, nodePathDevices.in),
    ];
    const rules = arrivals.flatMap((arrival) => toVips(...arrival, ...isHeld, ...keep));
    chains.push(
      { name: 'clients', type: 'nat', hook: 'prerouting', rules },
      { name: 'probes', type: 'nat', hook: 'output', rules: [[...isProbe, ...keep]] },
    );
  }
  if (wanted.keepsSource) {
    const keep = [source, expression('nat', NFT_NAT_SNAT, protocol, NFT_REG_1)];
    const rules = toVips(...matchInterface(NFT_CMP_NEQ, 'lo', NFT_META_OIFNAME), ...isHeld, ...keep);
    chains.push({ name: 'direct', type: 'nat', hook: 'postrouting', rules });
  }
  if (wanted.hidesInvalid) {
    const untrack = expression('notrack');
    chains.push(
      { name: 'input', type: 'filter', hook: 'input', rules: toVips(untrack) },
      {
        name: 'forward',
        type: 'filter',
        hook: 'forward',
        rules: [...toVips(untrack), [source, isVip, untrack]],
      },
    );
  }
  return chains;
}

/** The first attribute of every message is the table. */
export function request(
  family: IpFamily,
  name: keyof typeof messages,
  rest: Readonly<Record<number, Value>> = {},
): NetlinkRequest {
  return {
    ...nftablesRequest(`NFT_MSG_${name}`, messages[name]),
    // For deletions, these bits mean something else.
    flags: name.startsWith('DEL') ? 0 : NLM_F_CREATE | NLM_F_APPEND,
    encode: (writer) => {
      writer.raw(Uint8Array.of(families[family].protocol, 0, 0, 0));
      const attributes = Object.entries({ 1: bypassTable, ...rest });
      writeAttributes(
        writer,
        attributes.map(([type, value]) => [Number(type), value]),
      );
    },
  };
}

function writeAttributes(writer: MessageWriter, attributes: readonly Attribute[]): void {
  for (const [type, value] of attributes) {
    if (typeof value === 'number') writer.attributeU32be(type, value >>> 0);
    else if (typeof value === 'string') writer.attributeString(type, value);
    else if (value instanceof Uint8Array) writer.attributeBytes(type, value);
    else {
      const start = writer.beginNested(type);
      writeAttributes(writer, value);
      writer.endNested(start);
    }
  }
}

/** Attributes of the types 1, 2, 3 and so on. */
export function numbered(...values: readonly Value[]): readonly Attribute[] {
  return values.map((value, index) => [index + 1, value]);
}

export function expression(name: string, ...values: readonly Value[]): Attribute {
  return [1, numbered(name, numbered(...values))];
}

export function data(bytes: Uint8Array): readonly Attribute[] {
  return numbered(bytes);
}

export function compare(operator: number, bytes: Uint8Array): Attribute {
  return expression('cmp', NFT_REG_1, operator, data(bytes));
}

function matchInterface(operator: number, name: string, key = NFT_META_IIFNAME): readonly Attribute[] {
  const bytes = Buffer.alloc(IFNAMSIZ);
  bytes.write(name);
  return [expression('meta', NFT_REG_1, key), compare(operator, bytes)];
}

/** Looks up the port, and its block. Both expect the destination address in the first registers. */
function matchPorts(addressLength: number): readonly (readonly Attribute[])[] {
  const protocol = NFT_REG32_00 + addressLength / 4;
  const port = protocol + 1;
  const load = [
    expression('meta', protocol, NFT_META_L4PROTO),
    expression('payload', port, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2),
  ];
  const toBlock = expression(
    'bitwise',
    port,
    port,
    2,
    data(Uint8Array.of(0xff, 0)),
    data(Uint8Array.of(0, 0)),
  );
  return [
    [...load, expression('lookup', 'ports', NFT_REG_1)],
    [...load, toBlock, expression('lookup', 'blocks', NFT_REG_1)],
  ];
}

function hostOrder(value: number): Uint8Array {
  return new Uint8Array(Uint32Array.of(value).buffer);
}
