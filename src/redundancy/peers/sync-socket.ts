import { createSocket, type Socket } from 'node:dgram';
import { LvsError, type IpAddress } from '#base';
import { syncGroup } from '#host-network';

/**
 * The number of datagrams in one burst. It is small, so that the default receive buffer of the other directors holds
 * many bursts.
 */
const burstDatagrams = 8;
const burstPauseMs = 5;
/** More datagrams than this are dropped, so that memory stays bounded. They describe over a million connections. */
const maxQueued = 100_000;

/**
 * A socket in the multicast group of connection sync. Routers do not forward that group, so only hosts in the
 * directors' subnet can reach it. It never keeps the process alive.
 */
export class SyncSocket {
  readonly #socket: Socket;
  readonly #wrap: (port: number, bytes: Uint8Array) => readonly Uint8Array[];
  #queue: { readonly port: number; readonly bytes: Uint8Array }[] = [];
  #state: 'Opening' | 'Idle' | 'Sending' | 'Closed' = 'Opening';
  #problem: LvsError | undefined;

  /**
   * @param ownIp an IPv4 address, which selects the interface
   * @param wrap turns a message for `port` into datagrams, for example by authenticating it. It is called just before
   * sending, because receivers reject an authenticated message that arrives late.
   */
  constructor(
    ownIp: IpAddress,
    port: number,
    receive: (bytes: Buffer, sender: string) => void,
    wrap = (bytes: Buffer): readonly Buffer[] => [bytes],
  ) {
    this.#wrap = (to, bytes) => (to === port ? wrap(Buffer.from(bytes)) : [bytes]);
    // The kernel's backup daemon is bound to the same address.
    const socket = createSocket({ type: 'udp4', reuseAddr: true }).unref();
    const fail = (cause: unknown): void => {
      const reason = cause instanceof Error ? cause.message : String(cause);
      this.#problem = new LvsError(
        'LVS_SYNC_FAILED',
        `UDP port ${port} cannot be used for connection sync: ${reason}.`,
        {
          cause,
          hint: 'Check that the interface is up, and that no other program uses the port.',
        },
      );
      this.close();
    };
    socket.on('error', fail).on('message', (bytes, { address }) => receive(bytes, address));
    socket.bind(port, syncGroup.address, () => {
      try {
        socket.addMembership(syncGroup.address, ownIp);
        socket.setMulticastInterface(ownIp);
        socket.setMulticastLoopback(false);
        this.#sendBurst();
      } catch (error) {
        fail(error);
      }
    });
    this.#socket = socket;
  }

  /** Why the socket has closed itself. */
  get problem(): LvsError | undefined {
    return this.#problem;
  }

  get isOpen(): boolean {
    return this.#state === 'Idle' || this.#state === 'Sending';
  }

  /** Queues a datagram for the group. Datagrams leave in order. */
  send(port: number, bytes: Uint8Array): void {
    if (this.#state === 'Closed' || this.#queue.length >= maxQueued) return;
    this.#queue.push({ port, bytes });
    if (this.#state === 'Idle') this.#sendBurst();
  }

  /** Sends a datagram with the next burst, however long the queue is. */
  sendFirst(port: number, bytes: Uint8Array): void {
    if (this.#state === 'Closed') return;
    this.#queue.unshift({ port, bytes });
    if (this.#state === 'Idle') this.#sendBurst();
  }

  /** Idempotent. */
  close(): void {
    if (this.#state !== 'Closed') this.#socket.close();
    this.#state = 'Closed';
    this.#queue = [];
  }

  #sendBurst(): void {
    if (this.#state === 'Closed') return;
    const burst = this.#queue.splice(0, burstDatagrams);
    // Errors are ignored here. The directors that receive nothing report it.
    for (const { port, bytes } of burst)
      for (const datagram of this.#wrap(port, bytes))
        this.#socket.send(datagram, port, syncGroup.address, () => {});
    this.#state = burst.length === 0 ? 'Idle' : 'Sending';
    if (burst.length > 0) setTimeout(() => this.#sendBurst(), burstPauseMs).unref();
  }
}
