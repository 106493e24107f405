import type { Condition } from '../schema/conditions.ts';

interface ConditionRow {
  /** What the condition says when it is True. */
  readonly meaning: string;
  /**
   * The status that the condition has on a healthy director. If any status can be healthy, it lists the reasons that
   * report a fault.
   */
  readonly health: 'True' | 'False' | { readonly faultReasons: readonly string[] };
  /** Set for a deprecated name. */
  readonly aliasOf?: string;
}

/**
 * Every condition of a director. A new one does not compile until `director/status/conditions.ts` has a rule that
 * computes it.
 */
export const directorConditions = {
  Ready: {
    meaning: 'the kernel matches the desired state, and the director accepts new connections',
    health: 'True',
  },
  Drained: {
    meaning: 'all connections have ended. Present only during maintenance',
    health: { faultReasons: [] },
  },
  Owner: {
    meaning: 'this director is the VRRP master and holds the shared VIPs. Present only with failover',
    health: { faultReasons: ['NoElection', 'TwoOwners', 'GatewayInUse', 'NoAdverts'] },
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

/**
 * Looks up a condition type. An unknown type, which a later release may write, counts as healthy when it is True, as
 * most do.
 */
export function directorConditionOf(type: string): Omit<ConditionRow, 'meaning'> {
  return rows.get(type) ?? { health: 'True' };
}

/**
 * Whether the condition reports two VRRP masters. That is an error although each is ready, because they take each
 * other's clients.
 */
export function isSplitBrain({ type, reason }: Pick<Condition, 'type' | 'reason'>): boolean {
  return type === 'Owner' && reason === 'TwoOwners';
}

/**
 * Appends the reason for the director's VRRP priority (its rank) to the message of the condition `Owner`. The status
 * has no field for this reason, because the CRD of an earlier release would reject a status with a new field.
 */
export function withRankReason(message: string, rankReason: string | undefined): string {
  return rankReason === undefined ? message : `${message} Its rank: ${rankReason}.`;
}

/** Extracts the reason that `withRankReason` has appended to the message of the condition `Owner`. */
export function readRankReason(ownerCondition: Pick<Condition, 'message'> | undefined): string | undefined {
  return / Its rank: (.+)\.$/.exec(ownerCondition?.message ?? '')?.[1];
}

/** Whether a condition of a director reports a problem. Deprecated ones never do, because they repeat another. */
export function isFaultCondition({
  type,
  status,
  reason,
}: Pick<Condition, 'type' | 'status' | 'reason'>): boolean {
  const { health, aliasOf } = directorConditionOf(type);
  if (aliasOf !== undefined) return false;
  return typeof health === 'string' ? status !== health : health.faultReasons.includes(reason);
}
