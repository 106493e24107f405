import type { IpFamily } from '../../base/index.ts';
import type { ConnectionPhase, Protocol, TrafficStats } from '../../ipvs/index.ts';

const counters = ['connections', 'packetsIn', 'packetsOut', 'bytesIn', 'bytesOut'] as const;

/** The growth of the IPVS counters between two readings. */
export type Growth = Readonly<Record<(typeof counters)[number], number>>;

/** @returns undefined if the counters were reset in between */
export function growthOf(before: TrafficStats | undefined, after: TrafficStats): Growth | undefined {
  const grown = (name: keyof Growth): number => Number(after[name] - (before?.[name] ?? 0n));
  if (counters.some((name) => grown(name) < 0)) return undefined;
  return {
    connections: grown('connections'),
    packetsIn: grown('packetsIn'),
    packetsOut: grown('packetsOut'),
    bytesIn: grown('bytesIn'),
    bytesOut: grown('bytesOut'),
  };
}

/** The sampled connections of one real server that have completed their handshake, or entered a phase. */
export type SampledCounts = Readonly<Record<'completed' | Exclude<ConnectionPhase, 'open'>, number>>;

export const noConnections: SampledCounts = { completed: 0, halfOpen: 0, abandoned: 0, closed: 0, reset: 0 };

/** What the kernel has seen of one real server since the last reading. */
export interface ServerReading {
  /** Undefined if the service has several. */
  readonly protocol: Protocol | undefined;
  readonly family: IpFamily;
  /** Whether responses pass the director. */
  readonly isNat: boolean;
  /** Whether the service is known to respond with data, unlike syslog. */
  readonly expectsResponses: boolean;
  /** Whether the service is known to close its side after a client has, unlike one that leaks sockets. */
  readonly closesConnections: boolean;
  /** Whether the counters may come from a port scan, which `sampled` leaves out. */
  readonly hasPortRange: boolean;
  /** Whether the counters may include our own probe through the VIP, which `sampled` leaves out too. */
  readonly wasProbed: boolean;
  readonly growth: Growth;
  readonly sampled: SampledCounts;
  readonly isWholeTable: boolean;
}

export type TrafficFault =
  'NoResponse' | 'ConnectionsRefused' | 'HandshakeIncomplete' | 'EmptyResponses' | 'ResponsesStalled';

export type Sign =
  | { readonly kind: 'served' }
  /** Neither good nor bad. `clearsDoubt` is set if the traffic does not fit the faults that were suspected. */
  | { readonly kind: 'unclear'; readonly clearsDoubt: boolean }
  /** `weight` is 1 for each connection that a stranger may have sent, and 2 for each that behaves like a client. */
  | { readonly kind: 'failed'; readonly fault: TrafficFault; readonly weight: number };

const served: Sign = { kind: 'served' };
const unclear: Sign = { kind: 'unclear', clearsDoubt: false };
const harmless: Sign = { kind: 'unclear', clearsDoubt: true };

const ipHeaderBytes = { IPv4: 20, IPv6: 40 } as const;
/** TCP headers: a reset has no options, and the SYNs of Windows, Linux and macOS have their own. */
const resetBytes = 20;
const synBytes: ReadonlySet<number> = new Set([32, 40, 44]);
const timestampedBytes = 32;
const largestSynBytes = Math.max(...synBytes);
const icmpHeaderBytes = 8;
/** An SCTP packet with only an ABORT is much smaller than an INIT ACK with its cookie. */
const largestAbortBytes = 48;

/** Says what one reading shows about a real server. */
export function readSign(reading: ServerReading): Sign {
  const { protocol, isNat, growth, sampled } = reading;
  if (protocol === 'UDP') return readDatagramSign(reading);
  const { connections, packetsOut } = growth;
  if (reading.hasPortRange && sampled.completed + sampled.halfOpen === 0) return unclear;
  if (isNat && connections > 0) {
    // In a service with several protocols, the counters may come from one-way UDP.
    const started = protocol === undefined ? sampled.halfOpen : connections;
    if (packetsOut === 0 && started > 0) return { kind: 'failed', fault: 'NoResponse', weight: 2 * started };
    if (hasOnlyRefusals(reading))
      return { kind: 'failed', fault: 'ConnectionsRefused', weight: 2 * connections };
  }
  const afterHandshake = readDataSign(reading);
  if (afterHandshake !== undefined) return afterHandshake;
  // A backup director has the entries of the master, but counts no connections.
  if (sampled.completed > 0) return connections > 0 ? served : harmless;
  const onlySyns = isNat || reading.isWholeTable ? undefined : readSynCounters(reading);
  if (onlySyns !== undefined) return onlySyns;
  if (sampled.halfOpen > 0) return readHalfOpenSign(reading);
  return !reading.isWholeTable && connections > 0 && hasPayload(reading) ? served : unclear;
}

