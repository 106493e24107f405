/**
 * Chooses how conntrack treats DR and TUN ports. That takes rules for each port, because `net.ipv4.vs.conntrack` is one
 * switch for the whole host: NAT needs it on, and that breaks DR. The host's firewall rules show which packets must
 * keep the state `NEW`.
 */
import type { DirectTracking } from '#host-network/pure';
import type { DirectorFacts } from '../types.ts';
import type { AllNeeds } from './sysctl-needs.ts';

/** How conntrack treats the ports that have only DR and TUN servers. */
export interface TrackingChoice {
  /**
   * Which of their packets get the state `NEW`: `None`, those that open a connection (`Openings`), or all (`Requests`).
   * Undefined if the ports need no rules of their own.
   */
  readonly directTracking: DirectTracking | undefined;
  /**
   * The ports to which `directTracking` applies. A connection whose responses pass this host must be tracked in full,
   * so its port is left out. `Remote` leaves out the ports for which this host is a server itself. `None` leaves out
   * all ports, because this host may be the servers' gateway.
   */
  readonly ports: 'All' | 'Remote' | 'None';
}

const noRules: TrackingChoice = { directTracking: undefined, ports: 'None' };

/**
 * `needs` has the features that any service uses, such as DR or SNAT. `conntrackStateRules` say how the host's firewalls use
 * conntrack states: `TestsNew` matches the state NEW, `AdmitsOnlyNew` admits new connections but no untracked packets,
 * and `DropsInvalid` (iptables) and `NativeDropsInvalid` (nftables) drop INVALID packets. `denyingChains` are the
 * chains in which other programs deny or redirect packets.
 */
export function chooseTracking(
  needs: AllNeeds,
  { conntrackStateRules = [], denyingChains = [] }: DirectorFacts,
): TrackingChoice {
  if (!needs.has('hasDirectRouting') && !needs.has('hasTunnel')) return noRules;
  if (conntrackStateRules.includes('AdmitsOnlyNew')) return { directTracking: 'Requests', ports: 'All' };
  const directTracking = conntrackStateRules.includes('TestsNew') ? 'Openings' : 'None';
  const denies = (name: string): boolean => denyingChains.some((chain) => chain.endsWith(name));
  // If other programs have DNAT rules in PREROUTING, our packets bypass conntrack there (NOTRACK). Without rules of
  // their own, these ports would then have no state `NEW` at all.
  if (conntrackStateRules.includes('DropsInvalid') || (denies('PREROUTING') && directTracking === 'Openings'))
    return { directTracking, ports: 'All' };
  if (conntrackStateRules.includes('NativeDropsInvalid')) return { directTracking, ports: 'Remote' };
  if (!needs.has('hasSourceNat') || denyingChains.includes('IPv4 PREROUTING')) return noRules;
  return { directTracking, ports: denies('FORWARD') ? 'None' : 'Remote' };
}
