import { attempt, ipFromBytes, type IpFamily } from '#base';
import {
  AF_INET6,
  NetlinkSocket,
  MessageReader,
  MessageWriter,
  NLMSG_ERROR,
  NLM_F_REQUEST,
  type Libc,
} from '#netlink';
import { queueNumbers } from '../rules/reset-rules.ts';
import type { Tuple } from './conntrack-codec.ts';

/**
 * The queues in which TCP resets and ICMP errors wait for the director's verdict (nfnetlink_queue).
 *
 * The queue `answers` has the resets that the host's TCP stack sends for a VIP, and the "port unreachable" errors for
 * its UDP ports. These are correct when IPVS has forgotten a connection, and wrong while another program has flushed
 * the IPVS table. Only the table tells the two cases apart.
 *
 * The queue `refusals` has the resets of NAT servers. A reset for a SYN (a refusal) may be dropped, so that the client
 * repeats its SYN and gets another server.
 */

// include/uapi/linux/netfilter/nfnetlink.h and nfnetlink_queue.h
const NETLINK_NETFILTER = 12;
const NFNL_SUBSYS_QUEUE = 3;
const NFQNL_MSG_PACKET = 0;
const NFQNL_MSG_VERDICT = 1;
const NFQNL_MSG_CONFIG = 2;
const NFQA_CFG_CMD = 1;
const NFQA_CFG_PARAMS = 2;
const NFQA_CFG_QUEUE_MAXLEN = 3;
const NFQA_CFG_MASK = 4;
const NFQA_CFG_FLAGS = 5;
const NFQNL_CFG_CMD_BIND = 1;
const NFQNL_COPY_PACKET = 2;
/** Packets that do not fit into the queue are accepted. */
const NFQA_CFG_F_FAIL_OPEN = 1;
const NFQA_PACKET_HDR = 1;
const NFQA_VERDICT_HDR = 2;
const NFQA_PAYLOAD = 10;
/** struct nfgenmsg: family, version, number of the queue. */
const NFGENMSG_LENGTH = 4;
// include/uapi/linux/netfilter.h
const NF_DROP = 0;
const NF_ACCEPT = 1;

/** The longest IPv4 header, and the TCP header up to its flags. */
const copiedBytes = 76;
const IPPROTO_TCP = 6;
const TCP_ACK = 0x10;

type QueueName = keyof typeof queueNumbers;
/**
 * The length of each queue. Packets that do not fit pass at once, so the length also limits how many get a verdict
 * between two calls of `issueVerdicts`.
 */
const queueLengths: Readonly<Record<QueueName, number>> = { answers: 1024, refusals: 256 };

/** Whether a packet passes. The function gets the addresses of a TCP reset, and undefined for an ICMP error. */
export type ResetVerdict = boolean | ((reset: Tuple | undefined) => boolean);

export interface ResetPolicy {
  /**
   * Whether the host's resets and ICMP errors are correct, and so pass. Called once for each family that has packets in
   * the queue `answers`.
   */
  canPassReplies(family: IpFamily): ResetVerdict;
  /**
   * Whether to drop a reset that replies to a SYN. The reset passes if the promise is still pending after `maxWaits`
   * calls of `issueVerdicts`.
   */
  mayDrop(refusal: Tuple): Promise<boolean>;
}

interface QueuedPacket {
  readonly queue: QueueName;
  readonly id: number;
  // The number of calls of `issueVerdicts` that it has waited for.
  waits: number;
}

/**
 * How many calls of `issueVerdicts` a packet waits at most. Before it drops a refusal, the director probes the server.
 * A busy director needs several turns of its event loop for that, and a silent server never gives a result.
 */
const maxWaits = 3;

const messageType = (message: number): number => (NFNL_SUBSYS_QUEUE << 8) | message;

export class ResetQueue {
  readonly #socket: NetlinkSocket;
  readonly #writer = new MessageWriter();
  readonly #buffer = new Uint8Array(64 * 1024);
  /** The packets that have no verdict yet. */
  readonly #waiting = new Set<QueuedPacket>();

  private constructor(socket: NetlinkSocket) {
    this.#socket = socket;
  }

  /** @returns undefined if the kernel has no NFQUEUE, or another program has bound our first queue number */
  static open(libc: Libc): ResetQueue | undefined {
    const queue = new ResetQueue(NetlinkSocket.open({ libc, protocol: NETLINK_NETFILTER }));
    if (!queue.#bind('answers')) {
      queue.close();
      return undefined;
    }
    queue.#bind('refusals');
    return queue;
  }

