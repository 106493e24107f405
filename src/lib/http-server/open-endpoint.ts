import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { formatErrorForUser, type Logger, type Timers } from '#base';
import type { AccessReview, AccessDecision } from './access-review.ts';
import { ConnectionBudget, clientOf } from './connection-budget.ts';
import type { ListenAddress } from './listen-address.ts';
import type { Page, PageResponse } from './page.ts';
import type { SelfSignedCertificate } from './self-signed-certificate.ts';
import { sendResponse, textResponse } from './send-response.ts';

export interface HttpEndpointOptions {
  readonly listen: ListenAddress;
  /** The pages by path. */
  readonly pages: ReadonlyMap<string, Page>;
  /** Finds pages that have an object name in their path. */
  readonly findPage?: ((path: string) => Page | undefined) | undefined;
  /** Without a certificate, the server uses plain HTTP. */
  readonly certificate?: SelfSignedCertificate | undefined;
  /** Without access control, all pages are public. */
  readonly access?: Pick<AccessReview, 'review'> | undefined;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** The running HTTP server of a process. */
export interface HttpEndpoint {
  /** Undefined while the port is taken. */
  readonly port: number | undefined;
  /** Responses so far, by path and status. Unknown paths are counted as `other`. */
  readonly responseCounts: readonly {
    readonly path: string;
    readonly status: number;
    readonly count: number;
  }[];
  /** Closes all connections. */
  close(): Promise<void>;
}

const limits: ServerOptions = {
  maxHeaderSize: 16 * 1024,
  headersTimeout: 5000,
  requestTimeout: 10_000,
  /** Longer than a usual scrape interval, so that Prometheus keeps its connection. */
  keepAliveTimeout: 65_000,
  connectionsCheckingInterval: 1000,
};
/** Connections without traffic are closed after this time. */
const idleMs = 30_000;
/** The limit of concurrent responses for protected pages, each of which may be long. */
const maxConcurrentResponses = 8;
const retryMs = 5000;

/**
 * Serves the pages. Resolves after the first attempt to listen; while the port is taken, it tries again every few
 * seconds.
 */
export async function openEndpoint(options: HttpEndpointOptions): Promise<HttpEndpoint> {
  const { certificate, listen, timers, logger } = options;
  const responseCounts = new Map<string, { path: string; status: number; count: number }>();
  const handler = new RequestHandler(options, (path, status) => {
    const key = `${path} ${status}`;
    const entry = responseCounts.get(key);
    if (entry === undefined) responseCounts.set(key, { path, status, count: 1 });
    else entry.count++;
  });
  const handle = (request: IncomingMessage, response: ServerResponse): void =>
    void handler.handle(request, response);
  const server: Server =
    certificate === undefined
      ? createServer(limits, handle)
      : createTlsServer(
          {
            ...limits,
            key: certificate.key,
            cert: certificate.cert,
            minVersion: 'TLSv1.2',
            handshakeTimeout: 5000,
          },
          handle,
        );
  // `ConnectionBudget` limits how many connections clients may keep open.
  const budget = new ConnectionBudget();
  server.on('connection', (socket) => budget.admit(socket));
  server.setTimeout(idleMs, (socket) => socket.destroy());
  // A failure to accept a connection, for example for lack of file descriptors, must not terminate the process.
  server.on('error', () => {});
  let cancelRetry = (): void => {};
  let isClosed = false;
  let failure = '';
  const tryToListen = async (): Promise<void> => {
    try {
      await startListening(server, listen);
      logger.info('endpoint open', { address: listen.host ?? '*', port: portOf(server) });
    } catch (error) {
      const reason = formatErrorForUser(error);
      if (reason !== failure) logger.warn('the HTTP endpoint cannot listen; retrying', { reason });
      failure = reason;
      if (!isClosed) cancelRetry = timers.after(retryMs, () => void tryToListen());
    }
  };
  await tryToListen();
  return {
    get port() {
      return server.listening ? portOf(server) : undefined;
    },
    get responseCounts() {
      return [...responseCounts.values()];
    },
    close: async () => {
      isClosed = true;
      cancelRetry();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      await closed;
    },
  };
}

class RequestHandler {
  readonly #options: HttpEndpointOptions;
  readonly #countResponse: (path: string, status: number) => void;
  #activeResponses = 0;

  constructor(options: HttpEndpointOptions, count: (path: string, status: number) => void) {
    this.#options = options;
    this.#countResponse = count;
  }

  /** Never rejects. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = (request.url ?? '').replace(/\?.*$/s, '');
    const fixedPage = this.#options.pages.get(path);
    const page = fixedPage ?? this.#options.findPage?.(path);
    const send = (pageResponse: PageResponse): Promise<void> => {
      this.#countResponse(fixedPage === undefined ? 'other' : path, pageResponse.status);
      return sendResponse(request, response, pageResponse);
    };
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      response.setHeader('Allow', 'GET, HEAD');
      return send(textResponse(405, 'Use GET or HEAD.'));
    }
    if (page === undefined) return send(textResponse(404, 'Page not found.'));
    if (page.isPublic) return send(await this.#render(page));
    const { access } = this.#options;
    const decision =
      access === undefined
        ? 'allowed'
        : await access.review(request.headers.authorization, path, clientOf(request.socket.remoteAddress));
    if (decision !== 'allowed') {
      if (decision === 'unauthenticated') response.setHeader('WWW-Authenticate', 'Bearer');
      return send(rejections[decision]);
    }
    if (this.#activeResponses >= maxConcurrentResponses)
      return send(textResponse(503, 'Too many requests at a time; try again.'));
    this.#activeResponses++;
    try {
      await send(await this.#render(page));
    } finally {
      this.#activeResponses--;
    }
  }

  async #render(page: Page): Promise<PageResponse> {
    try {
      return await page.respond();
    } catch (error) {
      this.#options.logger.warn('a page failed', { error });
      return textResponse(500, 'This page failed. The log of the process shows the reason.');
    }
  }
}

const rejections: Readonly<Record<Exclude<AccessDecision, 'allowed'>, PageResponse>> = {
  unauthenticated: textResponse(401, 'Send a ServiceAccount token: Authorization: Bearer TOKEN.'),
  forbidden: textResponse(
    403,
    'This ServiceAccount may not get this path. It needs a ClusterRole with the path in nonResourceURLs.',
  ),
  unavailable: textResponse(503, 'The API server does not respond, so your token cannot be checked.'),
};

async function startListening(server: Server, { host, port }: ListenAddress): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const fail = (error: Error): void => {
      server.off('listening', succeed);
      reject(error);
    };
    const succeed = (): void => {
      server.off('error', fail);
      resolve();
    };
    server.once('error', fail).once('listening', succeed);
    server.listen({ port, ...(host === undefined ? {} : { host }) });
  });
}

function portOf(server: Server): number | undefined {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : undefined;
}
