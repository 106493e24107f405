import type { Condition } from '../schema/conditions.ts';

interface ConditionRow {
  /** What the condition says when it is True. */
  readonly meaning: string;
  /** The status of a healthy director, or else the reasons that report a problem. */
  readonly health: 'True' | 'False' | { readonly troubles: readonly string[] };
  /** Set for a deprecated name. */
  readonly aliasOf?: string;
}

/** Every condition of a director. The compiler asks for the rule of a new one in `director/status/conditions.ts`. */
export const directorConditions = {
  Ready: {
    meaning: 'the kernel matches the desired state, and the director accepts new connections',
    health: 'True',
  },
  Drained: {
    meaning: 'all connections have ended. Present only during maintenance',
    health: { troubles: [] },
  },
  Owner: {
    meaning: 'this director is the VRRP master and holds the shared VIPs. Present only with failover',
    health: { troubles: ['NoElection', 'TwoOwners', 'GatewayInUse', 'NoAdverts'] },
  },
  BGPEstablished: {
    meaning: 'all BGP sessions are established. Present only with BGPPeers',
    health: 'True',
  },
  ManifestsRead: { meaning: 'the manifests were read. Present only without a cluster', health: 'True' },
  ApiServerReachable: { meaning: 'the director watches every kind that it needs', health: 'True' },
  Programmed: { meaning: 'the kernel has all services and real servers as configured', health: 'True' },
  AddressesBound: { meaning: 'the VIPs are on their interfaces and announced', health: 'True' },
  PacketRulesApplied: { meaning: 'the iptables rules are in the kernel', health: 'True' },
  SysctlsApplied: { meaning: 'the kernel settings have the values that the services need', health: 'True' },
  LedgerWritten: { meaning: 'the state file is on disk', health: 'True' },
  ConflictingWriter: {
    meaning: 'another program modifies entries that this director manages',
    health: 'False',
  },
  ForeignHands: {
    meaning: 'deprecated alias of ConflictingWriter',
    health: 'False',
    aliasOf: 'ConflictingWriter',
  },
  DirectorIsolated: {
    meaning: 'most real servers fell silent at once, so the director assumes that it has lost its network',
    health: 'False',
  },
  ChecksRunning: { meaning: 'health checks run on schedule', health: 'True' },
  ClientsServed: {
    meaning:
      'clients that arrive are served. Present only while the director sees that they are not, or cannot observe them',
    health: 'True',
  },
  CapacityAvailable: {
    meaning:
      "conntrack, SNAT's source ports and the IPVS hash table have room. Present only while one of them is short",
    health: 'True',
  },
} as const satisfies Record<string, ConditionRow>;

export type DirectorConditionType = keyof typeof directorConditions;

const rows: ReadonlyMap<string, ConditionRow> = new Map(Object.entries(directorConditions));

/** A type of a later version counts as healthy when it is True, as most do. */
export function directorConditionOf(type: string): Omit<ConditionRow, 'meaning'> {
  return rows.get(type) ?? { health: 'True' };
}

/** Two masters are an error although each is ready, because they take each other's clients. */
export function isSplitBrain({ type, reason }: Pick<Condition, 'type' | 'reason'>): boolean {
  return type === 'Owner' && reason === 'TwoOwners';
}

/**
 * Ends the message of the condition `Owner` with why the director ranks where it does. The status has no field for it,
 * because the CRD of an earlier release would refuse the whole status.
 */
export function withRankReason(message: string, rankReason: string | undefined): string {
  return rankReason === undefined ? message : `${message} Its rank: ${rankReason}.`;
}

export function readRankReason(owner: Pick<Condition, 'message'> | undefined): string | undefined {
  return / Its rank: (.+)\.$/.exec(owner?.message ?? '')?.[1];
}

/** Whether a condition of a director reports a problem. Deprecated ones never do, because they repeat another. */
export function isTrouble({ type, status, reason }: Pick<Condition, 'type' | 'status' | 'reason'>): boolean {
  const { health, aliasOf } = directorConditionOf(type);
  if (aliasOf !== undefined) return false;
  return typeof health === 'string' ? status !== health : health.troubles.includes(reason);
}
