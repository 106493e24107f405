import { ipFamily, ipFromBytes, ipToBytes, type IpAddress } from '#base';
import {
  NLM_F_CREATE,
  NLM_F_EXCL,
  type AttributeReader,
  type MessageReader,
  type MessageWriter,
  type NetlinkRequest,
} from '#netlink';
import { sourceNatMarks } from '../marks.ts';
import type { SourceNatEntry } from '../types.ts';

// Netlink messages for conntrack (ctnetlink). They copy the SNAT entries of another director to this host, keep the
// entries of VRRP alive, and find entries to count or delete. See include/uapi/linux/netfilter/nfnetlink_conntrack.h,
// nf_conntrack_common.h and nf_conntrack_tcp.h.
const NFNL_SUBSYS_CTNETLINK = 1;
const messageTypes = { IPCTNL_MSG_CT_NEW: 0, IPCTNL_MSG_CT_GET: 1, IPCTNL_MSG_CT_DELETE: 2 } as const;
const NFGENMSG_LENGTH = 4;
const CTA = {
  TUPLE_ORIG: 1,
  TUPLE_REPLY: 2,
  STATUS: 3,
  PROTOINFO: 4,
  NAT_SRC: 6,
  TIMEOUT: 7,
  MARK: 8,
  ZONE: 18,
  MARK_MASK: 21,
  STATUS_MASK: 26,
};
const CTA_TUPLE = { IP: 1, PROTO: 2 };
const CTA_PROTO = { NUM: 1, SRC_PORT: 2, DST_PORT: 3 };
const CTA_PROTOINFO_TCP = 1;
const CTA_TCP = { STATE: 1, FLAGS_ORIGINAL: 4, FLAGS_REPLY: 5 };
const CTA_NAT_PROTO = 3;
const CTA_PROTONAT_PORT_MIN = 1;
/** The family's number, and its CTA_IP_*_SRC, CTA_IP_*_DST and CTA_NAT_*_MINIP. */
const families = {
  IPv4: { number: 2, source: 1, destination: 2, nat: 1 },
  IPv6: { number: 10, source: 3, destination: 4, nat: 4 },
} as const;
const IPPROTO_TCP = 6;
const IPPROTO_VRRP = 112;
/** The timeout of the entry for VRRP adverts. It is the default of `nf_conntrack_generic_timeout`. */
const advertTimeoutSeconds = 600;
/** IPS_SEEN_REPLY, IPS_ASSURED and IPS_CONFIRMED. */
const establishedStatus = 0b1110;
const IPS_DST_NAT = 0b100000;
/** IPS_SEEN_REPLY, IPS_SRC_NAT and IPS_DST_NAT. */
const repliedOrNatStatus = 0b110010;
const TCP_CONNTRACK_ESTABLISHED = 3;
const TCP_CONNTRACK_CLOSE_WAIT = 5;
const IP_CT_TCP_FLAG_BE_LIBERAL = 8;

/** The addresses and ports of a packet. */
export interface Tuple {
  /** @default that of TCP */
  readonly protocolNumber?: number;
  readonly source: IpAddress;
  readonly sourcePort: number;
  readonly destination: IpAddress;
  readonly destinationPort: number;
}

/** A conntrack entry whose source address is translated to a VIP. */
export interface ObservedSourceNat extends SourceNatEntry {
  /** Whether another director chose the source port. */
  readonly isReplica: boolean;
  /** `HalfClosed`: one side may still send. `Other`: opening or closed. */
  readonly state: 'Established' | 'HalfClosed' | 'Other';
}

export function clientTupleOf({ client, clientPort, vip, port }: SourceNatEntry): Tuple {
  return { source: client, sourcePort: clientPort, destination: vip, destinationPort: port };
}

export function serverTupleOf({ rip, serverPort, vip, sourcePort }: SourceNatEntry): Tuple {
  return { source: rip, sourcePort: serverPort, destination: vip, destinationPort: sourcePort };
}

