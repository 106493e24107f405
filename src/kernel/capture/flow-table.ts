import type { IpAddress } from '#base';
import type { Frame } from './packet-ring.ts';
import { minRepeatMs, SynRepeatWatch } from './repeat-watch.ts';
import { bucketLimitsOf, type SampleBudget } from './sample-budget.ts';
import { hashEndpoint, bucketOf, bucketCount } from './sample-filter.ts';
import { decodeAddress, decodeSegment, type Segment } from './segment.ts';
import { ACK, FIN, RST, SYN } from './uapi.ts';

/** A time that has not come. It is a small integer, which takes less memory than Infinity. */
const never = 2 ** 30 - 1;

/** What has been seen of one connection. Times other than `startMs` are milliseconds after its first SYN. */
class FlowState {
  readonly protocol: Segment['protocol'];
  readonly client: IpAddress;
  readonly vip: IpAddress;
  readonly port: number;
  /**
   * An *endpoint* is an address and a port, hashed into one number. This is that of the VIP, and `clientEndpoint` that
   * of the client.
   */
  readonly vipEndpoint: number;
  readonly clientEndpoint: number;
  readonly lacksTcpOptions: boolean;
  /** On the monotonic clock. */
  readonly startMs: number;
  readonly clientSeq: number;
  serverSeq = 0;
  /** How many connections this sampled one stands for. */
  weight = 1;

  /**
   * Until when the sample has had all of the connection's *control* packets (with SYN, FIN or RST), and until when all
   * its *plain* packets (the rest). After that time, the absence of such a packet means nothing.
   */
  controlSeenMs = never;
  plainSeenMs = never;
  // Whether the sample includes the SYN that this host forwards to the server.
  isForwardedSynSampled = false;

  /** Where the SYN has left for: the outer destination, and the next hop's MAC address as a number. */
  forwardedTo: { readonly ip: IpAddress; readonly port: number; readonly mac: number } | undefined;
  isSynRepeated = false;
  /**
   * What has become of the server's reply to the SYN. It has `refused` the connection, or its SYN-ACK has `arrived` at
   * this host, or has `passed` on to the client.
   */
  reply: 'none' | 'refused' | 'arrived' | 'passed' = 'none';
  /** Whether the refusal is an ICMP error. */
  hasIcmpError = false;
  isEstablished = false;
  isResetByClient = false;
  /** Whether the server has closed first. */
  isEndedByServer = false;
  /** When the client has last sent its SYN, its first ACK, or new data. */
  lastRequestMs = 0;
  clientEndMs: number | undefined;
  serverEndMs: number | undefined;
  requestBytes = 0;
  /**
   * `responseBytes` is what the server has sent, and `receivedBytes` what the client has acknowledged. Both count a FIN
   * as a byte.
   */
  responseBytes = 0;
  receivedBytes = 0;
  hasServerFin = false;

  constructor(frame: Frame, syn: Segment, startMs: number) {
    this.protocol = syn.protocol;
    this.client = decodeAddress(frame, syn.ipOffset, 'source');
    this.vip = decodeAddress(frame, syn.ipOffset, 'destination');
    this.port = syn.destinationPort;
    this.vipEndpoint = hashEndpoint(syn.destination, syn.destinationPort);
    this.clientEndpoint = hashEndpoint(syn.source, syn.sourcePort);
    this.lacksTcpOptions = syn.lacksTcpOptions;
    this.startMs = startMs;
    this.clientSeq = syn.seq;
  }
}

/** A sampled connection. It keeps changing until it is forgotten. */
export type Flow = Readonly<FlowState>;

/** Data that a server sends later than this after its client has closed is not counted, because nobody waits for it. */
const responseGraceMs = 1000;
const maxFlows = 50_000;

/**
 * Follows connections through the packets that the kernel's filter has selected. The filter hashes each connection into
 * a numbered *bucket*, and passes its packets if that number is below a limit. Each endpoint may have its own limits
 * for control and plain packets, and `others` has those of the rest.
 */
