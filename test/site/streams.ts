import type { Socket } from 'node:net';
import { until } from '../support/until.ts';

export const echoPort = 7;

/** A client that compares what comes back with what it has sent. */
export class Stream {
  readonly name: string;
  readonly socket: Socket;
  sent = '';
  received = '';
  error: string | undefined;

  constructor(name: string, socket: Socket) {
    this.name = name;
    this.socket = socket;
    socket.setEncoding('utf8').on('data', (text: string) => (this.received += text));
    socket.on('error', (error: NodeJS.ErrnoException) => (this.error ??= error.code));
  }

  get isAnswered(): boolean {
    return this.error === undefined && this.received === this.sent;
  }

  /** The server keeps its response to `wait` until `EchoServer.respond`. */
  send(word = 'now'): void {
    const line = `${this.name} ${word}\n`;
    this.sent += line;
    this.socket.write(line);
  }
}

/** Knows who wrote to each connection. */
export class EchoServer {
  /** The source addresses that the real servers have seen. */
  readonly sources = new Set<string>();
  /** Lines that arrived on the connection of another client. */
  readonly strays: string[] = [];
  readonly #kept: (() => void)[] = [];

  get waiting(): number {
    return this.#kept.length;
  }

  respond(): void {
    for (const write of this.#kept.splice(0)) write();
  }

  accept(socket: Socket): void {
    this.sources.add((socket.remoteAddress ?? '').replace('::ffff:', ''));
    let owner: string | undefined;
    socket.setEncoding('utf8').on('data', (text: string) => {
      for (const line of text.trimEnd().split('\n')) {
        owner ??= line.split(' ')[0];
        if (!line.startsWith(`${owner} `)) this.strays.push(line);
      }
      if (text.includes('wait')) this.#kept.push(() => socket.write(text));
      else socket.write(text);
    });
  }
}

/** Waits until each stream has its responses or an error. @returns how many have no responses */
export async function countUnanswered(streams: readonly Stream[]): Promise<number> {
  const isSettled = () => streams.every(({ isAnswered, error }) => isAnswered || error !== undefined);
  await until('every client has a response or an error', isSettled, { timeoutMs: 60_000 }).catch(() => {});
  return streams.filter(({ isAnswered }) => !isAnswered).length;
}

/** Sends a line on each stream. @returns how many get no response */
export function countLost(streams: readonly Stream[]): Promise<number> {
  for (const stream of streams) stream.send();
  return countUnanswered(streams);
}