/**
 * Lists our SNAT entries of both families. The kernel filters them by their mark. The marks of this host's entries and
 * of replicas differ only in the lowest bit.
 * @param withReplicas whether to include the copies of other directors' entries
 */
export function listSourceNatRequest(withReplicas: boolean): NetlinkRequest {
  return byMarkRequest('IPCTNL_MSG_CT_GET', sourceNatMarks.own, withReplicas ? 0xfffffffe : undefined);
}

/** Lists or deletes all entries that have this mark. */
export function byMarkRequest(
  operation: 'IPCTNL_MSG_CT_GET' | 'IPCTNL_MSG_CT_DELETE',
  mark: number,
  mask = 0xffffffff,
): NetlinkRequest {
  return request(operation, undefined, (writer) => {
    writer.attributeU32be(CTA.MARK, mark);
    writer.attributeU32be(CTA.MARK_MASK, mask);
  });
}

/** Gets or deletes the entry that has this tuple in either direction. */
export function byTupleRequest(
  operation: 'IPCTNL_MSG_CT_GET' | 'IPCTNL_MSG_CT_DELETE',
  tuple: Tuple,
): NetlinkRequest {
  return request(operation, tuple.source, (writer) => writeTuple(writer, CTA.TUPLE_ORIG, tuple));
}

/**
 * Tests whether the kernel has conntrack zones. The request lacks a tuple and so fails with EINVAL, but a kernel
 * without zones objects to the zone first (ctnetlink_get_conntrack).
 */
export function zoneSupportRequest(): NetlinkRequest {
  return request('IPCTNL_MSG_CT_GET', undefined, (writer) => writer.attributeU16be(CTA.ZONE, 1));
}

export function renewSourceNatRequest(entry: SourceNatEntry, seconds: number): NetlinkRequest {
  return request('IPCTNL_MSG_CT_NEW', entry.vip, (writer) => {
    writeTuple(writer, CTA.TUPLE_ORIG, clientTupleOf(entry));
    writer.attributeU32be(CTA.TIMEOUT, seconds);
  });
}

/**
 * Creates the entry as IPVS and SNAT would have. The reply tuple names the real server, but the entry has no DNAT, so
 * that requests still go through IPVS (ip_vs_update_conntrack).
 */
export function createReplicaRequest(entry: SourceNatEntry, seconds: number): NetlinkRequest {
  const { client, clientPort, vip, sourcePort } = entry;
  const untranslated = { ...serverTupleOf(entry), destination: client, destinationPort: clientPort };
  const create = request('IPCTNL_MSG_CT_NEW', vip, (writer) => {
    writeTuple(writer, CTA.TUPLE_ORIG, clientTupleOf(entry));
    writeTuple(writer, CTA.TUPLE_REPLY, untranslated);
    nest(writer, CTA.NAT_SRC, () => {
      writer.attributeBytes(families[ipFamily(vip)].nat, ipToBytes(vip));
      nest(writer, CTA_NAT_PROTO, () => writer.attributeU16be(CTA_PROTONAT_PORT_MIN, sourcePort));
    });
    writer.attributeU32be(CTA.STATUS, establishedStatus);
    writer.attributeU32be(CTA.TIMEOUT, seconds);
    writer.attributeU32be(CTA.MARK, sourceNatMarks.replica);
    nest(writer, CTA.PROTOINFO, () => nest(writer, CTA_PROTOINFO_TCP, () => writeEstablished(writer)));
  });
  return { ...create, flags: NLM_F_CREATE | NLM_F_EXCL };
}

/**
 * Makes the entry for the VRRP adverts between two hosts ASSURED, so that a full table does not evict it. If an advert
 * in either direction has already created the entry, the kernel changes that one.
 */
