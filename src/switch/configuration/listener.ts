import type { ServedCertificate } from './certificate-list.ts';

/** A port of a VirtualService, as the switch serves it. */
export interface Listener {
  /** For people: `VirtualService default/web port 80`. */
  readonly name: string;
  /** The port that clients connect to. */
  readonly port: number;
  /** Where the director sends their connections: `198.51.100.1:8080`. */
  readonly binds: readonly string[];
  /** The numbers of labels below the star of its wildcard hosts: 2 for `*.example.org`. */
  readonly wildcardLabels: readonly number[];
  /** Undefined: it does not end TLS. */
  readonly tls: ListenerTls | undefined;
  /** What decides where clients go: each request, or the name that a connection asks for in TLS. */
  readonly by: 'Request' | 'Name';
  /** Where another listener hands connections over; undefined: clients connect. */
  readonly socket: string | undefined;
  /** Undefined: no limit of its own. */
  readonly maxConnections: number | undefined;
  /** Networks of proxies that are believed about clients: `192.0.2.0/24`. */
  readonly trustedProxies: readonly string[];
  /** Whether clients may be silent in the middle of a request. */
  readonly hasStreams: boolean;
}

export interface ListenerTls {
  readonly certificates: readonly ServedCertificate[];
  /** Whether the first certificate is for all who ask for a name that is in none of them. */
  readonly hasDefault: boolean;
  /** Whether the hosts of the port are divided among several listeners. */
  readonly isShared: boolean;
}

/** What a process of HAProxy on this host has beside the routes. */
export interface ProcessSettings {
  /** The socket for commands. */
  readonly socket: string;
  /** HAProxy gives its rights up for this user; undefined: it has none. */
  readonly uid: number | undefined;
  /** Connections of all clients together; undefined: what the limit of open files allows. */
  readonly maxConnections: number | undefined;
  /** Connections of one client: an IPv4 address, or a /64 of IPv6. */
  readonly maxConnectionsOfClient: number;
  /** A secret by which listeners of this HAProxy know each other. */
  readonly handOverKey: string;
  /** Whether all switches resume the TLS sessions of each other. */
  readonly hasSessionKeys: boolean;
  /** The folder with the sockets between them. HAProxy reaches it when it has given its rights up. */
  readonly socketFolder: string;
}

/** HAProxy puts the folder into the names of sockets, because backends do not depend on the host. */
export const socketFolderVariable = 'LVS_SOCKETS';
