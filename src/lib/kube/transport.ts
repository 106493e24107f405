import { createRequire } from 'node:module';
import type * as Undici from 'undici';
import type { Agent, Dispatcher } from 'undici';
import { isEqualJson, isLvsError, type Clock, type Timers } from '#base';
import type { CredentialSource, Credentials, TlsMaterial } from './credentials.ts';
import {
  KubeError,
  kubeErrorFromResponse,
  kubeErrorFromNetwork,
  kubeMalformed,
  kubeTimeout,
} from './kube-error.ts';
import { openTunnel } from './proxy-tunnel.ts';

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
  /** Whether it uses the connection that is reserved for the Lease, and so waits for no other request. */
  readonly isReserved?: boolean;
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
  readonly onResponse?: ((answer: ApiResponse) => void) | undefined;
  /** Creates the HTTP client for one set of certificates. @default an undici Agent */
  readonly openAgent?: (options: Agent.Options) => Dispatcher;
}

/** How often credentials are read again, as in client-go. The kubelet renews a token long before it expires. */
const credentialsLastMs = 60_000;
/** A page of 500 large objects is a few megabytes. */
const longestAnswerBytes = 64 * 1024 * 1024;
const callConnections = 16;
/** With undici's 4 s, most changes in a quiet cluster would wait for a TLS handshake. Proxies allow about a minute. */
const idleConnectionMs = 30_000;

export function openTransport(options: TransportOptions): KubeTransport {
  return new Transport(options);
}

interface Connections {
  readonly tls: TlsMaterial;
  readonly server: string;
  readonly proxy: string | undefined;
  readonly pools: Readonly<Record<Pool, Dispatcher>>;
}

/** Watches keep their connections for minutes, and calls may hang. A renewal of the Lease must wait for neither. */
type Pool = 'calls' | 'watches' | 'reserved';