export function assureAdvertsRequest(localAddress: IpAddress, peer: IpAddress): NetlinkRequest {
  const assure = request('IPCTNL_MSG_CT_NEW', localAddress, (writer) => {
    for (const [type, source, destination] of [
      [CTA.TUPLE_ORIG, localAddress, peer],
      [CTA.TUPLE_REPLY, peer, localAddress],
    ] as const)
      nest(writer, type, () => {
        writeAddresses(writer, source, destination);
        nest(writer, CTA_TUPLE.PROTO, () => writer.attributeU8(CTA_PROTO.NUM, IPPROTO_VRRP));
      });
    writer.attributeU32be(CTA.STATUS, establishedStatus);
    writer.attributeU32be(CTA.TIMEOUT, advertTimeoutSeconds);
  });
  return { ...assure, flags: NLM_F_CREATE };
}

/** Lists all entries of both families. */
export const listAllRequest = request('IPCTNL_MSG_CT_GET', undefined, () => {});

/**
 * Decodes an established TCP connection that IPVS on this host sends to a NAT real server. Its responses come from
 * another address than the client has connected to, although the entry has no DNAT (ip_vs_update_conntrack).
 * @returns the client's packets, or undefined for any other entry
 */
export function decodeNatConnection(message: MessageReader): Tuple | undefined {
  const { original, reply, status, state } = readEntry(message);
  if (state !== TCP_CONNTRACK_ESTABLISHED || (status & IPS_DST_NAT) !== 0) return undefined;
  const isDirect = reply?.source === original?.destination && reply?.sourcePort === original?.destinationPort;
  return isDirect ? undefined : original;
}

/** Lists the entries without a response or NAT. Linux before 5.15 ignores this filter. */
export const listUntranslatedRequest = request('IPCTNL_MSG_CT_GET', undefined, (writer) => {
  writer.attributeU32be(CTA.STATUS, 0);
  writer.attributeU32be(CTA.STATUS_MASK, repliedOrNatStatus);
});

/**
 * @returns the tuple of the client's packets, or undefined if the entry has a reply or NAT, or is relayed to another
 * director
 */
export function decodeUntranslated(message: MessageReader): Tuple | undefined {
  const { original, status, mark } = readEntry(message);
  return (status & repliedOrNatStatus) === 0 && mark === 0 && original?.destinationPort !== 0
    ? original
    : undefined;
}

interface ConntrackEntry {
  original?: Tuple | undefined;
  reply?: Tuple | undefined;
  mark: number;
  status: number;
  /** 0 unless the protocol is TCP. */
  state: number;
}

function readEntry(message: MessageReader): ConntrackEntry {
  const entry: ConntrackEntry = { original: undefined, reply: undefined, mark: 0, status: 0, state: 0 };
  const attributes = message.attributes(NFGENMSG_LENGTH, 'IPCTNL_MSG_CT_NEW');
  while (attributes.next()) {
    const { type } = attributes;
    if (type === CTA.TUPLE_ORIG) entry.original = readTuple(attributes.nested('CTA_TUPLE_ORIG'));
    else if (type === CTA.TUPLE_REPLY) entry.reply = readTuple(attributes.nested('CTA_TUPLE_REPLY'));
    else if (type === CTA.MARK) entry.mark = attributes.u32be('CTA_MARK');
    else if (type === CTA.STATUS) entry.status = attributes.u32be('CTA_STATUS');
    else if (type === CTA.PROTOINFO) entry.state = readTcpState(attributes.nested('CTA_PROTOINFO'));
  }
  return entry;
}

export function decodeMark(message: MessageReader): number {
  return readEntry(message).mark;
}

/** @returns undefined for an entry that is not ours */
export function decodeSourceNat(message: MessageReader): ObservedSourceNat | undefined {
  const { original, reply, mark, state } = readEntry(message);
  const isReplica = mark === sourceNatMarks.replica;
  if (original === undefined || reply?.destination !== original.destination) return undefined;
  if (!isReplica && mark !== sourceNatMarks.own) return undefined;
  const isHalfClosed = state > TCP_CONNTRACK_ESTABLISHED && state <= TCP_CONNTRACK_CLOSE_WAIT;
  return {
    client: original.source,
    clientPort: original.sourcePort,
    vip: original.destination,
    port: original.destinationPort,
    rip: reply.source,
    serverPort: reply.sourcePort,
    sourcePort: reply.destinationPort,
    isReplica,
    state: state === TCP_CONNTRACK_ESTABLISHED ? 'Established' : isHalfClosed ? 'HalfClosed' : 'Other',
  };
}

