/**
 * Tracking is decided for each port, because `net.ipv4.vs.conntrack` is one switch for the host, which NAT needs and DR
 * cannot bear. The host's rules show which packets must keep the state `NEW`.
 */
import type { DirectTracking } from '#host-network/pure';
import type { DirectorFacts } from '../types.ts';
import type { AllNeeds } from './sysctl-needs.ts';

/** How conntrack treats the ports that have only DR and TUN servers. */
export interface TrackingChoice {
  /** Undefined if they need no rules of their own. */
  readonly directTracking: DirectTracking | undefined;
  /**
   * The ports to which that applies. Responses that pass this host need their whole connection tracked, so `Remote`
   * leaves out the ports for which it is a server itself, and `None` all for which it may be a gateway.
   */
  readonly ports: 'All' | 'Remote' | 'None';
}

const noRules: TrackingChoice = { directTracking: undefined, ports: 'None' };

export function chooseTracking(
  needs: AllNeeds,
  { stateRules = [], denyingChains = [] }: DirectorFacts,
): TrackingChoice {
  if (!needs.has('hasDirectRouting') && !needs.has('hasTunnel')) return noRules;
  if (stateRules.includes('AdmitsOnlyNew')) return { directTracking: 'Requests', ports: 'All' };
  const directTracking = stateRules.includes('TestsNew') ? 'Openings' : 'None';
  const denies = (name: string): boolean => denyingChains.some((chain) => chain.endsWith(name));
  // Beside foreign DNAT, these ports would be wholly untracked without rules of their own.
  if (stateRules.includes('DropsInvalid') || (denies('PREROUTING') && directTracking === 'Openings'))
    return { directTracking, ports: 'All' };
  if (stateRules.includes('NativeDropsInvalid')) return { directTracking, ports: 'Remote' };
  if (!needs.has('hasSourceNat') || denyingChains.includes('IPv4 PREROUTING')) return noRules;
  return { directTracking, ports: denies('FORWARD') ? 'None' : 'Remote' };
}
