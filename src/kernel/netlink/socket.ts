import { read, write } from 'node:fs';
import { LvsError } from '#base';
import { errno, formatErrno } from './errno.ts';
import type { Libc } from './libc.ts';
import { isLittleEndianHost } from './message-writer.ts';
import {
  AF_NETLINK,
  CLONE_NEWNET,
  MSG_DONTWAIT,
  MSG_TRUNC,
  NETLINK_ADD_MEMBERSHIP,
  NETLINK_CAP_ACK,
  NETLINK_EXT_ACK,
  NETLINK_GET_STRICT_CHK,
  SOCK_CLOEXEC,
  SOCK_NONBLOCK,
  SOCK_RAW,
  SOL_NETLINK,
  SOL_SOCKET,
  SO_RCVBUF,
  SO_RCVBUFFORCE,
  SO_SNDBUF,
  SO_SNDBUFFORCE,
} from './uapi.ts';

/**
 * Every receive uses a buffer of this size. The kernel sizes dump chunks (at most 32 KiB) by the largest buffer that
 * the socket ever received with and cuts them silently when a later one is smaller (af_netlink.c, netlink_recvmsg).
 */
export const receiveBufferBytes = 64 * 1024;

/** The requested queue sizes. They hold thousands of unread replies, and a whole table of nftables. */
const wantedReceiveQueueBytes = 4 * 1024 * 1024;
const wantedSendQueueBytes = 16 * 1024 * 1024;

export interface NetlinkSocketOptions {
  readonly libc: Libc;
  /** NETLINK_ROUTE or NETLINK_GENERIC. */
  readonly protocol: number;
  /** Path of a network namespace (`/run/netns/X`); the socket stays in it. @default the one of this process */
  readonly netns?: string;
  /** Enables strict checking in rtnetlink: GET requests filter by their header, and unknown input is rejected. */
  readonly isStrict?: boolean;
  /** @default 4 MiB */
  readonly receiveQueueBytes?: number;
}

/** A bound netlink socket. It only turns errno values into errors, and never blocks. */
export class NetlinkSocket {
  readonly #libc: Libc;
  #fd: number;

  private constructor(libc: Libc, fd: number) {
    this.#libc = libc;
    this.#fd = fd;
  }

