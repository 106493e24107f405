import { assert, isLvsError, LvsError, type ErrorCode } from '#base';
import { formatMessage, type NetlinkDebug } from './debug.ts';
import { kernelRejection } from './errno.ts';
import { MessageReader } from './message-reader.ts';
import { MessageWriter } from './message-writer.ts';
import { NetlinkSocket, receiveBufferBytes, type NetlinkSocketOptions } from './socket.ts';
import {
  NLMSG_DONE,
  NLMSG_ERROR,
  NLMSG_MIN_TYPE,
  NLMSG_NOOP,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_DUMP_INTR,
  NLM_F_REQUEST,
} from './uapi.ts';

export interface NetlinkRequest {
  /** The kernel's name for the request, used in errors: `RTM_NEWADDR`, `IPVS_CMD_NEW_DEST`. */
  readonly operation: string;
  /** The subject of the request, used in errors: `192.0.2.10 on eth0`. */
  readonly subject?: string;
  /** nlmsghdr type: the RTM_ number, or the family id of generic netlink. */
  readonly type: number;
  /** NLM_F_ flags beyond REQUEST, ACK and DUMP, which the connection sets. @default 0 */
  readonly flags?: number;
  /** Writes the family header and the attributes; called once per attempt. */
  encode(writer: MessageWriter): void;
}

/** An array, or a list that creates each request on demand. A request is valid only until the next call of `at`. */
export type NetlinkRequests = Pick<readonly NetlinkRequest[], 'length' | 'at'>;

export interface NetlinkConnectionOptions extends NetlinkSocketOptions {
  /** Prints every request and reply. @default nothing is printed */
  readonly debug?: NetlinkDebug;
}

/** Cumulative counters since the connection was opened. */
export interface NetlinkCounters {
  readonly requests: number;
  /** Kernel rejections and transport failures, by error code. */
  readonly errors: ReadonlyMap<ErrorCode, number>;
}

/** Outcome of one request of a batch: undefined is success. */
export type BatchOutcome = LvsError | undefined;

export const defaultBatchSize = 64;
/** The default receive queue holds 256 unread errors, and a batch must fit even if every request fails. */
const maxBatchSize = 200;
const maxDumpAttempts = 5;

type TransactionEnd = 'ended' | 'empty' | 'overrun';

/**
 * One netlink socket with one synchronous transaction at a time. The kernel does its work inside send(), so every reply
 * is already queued when it returns. Nothing here blocks or polls, and a missing reply is detected at once.
 *
 * Guarantees: replies are matched by sequence number, and stale ones are skipped. A dump is complete or an error. A
 * failed transaction leaves nothing behind for the next.
 */
export class NetlinkConnection {
  readonly #socket: NetlinkSocket;
  readonly #debug: NetlinkDebug | undefined;
  readonly #writer = new MessageWriter();
  readonly #buffer = new Uint8Array(receiveBufferBytes);
  readonly #reader = new MessageReader(this.#buffer, 0);
  #sequence = 0;
  /** Whether a transaction ended before all its replies were read. */
  #isDirty = false;
  #isBusy = false;
  #requests = 0;
  readonly #errors = new Map<ErrorCode, number>();

  private constructor(socket: NetlinkSocket, debug: NetlinkDebug | undefined) {
    this.#socket = socket;
    this.#debug = debug;
  }

  /** @throws LvsError LVS_NETLINK_SOCKET */
  static open(options: NetlinkConnectionOptions): NetlinkConnection {
    return new NetlinkConnection(NetlinkSocket.open(options), options.debug);
  }