  /** Issues a verdict for every queued packet, or asks for one. Never blocks. */
  issueVerdicts(policy: ResetPolicy): void {
    for (const packet of this.#waiting) if (++packet.waits >= maxWaits) this.#decide(packet, true);
    const verdicts: Partial<Record<IpFamily, ResetVerdict>> = {};
    this.#receive((message) => {
      if (message.type !== messageType(NFQNL_MSG_PACKET)) return;
      const family = message.u8(0) === AF_INET6 ? 'IPv6' : 'IPv4';
      const packet = decodeQueuedPacket(message);
      const reset = readTcp(readAttribute(message, NFQA_PAYLOAD), family);
      const verdict = packet.queue === 'refusals' || (verdicts[family] ??= policy.canPassReplies(family));
      const isCorrect = typeof verdict === 'boolean' ? verdict : verdict(reset);
      this.#waiting.add(packet);
      if (!isCorrect || reset?.isRefusal !== true) return this.#decide(packet, isCorrect);
      void policy.mayDrop(reset).then((isDropped) => attempt(() => this.#decide(packet, !isDropped)));
    });
  }

  /** Idempotent. Without a listener, packets bypass the queue (`--queue-bypass`). */
  close(): void {
    this.#waiting.clear();
    this.#socket.close();
  }

  #decide(packet: QueuedPacket, isAccepted: boolean): void {
    if (!this.#waiting.has(packet)) return;
    this.#send(packet.queue, NFQNL_MSG_VERDICT, (writer) => {
      const start = writer.beginAttribute(NFQA_VERDICT_HDR);
      writer.u32be(isAccepted ? NF_ACCEPT : NF_DROP);
      writer.u32be(packet.id);
      writer.endAttribute(start);
    });
    this.#waiting.delete(packet);
  }

  #bind(queue: QueueName): boolean {
    this.#send(queue, NFQNL_MSG_CONFIG, (writer) => {
      const command = writer.beginAttribute(NFQA_CFG_CMD);
      writer.u8(NFQNL_CFG_CMD_BIND);
      writer.zeros(3);
      writer.endAttribute(command);
      const parameters = writer.beginAttribute(NFQA_CFG_PARAMS);
      writer.u32be(copiedBytes);
      writer.u8(NFQNL_COPY_PACKET);
      writer.endAttribute(parameters);
      writer.attributeU32be(NFQA_CFG_QUEUE_MAXLEN, queueLengths[queue]);
      writer.attributeU32be(NFQA_CFG_MASK, NFQA_CFG_F_FAIL_OPEN);
      writer.attributeU32be(NFQA_CFG_FLAGS, NFQA_CFG_F_FAIL_OPEN);
    });
    let isBound = true;
    // A packet may have arrived already, and must not stay without a verdict.
    this.#receive((message) => {
      if (message.type === NLMSG_ERROR && message.errorNumber() !== 0) isBound = false;
      else if (message.type === messageType(NFQNL_MSG_PACKET)) this.#waiting.add(decodeQueuedPacket(message));
    });
    return isBound;
  }

  #send(queue: QueueName, message: number, encode: (writer: MessageWriter) => void): void {
    const writer = this.#writer;
    writer.reset();
    writer.begin(messageType(message), NLM_F_REQUEST, 0);
    // The family is unspecified, because a queue for one family receives no packets of the other.
    writer.u8(0);
    writer.u8(0);
    writer.u16be(queueNumbers[queue]);
    encode(writer);
    writer.end();
    this.#socket.send(writer.buffer, writer.length);
  }

  #receive(onMessage: (message: MessageReader) => void): void {
    const message = new MessageReader(this.#buffer, 0);
    for (let length = this.#socket.receive(this.#buffer); length !== 'empty';) {
      if (length !== 'overrun') {
        message.reset(length);
        while (message.next()) onMessage(message);
      }
      length = this.#socket.receive(this.#buffer);
    }
  }
}

function decodeQueuedPacket(message: MessageReader): QueuedPacket {
  const queue = ((message.u8(2) << 8) | message.u8(3)) === queueNumbers.answers ? 'answers' : 'refusals';
  // struct nfqnl_msg_packet_hdr begins with the id.
  return { queue, id: readAttribute(message, NFQA_PACKET_HDR)?.readUInt32BE() ?? 0, waits: 0 };
}

function readAttribute(message: MessageReader, type: number): Buffer | undefined {
  const attributes = message.attributes(NFGENMSG_LENGTH, 'NFQNL_MSG_PACKET');
  while (attributes.next()) if (attributes.type === type) return Buffer.from(attributes.bytes('NFQA'));
  return undefined;
}

function readTcp(
  packet: Buffer | undefined,
  family: IpFamily,
): (Tuple & { readonly isRefusal: boolean }) | undefined {
  if (packet === undefined) return undefined;
  const [protocolAt, sourceAt, size, portsAt] =
    family === 'IPv4' ? [9, 12, 4, 4 * (packet.readUInt8() & 0xf)] : [6, 8, 16, 40];
  if (packet[protocolAt] !== IPPROTO_TCP || packet.length < portsAt + 14) return undefined;
  return {
    source: ipFromBytes(packet.subarray(sourceAt, sourceAt + size)),
    sourcePort: packet.readUInt16BE(portsAt),
    destination: ipFromBytes(packet.subarray(sourceAt + size, sourceAt + 2 * size)),
    destinationPort: packet.readUInt16BE(portsAt + 2),
    // A reset has ACK and the sequence number 0 if it replies to a segment without ACK (RFC 9293, 3.10.7.1).
    isRefusal: packet.readUInt32BE(portsAt + 4) === 0 && (packet.readUInt8(portsAt + 13) & TCP_ACK) !== 0,
  };
}
