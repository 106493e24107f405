import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { LvsError, formatErrorForUser } from '#base';
import { sendResponse, textResponse, type PageResponse } from '#http-server';
import type { PageFiles } from './page-files.ts';

export interface PageServerOptions {
  /** Tried in this order. 0 is any free port. */
  readonly ports: readonly number[];
  readonly files: PageFiles;
  /** The JSON that the page polls. */
  readonly getView: (query: URLSearchParams) => unknown;
  /** The JSON of a search for a client. */
  readonly findClient: (query: URLSearchParams) => Promise<unknown>;
}

export interface PageServer {
  /** Contains the token, so it is a secret. */
  readonly url: string;
  close(): Promise<void>;
}

const securityHeaders = new Map([
  [
    'Content-Security-Policy',
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  ],
  ['Cross-Origin-Opener-Policy', 'same-origin'],
  ['Cross-Origin-Resource-Policy', 'same-origin'],
  ['Referrer-Policy', 'no-referrer'],
]);

/**
 * The accepted Host headers. Any other name could belong to a web site that resolves to loopback (DNS rebinding). Any
 * port is allowed, because `ssh -L` may change it.
 */
const loopbackHost = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d{1,5})?$/i;

/**
 * Serves the page on 127.0.0.1, below a path that is a random secret token. The token is not sent as a cookie, because
 * browsers send cookies to every port of a host, and so to the servers of other local users.
 * @throws LvsError LVS_CONFIG_INVALID if no port can be opened
 */
export async function servePage(options: PageServerOptions): Promise<PageServer> {
  const token = randomBytes(16).toString('hex');
  const server = createServer((request, response) => {
    response.setHeaders(securityHeaders).setHeader('Allow', 'GET, HEAD');
    void route(request, token, options).then((result) => {
      if (result.status === 308) response.setHeader('Location', `/${token}/`);
      return sendResponse(request, response, result);
    });
  });
  for (const [index, port] of options.ports.entries()) {
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening');
      break;
    } catch (cause) {
      if (index < options.ports.length - 1) continue;
      throw new LvsError('LVS_CONFIG_INVALID', `Cannot listen: ${formatErrorForUser(cause)}.`, {
        cause,
        hint: 'Choose another --port, or 0 for any free one.',
      });
    }
  }
  // A failure to accept a connection must not end the process.
  server.on('error', () => {});
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${token}/`,
    close: async () => {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

async function route(
  request: IncomingMessage,
  token: string,
  options: PageServerOptions,
): Promise<PageResponse> {
  if (!loopbackHost.test(request.headers.host ?? ''))
    return textResponse(421, 'Open this page as localhost or 127.0.0.1. From another host, use "ssh -L".');
  const [, givenToken = '', name, query] =
    /^\/([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/.exec(request.url ?? '') ?? [];
  if (!isSameSecret(givenToken, token))
    return textResponse(403, 'Open the whole link that "lvs-operator ui" printed. Each start has a new one.');
  if (request.method !== 'GET' && request.method !== 'HEAD')
    return textResponse(405, 'The page is read-only. Use GET or HEAD.');
  if (name === undefined) return textResponse(308, 'The link ends with a slash.');
  if (name !== 'view.json' && name !== 'connections.json')
    return options.files.get(name) ?? textResponse(404, 'Page not found.');
  try {
    const handler = name === 'view.json' ? options.getView : options.findClient;
    const body = JSON.stringify(await handler(new URLSearchParams(query)));
    return { status: 200, contentType: 'application/json', body };
  } catch (error) {
    return textResponse(500, `This screen cannot be shown: ${formatErrorForUser(error)}`);
  }
}

function isSameSecret(given: string, secret: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(secret)];
  return a.length === b.length && timingSafeEqual(a, b);
}
