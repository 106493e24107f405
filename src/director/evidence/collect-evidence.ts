import { formatObjectRef } from '#api';
import type { IpAddress } from '#base';
import { serviceFlags } from '#ipvs';
import type { DesiredRealServer, DesiredVirtualService } from '#plan';
import { describeFaults, mostNamed, type Evidence, type Proof, type ServerFault } from './evidence.ts';
import type { Facts } from './causes.ts';
import type { Finding } from './findings.ts';
import { familyOf, getsClients, type ServiceIndex } from './service-index.ts';
import type { TrafficWatch } from './traffic-watch.ts';
import type { VipProber } from './vip-prober.ts';

export interface Witnesses {
  readonly index: ServiceIndex;
  readonly traffic: Pick<TrafficWatch, 'recordOf' | 'obstacle'>;
  readonly prober: Pick<VipProber, 'resultOf' | 'portOf' | 'standInOf'>;
  readonly listNeighbours: () => readonly { readonly ip: IpAddress; readonly linkIndex: number }[];
  readonly isUnresolved: (rip: IpAddress) => boolean;
  /** The services with a server that is out because it refuses connections. @default none */
  readonly refusing?: ReadonlyMap<string, unknown> | undefined;
  /** The faults that are reported now, by service. */
  readonly reported: ReadonlyMap<string, readonly ServerFault[]>;
}

/** For this long, served clients outweigh a failed probe, which a firewall of the server may have dropped. */
const servedMs = 60_000;
/** So many servers of a service get a stand-in for its clients. */
const mostStandIns = 3;

/** Joins what traffic and probes show. */
export function collectEvidence(
  witnesses: Witnesses,
  nowMs: number,
): Omit<Evidence, 'capacity' | 'full' | 'isConntrackFull'> {
  const { services, vipProbes = [] } = witnesses.index.desired;
  const { obstacle } = witnesses.traffic;
  const probed = new Set(vipProbes.map(({ service }) => service));
  const proofs = new Map<string, Proof>();
  const servers: ServerFault[] = [];
  const unreached: string[] = [];
  for (const [key, service] of services) {
    if (service.isForProbes === true) continue;
    const record = witnesses.traffic.recordOf(key);
    if ((record?.findings.size ?? 0) > 0 || probed.has(key))
      servers.push(...listFaults(key, service, witnesses, nowMs));
    if (witnesses.refusing?.has(key) === true) servers.push(...listTakenOut(key, service, witnesses));
    if (record?.isUnreached === true && [...service.realServers.values()].some(getsClients))
      unreached.push(service.key.kind === 'address' ? key : witnesses.index.describeAddresses(service));
    const proof =
      record?.servedAtMs === undefined || obstacle !== undefined
        ? proveByProbe(key, service, witnesses)
        : 'Traffic';
    if (proof === undefined) continue;
    const owner = formatObjectRef(service.owner);
    if (proofs.get(owner) !== 'Traffic') proofs.set(owner, proof);
  }
  return {
    servers,
    services: describeFaults(servers),
    proofs,
    unreached: unreached.slice(0, mostNamed),
    obstacle,
  };
}

function proveByProbe(
  key: string,
  { realServers }: DesiredVirtualService,
  { prober }: Witnesses,
): Proof | undefined {
  for (const [name, server] of realServers) {
    if (server.config.forwarding === 'NAT' || !getsClients(server)) continue;
    if (server.check?.goesThroughService === true || prober.resultOf(key, name) === 'open') return 'Probe';
  }
  return undefined;
}