export class FlowTable {
  // Whether outgoing packets are captured too.
  capturesOutgoing = false;
  /** Counts the repeated SYNs of connections that are outside the sample. */
  readonly repeats = new SynRepeatWatch();
  readonly #budget: SampleBudget;
  readonly #isWanted: (flow: Flow) => boolean;
  readonly #flows = new Map<number, FlowState>();
  /** The handshakes in progress, by the client's sequence number. */
  readonly #handshakes = new Map<number, FlowState>();

  constructor(budget: SampleBudget, isWanted: (flow: Flow) => boolean) {
    this.#budget = budget;
    this.#isWanted = isWanted;
  }

  get isFull(): boolean {
    return this.#flows.size >= maxFlows;
  }

  add(frame: Frame, atMs: number): void {
    const segment = decodeSegment(frame);
    if (segment === undefined) return;
    const { isOutgoing } = frame;
    const { flags } = segment;
    if (segment.isQuotedInIcmp || flags === (isOutgoing ? SYN : SYN | ACK))
      return this.#addHandshake(frame, segment);
    const sourceEndpoint = hashEndpoint(segment.source, segment.sourcePort);
    const destinationEndpoint = hashEndpoint(segment.destination, segment.destinationPort);
    const client = isOutgoing ? destinationEndpoint : sourceEndpoint;
    const endpoint = isOutgoing ? sourceEndpoint : destinationEndpoint;
    const { endpoints, others } = this.#budget.selection;
    // A SYN outside the sample has passed the filter only so that repeated SYNs can be counted.
    if (flags === SYN && bucketOf(client) >= others.control && !endpoints.has(endpoint))
      return this.repeats.add(endpoint, client ^ segment.seq, atMs);
    this.#budget.count(endpoint, bucketOf(client), (flags & (SYN | FIN | RST)) === 0 ? 'plain' : 'control');
    const flow = this.#flows.get(keyOf(client, endpoint));
    if (flags === SYN && flow?.clientSeq !== segment.seq) {
      if (flow !== undefined) endObservation(flow, 'controlSeenMs', atMs);
      if (!this.isFull) this.#start(new FlowState(frame, segment, atMs));
    } else if (flow?.clientEndpoint === client) {
      if (flags === ACK && !flow.isEstablished) this.#handshakes.delete(flow.clientSeq);
      (isOutgoing ? followServer : followClient)(flow, segment, Math.round(atMs - flow.startMs));
    }
  }

