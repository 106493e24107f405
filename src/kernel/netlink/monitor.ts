import { formatMessage, type NetlinkDebug } from './debug.ts';
import { MessageReader } from './message-reader.ts';
import { NetlinkSocket, receiveBufferBytes, type NetlinkSocketOptions } from './socket.ts';

export interface NetlinkMonitorOptions extends NetlinkSocketOptions {
  /** Multicast group numbers: RTNLGRP_LINK 1, RTNLGRP_IPV4_IFADDR 5, RTNLGRP_IPV6_IFADDR 9, … */
  readonly groups: readonly number[];
  readonly debug?: NetlinkDebug;
}

/**
 * The kernel's change notifications, read on demand. They are only hints to reread the state sooner: our own changes
 * are reported too, and a full queue loses events.
 */
export class NetlinkMonitor {
  readonly #socket: NetlinkSocket;
  readonly #debug: NetlinkDebug | undefined;
  readonly #buffer = new Uint8Array(receiveBufferBytes);

  private constructor(socket: NetlinkSocket, debug: NetlinkDebug | undefined) {
    this.#socket = socket;
    this.#debug = debug;
  }

  /** @throws LvsError LVS_NETLINK_SOCKET */
  static open(options: NetlinkMonitorOptions): NetlinkMonitor {
    const socket = NetlinkSocket.open(options);
    try {
      for (const group of options.groups) socket.join(group);
      return new NetlinkMonitor(socket, options.debug);
    } catch (error) {
      socket.close();
      throw error;
    }
  }

  /**
   * Passes every queued event to `onEvent`. Never blocks.
   * @param maxDatagrams leaves the rest in the queue
   * @returns false if events were lost (ENOBUFS), so that the caller must reread the whole state
   */
  drainEvents(onEvent: (message: MessageReader) => void, maxDatagrams = Number.POSITIVE_INFINITY): boolean {
    let isComplete = true;
    const message = new MessageReader(this.#buffer, 0);
    for (let datagrams = 0; datagrams < maxDatagrams; datagrams++) {
      const length = this.#socket.receive(this.#buffer);
      if (length === 'empty') return isComplete;
      if (length === 'overrun') {
        isComplete = false;
        continue;
      }
      message.reset(length);
      while (message.next()) {
        if (this.#debug !== undefined) this.#debug.sink(formatMessage('<', message, this.#debug.names));
        onEvent(message);
      }
    }
    return isComplete;
  }

  /** Idempotent. */
  close(): void {
    this.#socket.close();
  }
}
