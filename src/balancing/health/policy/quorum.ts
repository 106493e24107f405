/**
 * Quorum: how many real servers of a service must be up. When it is lost, the sorry server takes over. It counts
 * servers or their configured weights, but not load-based weights, because high load must not activate the sorry
 * server.
 */
export interface QuorumPolicy {
  readonly countIn: 'Servers' | 'Weight';
  /** Whether minimum and hysteresis are percentages of the whole service. */
  readonly isPercent: boolean;
  readonly minimum: number;
  /** The quorum is met from `minimum + hysteresis` and lost below `minimum - hysteresis`. */
  readonly hysteresis: number;
}

export interface QuorumMember {
  readonly isUp: boolean;
  readonly configuredWeight: number;
}

/** The default quorum is one server, as in keepalived. */
export const defaultQuorum: QuorumPolicy = {
  countIn: 'Servers',
  isPercent: false,
  minimum: 1,
  hysteresis: 0,
};

/**
 * Whether the quorum is met. It is never met with no server up, regardless of the hysteresis.
 * @param wasMet the previous result, or undefined the first time, when `minimum` alone decides
 */
export function isQuorumMet(
  policy: QuorumPolicy,
  members: readonly QuorumMember[],
  wasMet: boolean | undefined,
): boolean {
  const upSum = sumMembers(policy, members, ({ isUp }) => isUp);
  if (upSum <= 0) return false;
  const totalSum = sumMembers(policy, members, () => true);
  // A quorum larger than the service counts as met when every server is up.
  const maxQuorum = policy.isPercent ? 100 : totalSum;
  const reached = policy.isPercent ? (100 * upSum) / totalSum : upSum;
  const margin = wasMet === undefined ? 0 : wasMet ? -policy.hysteresis : policy.hysteresis;
  return reached >= Math.min(policy.minimum + margin, maxQuorum);
}

function sumMembers(
  { countIn }: QuorumPolicy,
  members: readonly QuorumMember[],
  isCounted: (member: QuorumMember) => boolean,
): number {
  let sum = 0;
  for (const member of members)
    if (isCounted(member)) sum += countIn === 'Servers' ? 1 : member.configuredWeight;
  return sum;
}

/**
 * Whether so few servers are up that the service ignores health. The remaining servers would be overloaded, and the
 * health checks may be wrong. A threshold of 0 disables this.
 */
export function isPanicking(thresholdPercent: number, up: number, total: number): boolean {
  return total > 0 && 100 * up < thresholdPercent * total;
}
