import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest, type AgentOptions } from 'node:https';
import { errorCodeOf, loadError } from './load-error.ts';

export interface BoundedGetOptions {
  /** The name of the source, for error messages. */
  readonly source: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  /** Keeps connections alive. It must match the scheme of the URL. */
  readonly agent: HttpAgent | HttpsAgent;
  /** From the first attempt to connect to the last byte. */
  readonly timeoutMs: number;
  readonly maxBytes: number;
  readonly signal?: AbortSignal | undefined;
  /** Finds the reason in the body of an error. Without it, such a body is not read. */
  readonly explainRejection?: (text: string) => string | undefined;
}

/**
 * Fetches a text with one GET. Every status but 200 is an error, including redirects: a source must not send us to
 * another address.
 *
 * @throws LvsError LVS_LOAD_SOURCE, or the signal's reason
 */
export async function boundedGet(options: BoundedGetOptions): Promise<string> {
  const { source, url, headers = {}, agent, timeoutMs, signal } = options;
  signal?.throwIfAborted();
  const deadline = AbortSignal.timeout(timeoutMs);
  const requestSignal = signal === undefined ? deadline : AbortSignal.any([deadline, signal]);
  try {
    const response = await send(url, {
      headers: { ...headers, 'accept-encoding': 'identity' },
      agent,
      signal: requestSignal,
    });
    return await read(response, options);
  } catch (cause) {
    signal?.throwIfAborted();
    if (deadline.aborted) throw loadError(source, `did not respond within ${timeoutMs / 1000} s`, cause);
    const code = errorCodeOf(cause) ?? '';
    if (code === 'LVS_LOAD_SOURCE') throw cause;
    const detail = /CERT|UNABLE_TO_VERIFY/.test(code)
      ? `: TLS failed with ${code}; check the CA and the host name`
      : '';
    throw loadError(source, `could not be queried${detail}`, cause);
  }
}

interface SendOptions {
  readonly headers: Readonly<Record<string, string>>;
  readonly agent: HttpAgent | HttpsAgent;
  readonly signal: AbortSignal;
}

function send(url: URL, options: SendOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = url.protocol === 'https:' ? httpsRequest : httpRequest;
    request(url, options, resolve).on('error', reject).end();
  });
}

async function read(response: IncomingMessage, options: BoundedGetOptions): Promise<string> {
  const { statusCode = 0 } = response;
  if (statusCode === 200) return readBody(response, options);
  const { source, explainRejection } = options;
  const reason = explainRejection?.(await readBody(response, options).catch(() => ''));
  response.destroy();
  const meaning = reason === undefined ? meaningOf(statusCode) : `: ${reason}`;
  throw loadError(source, `responded with HTTP status ${statusCode}${meaning}`);
}

async function readBody(response: IncomingMessage, { source, maxBytes }: BoundedGetOptions): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > maxBytes) {
      response.destroy();
      throw loadError(source, `sent more than ${maxBytes} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

function meaningOf(status: number): string {
  if (status >= 300 && status < 400) return ', and redirects are not followed';
  if (status === 401) return ': the request had no valid credentials';
  return status === 403 ? ': access is forbidden' : '';
}

const agentSettings = { keepAlive: true, maxSockets: 4, maxFreeSockets: 2 } as const;

/** Creates an agent for `http:` URLs. */
export function plainAgent(): HttpAgent {
  return new HttpAgent(agentSettings);
}

/**
 * Creates an agent for `https:` URLs that verifies the server's certificate.
 * @param ca the CA certificates in PEM; if undefined, those that Node.js trusts
 */
export function verifiedAgent(ca?: string): HttpsAgent {
  const options: AgentOptions = { ...agentSettings, ...(ca === undefined ? {} : { ca }) };
  return new HttpsAgent(options);
}