  /** @throws LvsError LVS_NETLINK_SOCKET */
  static open(options: NetlinkSocketOptions): NetlinkSocket {
    const { libc } = options;
    const fd = inNetns(libc, options.netns, () =>
      throwIfFailed(
        libc,
        'socket',
        libc.socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, options.protocol),
      ),
    );
    const socket = new NetlinkSocket(libc, fd);
    try {
      // struct sockaddr_nl with port id 0: the kernel chooses one.
      const address = new Uint8Array(12);
      new DataView(address.buffer).setUint16(0, AF_NETLINK, isLittleEndianHost);
      throwIfFailed(libc, 'bind', libc.bind(fd, address, address.length));
      socket.#setQueue(SO_RCVBUFFORCE, SO_RCVBUF, options.receiveQueueBytes ?? wantedReceiveQueueBytes);
      socket.#setQueue(SO_SNDBUFFORCE, SO_SNDBUF, wantedSendQueueBytes);
      // Both options only save bytes or add error text, so kernels without them still work.
      socket.#setOption(SOL_NETLINK, NETLINK_CAP_ACK, 1);
      socket.#setOption(SOL_NETLINK, NETLINK_EXT_ACK, 1);
      if (options.isStrict === true) socket.#setOption(SOL_NETLINK, NETLINK_GET_STRICT_CHK, 1);
      return socket;
    } catch (error) {
      socket.close();
      throw error;
    }
  }

  /** @throws LvsError LVS_NETLINK_SOCKET, for a batch larger than the send queue too (EMSGSIZE) */
  send(bytes: Uint8Array, length: number): void {
    throwIfFailed(this.#libc, 'send', this.#libc.send(this.#fd, bytes, length, 0));
  }

  /**
   * Receives one datagram into `buffer`.
   * @returns its length; 'empty' if the queue is empty; 'overrun' once after replies were lost (ENOBUFS)
   * @throws LvsError LVS_NETLINK_TRUNCATED when the datagram did not fit, LVS_NETLINK_SOCKET
   */
  receive(buffer: Uint8Array): number | 'empty' | 'overrun' {
    for (;;) {
      const length = this.#libc.recv(this.#fd, buffer, buffer.length, MSG_DONTWAIT | MSG_TRUNC);
      if (length > buffer.length) {
        throw new LvsError(
          'LVS_NETLINK_TRUNCATED',
          `A netlink datagram of ${length} bytes did not fit a buffer of ${buffer.length}.`,
        );
      }
      if (length >= 0) return length;
      const value = this.#libc.errno();
      if (value === errno.EAGAIN) return 'empty';
      if (value === errno.ENOBUFS) return 'overrun';
      if (value !== errno.EINTR) throw socketError('recv', value);
    }
  }

  /** Like `send`, on Node's thread pool. The socket must stay open meanwhile. */
  sendInBackground(bytes: Uint8Array, length: number): Promise<number> {
    return inBackground('send', (done) => write(this.#fd, bytes, 0, length, null, done));
  }

  /** Receives a datagram that is already queued, on Node's thread pool. @returns its length */
  receiveInBackground(buffer: Uint8Array): Promise<number> {
    return inBackground('recv', (done) => read(this.#fd, buffer, 0, buffer.length, null, done));
  }

  /** Joins a multicast group (its number, not a bit). @throws LvsError LVS_NETLINK_SOCKET */
  join(group: number): void {
    if (!this.#setOption(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, group)) {
      throw socketError('setsockopt NETLINK_ADD_MEMBERSHIP', this.#libc.errno());
    }
  }

  /** Idempotent. */
  close(): void {
    if (this.#fd < 0) return;
    this.#libc.close(this.#fd);
    this.#fd = -1;
  }

  /** The forced option overrides net.core.*mem_max but needs CAP_NET_ADMIN. Without that, the plain option is used. */
  #setQueue(forced: number, plain: number, bytes: number): void {
    if (!this.#setOption(SOL_SOCKET, forced, bytes)) this.#setOption(SOL_SOCKET, plain, bytes);
  }

  #setOption(level: number, option: number, value: number): boolean {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setInt32(0, value, isLittleEndianHost);
    return this.#libc.setsockopt(this.#fd, level, option, bytes, bytes.length) === 0;
  }
}

/**
 * Runs `body` with the calling thread inside the network namespace at `path`. `body` must not await: the thread would
 * serve other callers from within the wrong namespace.
 * @throws LvsError LVS_NETLINK_SOCKET
 */
export function inNetns<T>(libc: Libc, path: string | undefined, body: () => T): T {
  if (path === undefined) return body();
  const originalNetns = throwIfFailed(
    libc,
    'open /proc/thread-self/ns/net',
    libc.openReadOnly('/proc/thread-self/ns/net'),
  );
  try {
    const target = throwIfFailed(libc, `open ${path}`, libc.openReadOnly(path));
    try {
      throwIfFailed(libc, `setns ${path}`, libc.setns(target, CLONE_NEWNET));
    } finally {
      libc.close(target);
    }
    try {
      return body();
    } finally {
      throwIfFailed(libc, 'setns back home', libc.setns(originalNetns, CLONE_NEWNET));
    }
  } finally {
    libc.close(originalNetns);
  }
}

function inBackground(
  operation: string,
  start: (done: (error: NodeJS.ErrnoException | null, length: number) => void) => void,
): Promise<number> {
  return new Promise((resolve, reject) =>
    start((error, length) =>
      error === null ? resolve(length) : reject(socketError(operation, -(error.errno ?? 0))),
    ),
  );
}

function throwIfFailed(libc: Libc, operation: string, result: number): number {
  if (result >= 0) return result;
  throw socketError(operation, libc.errno());
}

function socketError(operation: string, value: number): LvsError {
  return new LvsError('LVS_NETLINK_SOCKET', `A netlink socket failed: ${operation}: ${formatErrno(value)}.`, {
    operation,
    errno: value,
    ...(value === errno.EPERM || value === errno.EACCES
      ? { hint: 'Run as root or with CAP_NET_ADMIN in the initial user namespace.' }
      : {}),
  });
}
