/**
 * Detects that this director has lost its network. That is the likely cause when most servers of most services fall
 * silent at the same time, and removing them all would terminate connections that still work.
 */

/** The servers of all ports of one VirtualService, counted by the results of their last probes. */
export interface ServiceProbeCounts {
  /** The namespace of the service. */
  readonly tenant: string;
  /** The number of servers that are up, or that have fallen silent during this isolation. */
  readonly serving: number;
  /** How many of them did not respond to their last probe, whether or not that marked them down. */
  readonly failing: number;
}

/** Why a director is isolated; used as a reason in conditions. */
export type Isolation = 'MostServersFail' | 'NoUplink';

export interface IsolationInput {
  readonly services: readonly ServiceProbeCounts[];
  /** The number of distinct addresses that fail. One failed host behind many services does not indicate isolation. */
  readonly failingHosts: number;
  /** The uplink has no carrier or no address. */
  readonly isUplinkDown: boolean;
  readonly wasIsolated: boolean;
}

/** With fewer services or hosts, the failures may well be caused by the servers themselves. */
const minServices = 2;
const minHosts = 3;
/**
 * Isolation begins when the share of services with mostly failing servers exceeds this, and ends when the share falls
 * to `endShare`.
 */
const beginShare = 0.5;
const endShare = 0.25;

/** @returns why this director is isolated, or undefined if it is not */
export function detectIsolation({
  services,
  failingHosts,
  isUplinkDown,
  wasIsolated,
}: IsolationInput): Isolation | undefined {
  if (isUplinkDown) return 'NoUplink';
  const servingServices = services.filter(({ serving }) => serving > 0);
  const failingShare = shareOfFailingServices(servingServices);
  const isIsolated = wasIsolated
    ? failingShare > endShare
    : servingServices.length >= minServices && failingHosts >= minHosts && failingShare > beginShare;
  return isIsolated ? 'MostServersFail' : undefined;
}

/**
 * The share of services in which most servers fail. Each tenant has equal weight, however many services it has.
 * Failures in only one of several tenants do not count, or that tenant could keep the dead servers of all others in
 * use.
 */
function shareOfFailingServices(services: readonly ServiceProbeCounts[]): number {
  const tenants = new Map<string, { lost: number; all: number }>();
  for (const { tenant, serving, failing } of services) {
    const counts = tenants.get(tenant) ?? { lost: 0, all: 0 };
    tenants.set(tenant, counts);
    counts.all++;
    if (failing > serving / 2) counts.lost++;
  }
  const shares = [...tenants.values()].map(({ lost, all }) => lost / all);
  const failingTenants = shares.filter((share) => share > 0).length;
  if (failingTenants === 0 || (failingTenants === 1 && shares.length > 1)) return 0;
  return shares.reduce((sum, share) => sum + share, 0) / shares.length;
}
