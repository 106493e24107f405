import { formatObjectRef } from '#api';
import type { IpAddress } from '#base';
import { serviceFlags } from '#ipvs';
import type { DesiredRealServer, DesiredVirtualService } from '#plan';
import {
  describeFaults,
  maxNamedInMessage,
  type Evidence,
  type Proof,
  type ServerFault,
} from './evidence.ts';
import type { FaultObservations } from './causes.ts';
import type { Finding } from './findings.ts';
import { familyOf, getsClients, type ServiceIndex } from './service-index.ts';
import type { TrafficWatch } from './traffic-watch.ts';
import type { VipProber } from './vip-prober.ts';

/** The observations from which `collectEvidence` finds out whether clients are served. */
export interface EvidenceSources {
  readonly index: ServiceIndex;
  readonly traffic: Pick<TrafficWatch, 'recordOf' | 'samplingProblem'>;
  readonly prober: Pick<VipProber, 'vipResultOf' | 'portResultOf' | 'standInResultOf'>;
  readonly listNeighbours: () => readonly { readonly ip: IpAddress; readonly linkIndex: number }[];
  /** Whether the server does not reply to ARP or neighbour discovery. */
  readonly isUnresolved: (rip: IpAddress) => boolean;
  /** The services in which a server has weight 0 because it refuses connections. @default none */
  readonly servicesWithRefusals?: ReadonlyMap<string, unknown> | undefined;
  /** The faults that are reported now, by service. */
  readonly reportedFaults: ReadonlyMap<string, readonly ServerFault[]>;
}

/**
 * A failed probe through the VIP is ignored for this long after a client was served, because the server's firewall may
 * drop only the probe.
 */
const recentlyServedMs = 60_000;
/**
 * A stand-in is a probe that imitates a client, by connecting from the VIP. At most this many servers of a service get
 * one.
 */
const maxStandInProbes = 3;

/**
 * Combines sampled traffic and probes into the faults of real servers, and into proofs that VirtualServices serve their
 * clients. A proof is `Traffic` if a client was seen to be served, and `Probe` if only a probe through the VIP has
 * passed. A finding is a fault of one server that the sampled traffic shows.
 */
export function collectEvidence(
  sources: EvidenceSources,
  nowMs: number,
): Omit<Evidence, 'capacity' | 'fullServers' | 'isConntrackFull'> {
  const { services, vipProbes = [] } = sources.index.desired;
  const { samplingProblem } = sources.traffic;
  const servicesWithVipProbes = new Set(vipProbes.map(({ service }) => service));
  const proofs = new Map<string, Proof>();
  const servers: ServerFault[] = [];
  // The services whose clients arrive at this host, and do not get as far as IPVS.
  const unreached: string[] = [];
  for (const [key, service] of services) {
    // A service with `isForProbes` only forwards probes to one real server, and has no clients.
    if (service.isForProbes === true) continue;
    const record = sources.traffic.recordOf(key);
    if ((record?.findings.size ?? 0) > 0 || servicesWithVipProbes.has(key))
      servers.push(...listFaults(key, service, sources, nowMs));
    if (sources.servicesWithRefusals?.has(key) === true)
      servers.push(...listRefusingFaults(key, service, sources));
    if (record?.isUnreached === true && [...service.realServers.values()].some(getsClients))
      unreached.push(service.key.kind === 'address' ? key : sources.index.describeAddresses(service));
    const proof =
      record?.servedAtMs === undefined || samplingProblem !== undefined
        ? proveByProbe(key, service, sources)
        : 'Traffic';
    if (proof === undefined) continue;
    const owner = formatObjectRef(service.owner);
    if (proofs.get(owner) !== 'Traffic') proofs.set(owner, proof);
  }
  return {
    servers,
    services: describeFaults(servers),
    proofs,
    servicesBlockedBeforeIpvs: unreached.slice(0, maxNamedInMessage),
    samplingProblem,
  };
}