function listFaults(
  key: string,
  service: DesiredVirtualService,
  witnesses: Witnesses,
  nowMs: number,
): readonly ServerFault[] {
  const { index, traffic, prober, reported } = witnesses;
  const { findings, servedAtMs = -Infinity, hasLostClients = false } = traffic.recordOf(key) ?? {};
  const serving = [...service.realServers].filter(([, server]) => getsClients(server));
  const areStandInsLost = serving
    .slice(0, mostStandIns)
    .every(([name]) => (prober.standInOf(key, name) ?? 'open') !== 'open');
  const faults = serving.flatMap(([realServer, server], at) => {
    const finding = findings?.get(realServer);
    const isProbeFailed = (prober.resultOf(key, realServer) ?? 'open') !== 'open';
    const reason =
      finding?.fault ?? (isProbeFailed && nowMs - servedAtMs > servedMs ? 'VipProbeFailed' : undefined);
    if (reason === undefined || service.ignoredClientFaults?.includes(reason)) return [];
    const facts: Facts = { reason, ...gatherFacts({ key, service, realServer, server }, witnesses) };
    const isConfirmed =
      isProbeFailed ||
      (!index.hasPortRange(service) &&
        isNatFaultConfirmed(facts, { hasLostClients, areStandInsLost, servedAtMs }));
    const needsStandIn = hasLostClients && facts.method === 'NAT' && at < mostStandIns;
    const before = reported.get(key)?.find((one) => one.realServer === realServer)?.extent;
    return [
      {
        realServer,
        facts,
        extent: finding && steadyExtent(before, finding),
        standIn: needsStandIn ? planStandIn(service, server, witnesses) : undefined,
        isCertain: isConfirmed && (finding?.share ?? 1) === 1,
      },
    ];
  });
  const isOutage = faults.length === serving.length && faults.every(({ isCertain }) => isCertain);
  return faults.map(({ realServer, facts, extent, standIn }) => ({
    object: service.owner,
    service: key,
    place: service.key.kind === 'address' ? key : index.describeAddresses(service),
    realServer,
    reason: facts.reason,
    facts,
    extent,
    standIn,
    isOutage,
  }));
}

/** Reports the servers that have long been out for their refusals. Traffic cannot, because they get no clients. */
function listTakenOut(
  key: string,
  service: DesiredVirtualService,
  witnesses: Witnesses,
): readonly ServerFault[] {
  const reason = 'ConnectionsRefused';
  const common = { object: service.owner, service: key, place: key, reason, isOutage: false } as const;
  return [...service.realServers].flatMap(([realServer, server]) => {
    if (server.refusal !== 'Lasting') return [];
    const facts = {
      ...gatherFacts({ key, service, realServer, server }, witnesses),
      reason,
      port: 'closed',
    } as const;
    return { ...common, realServer, facts, extent: undefined, standIn: undefined, isOut: true };
  });
}

/**
 * Plans a connection from the VIP to a NAT server. Its reply needs the server's route to other networks, like that to a
 * client. It counts only on the server's interface, because a wrong gateway would deliver it to the uplink.
 */
function planStandIn(
  service: DesiredVirtualService,
  { key: { rip, port } }: DesiredRealServer,
  { index, listNeighbours }: Witnesses,
): ServerFault['standIn'] {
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
 * A server may ban any number of clients, also after it has served them, and a firewall may admit only clients. So
 * neither their failures nor those of the director prove an outage, but both together do.
 */
function isNatFaultConfirmed(
  { reason, method, port, isFiltered }: Facts,
  seen: { readonly hasLostClients: boolean; readonly areStandInsLost: boolean; readonly servedAtMs: number },
): boolean {
  if (reason !== 'ConnectionsRefused' && reason !== 'NoResponse') return false;
  // Behind SNAT a server cannot tell clients from the director, and a stranger cannot make it refuse them.
  if (method === 'SNAT') return reason === 'NoResponse' ? port === 'silent' : port !== 'open';
  if (seen.hasLostClients && seen.areStandInsLost) return true;
  return reason === 'ConnectionsRefused' && port === 'closed' && !isFiltered && seen.servedAtMs === -Infinity;
}

function gatherFacts(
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
  { index, traffic, prober, isUnresolved }: Witnesses,
): Omit<Facts, 'reason'> {
  const { isHeldHere = false, isFiltered = false } = traffic.recordOf(key)?.findings.get(realServer) ?? {};
  const { forwarding } = server.config;
  return {
    method: forwarding === 'NAT' && index.hasSourceNat(service) ? 'SNAT' : forwarding,
    family: familyOf(service),
    isPod: server.isPod,
    isForNetworks: index.interceptionOf(service) !== undefined,
    isOnePacket: (service.config.flags & serviceFlags.ONEPACKET) !== 0,
    port:
      prober.portOf(key, realServer) ??
      (server.check?.probe.target.port === server.key.port ? 'open' : undefined),
    isUnresolved: isUnresolved(server.key.rip),
    isHeldHere,
    isFiltered,
  };
}

/** Keeps the reported figures while they are roughly right, because each change is written to the API server. */
function steadyExtent(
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
