import type { IpAddress } from '#base';
import type { Protocol } from '../types.ts';
import { readProcAddress } from './open-connections.ts';

/** A connection, or a persistence entry, which has no client port. */
export interface TableEntry {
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

const end = String.raw`([\dA-F]{8}|(?:[\da-f]{4}:){7}[\da-f]{4}) ([\dA-F]{4})`;
const entry = new RegExp(String.raw`^(TCP|UDP|SCTP|IP) +${end} ${end} ${end} (\S+) +(\d+)`);

/** Parses a line of /proc/net/ip_vs_conn. */
export function readTableEntry(line: string): TableEntry | undefined {
  const [
    ,
    name,
    client = '',
    clientPort = '',
    vip = '',
    port = '',
    rip = '',
    serverPort = '',
    state,
    seconds,
  ] = entry.exec(line) ?? [];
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