/** @param ip decides the family; undefined selects both */
function request(
  operation: keyof typeof messageTypes,
  ip: IpAddress | undefined,
  writeAttributes: (writer: MessageWriter) => void,
): NetlinkRequest {
  return {
    operation,
    type: (NFNL_SUBSYS_CTNETLINK << 8) | messageTypes[operation],
    encode: (writer) => {
      writer.u8(ip === undefined ? 0 : families[ipFamily(ip)].number);
      writer.zeros(NFGENMSG_LENGTH - 1);
      writeAttributes(writer);
    },
  };
}

function nest(writer: MessageWriter, type: number, write: () => void): void {
  const start = writer.beginNested(type);
  write();
  writer.endNested(start);
}

function writeAddresses(writer: MessageWriter, source: IpAddress, destination: IpAddress): void {
  const family = families[ipFamily(source)];
  nest(writer, CTA_TUPLE.IP, () => {
    writer.attributeBytes(family.source, ipToBytes(source));
    writer.attributeBytes(family.destination, ipToBytes(destination));
  });
}

function writeTuple(writer: MessageWriter, type: number, tuple: Tuple): void {
  nest(writer, type, () => {
    writeAddresses(writer, tuple.source, tuple.destination);
    nest(writer, CTA_TUPLE.PROTO, () => {
      writer.attributeU8(CTA_PROTO.NUM, tuple.protocolNumber ?? IPPROTO_TCP);
      writer.attributeU16be(CTA_PROTO.SRC_PORT, tuple.sourcePort);
      writer.attributeU16be(CTA_PROTO.DST_PORT, tuple.destinationPort);
    });
  });
}

/** The entry knows neither sequence numbers nor window scales, so conntrack must not check the window. */
function writeEstablished(writer: MessageWriter): void {
  const flagsAndMask = Uint8Array.of(IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL);
  writer.attributeU8(CTA_TCP.STATE, TCP_CONNTRACK_ESTABLISHED);
  writer.attributeBytes(CTA_TCP.FLAGS_ORIGINAL, flagsAndMask);
  writer.attributeBytes(CTA_TCP.FLAGS_REPLY, flagsAndMask);
}

function readTuple(attributes: AttributeReader): Tuple | undefined {
  const addresses: IpAddress[] = [];
  let protocolNumber = 0;
  let sourcePort = 0;
  let destinationPort = 0;
  while (attributes.next()) {
    if (attributes.type === CTA_TUPLE.IP) {
      // The source precedes the destination.
      const ips = attributes.nested('CTA_TUPLE_IP');
      while (ips.next()) addresses.push(ipFromBytes(ips.bytes('CTA_IP')));
    } else if (attributes.type === CTA_TUPLE.PROTO) {
      const ports = attributes.nested('CTA_TUPLE_PROTO');
      while (ports.next()) {
        if (ports.type === CTA_PROTO.NUM) protocolNumber = ports.u8('CTA_PROTO_NUM');
        else if (ports.type === CTA_PROTO.SRC_PORT) sourcePort = ports.u16be('CTA_PROTO_SRC_PORT');
        else if (ports.type === CTA_PROTO.DST_PORT) destinationPort = ports.u16be('CTA_PROTO_DST_PORT');
      }
    }
  }
  const [source, destination] = addresses;
  return source && destination && { protocolNumber, source, sourcePort, destination, destinationPort };
}

function readTcpState(attributes: AttributeReader): number {
  if (!attributes.next() || attributes.type !== CTA_PROTOINFO_TCP) return 0;
  const tcp = attributes.nested('CTA_PROTOINFO_TCP');
  while (tcp.next()) if (tcp.type === CTA_TCP.STATE) return tcp.u8('CTA_PROTOINFO_TCP_STATE');
  return 0;
}
