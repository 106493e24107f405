import { formatCidr, ipFamily, isInCidr, type Cidr, type IpAddress, type IpFamily } from '#base';
import type { Flow, SampleRequest } from '#capture';
import { formatVirtualServiceKey, type Protocol } from '#ipvs';
import type { DesiredRealServer, DesiredState, DesiredVirtualService, MarkAllocation } from '#plan';

/** A service that takes the traffic to whole networks, and has a firewall mark instead of a VIP. */
type Interception = DesiredState['acceptedServices']['interceptions'][number];
type ConnectionTuple = Pick<Flow, 'client' | 'vip' | 'port'> & { readonly protocol: Protocol };

/** Finds the IPVS services and real servers of a desired state that traffic belongs to. */
export class ServiceIndex {
  readonly desired: DesiredState;
  readonly ownAddresses: ReadonlySet<IpAddress>;
  /** The firewall marks that are allocated to services, each with its VIP and ports. */
  readonly #allocationsByVip;
  readonly #allocationsByMark;
  #captureScope: SampleRequest['scope'] | undefined;

  constructor(desired: DesiredState, ownAddresses: readonly IpAddress[] = []) {
    this.ownAddresses = new Set(ownAddresses);
    this.desired = desired;
    const marks = Object.values(desired.allocations.marks);
    this.#allocationsByVip = Map.groupBy(marks, ({ vip }) => vip);
    this.#allocationsByMark = Map.groupBy(marks, ({ mark }) => mark);
  }

  /** What the packet sampler must capture: the ports of all services, and the UDP ports of GUE tunnels. */
  get captureScope(): SampleRequest['scope'] {
    if (this.#captureScope !== undefined) return this.#captureScope;
    // `isForProbes` marks an IPVS service that carries only the director's own health checks.
    const services = [...this.desired.services.values()].filter(({ isForProbes }) => isForProbes !== true);
    const guePorts = new Set<number>();
    for (const { realServers } of services)
      for (const { config } of realServers.values())
        if (config.tunnel?.type === 'GUE') guePorts.add(config.tunnel.port);
    this.#captureScope = {
      listeners: services.flatMap((service) => this.listenersOf(service)),
      guePorts: [...guePorts],
    };
    return this.#captureScope;
  }

