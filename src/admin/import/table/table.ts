import type {
  DirectorConfiguration,
  ForwardingOverride,
  HealthCheckSpec,
  Persistence,
  QuorumSpec,
  SchedulerFlag,
  SchedulerName,
} from '#api';
import type { IpAddress } from '#base';
import type { DeepPartial } from '../importer.ts';
import type { Note, SourceLocation } from '../notes.ts';

/**
 * An LVS configuration, whichever program it was written for. It holds what that program would do, with its defaults
 * applied. `convertTable` omits our defaults, merges equal entries, and writes notes for what our API cannot express.
 */
export interface LvsTable {
  readonly services: readonly TableService[];
  /**
   * The VIPs that the directors take over, by VRRP if the configuration has `failover`. Another program keeps all other
   * VIPs on the host.
   */
  readonly directorVips?: readonly IpAddress[] | undefined;
  /** The addresses that fail over without a service. */
  readonly floatingAddresses?: readonly IpAddress[] | undefined;
  /** The address of the host, if it is the only director. Its VRRP instances then do not become failover. */
  readonly singleDirector?: IpAddress | undefined;
  readonly director?: TableDirector | undefined;
  /** Messages for the user about differences between the source and the manifests. */
  readonly notes: readonly Note[];
}

export interface TableDirector {
  readonly at: SourceLocation;
  readonly configuration: DeepPartial<DirectorConfiguration>;
  readonly notes: readonly Note[];
}

/** A service of the source. It serves every port on every address, with the same real servers. */
export interface TableService {
  readonly at: SourceLocation;
  /**
   * The name that the source gives the service, which may be any text. By default, a name is made of the port and the
   * address.
   */
  readonly name?: string | undefined;
  readonly addresses: readonly IpAddress[];
  readonly ports: readonly TablePort[];
  /** Whether all addresses and ports are one IPVS service, as with a firewall mark. */
  readonly isGrouped?: boolean | undefined;
  readonly scheduler: SchedulerName;
  readonly schedulerFlags?: readonly SchedulerFlag[] | undefined;
  readonly persistence?: DeepPartial<Persistence> | undefined;
  readonly onePacket?: boolean | undefined;
  readonly sourceNat?: true | undefined;
  /** Whether the source deletes a failed server from the table, instead of giving it weight 0. */
  readonly deletesFailedServers?: boolean | undefined;
  /**
   * Set if the source cuts the connections of a failed server at once: it deletes the server, and the host has
   * `expire_nodest_conn=1`.
   */
  readonly onFailure?: 'Remove' | undefined;
  /**
   * Whether the source has real servers that are missing from `servers`, for example because their names cannot be
   * resolved.
   */
  readonly hasOmittedServers?: boolean | undefined;
  readonly quorum?: DeepPartial<QuorumSpec> | undefined;
  readonly servers: readonly TableServer[];
  readonly sorryServer?: TableDestination | undefined;
  readonly notes: readonly Note[];
}

export interface TablePort {
  readonly protocol: 'TCP' | 'UDP' | 'SCTP';
  /** 0 stands for all ports. */
  readonly port: number;
  /** Set only if the service has `isGrouped`. */
  readonly endPort?: number | undefined;
}

/** A real server or sorry server, without weight and check. */
export interface TableDestination {
  readonly at: SourceLocation;
  readonly address: IpAddress;
  /** Undefined or 0 keeps the virtual port. DR and TUN always do. */
  readonly port?: number | undefined;
  readonly forwarding: TableForwarding;
}

export interface TableServer extends TableDestination {
  readonly weight: number;
  readonly upperThreshold?: number | undefined;
  readonly lowerThreshold?: number | undefined;
  readonly check?: SourceHealthCheck | undefined;
}

export type TableForwarding = DeepPartial<ForwardingOverride> & Pick<ForwardingOverride, 'method'>;

export interface SourceHealthCheck {
  readonly at: SourceLocation;
  /** Its times may be fractions or beyond our limits. */
  readonly spec: DeepPartial<HealthCheckSpec>;
}
