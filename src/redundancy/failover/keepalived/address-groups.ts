import {
  matchesLabels,
  priorityElectionVrid,
  routedElectionVrid,
  type AddressPoolResource,
  type DirectorConfiguration,
} from '#api';
import { compareIpAddresses, ipToBigInt, isInIpRange, type IpAddress } from '#base';

/** A director, as the other directors know it. */
export interface Peer {
  readonly ip: IpAddress;
  /** The labels of its Node. Without a cluster, a director has none. */
  readonly labels: Readonly<Record<string, string>>;
  readonly isCordoned?: boolean | undefined;
}

/** Addresses that move together: one VRRP instance. */
export interface AddressGroup {
  /** The preferred directors, which take the VIPs back by preemption. If empty, the VIPs stay where they are. */
  readonly preferredDirectors: readonly IpAddress[];
  /** The directors that may hold the VIPs, or undefined if all may. */
  readonly allowedDirectors?: readonly IpAddress[] | undefined;
  /** The VRID, which is unique to the group and the same on every director. */
  readonly virtualRouterId: number;
  readonly preference?: Preference | undefined;
}

/**
 * A priority that the user has configured. The priorities in `priority.ts` express health and have no room for it. So
 * the directors compare it in a separate VRRP instance, which moves no VIP. The master of that instance is the
 * preferred director.
 */
export interface Preference {
  readonly virtualRouterId: number;
  readonly priority: number;
  readonly preempts: boolean;
}

type GroupSettings = Pick<
  NonNullable<DirectorConfiguration['failover']>,
  'virtualRouterId' | 'priority' | 'preempt' | 'instances' | 'gatewayAddresses'
>;

/** The VIPs of one VRRP instance, and whether this director is its master. */
export interface VrrpGroup {
  readonly virtualRouterId: number;
  readonly vips: readonly IpAddress[];
  readonly isMaster: boolean;
}

const maxVrid = 255;

const maxNamedVips = 8;

/**
 * Returns a function that maps an address to its group. Every director must reach the same VRIDs, so they depend only on
 * the pools, the directors in the network, and the IDs and addresses of the configured instances.
 */
export function groupAddresses(
  pools: readonly AddressPoolResource[],
  directors: readonly Peer[],
  settings: GroupSettings,
): (vip: IpAddress) => AddressGroup {
  const { virtualRouterId: firstId, instances = [] } = settings;
  const takenIds = new Set([
    firstId,
    // This VRID belongs to the instance that elects the director that never withdraws routed VIPs.
    routedElectionVrid(firstId),
    ...instances.map((instance) => instance.virtualRouterId),
  ]);
  const takeFreeId = (wanted: number): number | undefined => {
    if (takenIds.size === maxVrid) return undefined;
    let id = wanted;
    while (takenIds.has(id)) id = (id % maxVrid) + 1;
    takenIds.add(id);
    return id;
  };
  const sortedDirectors = directors.toSorted((a, b) => compareIpAddresses(a.ip, b.ip));
  const poolPlacements = pools.map((pool) => ({ pool, placements: listPlacements(pool, sortedDirectors) }));
  const placementsByKey = new Map(
    poolPlacements.flatMap(({ placements }) =>
      placements.map((placement) => [placementKey(placement), placement]),
    ),
  );
  // The empty key has neither preferred nor allowed directors. Such VIPs need no group of their own.
  placementsByKey.delete('');
  const poolGroups = new Map<string, AddressGroup>();
  for (const [key, placement] of [...placementsByKey].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    // Adding or removing a group must not change the VRIDs of the others, because that would move their VIPs.
    const virtualRouterId = takeFreeId(hashToVrid(key));
    // When the VRIDs run out, the remaining VIPs fall back to the default group.
    if (virtualRouterId !== undefined) poolGroups.set(key, { ...placement, virtualRouterId });
  }
  const createConfiguredGroup = (
    instance: Omit<GroupSettings, 'instances' | 'gatewayAddresses'>,
  ): AddressGroup => {
    const { virtualRouterId, priority = settings.priority, preempt = settings.preempt ?? true } = instance;
    const electionVrid = takeFreeId(priorityElectionVrid(virtualRouterId));
    if (priority === undefined || electionVrid === undefined)
      return { preferredDirectors: [], virtualRouterId };
    return {
      preferredDirectors: [],
      virtualRouterId,
      preference: { virtualRouterId: electionVrid, priority, preempts: preempt },
    };
  };
  const defaultGroup = createConfiguredGroup(settings);
  const instanceGroups = new Map(
    instances
      .toSorted((a, b) => a.virtualRouterId - b.virtualRouterId)
      .flatMap((instance) => {
        const group = createConfiguredGroup(instance);
        return instance.addresses.map((ip) => [ip, group] as const);
      }),
  );
  return (vip) => {
    const { placements = [] } = poolPlacements.find(({ pool }) => isInPool(vip, pool)) ?? {};
    const placement = placements[Number(ipToBigInt(vip) % BigInt(placements.length || 1))];
    const isPlaced = placement !== undefined && !settings.gatewayAddresses.includes(vip);
    return (
      (isPlaced ? poolGroups.get(placementKey(placement)) : undefined) ??
      instanceGroups.get(vip) ??
      defaultGroup
    );
  };
}

export function isInPool(vip: IpAddress, { spec }: AddressPoolResource): boolean {
  return (
    spec.addresses.some((range) => isInIpRange(vip, range)) || spec.floatingAddresses?.includes(vip) === true
  );
}

/** Formats VIPs for a message, such as `192.0.2.10, 192.0.2.11 and 3 more`. */
export function formatVips(vips: readonly IpAddress[]): string {
  const more = vips.length - maxNamedVips;
  const named = vips.slice(0, maxNamedVips).join(', ');
  return more > 0 ? `${named} and ${more} more` : named;
}

/** Which directors are preferred and allowed for a group. */
type Placement = Pick<AddressGroup, 'preferredDirectors' | 'allowedDirectors'>;

/** Returns the key of a group. Groups with the same key are merged. */
function placementKey({ preferredDirectors, allowedDirectors }: Placement): string {
  return allowedDirectors === undefined
    ? preferredDirectors.join()
    : `${preferredDirectors.join()} of ${allowedDirectors.join()}`;
}

/** The groups to which the addresses of a pool can belong. */
function listPlacements({ spec }: AddressPoolResource, directors: readonly Peer[]): readonly Placement[] {
  const { spread = false, preferredNodes, allowedNodes } = spec.announce?.l2 ?? {};
  const allowed = directors.filter(
    ({ labels }) => allowedNodes === undefined || matchesLabels(allowedNodes, labels),
  );
  const allowedDirectors = allowedNodes && allowed.map(({ ip }) => ip);
  const preferred = allowed
    .filter(({ labels }) => preferredNodes === undefined || matchesLabels(preferredNodes, labels))
    .map(({ ip }) => ip);
  if (spread && preferred.length > 0)
    return preferred.map((ip) => ({ preferredDirectors: [ip], allowedDirectors }));
  if (preferredNodes !== undefined) return [{ preferredDirectors: preferred, allowedDirectors }];
  return allowedDirectors === undefined ? [] : [{ preferredDirectors: [], allowedDirectors }];
}

/** Hashes a text to a VRID from 1 to `maxVrid`. */
function hashToVrid(text: string): number {
  let sum = 0;
  for (const letter of text) sum = (sum * 31 + (letter.codePointAt(0) ?? 0)) % 65_521;
  return (sum % maxVrid) + 1;
}
