import type { IncomingMessage, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { plainText, type PageResponse } from './page.ts';

/** Shorter bodies are not compressed. */
const minGzipLength = 4096;
const responseTimeoutMs = 60_000;

/** Closes the connection of a client that reads too slowly. Never rejects. */
export async function sendResponse(
  request: IncomingMessage,
  response: ServerResponse,
  pageResponse: PageResponse,
): Promise<void> {
  const { status, contentType, body } = pageResponse;
  response.statusCode = status;
  response.setHeader('Content-Type', contentType);
  response.setHeader('Cache-Control', 'no-store');
  response.setHeader('X-Content-Type-Options', 'nosniff');
  // The request body is not read, so the start of the next request on this connection would be unknown.
  if (hasBody(request)) response.setHeader('Connection', 'close');
  if (request.method === 'HEAD') {
    response.end();
    return;
  }
  const isShort = typeof body === 'string' && body.length < minGzipLength;
  if (isShort) {
    response.end(body);
    return;
  }
  const source = Readable.from(typeof body === 'string' ? [body] : body);
  const signal = AbortSignal.timeout(responseTimeoutMs);
  try {
    if (acceptsGzip(request)) {
      response.setHeader('Content-Encoding', 'gzip');
      // Metrics shrink to a thirtieth at the fastest level, and hardly more at the others.
      await pipeline(source, createGzip({ level: 1 }), response, { signal });
    } else await pipeline(source, response, { signal });
  } catch {
    response.destroy();
  }
}

export function textResponse(status: number, text: string): PageResponse {
  return { status, contentType: plainText, body: `${text}\n` };
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

function acceptsGzip({ headers }: IncomingMessage): boolean {
  return /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?(?:,|$|\s))/.test(String(headers['accept-encoding'] ?? ''));
}