class Transport implements KubeTransport {
  readonly #options: TransportOptions;
  readonly #retired = new Set<Dispatcher>();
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
      const answer = await this.#send(request, signal, request.isReserved === true ? 'reserved' : 'calls');
      const text = await answer.body.text();
      return decode(operation, text);
    });
  }

  async stream(request: KubeStreamRequest): Promise<AsyncIterable<Uint8Array>> {
    const operation = `WATCH ${request.path}`;
    const timeoutMs = this.#options.timeoutMs ?? 30_000;
    const life = AbortSignal.any([this.#closing.signal, ...(request.signal ? [request.signal] : [])]);
    const answer = await this.#withDeadline(operation, timeoutMs, life, (signal) =>
      this.#send({ method: 'GET', ...request }, AbortSignal.any([signal, life]), 'watches'),
    );
    return readBody(operation, answer.body, life);
  }

  async close(): Promise<void> {
    this.#closing.abort(kubeErrorFromNetwork('close', new Error('the client was closed')));
    const agents = [...this.#retired, ...Object.values(this.#connections?.pools ?? {})];
    this.#connections = undefined;
    await Promise.all(agents.map((agent) => agent.destroy()));
  }

  /**
   * Sends a request. It sends it a second time if the failure may come from credentials that were just replaced, or
   * from an idle connection that the server closed during a GET.
   */
  async #send(request: KubeRequest, signal: AbortSignal, pool: Pool): Promise<Dispatcher.ResponseData> {
    let credentials = await this.#readCredentials(false);
    let isRead = false;
    let isRepeated = false;
    for (;;) {
      try {
        return await this.#sendOnce(request, credentials, signal, pool);
      } catch (error) {
        if (signal.aborted) throw error;
        if (!isRead && isCredentialFailure(error)) {
          isRead = true;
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
  ): Promise<Dispatcher.ResponseData> {
    const operation = `${request.method} ${request.path}`;
    const server = new URL(credentials.server);
    const query = request.query === undefined ? '' : `?${new URLSearchParams(request.query).toString()}`;
    let answer: Dispatcher.ResponseData;
    const sentMs = this.#options.clock.monotonicMs();
    const report = (code: ApiResponse['code'], date?: unknown): void => {
      this.#options.onResponse?.({
        verb: pool === 'watches' ? 'WATCH' : request.method,
        code,
        tookMs: this.#options.clock.monotonicMs() - sentMs,
        date: typeof date === 'string' ? date : undefined,
      });
    };
    try {
      answer = await this.#connect(credentials).pools[pool].request({
        origin: server.origin,
        path: `${server.pathname.replace(/\/$/, '')}${request.path}${query}`,
        method: request.method,
        headers: {
          accept: 'application/json',
          'user-agent': this.#options.userAgent ?? 'lvs-operator',
          ...credentials.headers,
          ...(request.body === undefined
            ? {}
            : { 'content-type': request.contentType ?? 'application/json' }),
        },
        body: request.body === undefined ? null : JSON.stringify(request.body),
        signal,
      });
    } catch (cause) {
      report('error');
      throw signal.aborted ? abortReason(operation, signal) : kubeErrorFromNetwork(operation, cause);
    }
    report(answer.statusCode, answer.headers['date']);
    if (answer.statusCode < 200 || answer.statusCode > 299) throw await readRejection(operation, answer);
    return answer;
  }

  async #readCredentials(isRejected: boolean): Promise<Credentials> {
    const nowMs = this.#options.clock.monotonicMs();
    const last = this.#credentials;
    if (!isRejected && last !== undefined && nowMs - last.readAtMs < credentialsLastMs) return last.value;
    try {
      const value = await this.#options.credentials.read(isRejected);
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
    for (const agent of Object.values(last?.pools ?? {})) this.#retire(agent);
    // Each watch has its own HTTP/1.1 connection, because undici does not notice a dead HTTP/2 session that many
    // watches share.
    const shared: Agent.Options = {
      connect: connectorOf(credentials),
      allowH2: false,
      pipelining: 1,
      headersTimeout: 0,
      bodyTimeout: 0,
      keepAliveTimeout: idleConnectionMs,
    };
    const open = this.#options.openAgent ?? openAgent;
    this.#connections = {
      tls,
      server,
      proxy,
      pools: {
        calls: open({ ...shared, connections: callConnections, maxResponseSize: longestAnswerBytes }),
        watches: open(shared),
        reserved: open({ ...shared, connections: 1, maxResponseSize: longestAnswerBytes }),
      },
    };
    return this.#connections;
  }

  /** Closes a replaced client gracefully. Running requests finish on their old connections. */
  #retire(agent: Dispatcher): void {
    this.#retired.add(agent);
    void agent
      .close()
      .catch(() => {})
      .finally(() => this.#retired.delete(agent));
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
    // `AbortSignal.any` costs several times as much, and only the garbage collector takes it off its sources.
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

/** Loads undici at the first connection. A director that reads files opens none, and starts faster without it. */
export function loadUndici(): typeof Undici {
  return createRequire(import.meta.url)('undici') as typeof Undici;
}

function openAgent(options: Agent.Options): Dispatcher {
  return new (loadUndici().Agent)(options);
}

/** How undici connects to the API server. */
export function connectorOf({ server, tls, proxy }: Credentials): NonNullable<Agent.Options['connect']> {
  const { ca, cert, key, serverName: servername } = tls;
  const options = { ca, cert, key, servername, rejectUnauthorized: !tls.isUnverified, timeout: 10_000 };
  if (proxy === undefined) return options;
  const startTls = loadUndici().buildConnector({ ...options, allowH2: false });
  return (target, callback) => {
    openTunnel(new URL(proxy), new URL(server), ca, options.timeout)
      .then((httpSocket) =>
        target.protocol === 'http:'
          ? callback(null, httpSocket)
          : startTls({ ...target, httpSocket }, callback),
      )
      .catch((error: Error) => callback(error, null));
  };
}

async function readRejection(operation: string, answer: Dispatcher.ResponseData): Promise<KubeError> {
  const text = await answer.body.text().catch(() => '');
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    body = { message: text.slice(0, 200).trim() || `HTTP status ${answer.statusCode}` };
  }
  const retryAfter = answer.headers['retry-after'];
  return kubeErrorFromResponse(
    operation,
    answer.statusCode,
    body,
    typeof retryAfter === 'string' ? retryAfter : undefined,
  );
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
  return error instanceof KubeError && /^(?:ECONNRESET|EPIPE|UND_ERR_SOCKET)$/.test(networkCode(error));
}

/** The code of the underlying network error: `ECONNRESET`, `UND_ERR_SOCKET`, `SELF_SIGNED_CERT_IN_CHAIN`. */
function networkCode(error: KubeError): string {
  const { cause } = error;
  return cause instanceof Error && 'code' in cause ? String(cause.code) : '';
}

function isSameIdentity(a: Credentials, b: Credentials): boolean {
  return a.server === b.server && isEqualJson(a.tls, b.tls) && isEqualJson(a.headers, b.headers);
}
