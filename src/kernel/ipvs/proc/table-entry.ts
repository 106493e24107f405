import { ipFamily, ipFromBytes, type IpAddress } from '#base';
import type { OpenConnection, Protocol } from '../types.ts';

/** An entry of the IPVS connection table: a connection, or a persistence entry, which has no client port. */
export interface ConnectionTableEntry {
  /** Undefined for the persistence entry of a firewall mark. */
  readonly protocol: Protocol | undefined;
  readonly mark: number | undefined;
  readonly client: IpAddress;
  readonly clientPort: number;
  readonly vip: IpAddress;
  readonly port: number;
  readonly rip: IpAddress;
  readonly serverPort: number;
  readonly state: string;
  readonly expiresSeconds: number;
}

const addressAndPort = String.raw`([\dA-F]{8}|(?:[\da-f]{4}:){7}[\da-f]{4}) ([\dA-F]{4})`;
const entryPattern = new RegExp(
  String.raw`^(TCP|UDP|SCTP|IP) +${addressAndPort} ${addressAndPort} ${addressAndPort} (\S+) +(?:LOCAL +)?(\d{1,10})`,
);

/** Parses a line of /proc/net/ip_vs_conn, or one of ip_vs_conn_sync about a connection that did not come by sync. */
export function parseConnectionEntry(line: string): ConnectionTableEntry | undefined {
  const [, name, client = '', clientPort = '', vip = '', port = '', ...rest] = entryPattern.exec(line) ?? [];
  const [rip = '', serverPort = '', state, seconds] = rest;
  if (state === undefined) return undefined;
  const protocol = name === 'TCP' || name === 'UDP' || name === 'SCTP' ? name : undefined;
  return {
    protocol,
    // The mark takes the place of the VIP (ip_vs_sched_persist).
    mark: protocol === undefined ? Number.parseInt(vip.replace(':', '').slice(0, 8), 16) : undefined,
    client: readProcAddress(client),
    clientPort: Number.parseInt(clientPort, 16),
    vip: readProcAddress(vip),
    port: Number.parseInt(port, 16),
    rip: readProcAddress(rip),
    serverPort: Number.parseInt(serverPort, 16),
    state,
    expiresSeconds: Number(seconds),
  };
}

/** Parses `C0000296` or `2001:0db8:000c:0000:0000:0000:0000:1000`. */
function readProcAddress(text: string): IpAddress {
  return ipFromBytes(Buffer.from(text.replaceAll(':', ''), 'hex'));
}

/**
 * Converts an entry for sending by the sync protocol. It must be a connection in `wantedState`; for ESTABLISHED, a UDP
 * flow counts too.
 * @returns undefined for any other entry, or if the sync protocol cannot describe it
 */
export function asOpenConnection(
  { protocol, state, expiresSeconds, mark: _mark, ...endpoints }: ConnectionTableEntry,
  wantedState: 'ESTABLISHED' | 'SYN_RECV' = 'ESTABLISHED',
): OpenConnection | undefined {
  const isHandshake = wantedState === 'SYN_RECV';
  if (protocol === undefined || (state !== wantedState && (isHandshake || state !== 'UDP'))) return undefined;
  // A record of the sync protocol has only one IP family, so it cannot describe a tunnel between IPv4 and IPv6.
  if (endpoints.clientPort === 0 || ipFamily(endpoints.rip) !== ipFamily(endpoints.vip)) return undefined;
  return {
    ...endpoints,
    protocol,
    timeoutSeconds: Math.max(1, expiresSeconds),
    ...(isHandshake && { isHandshake }),
  };
}
