import { Agent, request as sendRequest, type IncomingMessage } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isEqualJson, isLvsError, type Clock, type Timers } from '#base';
import { createConnector, keepAliveDelayMs } from './connector.ts';
import type { CredentialSource, Credentials, TlsMaterial } from './credentials.ts';
import {
  KubeError,
  kubeErrorFromResponse,
  kubeErrorFromNetwork,
  kubeMalformed,
  kubeTimeout,
} from './kube-error.ts';

export interface KubeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** @default application/json */
  readonly contentType?: string;
  /** Time limit from sending to the last byte of the response. @default the transport's */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /**
   * Whether it uses the connection that is reserved for renewing the Lease of leader election, and so waits for no
   * other request.
   */
  readonly usesLeaseConnection?: boolean;
}

export interface KubeStreamRequest {
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Connections to the API server. Every failure is a KubeError, or the reason of the caller's signal. */
export interface KubeTransport {
  /** @returns the decoded JSON of a 2xx response. */
  request(request: KubeRequest): Promise<unknown>;
  /** Resolves when the headers have arrived. The caller limits the time between two chunks. */
  stream(request: KubeStreamRequest): Promise<AsyncIterable<Uint8Array>>;
  /** Aborts every request and closes every connection. */
  close(): Promise<void>;
}

/** The result of one request. */
export interface ApiResponse {
  readonly verb: KubeRequest['method'] | 'WATCH';
  /** The HTTP status, or `error` if there was no response in time. */
  readonly code: number | 'error';
  /** Time from sending to the headers of the response. */
  readonly tookMs: number;
  /** The API server's time, from the `Date` header. */
  readonly date: string | undefined;
}

export interface TransportOptions {
  readonly credentials: CredentialSource;
  readonly clock: Clock;
  readonly timers: Timers;
  /** @default 30 000 */
  readonly timeoutMs?: number;
  /** The user agent in the API server's audit log. @default lvs-operator */
  readonly userAgent?: string;
  /** Called after every request. */
  readonly onResponse?: ((response: ApiResponse) => void) | undefined;
}

/** How often credentials are read again, as in client-go. The kubelet renews a token long before it expires. */
const credentialsMaxAgeMs = 60_000;
/** A page of 500 large objects is a few megabytes. */
const maxResponseBytes = 64 * 1024 * 1024;
/** The connection limit for ordinary requests, which excludes watches and the renewal of the Lease. */
const maxCallConnections = 16;
/**
 * How long an idle connection is kept. With only a few seconds, most requests in a quiet cluster would wait for a TLS
 * handshake. Proxies allow about a minute.
 */
const idleConnectionMs = 30_000;

export function openTransport(options: TransportOptions): KubeTransport {
  return new Transport(options);
}

interface Connections {
  readonly tls: TlsMaterial;
  readonly server: string;
  readonly proxy: string | undefined;
  readonly pools: Readonly<Record<Pool, Agent>>;
}

/**
 * The connection pools. Watches keep their connections for minutes and ordinary requests (`calls`) may hang, so the
 * renewal of the Lease has a reserved connection.
 */
type Pool = 'calls' | 'watches' | 'reserved';

class Transport implements KubeTransport {
  readonly #options: TransportOptions;
  readonly #closing = new AbortController();
  #credentials: { value: Credentials; readAtMs: number } | undefined;
  #connections: Connections | undefined;

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  async request(request: KubeRequest): Promise<unknown> {
    const operation = `${request.method} ${request.path}`;
    const timeoutMs = request.timeoutMs ?? this.#options.timeoutMs ?? 30_000;
    return this.#withDeadline(operation, timeoutMs, request.signal, async (signal) => {
      const response = await this.#send(
        request,
        signal,
        request.usesLeaseConnection === true ? 'reserved' : 'calls',
      );
      return decode(operation, await readText(response));
    });
  }

  async stream(request: KubeStreamRequest): Promise<AsyncIterable<Uint8Array>> {
    const operation = `WATCH ${request.path}`;
    const timeoutMs = this.#options.timeoutMs ?? 30_000;
    const streamSignal = AbortSignal.any([this.#closing.signal, ...(request.signal ? [request.signal] : [])]);
    const response = await this.#withDeadline(operation, timeoutMs, streamSignal, (signal) =>
      this.#send({ method: 'GET', ...request }, AbortSignal.any([signal, streamSignal]), 'watches'),
    );
    return readBody(operation, response, streamSignal);
  }

  async close(): Promise<void> {
    this.#closing.abort(kubeErrorFromNetwork('close', new Error('the client was closed')));
    for (const agent of Object.values(this.#connections?.pools ?? {})) agent.destroy();
    this.#connections = undefined;
  }

  /**
   * Sends a request. It sends it a second time if the failure may come from credentials that were just replaced, or
   * from an idle connection that the server closed during a GET.
   */
  async #send(request: KubeRequest, signal: AbortSignal, pool: Pool): Promise<IncomingMessage> {
    let credentials = await this.#readCredentials(false);
    let hasRereadCredentials = false;
    let isRepeated = false;
    for (;;) {
      try {
        return await this.#sendOnce(request, credentials, signal, pool);
      } catch (error) {
        if (signal.aborted) throw error;
        if (!hasRereadCredentials && isCredentialFailure(error)) {
          hasRereadCredentials = true;
          const fresh = await this.#readCredentials(true);
          if (isSameIdentity(credentials, fresh)) throw error;
          credentials = fresh;
        } else if (!isRepeated && request.method === 'GET' && isDroppedConnection(error)) {
          isRepeated = true;
        } else {
          throw error;
        }
      }
    }
  }

  async #sendOnce(
    request: KubeRequest,
    credentials: Credentials,
    signal: AbortSignal,
    pool: Pool,
  ): Promise<IncomingMessage> {
    const operation = `${request.method} ${request.path}`;
    const server = new URL(credentials.server);
    const query = request.query === undefined ? '' : `?${new URLSearchParams(request.query).toString()}`;
    let response: IncomingMessage;
    const sentMs = this.#options.clock.monotonicMs();
    const report = (code: ApiResponse['code'], date?: string): void => {
      this.#options.onResponse?.({
        verb: pool === 'watches' ? 'WATCH' : request.method,
        code,
        tookMs: this.#options.clock.monotonicMs() - sentMs,
        date,
      });
    };
    try {
      // A write is not repeated, so the event loop first gets to notice a connection that the server has closed.
      if (request.method !== 'GET') await nextTurn();
      const agent = this.#connect(credentials).pools[pool];
      const path = `${server.pathname.replace(/\/$/, '')}${request.path}${query}`;
      const body = request.body === undefined ? undefined : Buffer.from(JSON.stringify(request.body));
      const headers = {
        host: server.host,
        accept: 'application/json',
        'user-agent': this.#options.userAgent ?? 'lvs-operator',
        ...credentials.headers,
        ...(body && {
          'content-type': request.contentType ?? 'application/json',
          'content-length': body.length,
        }),
      };
      response = await new Promise((resolve, reject) => {
        sendRequest({ agent, method: request.method, path, headers, signal }, resolve)
          .on('error', reject)
          .end(body);
        // Node.js would abort a request that waits for a free connection only once it has one, so the promise is
        // rejected directly.
        signal.addEventListener('abort', reject);
      });
    } catch (cause) {
      report('error');
      throw signal.aborted ? abortReason(operation, signal) : kubeErrorFromNetwork(operation, cause);
    }
    const { statusCode: status = 0 } = response;
    report(status, response.headers.date);
    if (status < 200 || status > 299) throw await readErrorResponse(operation, status, response);
    return response;
  }

  async #readCredentials(areCredentialsRejected: boolean): Promise<Credentials> {
    const nowMs = this.#options.clock.monotonicMs();
    const last = this.#credentials;
    if (!areCredentialsRejected && last !== undefined && nowMs - last.readAtMs < credentialsMaxAgeMs)
      return last.value;
    try {
      const value = await this.#options.credentials.read(areCredentialsRejected);
      this.#credentials = { value, readAtMs: nowMs };
      return value;
    } catch (error) {
      // While credentials are being replaced, the old ones are used. If they are too old, the server rejects them.
      if (last === undefined) throw error;
      return last.value;
    }
  }

  #connect(credentials: Credentials): Connections {
    const last = this.#connections;
    const { server, tls, proxy } = credentials;
    if (last !== undefined && last.server === server && last.proxy === proxy && isEqualJson(last.tls, tls))
      return last;
    // Running requests finish on the replaced connections, which then close like any idle one.
    const connect = createConnector(credentials);
    // The stream of a proxy tunnel lacks the socket methods that the agent needs for keep-alive, unless TLS is on top.
    const canKeepAlive = proxy === undefined || server.startsWith('https:');
    const keepAliveOptions = canKeepAlive && {
      keepAlive: true,
      keepAliveMsecs: keepAliveDelayMs,
      timeout: idleConnectionMs,
    };
    const open = (maxSockets: number): Agent =>
      Object.assign(new Agent({ ...keepAliveOptions, maxSockets }), { createConnection: () => connect() });
    const pools = { calls: open(maxCallConnections), watches: open(Infinity), reserved: open(1) };
    return (this.#connections = { tls, server, proxy, pools });
  }

  async #withDeadline<R>(
    operation: string,
    timeoutMs: number,
    caller: AbortSignal | undefined,
    work: (signal: AbortSignal) => Promise<R>,
  ): Promise<R> {
    const deadline = new AbortController();
    const cancel = this.#options.timers.after(timeoutMs, () =>
      deadline.abort(kubeTimeout(operation, timeoutMs)),
    );
    const { signal } = deadline;
    // `AbortSignal.any` is avoided here. It costs several times as much, and its listeners stay on the source signals
    // until garbage collection.
    const sources = [this.#closing.signal, ...(caller ? [caller] : [])];
    const follow = (): void => deadline.abort(sources.find(({ aborted }) => aborted)?.reason);
    for (const source of sources)
      if (source.aborted) follow();
      else source.addEventListener('abort', follow);
    try {
      signal.throwIfAborted();
      return await work(signal);
    } catch (error) {
      if (signal.aborted) throw abortReason(operation, signal);
      throw isLvsError(error) ? error : kubeErrorFromNetwork(operation, error);
    } finally {
      cancel();
      for (const source of sources) source.removeEventListener('abort', follow);
    }
  }
}

