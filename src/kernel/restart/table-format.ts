import type { Cidr } from '#base';
import type { RealServerConfig, RealServerKey, VirtualServiceConfig, VirtualServiceKey } from '#ipvs/pure';
import type { PacketRules, VipBinding } from '#host-network/pure';
import { stored, type Schema, type StoredFormat } from '#runtime';

/**
 * The first line of `table.json`, from which a director restores the kernel's state after a reboot. It says which
 * director has saved the table.
 */
export interface TableOwner {
  readonly host: string;
  /** Identifies that director's source of objects and its configuration. */
  readonly origin: string;
}

/** What a director had in the kernel besides its virtual services, and the settings it used to write that. */
export interface SavedHostState {
  /** The VIPs that the director had bound itself, rather than through keepalived. */
  readonly vips: readonly VipBinding[];
  /** Undefined if the director writes no iptables rules. */
  readonly packetRules?: PacketRules | undefined;
  readonly netfilterBackend: 'auto' | 'legacy' | 'nft';
  readonly sysctlRoot: string;
  /** Whether the director probed a VIP for duplicates before binding it. */
  readonly asksNetwork: boolean;
}

/** The second line of the file. */
export interface TableHead {
  /** The host's state besides IPVS. The field name is part of the file format. */
  readonly surroundings: SavedHostState;
  readonly sysctls: readonly (readonly [path: string, value: string])[];
}

/** One service, stored on each of the following lines. */
export type SavedService = readonly [
  service: VirtualServiceKey,
  config: VirtualServiceConfig,
  realServers: readonly EqualServers[],
];

/** A run of consecutive real servers with the same configuration. Their order matters to `sh` and `mh`. */
type EqualServers = readonly [config: RealServerConfig, realServers: readonly RealServerKey[]];

type Rule<Name extends keyof PacketRules> =
  NonNullable<PacketRules[Name]> extends readonly (infer Item)[] ? Item : NonNullable<PacketRules[Name]>;

const { either, flag, ip, list, name, number, object, oneOf, optional, text, tuple } = stored;
const protocol = oneOf('TCP', 'UDP', 'SCTP');
const ports = { port: number, endPort: number };
const span = { vip: ip, protocol, ...ports };
const networks = list(object<Cidr>({ address: ip, prefixLength: number }));
const claims = list(object<Rule<'claims'>>({ ...span, sourceRanges: networks, mark: optional(number) }));

export const vipBindingSchema = object<VipBinding>({
  vip: ip,
  device: text,
  announce: flag,
  isDual: optional(flag),
});

/**
 * The fields are explained in `PacketRules`. `ring`, the relay of routed VIPs, is never stored, because its sets of
 * connections do not survive a reboot.
 */
const packetRules = object<Omit<PacketRules, 'ring'>>({
  vips: list(ip),
  claims,
  podSourceNat: optional(claims),
  remotePorts: optional(list(object<Rule<'remotePorts'>>(span))),
  sourceNat: list(object<Rule<'sourceNat'>>(span)),
  mssClamps: list(object<Rule<'mssClamps'>>({ vip: ip, ...ports, mss: number })),
  sharedVips: optional(list(ip)),
  openVips: optional(list(ip)),
  acceptedFirst: optional(list(object<Rule<'acceptedFirst'>>(span))),
  mixed: optional(list(object<Rule<'mixed'>>(span))),
  servedHere: optional(list(object<Rule<'servedHere'>>(span))),
  routed: optional(list(object<Rule<'routed'>>(span))),
  answers: optional(list(object<Rule<'answers'>>({ network: ip, protocol, ...ports }))),
  refusals: optional(list(object<Rule<'refusals'>>({ network: ip, protocol, ...ports }))),
  acceptIn: optional(list(name<Rule<'acceptIn'>>())),
  leavesFirewall: optional(flag),
  uplinks: optional(list(text)),
  tracked: optional(list(object<Rule<'tracked'>>(span))),
  direct: optional(list(object<Rule<'direct'>>(span))),
  directTracking: optional(oneOf('None', 'Openings', 'Requests')),
  peers: optional(list(ip)),
  untrackedPeers: optional(list(ip)),
  syncSources: optional(list(ip)),
  sourceVips: optional(list(ip)),
  ftp: optional(list(object<Rule<'ftp'>>(span))),
  interceptions: optional(
    list(
      object<Rule<'interceptions'>>({
        family: oneOf('IPv4', 'IPv6'),
        mark: number,
        ports: list(object({ protocol, ...ports })),
        sources: networks,
        destinations: networks,
        exemptSources: networks,
        exemptDestinations: networks,
        action: oneOf('Serve', 'Drain', 'Refuse', 'Route'),
      }),
    ),
  ),
  hasNodePaths: optional(flag),
  hasLegacyMarks: optional(flag),
  passing: optional(
    object<Omit<Rule<'passing'>, 'pendingVips'>>({
      device: text,
      clientDevices: optional(list(text)),
      directors: list(text),
    }),
  ),
});

/** The format of the first line. Its version applies to the whole file. */
export const tableFormat: StoredFormat<TableOwner> = {
  version: 2,
  schema: object<TableOwner>({ host: text, origin: text }),
  fallback: 'After a reboot, clients wait until the director has read its objects.',
};

export const tableHeadSchema = object<TableHead>({
  surroundings: object<SavedHostState>({
    vips: list(vipBindingSchema),
    packetRules: optional(packetRules),
    netfilterBackend: oneOf('auto', 'legacy', 'nft'),
    sysctlRoot: text,
    asksNetwork: flag,
  }),
  sysctls: list(tuple(text, text)),
});

const serviceKey = either(
  object<VirtualServiceKey & { kind: 'address' }>({
    kind: oneOf('address'),
    protocol,
    vip: ip,
    port: number,
  }),
  object<VirtualServiceKey & { kind: 'mark' }>({
    kind: oneOf('mark'),
    family: oneOf('IPv4', 'IPv6'),
    mark: number,
  }),
);

const serviceConfig = object<VirtualServiceConfig>({
  scheduler: text,
  flags: number,
  persistenceTimeoutSeconds: number,
  persistencePrefixLength: number,
  persistenceEngine: optional(text),
});

const serverConfig = object<RealServerConfig>({
  forwarding: name(),
  tunnel: optional(
    object<NonNullable<RealServerConfig['tunnel']>>({ type: name(), port: number, checksum: name() }),
  ),
  weight: number,
  upperThreshold: number,
  lowerThreshold: number,
});

export const savedServiceSchema: Schema<SavedService> = tuple(
  serviceKey,
  serviceConfig,
  list(tuple(serverConfig, list(object<RealServerKey>({ rip: ip, port: number })))),
);