  get counters(): NetlinkCounters {
    return { requests: this.#requests, errors: this.#errors };
  }

  /** Idempotent. */
  close(): void {
    this.#socket.close();
  }

  /**
   * Sends one request and waits for its acknowledgement. Replies that precede it go to `decode`.
   * @returns what `decode` returned for the replies, without undefined
   * @throws LvsError LVS_KERNEL_REFUSED, LVS_KERNEL_PERMISSION; LVS_NETLINK_NO_ANSWER when the kernel did not reply, in
   * which case it may still have executed the request (IPVS does so when it stops a sync daemon that never ran)
   */
  request<T>(request: NetlinkRequest, decode?: (message: MessageReader) => T | undefined): T[] {
    return this.#transact(() => {
      this.#writer.reset();
      const sequence = this.#write(request, NLM_F_ACK);
      this.#send();
      const results: T[] = [];
      const end = this.#receiveUntil(sequence, (message) => {
        if (message.type === NLMSG_ERROR) throw decodeKernelError(message, request);
        const result = decode?.(message);
        if (result !== undefined) results.push(result);
      });
      if (end !== 'ended') throw unfinishedError(end, request);
      return results;
    });
  }

  /**
   * Reads a whole dump synchronously, and restarts it if the kernel reports a concurrent change (NLM_F_DUMP_INTR, which
   * rtnetlink sets and IPVS never does).
   * @param decode reads one record. `datagram` is equal for records that came in one datagram. The kernel fills a
   * datagram under one lock for families that take one, so a dump within a single datagram is a consistent snapshot.
   * @returns what `decode` returned, without undefined
   * @throws LvsError LVS_NETLINK_INTERRUPTED after several restarts, LVS_KERNEL_REFUSED, LVS_KERNEL_PERMISSION,
   * LVS_NETLINK_TRUNCATED, LVS_NETLINK_NO_ANSWER
   */
  dump<T>(request: NetlinkRequest, decode: (message: MessageReader, datagram: number) => T | undefined): T[] {
    return this.#transact(() => {
      for (let attempt = 1; attempt <= maxDumpAttempts; attempt++) {
        const results = this.#dumpOnce(request, decode);
        if (results !== undefined) return results;
      }
      throw new LvsError(
        'LVS_NETLINK_INTERRUPTED',
        `${request.operation} changed while it was read, ${maxDumpAttempts} times in a row.`,
        { operation: request.operation },
      );
    });
  }

  /**
   * Sends many requests, `batchSize` per datagram. The kernel executes them in order and independently, so an error
   * does not stop the rest. Only the last one asks for an acknowledgement. A request has succeeded if no error
   * for it has come by then.
   *
   * Measured cost per request: 3.8 µs one by one, 0.15 µs in batches of 64.
   * @returns one outcome per request, in order. LVS_NETLINK_OVERRUN and LVS_NETLINK_NO_ANSWER: the request was
   * executed, but whether it succeeded is unknown.
   * @throws LvsError LVS_NETLINK_SOCKET when nothing could be sent
   */
  batch(requests: NetlinkRequests, batchSize = defaultBatchSize): BatchOutcome[] {
    assert(batchSize >= 1 && batchSize <= maxBatchSize, `a batch size must be 1..${maxBatchSize}`);
    const outcomes = Array.from<BatchOutcome>({ length: requests.length });
    for (let first = 0; first < requests.length; first += batchSize) {
      const last = Math.min(first + batchSize, requests.length);
      this.#transact(() => this.#batchOnce(requests, first, last, outcomes));
    }
    return outcomes;
  }

  /**
   * Sends any number of requests in one datagram, for a family that executes all or none and acknowledges nothing.
   * @returns whether the kernel has reported no error
   * @throws LvsError LVS_NETLINK_SOCKET when nothing could be sent
   */
  transaction(requests: readonly NetlinkRequest[]): boolean {
    return this.#transact(() => {
      this.#writer.reset();
      const firstSequence = this.#sequence + 1;
      for (const request of requests) this.#write(request, 0);
      this.#send();
      let hasError = false;
      const noteError = ({ type }: MessageReader): void => void (hasError ||= type === NLMSG_ERROR);
      return this.#receiveUntil(this.#sequence, noteError, firstSequence) !== 'overrun' && !hasError;
    });
  }

  #batchOnce(requests: NetlinkRequests, first: number, last: number, outcomes: BatchOutcome[]): void {
    this.#writer.reset();
    const firstSequence = this.#sequence + 1;
    for (let i = first; i < last; i++) {
      const request = requests.at(i);
      assert(request !== undefined, 'a batch reached past its requests');
      this.#write(request, i === last - 1 ? NLM_F_ACK : 0);
    }
    this.#send();
    const end = this.#receiveUntil(
      this.#sequence,
      (message) => {
        const index = first + (message.sequence - firstSequence);
        const request = requests.at(index);
        if (message.type !== NLMSG_ERROR || request === undefined || index >= last) return;
        outcomes[index] = decodeKernelError(message, request);
        this.#countError(outcomes[index]);
      },
      firstSequence,
    );
    if (end === 'ended') return;
    // Some replies were lost, so any request without an error may have failed too.
    for (let i = first; i < last; i++) {
      const request = requests.at(i);
      if (request === undefined || outcomes[i] !== undefined) continue;
      outcomes[i] = unfinishedError(end, request);
      this.#countError(outcomes[i]);
    }
  }

  #dumpOnce<T>(
    request: NetlinkRequest,
    decode: (message: MessageReader, datagram: number) => T | undefined,
  ): T[] | undefined {
    this.#writer.reset();
    const sequence = this.#write(request, NLM_F_DUMP);
    this.#send();
    const results: T[] = [];
    let isInterrupted = false;
    const end = this.#receiveUntil(sequence, (message, datagram) => {
      if ((message.flags & NLM_F_DUMP_INTR) !== 0) isInterrupted = true;
      if (message.type === NLMSG_ERROR) throw decodeKernelError(message, request);
      if (message.type === NLMSG_DONE) {
        const value = message.payloadLength >= 4 ? message.errorNumber() : 0;
        if (value !== 0) throw decodeKernelError(message, request);
        return;
      }
      const result = decode(message, datagram);
      if (result !== undefined) results.push(result);
    });
    if (end !== 'ended') throw unfinishedError(end, request);
    return isInterrupted ? undefined : results;
  }

  /**
   * Reads datagrams until the transaction `sequence` ends with an acknowledgement, an error or the end of a dump. All
   * other messages with sequence numbers from `firstSequence` on go to `onMessage`, including errors and DONE.
   * @returns 'empty' if the queue ran out first; 'overrun' if replies were lost, once the rest has been read (after an
   * overrun the socket drops everything until its queue is empty)
   */
  #receiveUntil(
    sequence: number,
    onMessage: (message: MessageReader, datagram: number) => void,
    firstSequence = sequence,
  ): TransactionEnd {
    let isOverrun = false;
    for (let datagram = 0; ; datagram++) {
      const length = this.#socket.receive(this.#buffer);
      if (length === 'empty') return isOverrun ? 'overrun' : 'empty';
      if (length === 'overrun') {
        isOverrun = true;
        continue;
      }
      const message = this.#reader;
      message.reset(length);
      while (message.next()) {
        if (this.#debug !== undefined) this.#debug.sink(formatMessage('<', message, this.#debug.names));
        // Leftovers of an earlier transaction. Sequence numbers stay far below 2^32 (see #nextSequence).
        if (message.sequence < firstSequence || message.sequence > sequence) continue;
        const isControl = message.type < NLMSG_MIN_TYPE;
        const isAck = message.type === NLMSG_ERROR && message.errorNumber() === 0;
        if (!isAck && message.type !== NLMSG_NOOP) onMessage(message, datagram);
        const isEnd = isControl && (message.type === NLMSG_ERROR || message.type === NLMSG_DONE);
        if (isEnd && message.sequence === sequence && !isOverrun) return 'ended';
      }
    }
  }

  #write(request: NetlinkRequest, flags: number): number {
    const sequence = this.#nextSequence();
    this.#requests++;
    this.#writer.begin(request.type, NLM_F_REQUEST | flags | (request.flags ?? 0), sequence);
    request.encode(this.#writer);
    this.#writer.end();
    return sequence;
  }

  #nextSequence(): number {
    this.#sequence += 1;
    return this.#sequence;
  }

  #send(): void {
    const { buffer, length } = this.#writer;
    if (this.#debug !== undefined) {
      const sent = new MessageReader(buffer, length);
      while (sent.next()) this.#debug.sink(formatMessage('>', sent, this.#debug.names));
    }
    this.#socket.send(buffer, length);
  }

  #transact<T>(body: () => T): T {
    assert(!this.#isBusy, 'a netlink transaction was started from within another on the same connection');
    this.#isBusy = true;
    try {
      if (this.#isDirty) this.#discardQueue();
      // Wrap between transactions, never within one.
      if (this.#sequence > 0x7fffffff) this.#sequence = 0;
      this.#isDirty = true;
      const result = body();
      this.#isDirty = false;
      return result;
    } catch (error) {
      this.#countError(error);
      throw error;
    } finally {
      this.#isBusy = false;
    }
  }

  #countError(error: unknown): void {
    if (isLvsError(error)) this.#errors.set(error.code, (this.#errors.get(error.code) ?? 0) + 1);
  }

  /** Discards the replies of an aborted transaction. An unfinished dump would make the next one fail with EBUSY. */
  #discardQueue(): void {
    while (this.#socket.receive(this.#buffer) !== 'empty');
  }
}

export function decodeKernelError(message: MessageReader, request: NetlinkRequest): LvsError {
  return kernelRejection({
    errno: message.errorNumber(),
    operation: request.operation,
    subject: request.subject,
    kernelMessage: message.type === NLMSG_ERROR ? message.extendedAckText() : undefined,
  });
}

function unfinishedError(
  end: Exclude<TransactionEnd, 'ended'>,
  request: Pick<NetlinkRequest, 'operation' | 'subject'>,
): LvsError {
  const about = request.subject === undefined ? '' : ` of ${request.subject}`;
  const options = {
    operation: request.operation,
    ...(request.subject === undefined ? {} : { subject: request.subject }),
  };
  if (end === 'empty') {
    return new LvsError(
      'LVS_NETLINK_NO_ANSWER',
      `The kernel did not reply to ${request.operation}${about}.`,
      options,
    );
  }
  return new LvsError(
    'LVS_NETLINK_OVERRUN',
    `The reply to ${request.operation}${about} was lost: the netlink receive queue overran.`,
    options,
  );
}
