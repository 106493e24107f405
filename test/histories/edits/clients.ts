/** The clients that use an application throughout a history. */
import type { Socket } from 'node:net';
import { sleep } from '../../kernel/director-eyes.ts';
import type { LabHost } from '../../lab/host.ts';
import { LabSockets, type Answer } from '../../lab/sockets.ts';
import { allPorts, vips } from './application.ts';

export interface Request {
  /** A `staying` client keeps its source port. An `outsider` is not within the source ranges. */
  readonly client: 'new' | 'staying' | 'outsider';
  readonly port: number;
  readonly atMs: number;
  /** Undefined if it has failed. */
  readonly server: number | undefined;
  /** The server of its last request, on the same connection. */
  readonly previous: number | undefined;
  readonly outcome: string;
}

export const timeoutMs = 1500;
const addresses = [210, 211, 212, 213, 214, 215].map((last) => `192.0.2.${last}`);
const outsider = '192.0.2.230';
const [vip] = vips;

export class Clients {
  readonly requests: Request[] = [];
  ports: readonly number[] = [];
  /** The source port of the clients that stay. They start anew when it changes. */
  fromPort = 700;
  readonly #sockets = new LabSockets();
  readonly #host: LabHost;
  #loops: Promise<void>[] = [];
  #isRunning = true;

  constructor(host: LabHost) {
    this.#host = host;
  }

  async start(): Promise<void> {
    await this.#host.ip([...addresses, outsider].map((ip) => `addr add ${ip}/24 dev eth0`));
    const [tcp, udp] = allPorts;
    this.#loops = [
      ...allPorts.map((one) => this.#arrive('new', one, addresses, 80)),
      this.#arrive('outsider', tcp, [outsider], 500),
      ...addresses.flatMap((from) => [this.#reconnect(from, tcp.port), this.#send(from, udp.port)]),
    ];
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
    await sleep(timeoutMs);
    this.#sockets.close();
  }

  /** The kernel's own choice would repeat a port now and then. */
  #arrive(client: Request['client'], { port, protocol }, sources: string[], everyMs: number): Promise<void> {
    let fromPort = 10_000;
    return this.#repeat(port, everyMs, () => {
      const options = {
        protocol,
        from: sources[++fromPort % sources.length],
        fromPort,
        timeoutMs,
        text: '?',
      };
      void this.#record({ client, port }, this.#sockets.ask(this.#host, vip, port, options));
    });
  }

  /** Keeps one connection busy, and opens the next from the same port, as Linux's NFS client does. */
  #reconnect(from: string, port: number): Promise<void> {
    let socket: Socket;
    let previous: number | undefined;
    return this.#repeat(port, 500, async () => {
      if (previous !== undefined && socket.localPort !== this.fromPort && !socket.destroyed)
        previous = void socket.destroy();
      if (previous === undefined)
        socket = this.#sockets.connect(this.#host, vip, port, { from, fromPort: this.fromPort });
      previous = await this.#record({ client: 'staying', port, previous }, query(socket));
      if (previous === undefined) socket[socket.readyState === 'open' ? 'resetAndDestroy' : 'destroy']();
    });
  }

  #send(from: string, port: number): Promise<void> {
    return this.#repeat(port, 500, () => {
      const options = { protocol: 'UDP', from, fromPort: this.fromPort, timeoutMs: 400 } as const;
      return this.#record({ client: 'staying', port }, this.#sockets.ask(this.#host, vip, port, options));
    });
  }

  async #repeat(port: number, everyMs: number, act: () => unknown): Promise<void> {
    while (this.#isRunning) {
      if (this.ports.includes(port)) await act();
      await sleep(this.ports.includes(port) ? everyMs : 500);
    }
  }

  async #record(request: Partial<Request>, asking: Promise<Partial<Answer>>): Promise<number | undefined> {
    const atMs = performance.now();
    const { server: name, outcome } = await asking;
    const server = name === undefined ? undefined : Number(name.at(-1));
    this.requests.push({ ...request, atMs, server, outcome });
    return server;
  }
}

/** Sends one request on a connection. */
export function query(socket: Socket, patienceMs = timeoutMs): Promise<Partial<Answer>> {
  return new Promise((resolve) => {
    const end = (answer: Partial<Answer>) => {
      clearTimeout(timer);
      socket.off('data', onData).off('close', onClose);
      resolve(answer);
    };
    const onData = (data: Buffer) => end({ server: String(data).split(' ')[0], outcome: 'answered' });
    const onClose = () => end({ outcome: 'reset' });
    const timer = setTimeout(end, patienceMs, { outcome: 'timeout' });
    if (socket.destroyed) onClose();
    else socket.on('data', onData).on('close', onClose).write('?');
  });
}
