import { connect } from 'node:net';
import type { Agent } from 'node:http';
import { boundedGet } from './bounded-get.ts';
import { loadError } from './load-error.ts';
import { parseAgentCheck, parseOrca, type ServerReport } from './server-report.ts';

/** Where and how to query a real server for its load. */
export interface ReportRequest {
  /** `ORCA` is the JSON load report of xDS and gRPC, over HTTP. `AgentCheck` is the agent protocol of HAProxy. */
  readonly protocol: 'ORCA' | 'AgentCheck';
  readonly address: string;
  readonly port: number;
  /** The path of the ORCA GET request. */
  readonly path: string;
}

const timeoutMs = 1000;
const maxBytes = 16 * 1024;

/**
 * Queries one real server once. The response is limited in size and time, and redirects are not followed.
 * @param agent keeps connections alive for ORCA requests
 * @throws LvsError LVS_LOAD_SOURCE; its message names the server and contains nothing that it sent
 */
export async function fetchReport(request: ReportRequest, agent: Agent): Promise<ServerReport> {
  const { protocol, address, port, path } = request;
  const host = address.includes(':') ? `[${address}]` : address;
  const source = `real server ${host}:${port}`;
  const text =
    protocol === 'ORCA'
      ? await boundedGet({
          source,
          url: new URL(path, `http://${host}:${port}`),
          agent,
          timeoutMs,
          maxBytes,
        })
      : await readLine(source, address, port);
  const report = protocol === 'ORCA' ? parseOrca(text) : parseAgentCheck(text);
  if (typeof report === 'string') throw loadError(source, report);
  return report;
}

/** An HAProxy agent sends one line without a request, then closes the connection. */
function readLine(source: string, address: string, port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: address, port });
    const finish = (end: () => void): void => {
      clearTimeout(deadline);
      // These connections are many and short. A reset leaves no TIME_WAIT that would use up our ports.
      // While the socket is still connecting, a reset would wait for the connection.
      if (socket.connecting) socket.destroy();
      else socket.resetAndDestroy();
      end();
    };
    const deadline = setTimeout(
      () => finish(() => reject(loadError(source, `did not respond within ${timeoutMs / 1000} s`))),
      timeoutMs,
    );
    let text = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk;
      if (/[\r\n]/.test(text)) finish(() => resolve(text));
      else if (text.length > maxBytes)
        finish(() => reject(loadError(source, `sent more than ${maxBytes} bytes`)));
    });
    socket.once('end', () => finish(() => resolve(text)));
    socket.once('error', (cause) => finish(() => reject(loadError(source, 'could not be queried', cause))));
  });
}