function proveByProbe(
  key: string,
  { realServers }: DesiredVirtualService,
  { prober }: EvidenceSources,
): Proof | undefined {
  for (const [name, server] of realServers) {
    if (server.config.forwarding === 'NAT' || !getsClients(server)) continue;
    if (server.check?.goesThroughService === true || prober.vipResultOf(key, name) === 'open') return 'Probe';
  }
  return undefined;
}

function listFaults(
  key: string,
  service: DesiredVirtualService,
  sources: EvidenceSources,
  nowMs: number,
): readonly ServerFault[] {
  const { index, traffic, prober, reportedFaults } = sources;
  const { findings, servedAtMs = -Infinity, hasLostClients = false } = traffic.recordOf(key) ?? {};
  const serving = [...service.realServers].filter(([, server]) => getsClients(server));
  const doStandInsFail = serving
    .slice(0, maxStandInProbes)
    .every(([name]) => (prober.standInResultOf(key, name) ?? 'open') !== 'open');
  const faults = serving.flatMap(([realServer, server], position) => {
    const finding = findings?.get(realServer);
    const isProbeFailed = (prober.vipResultOf(key, realServer) ?? 'open') !== 'open';
    const reason =
      finding?.fault ??
      (isProbeFailed && nowMs - servedAtMs > recentlyServedMs ? 'VipProbeFailed' : undefined);
    if (reason === undefined || service.ignoredClientFaults?.includes(reason)) return [];
    const facts: FaultObservations = {
      reason,
      ...gatherObservations({ key, service, realServer, server }, sources),
    };
    const isConfirmed =
      isProbeFailed ||
      (!index.hasPortRange(service) &&
        isNatFaultConfirmed(facts, { hasLostClients, doStandInsFail, servedAtMs }));
    const needsStandIn = hasLostClients && facts.method === 'NAT' && position < maxStandInProbes;
    const reportedExtent = reportedFaults.get(key)?.find((fault) => fault.realServer === realServer)?.extent;
    return [
      {
        realServer,
        facts,
        extent: finding && stabiliseExtent(reportedExtent, finding),
        standIn: needsStandIn ? planStandIn(service, server, sources) : undefined,
        isCertain: isConfirmed && (finding?.share ?? 1) === 1,
      },
    ];
  });
  const isOutage = faults.length === serving.length && faults.every(({ isCertain }) => isCertain);
  return faults.map(({ realServer, facts, extent, standIn: clientLikeProbeTarget }) => ({
    object: service.owner,
    service: key,
    clientTarget: service.key.kind === 'address' ? key : index.describeAddresses(service),
    realServer,
    reason: facts.reason,
    facts,
    extent,
    clientLikeProbeTarget,
    isOutage,
  }));
}

/**
 * Reports the servers that have had weight 0 for a while because they refuse connections. Sampled traffic cannot show
 * that fault, because they get no clients.
 */
function listRefusingFaults(
  key: string,
  service: DesiredVirtualService,
  sources: EvidenceSources,
): readonly ServerFault[] {
  const reason = 'ConnectionsRefused';
  const common = { object: service.owner, service: key, clientTarget: key, reason, isOutage: false } as const;
  return [...service.realServers].flatMap(([realServer, server]) => {
    // `Lasting` means that the server has refused connections for long enough to be reported.
    if (server.refusal !== 'Lasting') return [];
    const facts = {
      ...gatherObservations({ key, service, realServer, server }, sources),
      reason,
      portProbe: 'closed',
    } as const;
    return {
      ...common,
      realServer,
      facts,
      extent: undefined,
      clientLikeProbeTarget: undefined,
      isTakenOut: true,
    };
  });
}

/**
 * Plans a stand-in: a probe from the VIP to a NAT server. The server's reply to it needs a route to other networks, as
 * a reply to a client does. The reply counts only if it arrives on the interface that leads to the server, because a
 * wrong gateway would deliver it to the uplink.
 */