/** Finds TCP connections that fail after their handshake. Only NAT shows the server's side. */
function readDataSign(reading: ServerReading): Sign | undefined {
  const { protocol, isNat, growth, sampled, isWholeTable } = reading;
  if (!isNat || protocol !== 'TCP' || growth.connections === 0) return undefined;
  const isEmpty = !hasReturnedData(reading);
  if (sampled.abandoned > 0 && sampled.closed === 0 && (isEmpty || reading.closesConnections))
    return {
      kind: 'failed',
      fault: isEmpty ? 'EmptyResponses' : 'ResponsesStalled',
      weight: 2 * sampled.abandoned,
    };
  if (!isEmpty || !reading.expectsResponses || !hasPayload(reading)) return undefined;
  // A connection that is still open may be a long poll.
  const weight = isWholeTable || sampled.completed > 0 ? sampled.closed + sampled.reset : growth.connections;
  if (weight > 0) return { kind: 'failed', fault: 'EmptyResponses', weight };
  return sampled.completed > 0 ? unclear : undefined;
}

/** Whether a NAT server has sent more than TCP headers. Those of a SYN-ACK are the longest. */
export function hasReturnedData({
  family,
  growth: { connections, packetsOut, bytesOut },
}: ServerReading): boolean {
  const synAckOptions = connections * (largestSynBytes - timestampedBytes);
  return (
    bytesOut % 4 !== 0 || bytesOut > packetsOut * (ipHeaderBytes[family] + timestampedBytes) + synAckOptions
  );
}

function hasOnlyRefusals(reading: ServerReading): boolean {
  const { protocol, family, growth, sampled } = reading;
  const { connections, packetsIn, packetsOut, bytesOut } = growth;
  const bytes = bytesOut / packetsOut - ipHeaderBytes[family];
  if (protocol === 'SCTP') return bytes <= largestAbortBytes && packetsIn < 2 * connections;
  if (protocol !== 'TCP') return false;
  return (
    bytes === resetBytes || (sampled.completed === 0 && !hasPayload(reading) && hasSizeOfErrors(reading))
  );
}

/** IPVS counts ICMP errors as responses. They quote the packet that caused them. */
function hasSizeOfErrors({
  family,
  growth: { packetsIn, packetsOut, bytesIn, bytesOut },
}: ServerReading): boolean {
  const quotedBytes = bytesIn / packetsIn + ipHeaderBytes[family] + icmpHeaderBytes;
  return Math.abs(bytesOut / packetsOut - quotedBytes) < 1;
}

/** Finds out without a sample that clients have sent nothing but SYNs. A client that is served sends three packets. */
function readSynCounters({ protocol, family, growth }: ServerReading): Sign | undefined {
  const { connections, packetsIn, bytesIn } = growth;
  if (protocol !== 'TCP' || connections === 0) return undefined;
  const failed = { kind: 'failed', fault: 'HandshakeIncomplete' } as const;
  // The kernel sums the two counters up one after the other.
  if (Math.abs(packetsIn - connections) <= (connections > 100 ? 1 : 0))
    return { ...failed, weight: connections };
  if (packetsIn < connections || !synBytes.has(bytesIn / packetsIn - ipHeaderBytes[family])) return undefined;
  // Only some clients repeat their SYN if a firewall limits the rate of its ICMP errors.
  return { ...failed, weight: (packetsIn >= 1.5 * connections ? 2 : 1) * connections };
}

/** Whether a server that serves clients gets many more connections that never complete, as in a SYN flood. */
export function isFlooded({
  growth: { connections, packetsIn },
  sampled,
  isWholeTable,
}: ServerReading): boolean {
  const { completed, halfOpen } = sampled;
  if (completed > 0) return halfOpen > completed;
  const beyondSyns = packetsIn - connections;
  return !isWholeTable && beyondSyns > 1 && beyondSyns < connections / 2;
}

function readHalfOpenSign(reading: ServerReading): Sign {
  const { family, isNat, growth, sampled, isWholeTable } = reading;
  // A client repeats its SYN after a second, and a flood sends each only once.
  const isRepeated = growth.packetsIn >= 1.5 * Math.max(1, growth.connections);
  // In a flood, a part of the table may lack the few real clients.
  if (!isWholeTable && (!isRepeated || hasPayload(reading))) return harmless;
  const isAcknowledged =
    isNat && growth.bytesOut <= growth.packetsOut * (ipHeaderBytes[family] + largestSynBytes);
  if (isAcknowledged && !isRepeated) return unclear;
  const started = isWholeTable ? sampled.halfOpen : growth.connections;
  return { kind: 'failed', fault: 'HandshakeIncomplete', weight: started * (isRepeated ? 2 : 1) };
}

/** Whether clients have sent more than TCP headers, which have multiples of 4 bytes. */
function hasPayload({ protocol, family, growth: { packetsIn, bytesIn } }: ServerReading): boolean {
  if (protocol !== 'TCP') return false;
  return bytesIn % 4 !== 0 || bytesIn > packetsIn * (ipHeaderBytes[family] + largestSynBytes);
}

function readDatagramSign(reading: ServerReading): Sign {
  const { isNat, expectsResponses, growth } = reading;
  const { packetsIn, packetsOut } = growth;
  if (!isNat || packetsIn === 0) return unclear;
  if (packetsOut === 0)
    return expectsResponses ? { kind: 'failed', fault: 'NoResponse', weight: packetsIn } : unclear;
  // A response may have the size of an error by chance.
  return hasSizeOfErrors(reading) || packetsOut * 2 < packetsIn ? harmless : served;
}