  /** Returns the protocol of a service, or undefined if it has several. */
  protocolOf(service: DesiredVirtualService): Protocol | undefined {
    if (service.key.kind === 'address') return service.key.protocol;
    const [first, ...others] = new Set(this.#claimsOf(service).map(({ protocol }) => protocol));
    return others.length === 0 ? first : undefined;
  }

  hasPortRange(service: DesiredVirtualService): boolean {
    return this.#claimsOf(service).some(({ port, endPort }) => endPort > port);
  }

  vipsOf({ key }: DesiredVirtualService): readonly IpAddress[] {
    if (key.kind === 'address') return [key.vip];
    const vips = (this.#allocationsByMark.get(key.mark) ?? []).map(({ vip }) => vip);
    return vips.filter((vip) => ipFamily(vip) === key.family);
  }

  /** Returns undefined unless the service takes the traffic of whole networks. */
  interceptionOf({ key }: DesiredVirtualService): Interception | undefined {
    if (key.kind === 'address') return undefined;
    return this.desired.acceptedServices.interceptions.find(
      ({ family, mark }) => family === key.family && mark === key.mark,
    );
  }

  /** Names the VIPs or networks of a service. */
  describeAddresses(service: DesiredVirtualService): string {
    return (this.interceptionOf(service)?.destinations.map(formatCidr) ?? this.vipsOf(service)).join(', ');
  }

  hasSourceNat(service: DesiredVirtualService): boolean {
    const { key } = service;
    const vips = this.vipsOf(service);
    return this.desired.packetRules.sourceNat.some(
      ({ vip, port, endPort }) =>
        vips.includes(vip) && (key.kind === 'mark' || (port <= key.port && key.port <= endPort)),
    );
  }

  #claimsOf({ key }: DesiredVirtualService): MarkAllocation['claims'] {
    return key.kind === 'mark'
      ? (this.#allocationsByMark.get(key.mark) ?? []).flatMap(({ claims }) => claims)
      : [];
  }

  /** Lists the TCP and SCTP ports of a service. */
  listenersOf(service: DesiredVirtualService): SampleRequest['scope']['listeners'] {
    const { key } = service;
    const intercepted = this.interceptionOf(service)?.ports.filter(({ protocol }) => protocol !== 'UDP');
    if (intercepted !== undefined) return intercepted.map((span) => ({ ...span, vip: undefined }));
    const claims = key.kind === 'address' ? [{ ...key, endPort: key.port }] : this.#claimsOf(service);
    return claims
      .filter(({ protocol }) => protocol !== 'UDP')
      .flatMap(({ port, endPort }) => this.vipsOf(service).map((vip) => ({ vip, port, endPort })));
  }

  /** Returns the key of the IPVS service that a connection belongs to. The desired state need not have that service. */
  serviceKeyOf(tuple: ConnectionTuple): string {
    const { protocol, vip, port } = tuple;
    const marked = this.#allocationsByVip
      .get(vip)
      ?.filter(({ claims }) =>
        claims.some((claim) => claim.protocol === protocol && claim.port <= port && port <= claim.endPort),
      )
      .map(({ mark }) => formatVirtualServiceKey({ kind: 'mark', family: ipFamily(vip), mark }))
      .find((key) => this.desired.services.has(key));
    const key = marked ?? formatVirtualServiceKey({ kind: 'address', protocol, vip, port });
    if (this.desired.services.has(key) || this.ownAddresses.has(vip)) return key;
    const interception = this.desired.acceptedServices.interceptions.find((candidate) =>
      intercepts(candidate, tuple),
    );
    return interception === undefined ? key : formatVirtualServiceKey({ ...interception, kind: 'mark' });
  }
}

function intercepts(interception: Interception, { protocol, client, vip, port }: ConnectionTuple): boolean {
  const has = (cidrs: readonly Cidr[], ip: IpAddress): boolean => cidrs.some((cidr) => isInCidr(ip, cidr));
  return (
    interception.ports.some(
      (span) => span.protocol === protocol && span.port <= port && port <= span.endPort,
    ) &&
    has(interception.sources, client) &&
    has(interception.destinations, vip) &&
    !has(interception.exemptSources, client) &&
    !has(interception.exemptDestinations, vip)
  );
}

export function familyOf({ key }: DesiredVirtualService): IpFamily {
  return key.kind === 'address' ? ipFamily(key.vip) : key.family;
}

/**
 * Whether new clients can be sent to a server. An entry with `refuses` is no server: the director rejects its clients.
 */
export function getsClients(server: DesiredRealServer | undefined): server is DesiredRealServer {
  return server !== undefined && server.config.weight > 0 && server.refuses !== true;
}

/** The ports on which every request gets a response: DNS, NTP, HTTP and HTTPS. */
const respondingPorts: ReadonlySet<string> = new Set(['UDP 53', 'UDP 123', 'TCP 53', 'TCP 80', 'TCP 443']);

/** Whether the port or the health check of a service shows that it responds to its clients. */
export function isKnownToRespond(
  { key: service, realServers }: DesiredVirtualService,
  protocol: Protocol,
): boolean {
  if (service.kind === 'address' && respondingPorts.has(`${service.protocol} ${service.port}`)) return true;
  const [server] = realServers.values();
  const { target, spec } = server?.check?.probe ?? {};
  if (spec === undefined || target?.port !== server?.key.port) return false;
  if (spec.type === 'udp') return spec.settings.expect !== undefined;
  return spec.type === 'dns' || (spec.type === 'http' && protocol === 'TCP');
}
