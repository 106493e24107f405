import type { ClientHttp2Session } from 'node:http2';
import type net from 'node:net';

export interface ClientCounts {
  readonly answered: number;
  /** By what went wrong: `closed`, `status 503`, `ECONNREFUSED`. */
  readonly failures: Readonly<Record<string, number>>;
}

export interface KeepAliveClients {
  /** Lets requests under way end. */
  stop(): Promise<ClientCounts>;
}

export interface ClientOptions {
  readonly path?: string;
  readonly method?: string;
  readonly count?: number;
}

/**
 * Clients that keep their connections and pause between requests, as browsers and pools do. Each opens another connection when
 * the server has announced the end of its own; a request that gets no answer has failed, because such clients cannot know
 * whether it may be repeated.
 */
export function startClients(
  connect: () => net.Socket,
  { path = '/', method = 'GET', count = 20 }: ClientOptions = {},
): KeepAliveClients {
  const length = method === 'GET' ? '' : 'Content-Length: 0\r\n';
  const request = `${method} ${path} HTTP/1.1\r\nHost: www.example.org\r\n${length}\r\n`;
  let answered = 0;
  const failures: Record<string, number> = {};
  let isStopped = false;
  const run = async (): Promise<void> => {
    let socket: net.Socket | undefined;
    while (!isStopped) {
      // What has ended while it was idle is no failure.
      if (socket?.readyState !== 'open') socket = connect().on('error', () => {});
      const { outcome, isLast } = await ask(socket, request);
      if (outcome === 'answered') answered++;
      else failures[outcome] = (failures[outcome] ?? 0) + 1;
      if (isLast) {
        socket.destroy();
        socket = undefined;
      }
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 10));
    }
    socket?.destroy();
  };
  const all = Array.from({ length: count }, run);
  return {
    stop: async () => {
      isStopped = true;
      await Promise.all(all);
      return { answered, failures };
    },
  };
}

function ask(
  socket: net.Socket,
  request: string,
): Promise<{ readonly outcome: string; readonly isLast: boolean }> {
  return new Promise((resolve) => {
    let text = '';
    const settle = (outcome: string, isLast: boolean): void => {
      socket.off('data', read).off('close', onClose).off('error', onError);
      resolve({ outcome, isLast });
    };
    const onClose = (): void => settle('closed', true);
    const onError = (error: NodeJS.ErrnoException): void => settle(error.code ?? error.message, true);
    const read = (chunk: Buffer): void => {
      text += chunk.toString('latin1');
      const end = text.indexOf('\r\n\r\n');
      const length = /^content-length: (\d+)/im.exec(text)?.[1];
      // Servers of the lab send short texts as one chunk.
      const isWhole =
        length === undefined ? text.endsWith('0\r\n\r\n') : text.length >= end + 4 + Number(length);
      if (end < 0 || !isWhole) return;
      const status = text.split(' ')[1];
      settle(status === '200' ? 'answered' : `status ${status}`, /^connection: close/im.test(text));
    };
    socket.on('data', read).on('close', onClose).on('error', onError);
    socket.write(request);
  });
}

/** One GET by HTTP/2. The status is 0 if the stream has ended without an answer. */
export function askByHttp2(
  session: ClientHttp2Session,
  path: string,
): Promise<{ readonly status: number; readonly body: string }> {
  return new Promise((resolve, reject) => {
    let status = 0;
    let body = '';
    session
      .request({ ':path': path })
      .setEncoding('utf8')
      .on('response', (headers) => (status = Number(headers[':status'])))
      .on('data', (text: string) => (body += text))
      .on('error', reject)
      .on('close', () => resolve({ status, body }));
  });
}