  forget(flow: Flow): void {
    const key = keyOf(flow.clientEndpoint, flow.vipEndpoint);
    if (this.#flows.get(key) === flow) this.#flows.delete(key);
    this.#handshakes.delete(flow.clientSeq);
  }

  /** Records that any packet may have been missed from this time on. */
  recordPacketLoss(atMs: number): void {
    for (const flow of this.#flows.values()) endObservation(flow, 'controlSeenMs', atMs);
  }

  /** Records which connections the budget's new selection leaves out. */
  reselect(atMs: number): void {
    for (const flow of this.#flows.values()) this.#applySelection(flow, atMs);
  }

  /** Ends the observation of the kinds of packets that the current selection no longer passes for this connection. */
  #applySelection(flow: FlowState, atMs: number): void {
    const { selection } = this.#budget;
    const { control, plain } = bucketLimitsOf(selection, flow.vipEndpoint);
    const bucket = bucketOf(flow.clientEndpoint);
    if (bucket >= control || (flow.isForwardedSynSampled && !this.capturesOutgoing))
      endObservation(flow, 'controlSeenMs', atMs);
    // `muted` lists the buckets of bulk transfers, whose plain packets never pass.
    if (bucket >= plain || selection.muted.includes(bucket)) endObservation(flow, 'plainSeenMs', atMs);
  }

  #start(flow: FlowState): void {
    const { selection } = this.#budget;
    flow.weight = bucketCount / bucketLimitsOf(selection, flow.vipEndpoint).control;
    // Handshakes with servers have a limit of their own (`selection.forwarded`). Their bucket is a hash of the client's
    // sequence number, which NAT leaves as it is.
    flow.isForwardedSynSampled = this.capturesOutgoing && bucketOf(flow.clientSeq) < selection.forwarded;
    this.#applySelection(flow, flow.startMs);
    if (flow.controlSeenMs === 0 || !this.#isWanted(flow)) return;
    this.#flows.set(keyOf(flow.clientEndpoint, flow.vipEndpoint), flow);
    this.#handshakes.set(flow.clientSeq, flow);
  }

  /**
   * Notes a packet of the handshake between this host and a server, or an ICMP error about it. NAT changes its
   * addresses, so its connection is found by the client's sequence number.
   */
  #addHandshake(frame: Frame, { seq, ack, isQuotedInIcmp, destinationPort }: Segment): void {
    this.#budget.countForwarded();
    const flow = this.#handshakes.get(frame.isOutgoing ? seq : (ack - 1) | 0);
    if (flow?.reply !== 'none') return;
    flow.hasIcmpError = isQuotedInIcmp;
    if (isQuotedInIcmp) flow.reply = 'refused';
    else if (!frame.isOutgoing) {
      flow.reply = 'arrived';
      flow.serverSeq = seq;
    } else if (flow.isForwardedSynSampled)
      // The server is recorded only if the connection's first SYN was in the sample of forwarded packets. Otherwise
      // repeated SYNs would bring only failing connections into a server's sample.
      flow.forwardedTo ??= {
        ip: decodeAddress(frame, frame.networkOffset, 'destination'),
        port: destinationPort,
        mac: frame.bytes.readUIntBE(frame.linkOffset, 6),
      };
  }
}

function keyOf(client: number, endpoint: number): number {
  return client ^ Math.imul(endpoint, 0x85eb_ca6b);
}

/** Notes that packets of this kind may be missed from `atMs` on. */
function endObservation(flow: FlowState, field: 'controlSeenMs' | 'plainSeenMs', atMs: number): void {
  flow[field] = Math.max(0, Math.min(flow[field], Math.round(atMs - flow.startMs)));
}

function followClient(flow: FlowState, { flags, seq, ack, dataBytes }: Segment, ageMs: number): void {
  const sentBytes = (seq + dataBytes - flow.clientSeq - 1) | 0;
  if (dataBytes > 0 ? sentBytes > flow.requestBytes : !flow.isEstablished && (flags & (FIN | RST)) === 0)
    flow.lastRequestMs = ageMs;
  if (flags === SYN) flow.isSynRepeated ||= ageMs >= minRepeatMs;
  if ((flags & (FIN | RST)) !== 0) flow.clientEndMs ??= ageMs;
  if ((flags & RST) !== 0) flow.isResetByClient = true;
  if ((flags & ACK) === 0) return;
  if (!flow.isEstablished && flow.reply === 'none') flow.serverSeq = (ack - 1) | 0;
  flow.isEstablished = true;
  flow.receivedBytes = Math.max(flow.receivedBytes, (ack - flow.serverSeq - 1) | 0);
  if (dataBytes > 0 || (flags & FIN) !== 0) flow.requestBytes = Math.max(flow.requestBytes, sentBytes);
}

function followServer(flow: FlowState, { flags, seq, dataBytes }: Segment, ageMs: number): void {
  if ((flags & SYN) !== 0) {
    flow.reply = 'passed';
    flow.serverSeq = seq;
    return;
  }
  if ((flags & (FIN | RST)) !== 0) {
    flow.serverEndMs ??= ageMs;
    flow.isEndedByServer ||= flow.clientEndMs === undefined;
  }
  if ((flags & RST) !== 0) {
    if (flow.reply === 'none') flow.reply = 'refused';
    return;
  }
  flow.hasServerFin ||= (flags & FIN) !== 0;
  if (ageMs <= (flow.clientEndMs ?? never) + responseGraceMs)
    flow.responseBytes = Math.max(
      flow.responseBytes,
      (seq + dataBytes + (flags & FIN) - flow.serverSeq - 1) | 0,
    );
}
