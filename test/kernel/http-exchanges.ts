/**
 * Clients and servers of HTTP/1.1 and HTTP/2 that stop in the middle of an exchange, and what the other side sees of it.
 * Each step waits for the previous one, so nothing depends on timing.
 */
import { EventEmitter, once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type net from 'node:net';
import type { Readable, Writable } from 'node:stream';

export const protocols = ['HTTP/1.1', 'HTTP/2'] as const;
export type Protocol = (typeof protocols)[number];

/** One side of an exchange. */
interface Side {
  readonly output: Writable;
  /** Closes the connection, as a process does when it dies. */
  readonly disconnect: () => void;
  /** Resets the stream, or with HTTP/1.1 the connection. */
  readonly reset: () => void;
}

export interface Message {
  readonly body: Readable;
  /** How the body ends. */
  readonly ending: Promise<'complete' | 'broken'>;
}

export interface ServerSide extends Side, Message {
  readonly method: string;
  readonly target: string;
  readonly headers: http.IncomingHttpHeaders;
  readonly respond: (status: number, headers?: http.OutgoingHttpHeaders) => void;
  readonly allowBody: () => void;
  /** Settles when the exchange is over for the server. */
  readonly closed: Promise<unknown>;
}

export interface ClientResponse extends Message {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
}

export interface ClientSide extends Side {
  /** Undefined if the exchange ends without a status. */
  readonly response: Promise<ClientResponse | undefined>;
  /** Settles with `100 Continue`. */
  readonly continued: Promise<unknown>;
}

const ignore = (): void => {};
/** Unlike `once`, this is not rejected by an error event. */
const event = (emitter: EventEmitter, name: string): Promise<unknown> =>
  new Promise((resolve) => emitter.once(name, resolve));

function http1Message(body: http.IncomingMessage): Message {
  body.on('error', ignore);
  return { body, ending: event(body, 'close').then(() => (body.complete ? 'complete' : 'broken')) };
}

/** Node.js also ends the body of a stream that is reset or has lost its connection. */
function http2Message(body: http2.Http2Stream): Message {
  const ending = Promise.race([event(body, 'end'), event(body, 'close')]);
  return { body, ending: ending.then(() => (body.rstCode ? 'broken' : 'complete')) };
}

/** `close` would first end the body in good order. */
function resetStream(stream: http2.Http2Stream): void {
  stream.destroy(new Error('reset'));
}

/** Answers `/ready` itself, and leaves every other request to the test. */
export class ScriptedServer {
  readonly server: net.Server;
  /** How many requests it has left to the test. */
  count = 0;
  readonly #events = new EventEmitter();
  readonly #sockets = new Map<number | undefined, net.Socket>();

  constructor(protocol: Protocol) {
    this.server = protocol === 'HTTP/2' ? this.#http2() : this.#http1();
    this.server.on('connection', (socket: net.Socket) => this.#sockets.set(socket.remotePort, socket));
  }

  /** The next request. One that nobody waits for is a repetition, and loses its connection like the first. */
  async next(): Promise<ServerSide> {
    return (await once(this.#events, 'request'))[0] as ServerSide;
  }

  disconnectAll(): void {
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  #take(side: ServerSide): void {
    if (side.target === '/ready') {
      side.respond(200);
      side.body.resume();
      side.output.end();
      return;
    }
    this.count++;
    if (!this.#events.emit('request', side)) side.disconnect();
  }

  #http1(): net.Server {
    const take = (request: http.IncomingMessage, response: http.ServerResponse): void =>
      this.#take({
        ...http1Message(request),
        method: request.method ?? '',
        target: request.url ?? '',
        headers: request.headers,
        output: response,
        respond: (status, headers) => response.writeHead(status, headers),
        allowBody: () => response.writeContinue(),
        closed: event(response, 'close'),
        disconnect: () => request.socket.destroy(),
        reset: () => request.socket.resetAndDestroy(),
      });
    return http.createServer({ keepAliveTimeout: 600_000 }, take).on('checkContinue', take);
  }

  #http2(): net.Server {
    return http2.createServer().on('stream', (stream: http2.ServerHttp2Stream, headers) => {
      const socket = this.#sockets.get(stream.session?.socket.remotePort);
      this.#take({
        ...http2Message(stream.on('error', ignore)),
        method: headers[':method'] ?? '',
        target: headers[':path'] ?? '',
        headers,
        output: stream,
        respond: (status, more) => stream.respond({ ':status': status, ...more }),
        allowBody: () => stream.additionalHeaders({ ':status': 100 }),
        closed: event(stream, 'close'),
        disconnect: () => socket?.destroy(),
        reset: () => resetStream(stream),
      });
    });
  }
}

/** One connection, on which it never repeats a request. */
export interface Client {
  /** Sends the headers. */
  send(method: string, path: string, headers?: http.OutgoingHttpHeaders): ClientSide;
  close(): void;
}

export function connect(protocol: Protocol, port: number): Client {
  return protocol === 'HTTP/2' ? connectHttp2(port) : connectHttp1(port);
}

function connectHttp1(port: number): Client {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  return {
    close: () => agent.destroy(),
    send(method, path, headers = {}) {
      const request = http.request({
        host: '127.0.0.1',
        port,
        agent,
        method,
        path,
        headers,
        maxHeaderSize: 65_536,
      });
      request.flushHeaders();
      return {
        output: request,
        continued: event(request, 'continue'),
        response: new Promise((resolve) => {
          request.on('response', (body) =>
            resolve({ status: body.statusCode ?? 0, headers: body.headers, ...http1Message(body) }),
          );
          request.on('error', () => resolve(undefined));
        }),
        disconnect: () => request.socket?.destroy(),
        reset: () => request.socket?.resetAndDestroy(),
      };
    },
  };
}

function connectHttp2(port: number): Client {
  let socket: net.Socket | undefined;
  const session = http2.connect(`http://127.0.0.1:${port}`, (_, own) => (socket = own)).on('error', ignore);
  return {
    close: () => session.destroy(),
    send(method, path, headers = {}) {
      const stream = session.request({ ':method': method, ':path': path, ...headers }).on('error', ignore);
      return {
        output: stream,
        continued: event(stream, 'continue'),
        response: new Promise((resolve) => {
          stream.on('response', (got) =>
            resolve({ status: got[':status'] ?? 0, headers: got, ...http2Message(stream) }),
          );
          stream.on('close', () => resolve(undefined));
        }),
        disconnect: () => socket?.destroy(),
        reset: () => resetStream(stream),
      };
    },
  };
}
