import { ipFromBytes, type IpAddress } from '#base';
import type { OpenConnection } from '../types.ts';

/**
 * Parses a line of /proc/net/ip_vs_conn.
 * @returns undefined unless it is an established connection or a UDP flow that the sync protocol can describe
 */
export function readOpenConnection(line: string): OpenConnection | undefined {
  const [
    protocol,
    client = '',
    clientPort = '',
    vip = '',
    port = '',
    rip = '',
    serverPort = '',
    state,
    seconds,
  ] = line.split(/\s+/);
  if (protocol !== 'TCP' && protocol !== 'UDP' && protocol !== 'SCTP') return undefined;
  if (state !== (protocol === 'UDP' ? 'UDP' : 'ESTABLISHED')) return undefined;
  // A persistence entry has no client port, and a record of the protocol has one family.
  if (clientPort === '0000' || rip.length !== vip.length) return undefined;
  const isWhole =
    [clientPort, port, serverPort].every((each) => /^[\dA-F]{4}$/i.test(each)) &&
    /^\d{1,10}$/.test(seconds ?? '');
  if (!isWhole) return undefined;
  return {
    protocol,
    client: readProcAddress(client),
    clientPort: Number.parseInt(clientPort, 16),
    vip: readProcAddress(vip),
    port: Number.parseInt(port, 16),
    rip: readProcAddress(rip),
    serverPort: Number.parseInt(serverPort, 16),
    timeoutSeconds: Math.max(1, Number(seconds)),
  };
}

/** Like `readOpenConnection`, for a TCP connection whose client has sent only its SYN. */
export function readHandshake(line: string): OpenConnection | undefined {
  if (!line.includes(' SYN_RECV ')) return undefined;
  const connection = readOpenConnection(line.replace(' SYN_RECV ', ' ESTABLISHED '));
  return connection && { ...connection, isHandshake: true };
}

/** Parses `C0000296` or `2001:0db8:000c:0000:0000:0000:0000:1000`. */
export function readProcAddress(text: string): IpAddress {
  return ipFromBytes(Buffer.from(text.replaceAll(':', ''), 'hex'));
}