function planStandIn(
  service: DesiredVirtualService,
  { key: { rip, port } }: DesiredRealServer,
  { index, listNeighbours }: EvidenceSources,
): ServerFault['clientLikeProbeTarget'] {
  const [listener] = index.listenersOf(service);
  if (listener?.vip === undefined || index.protocolOf(service) === 'SCTP' || index.hasPortRange(service))
    return undefined;
  const [neighbour, ...others] = listNeighbours().filter(({ ip }) => ip === rip);
  const linkIndex = others.length === 0 ? neighbour?.linkIndex : undefined;
  return {
    ip: rip,
    port: port === 0 ? listener.port : port,
    route: { mark: 0, source: listener.vip, linkIndex },
  };
}

/**
 * Whether the director's own probes confirm that a NAT server fails all clients. Failing clients alone prove no outage,
 * because a server may ban any number of clients, even after it has served them. Failing probes alone prove no outage
 * either, because a firewall may admit only clients. Both together do.
 * @param observed `hasLostClients` says whether clients that the service has served before fail now
 */
function isNatFaultConfirmed(
  { reason, method, portProbe, isFiltered }: FaultObservations,
  observed: {
    readonly hasLostClients: boolean;
    readonly doStandInsFail: boolean;
    readonly servedAtMs: number;
  },
): boolean {
  if (reason !== 'ConnectionsRefused' && reason !== 'NoResponse') return false;
  // Behind SNAT, a server cannot tell clients from the director, so the director's own connection is a fair test. An
  // attacker cannot make that one fail.
  if (method === 'SNAT') return reason === 'NoResponse' ? portProbe === 'silent' : portProbe !== 'open';
  if (observed.hasLostClients && observed.doStandInsFail) return true;
  return (
    reason === 'ConnectionsRefused' &&
    portProbe === 'closed' &&
    !isFiltered &&
    observed.servedAtMs === -Infinity
  );
}

function gatherObservations(
  {
    key,
    service,
    realServer,
    server,
  }: {
    readonly key: string;
    readonly service: DesiredVirtualService;
    readonly realServer: string;
    readonly server: DesiredRealServer;
  },
  { index, traffic, prober, isUnresolved }: EvidenceSources,
): Omit<FaultObservations, 'reason'> {
  const { areRepliesStuck = false, isFiltered = false } =
    traffic.recordOf(key)?.findings.get(realServer) ?? {};
  const { forwarding } = server.config;
  return {
    method: forwarding === 'NAT' && index.hasSourceNat(service) ? 'SNAT' : forwarding,
    family: familyOf(service),
    isPod: server.isPod,
    isForNetworks: index.interceptionOf(service) !== undefined,
    isOnePacket: (service.config.flags & serviceFlags.ONEPACKET) !== 0,
    // The result of the director's own connection to the server's address, at the service's port.
    portProbe:
      prober.portResultOf(key, realServer) ??
      (server.check?.probe.target.port === server.key.port ? 'open' : undefined),
    isUnresolved: isUnresolved(server.key.rip),
    areRepliesStuck,
    isFiltered,
  };
}

/**
 * Returns the extent of a fault: which clients fail, and what share. The reported extent is kept while it is roughly
 * right, because each change is written to the API server.
 */
function stabiliseExtent(
  before: ServerFault['extent'],
  { share, clients, clientCount, mayBeBan }: Finding,
): ServerFault['extent'] {
  const isClose =
    before !== undefined &&
    before.mayBeBan === mayBeBan &&
    (before.share === 1) === (share === 1) &&
    Math.abs(before.share - share) < 0.2 &&
    Math.abs(Math.log2((before.clientCount ?? 1) / (clientCount ?? 1))) < 1 &&
    String(before.clients) === String(clients);
  return isClose ? before : { share, clients, clientCount, mayBeBan };
}
