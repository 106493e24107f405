import {
  matchesLabels,
  preferenceId,
  routedMasterId,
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
  readonly homes: readonly IpAddress[];
  /** The directors that may hold the VIPs, or undefined if all may. */
  readonly members?: readonly IpAddress[] | undefined;
  /** The VRID, which is unique to the group and the same on every director. */
  readonly virtualRouterId: number;
  readonly preference?: Preference | undefined;
}

/**
 * A configured priority. Those in `priority.ts` have no room for it, so the directors compare it in a VRRP instance of
 * its own, which moves no VIP. The master of that instance is the preferred director.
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
export interface SharedGroup {
  readonly virtualRouterId: number;
  readonly vips: readonly IpAddress[];
  readonly isOwner: boolean;
}

const largestId = 255;

const namedVips = 8;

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
  const taken = new Set([firstId, routedMasterId(firstId), ...instances.map((one) => one.virtualRouterId)]);
  const take = (wanted: number): number | undefined => {
    if (taken.size === largestId) return undefined;
    let id = wanted;
    while (taken.has(id)) id = (id % largestId) + 1;
    taken.add(id);
    return id;
  };
  const sorted = directors.toSorted((a, b) => compareIpAddresses(a.ip, b.ip));
  const placements = pools.map((pool) => ({ pool, choices: choicesOf(pool, sorted) }));
  const named = new Map(
    placements.flatMap(({ choices }) => choices.map((choice) => [nameOf(choice), choice])),
  );
  named.delete('');
  const placed = new Map<string, AddressGroup>();
  for (const [key, choice] of [...named].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    // Adding or removing a group must not change the VRIDs of the others, because that would move their VIPs.
    const virtualRouterId = take(checksum(key));
    // When the VRIDs run out, the remaining VIPs fall back to the default group.
    if (virtualRouterId !== undefined) placed.set(key, { ...choice, virtualRouterId });
  }
  const configure = (instance: Omit<GroupSettings, 'instances' | 'gatewayAddresses'>): AddressGroup => {
    const { virtualRouterId, priority = settings.priority, preempt = settings.preempt ?? true } = instance;
    const id = take(preferenceId(virtualRouterId));
    if (priority === undefined || id === undefined) return { homes: [], virtualRouterId };
    return { homes: [], virtualRouterId, preference: { virtualRouterId: id, priority, preempts: preempt } };
  };
  const first = configure(settings);
  const listed = new Map(
    instances
      .toSorted((a, b) => a.virtualRouterId - b.virtualRouterId)
      .flatMap((instance) => {
        const group = configure(instance);
        return instance.addresses.map((ip) => [ip, group] as const);
      }),
  );
  return (vip) => {
    const { choices = [] } = placements.find(({ pool }) => isInPool(vip, pool)) ?? {};
    const choice = choices[Number(ipToBigInt(vip) % BigInt(choices.length || 1))];
    const isPlaced = choice !== undefined && !settings.gatewayAddresses.includes(vip);
    return (isPlaced ? placed.get(nameOf(choice)) : undefined) ?? listed.get(vip) ?? first;
  };
}

export function isInPool(vip: IpAddress, { spec }: AddressPoolResource): boolean {
  return (
    spec.addresses.some((range) => isInIpRange(vip, range)) || spec.floatingAddresses?.includes(vip) === true
  );
}

/** Formats VIPs for a message, such as `192.0.2.10, 192.0.2.11 and 3 more`. */
export function formatVips(vips: readonly IpAddress[]): string {
  const more = vips.length - namedVips;
  const named = vips.slice(0, namedVips).join(', ');
  return more > 0 ? `${named} and ${more} more` : named;
}

type Choice = Pick<AddressGroup, 'homes' | 'members'>;

/** Returns the key of a group. Groups with the same key are merged. */
function nameOf({ homes, members }: Choice): string {
  return members === undefined ? homes.join() : `${homes.join()} of ${members.join()}`;
}

/** The groups to which the addresses of a pool can belong. */
function choicesOf({ spec }: AddressPoolResource, directors: readonly Peer[]): readonly Choice[] {
  const { spread = false, preferredNodes, allowedNodes } = spec.announce?.l2 ?? {};
  const allowed = directors.filter(
    ({ labels }) => allowedNodes === undefined || matchesLabels(allowedNodes, labels),
  );
  const members = allowedNodes && allowed.map(({ ip }) => ip);
  const preferred = allowed
    .filter(({ labels }) => preferredNodes === undefined || matchesLabels(preferredNodes, labels))
    .map(({ ip }) => ip);
  if (spread && preferred.length > 0) return preferred.map((ip) => ({ homes: [ip], members }));
  if (preferredNodes !== undefined) return [{ homes: preferred, members }];
  return members === undefined ? [] : [{ homes: [], members }];
}

/** Hashes a text to a VRID from 1 to `largestId`. */
function checksum(text: string): number {
  let sum = 0;
  for (const letter of text) sum = (sum * 31 + (letter.codePointAt(0) ?? 0)) % 65_521;
  return (sum % largestId) + 1;
}
