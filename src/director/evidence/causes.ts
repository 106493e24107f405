import type { ClientFault } from '#api';
import type { IpFamily } from '#base';
import type { KernelForwardingMethod, Protocol } from '#ipvs';

/** What a director knows about a real server that fails its clients. */
export interface Facts {
  readonly reason: ClientFault;
  readonly method: KernelForwardingMethod | 'SNAT';
  readonly family: IpFamily;
  readonly protocol: Protocol | undefined;
  readonly isOnePacket: boolean;
  /** Whether the service has destination networks instead of VIPs. */
  readonly isForNetworks: boolean;
  /** Which of its clients fail. `certain` ones share an address or networks, and `some` have nothing in common. */
  readonly failing: 'all' | 'certain' | 'some';
  /** What the director's own connections to the server's address and the service's port get. */
  readonly port: 'open' | 'closed' | 'silent' | undefined;
  /** Whether a health check passes, on whatever port. */
  readonly isUp: boolean;
  /** Whether it is known to serve the VIP, from a probe or from other clients. */
  readonly hasVip: boolean;
  /** Whether it is on a local network, and does not reply to ARP or neighbour discovery. */
  readonly isUnresolved: boolean;
  /** Whether clients and probes get a refusal rather than silence. */
  readonly isRefused: boolean;
  /** Whether its packets for other connections pass the director. */
  readonly returnsPackets: boolean;
  readonly isHeldHere: boolean;
  readonly isFiltered: boolean;
  /** Whether other servers of the service work, which clears the director and the path to the clients. */
  readonly doOthersServe: boolean;
}

/** A cause is false if the facts rule it out. */
type Causes = readonly (string | false)[];

const firewall = "the server's firewall drops these clients: admit them";
const rejected = "the server's firewall rejects these clients: check its rules, bans and rate limits";
const overload = 'the application does not accept connections fast enough: check its accept queue';
const lossy = "packets are lost on the way: check the server's links, rate limits and conntrack table";
const notListening = 'nothing listens there: start the application, or correct the port';

/** Names the likely causes with their remedies, the likeliest first. */
export function describeCauses(facts: Facts): string {
  const [first, ...others] = new Set(listCauses(facts).filter((cause) => cause !== false));
  return [
    `Most likely ${first}.`,
    ...others.slice(0, 3).map((cause, at) => `${at === 0 ? 'Otherwise' : 'Or'} ${cause}.`),
  ].join(' ');
}

function listCauses(facts: Facts): Causes {
  const { reason, method, port, failing } = facts;
  if (reason === 'NoResponse' && facts.isOnePacket)
    return ['onePacket keeps IPVS from translating responses: turn it off, or use DR or TUN'];
  if (facts.isUnresolved)
    return [
      `the server is down or filters ${resolutionOf(facts)}, because this director cannot resolve its address: check its link and firewall`,
    ];
  const mtu = 'large packets are lost: compare the MTUs on the path to the clients, and let ICMP errors pass';
  if (reason === 'ResponsesStalled') return [mtu];
  if (reason === 'EmptyResponses')
    return ['the application hangs, or a proxy in front of it closes the connections: check its log', mtu];
  if (reason === 'ConnectionsRefused' && facts.isFiltered) return [rejected];
  if (reason === 'ConnectionsRefused')
    return [
      (port === 'closed' || (port !== 'open' && failing === 'all')) && notListening,
      rejected,
      failing === 'some' && 'the application keeps restarting: check its log',
    ];
  if (facts.isHeldHere)
    return [
      'this director drops the responses, which do reach it: check its route to the clients, its firewall and its reverse path filter',
    ];
  // A full accept queue would fail the director's own connections too.
  if (failing === 'some') return [port === 'open' && lossy, facts.protocol !== 'UDP' && overload, lossy];
  if (facts.isForNetworks)
    return [
      facts.failing === 'all' &&
        'the server does not take packets for other destinations: check its REDIRECT or TPROXY rule',
      facts.isRefused ? rejected : firewall,
      "the server's responses do not reach the clients: check its route to them",
    ];
  return method === 'NAT' || method === 'SNAT' ? listNatCauses(facts) : listDirectCauses(facts);
}

function listNatCauses({
  reason,
  method,
  port,
  protocol,
  failing,
  isUp,
  returnsPackets,
  doOthersServe,
}: Facts): Causes {
  if (reason === 'HandshakeIncomplete')
    return [
      'the responses are lost after they leave this director: check the routes and firewalls toward the clients',
      'the SYNs have forged addresses, and no client is affected',
    ];
  const down =
    !isUp &&
    port !== 'open' &&
    !returnsPackets &&
    failing === 'all' &&
    `the ${protocol === 'UDP' ? 'application' : 'server'} is down: start it, and add a health check`;
  if (method === 'SNAT')
    return [
      "a firewall or NetworkPolicy drops forwarded connections: admit the director's addresses on this port",
      down,
      port === 'silent' && overload,
      !doOthersServe &&
        "another program has changed the director's nat table or net.ipv4.vs.conntrack: check both",
    ];
  if (port === 'silent') return [down, overload, firewall];
  if (returnsPackets || failing === 'certain')
    return [
      firewall,
      "the server's route to these clients bypasses this director: make the director their gateway there",
    ];
  return [
    'the server\'s route to the clients is missing or bypasses this director: make the director its default gateway, or set "sourceNAT: true"',
    firewall,
    down,
  ];
}

function listDirectCauses(facts: Facts): Causes {
  const { method, family, port, hasVip, isRefused } = facts;
  const isIpv4 = family === 'IPv4';
  const noVip =
    method === 'TUN'
      ? `the server lacks the VIP or the tunnel: bring its tunnel device up${isIpv4 ? ' with rp_filter=0' : ''}, add the VIP to it, and let firewalls pass the tunnel`
      : `the server lacks the VIP: add it to lo${isIpv4 ? ', with arp_ignore=1 and arp_announce=2' : ''}`;
  const noReturn = `the server's responses do not reach the clients: check its route to them, ${isIpv4 ? 'rp_filter' : 'neighbour discovery'}, and that routers accept the VIP as a source`;
  return [
    port === 'silent' &&
      !isRefused &&
      (facts.isUp ? overload : 'the server is down: start it, and add a health check'),
    facts.failing === 'certain' && (isRefused ? rejected : firewall),
    isRefused &&
      !hasVip &&
      (port === 'closed'
        ? notListening
        : 'the application does not listen on the VIP: bind it to the VIP too, or to all addresses'),
    isRefused && rejected,
    !hasVip && noVip,
    hasVip && facts.failing === 'all' && noReturn,
    !isRefused && firewall,
    noReturn,
    !hasVip && "a DNAT rule on the server diverts them: check its containers' published ports",
  ];
}

function resolutionOf({ family }: Facts): string {
  return family === 'IPv4' ? 'ARP' : 'neighbour discovery';
}
