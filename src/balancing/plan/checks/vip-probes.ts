import { Caches, ipFamily, unreachable, type IpAddress, type IpFamily } from '#base';
import { tlsReferences, type Probe, type ProbeSpec } from '#health/pure';
import { formatVirtualServiceKey, virtualServiceFamily, type Protocol } from '#ipvs/pure';
import type {
  Allocations,
  DesiredRealServer,
  DesiredState,
  DesiredVirtualService,
  DirectorFacts,
  VipProbe,
} from '../types.ts';
import {
  nameProbeRoute,
  ProbeMarks,
  probeService,
  ProbeSources,
  sortServicesByKey,
} from './probe-services.ts';
import { isInterceptMark } from '#host-network/pure';

/**
 * Each probe through a VIP needs its own firewall mark, and an IPVS service for that mark which leads to a single
 * server. So the number of these probes is limited. Further servers are assessed only by sampled client traffic.
 */
const maxProbes = 256;

/**
 * Adds a probe through the VIP for each DR or TUN server that is checked at its own address. It shows whether the
 * server also responds on the VIP. The results are only reported, and take no server out. A probe is therefore left out
 * if it would need a change of the host, or if it could fail although clients are served.
 */
export function addVipProbes(
  desired: DesiredState,
  facts: DirectorFacts,
  caches = new Caches(),
): DesiredState {
  const families = (['IPv4', 'IPv6'] as const).filter((family) => canReceiveReplies(family, facts));
  const candidates = caches.map(serviceIfProbeable, desired.services, { families });
  const { services, marks, vipProbes } = caches.memo(chooseProbes, candidates, {
    facts,
    marks: desired.allocations.marks,
  });
  if (vipProbes.length === 0) return desired;
  const allocations = marks.isUnchanged ? desired.allocations : { ...desired.allocations, marks: marks.all };
  return {
    ...desired,
    services: caches.join(preferDesired, [desired.services, services]),
    allocations,
    vipProbes,
  };
}

const preferDesired = (service?: DesiredVirtualService, forProbes?: DesiredVirtualService) =>
  service ?? forProbes;

function chooseProbes(
  candidates: DesiredState['services'],
  { facts, marks: recordedMarks }: { readonly facts: DirectorFacts } & Pick<Allocations, 'marks'>,
) {
  const marks = new ProbeMarks(recordedMarks);
  const sources = new ProbeSources(facts);
  // A server that is a director would balance the probe again.
  const directors = new Set([...facts.ownAddresses, ...(facts.otherDirectors ?? [])]);
  const services = new Map<string, DesiredVirtualService>();
  const vipProbes: VipProbe[] = [];
  for (const [serviceKey, service] of sortServicesByKey(candidates)) {
    const family = virtualServiceFamily(service.key);
    if (vipProbes.length === maxProbes) break;
    for (const [realServer, server] of service.realServers) {
      const probe = vipProbes.length < maxProbes ? probeOf(server) : undefined;
      if (probe === undefined || directors.has(server.key.rip)) continue;
      const vip = findVip(service, probe, recordedMarks);
      const probeSource = sources.nearest(server.key.rip, family);
      if (vip === undefined || probeSource === undefined) continue;
      if (family === 'IPv4' && facts.uplinksAcceptingLocal?.includes(probeSource.uplink.name) !== true)
        continue;
      const mark = marks.get(nameProbeRoute(vip, server), vip);
      if (mark === undefined) continue;
      const key = { kind: 'mark', family, mark } as const;
      const name = formatVirtualServiceKey(key);
      if (!services.has(name)) services.set(name, probeService(server, service, key));
      const target = { ip: vip, port: probe.target.port, route: { mark, source: probeSource.source } };
      vipProbes.push({ service: serviceKey, realServer, probe: { ...probe, target } });
    }
  }
  return { services, marks, vipProbes };
}

/**
 * Whether this host accepts the replies to probes through a VIP. The replies come from the VIP, which is one of the
 * host's own addresses. IPv4 drops them as forged unless an uplink has `accept_local`, and a stateful firewall does not
 * expect them.
 */
function canReceiveReplies(family: IpFamily, facts: DirectorFacts): boolean {
  if (facts.denyingChains?.includes(`${family} INPUT`) === true) return false;
  // `TestsNew` only means that a firewall matches the state NEW. All other state rules may drop packets that conntrack
  // does not expect.
  if (facts.conntrackStateRules?.some((rule) => rule !== 'TestsNew') === true) return false;
  return family === 'IPv6' || (facts.uplinksAcceptingLocal ?? []).length > 0;
}

function serviceIfProbeable(
  service: DesiredVirtualService,
  _key: string,
  { families }: { readonly families: readonly IpFamily[] },
): DesiredVirtualService | undefined {
  return families.includes(virtualServiceFamily(service.key)) &&
    [...service.realServers.values()].some(probeOf)
    ? service
    : undefined;
}

/**
 * Returns the probe of a server that should also be probed through the VIP. Nodes (only they have `endpointCount`) are left
 * out, and so are checks that need a TLS Secret or CA bundle. So are NAT servers, because a probe from the director
 * would not take the return path of clients, and would prove nothing.
 */
function probeOf({ config, check, endpointCount, intent }: DesiredRealServer): Probe | undefined {
  if (config.forwarding === 'NAT' || endpointCount !== undefined || intent !== 'Serving') return undefined;
  if (check === undefined || check.goesThroughService) return undefined;
  return tlsReferences(check.probe.spec.tls) === undefined ? check.probe : undefined;
}

/**
 * Returns the VIP to probe, or undefined unless the check uses a port of the service. On any other port, the server
 * need not listen on the VIP.
 */
function findVip(
  { key }: DesiredVirtualService,
  { target, spec }: Probe,
  marks: Allocations['marks'],
): IpAddress | undefined {
  const protocol = protocolOf(spec);
  if (key.kind === 'address')
    return key.protocol === protocol && key.port === target.port ? key.vip : undefined;
  if (isInterceptMark(key.mark)) return undefined;
  return Object.values(marks).find(
    ({ mark, vip, claims }) =>
      mark === key.mark &&
      ipFamily(vip) === key.family &&
      claims.some(
        (claim) => claim.protocol === protocol && claim.port <= target.port && target.port <= claim.endPort,
      ),
  )?.vip;
}

/** Returns the protocol of a check, or undefined for a check that passes without a response of the application. */
function protocolOf(spec: ProbeSpec): Protocol | undefined {
  switch (spec.type) {
    case 'icmp':
    case 'script':
      return undefined;
    case 'udp':
      return spec.settings.expect === undefined ? undefined : 'UDP';
    case 'dns':
      return spec.settings.transport;
    case 'tcp':
    case 'http':
    case 'https':
    case 'grpc':
    case 'smtp':
      return 'TCP';
    default:
      return unreachable(spec);
  }
}