async function readText(body: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > maxResponseBytes) throw new Error(`the response has more than ${maxResponseBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

async function readErrorResponse(
  operation: string,
  status: number,
  response: IncomingMessage,
): Promise<KubeError> {
  const text = await readText(response).catch(() => '');
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    body = { message: text.slice(0, 200).trim() || `HTTP status ${status}` };
  }
  return kubeErrorFromResponse(operation, status, body, response.headers['retry-after']);
}

async function* readBody(
  operation: string,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch (cause) {
    throw signal.aborted ? abortReason(operation, signal) : kubeErrorFromNetwork(operation, cause);
  }
}

function decode(operation: string, text: string): unknown {
  if (text === '') return undefined;
  try {
    return JSON.parse(text);
  } catch {
    throw kubeMalformed(operation, `the response is not JSON: ${text.slice(0, 80)}`);
  }
}

function abortReason(operation: string, signal: AbortSignal): unknown {
  return signal.reason instanceof Error ? signal.reason : kubeErrorFromNetwork(operation, 'aborted');
}

function isCredentialFailure(error: unknown): boolean {
  if (!(error instanceof KubeError)) return false;
  return error.status === 401 || /CERT|_TLS_|SIGNATURE|SSL/.test(networkCode(error));
}

function isDroppedConnection(error: unknown): boolean {
  return error instanceof KubeError && /^(?:ECONNRESET|EPIPE)$/.test(networkCode(error));
}

/** The code of the underlying network error: `ECONNRESET`, `SELF_SIGNED_CERT_IN_CHAIN`. */
function networkCode(error: KubeError): string {
  const { cause } = error;
  return cause instanceof Error && 'code' in cause ? String(cause.code) : '';
}

function isSameIdentity(a: Credentials, b: Credentials): boolean {
  return a.server === b.server && isEqualJson(a.tls, b.tls) && isEqualJson(a.headers, b.headers);
}
