import type { ClientFault } from '#api';
import type { IpFamily } from '#base';
import type { KernelForwardingMethod } from '#ipvs';

/** What a director has observed of a real server that fails to serve its clients. */
export interface FaultObservations {
  readonly reason: ClientFault;
  readonly method: KernelForwardingMethod | 'SNAT';
  readonly family: IpFamily;
  readonly isPod?: boolean | undefined;
  /** Whether the service has one-packet scheduling, which schedules each UDP datagram anew. */
  readonly isOnePacket: boolean;
  /** Whether the service has destination networks instead of VIPs. */
  readonly isForNetworks: boolean;
  /** The result when the director itself connects to the server's own address, at the service's port. */
  readonly portProbe: 'open' | 'closed' | 'silent' | undefined;
  /** Whether it is on a local network, and does not reply to ARP or neighbour discovery. */
  readonly isUnresolved: boolean;
  /** Whether the server's replies reach the director, and do not leave it towards the client. */
  readonly areRepliesStuck: boolean;
  /** Whether TCP clients are refused by ICMP errors, which points to a firewall and not to a closed port. */
  readonly isFiltered: boolean;
}

/**
 * Returns the part of a message that explains a fault. It names a cause only if that was observed. Otherwise it lists
 * what to check, by the symptom and the forwarding method alone.
 */
export function describeCauses(facts: FaultObservations): string {
  return (
    findObservedCause(facts) ??
    `${facts.portProbe === undefined ? '' : probeSentences[facts.portProbe]}Check ${listThingsToCheck(facts)}.`
  );
}

const probeSentences = {
  open: "The director's own connection to that port succeeds. ",
  closed: "The director's own connection to that port is refused. ",
  silent: "The director's own connection to that port gets no reply. ",
};

function findObservedCause({
  reason,
  method,
  family,
  isOnePacket,
  isUnresolved,
  isFiltered,
  areRepliesStuck,
}: FaultObservations): string | undefined {
  if (reason === 'NoResponse' && isOnePacket)
    return 'onePacket keeps IPVS from translating responses. Turn it off.';
  if (isUnresolved)
    return `The server does not reply to ${family === 'IPv4' ? 'ARP' : 'neighbour discovery'}. Check its power, link and firewall.`;
  if (reason === 'ConnectionsRefused' && isFiltered)
    return "The refusals are ICMP errors, which a closed port does not send. Check the server's firewall and the routers before it.";
  if (areRepliesStuck && (reason === 'NoResponse' || reason === 'HandshakeIncomplete'))
    return (
      'The responses reach this director and do not leave it. Check its route to the clients, its firewall and its reverse path filter.' +
      (method === 'SNAT'
        ? " SNAT also fails if a rule leaves the packets untracked, as with Cilium's installNoConntrackIptablesRules."
        : '')
    );
  return undefined;
}

function listThingsToCheck({ reason, method, isForNetworks, isPod }: FaultObservations): string {
  if (reason === 'ResponsesStalled') return 'the MTUs on the path to the clients, and that ICMP errors pass';
  if (reason === 'EmptyResponses')
    return "the application's log, any proxy in front of it, and the MTUs on the path";
  if (reason === 'ConnectionsRefused')
    return "the port number, the application's restarts, and the server's firewall, bans and rate limits";
  if (isForNetworks)
    return "the server's REDIRECT or TPROXY rule, its firewall, and its route to the clients";
  if (method === 'DR' || method === 'TUN')
    return (
      `that the server has the VIP on ${method === 'DR' ? 'lo' : 'a working tunnel device'} and listens on it, ` +
      `its firewall, DNAT rules, reverse path filter and accept queue, and its route to the clients`
    );
  if (reason === 'HandshakeIncomplete')
    return 'the routes and firewalls toward the clients, and whether the SYNs have forged addresses';
  if (method !== 'SNAT' && isPod === true)
    return 'forwarding.sourceNAT, which pods on other nodes need, and NetworkPolicies';
  return method === 'SNAT'
    ? "firewalls and NetworkPolicies, the application and its accept queue, and the director's nat table"
    : "that this director is the server's default gateway or route to the clients (or else set sourceNAT), " +
        "the server's firewall, and the application and its accept queue";
}
