import type { Clock, IpAddress } from '#base';
import type { ObservedRealServer, TrafficStats } from '#ipvs';
import {
  withLabels,
  directorMetrics,
  healthMetrics,
  processMetrics,
  labels,
  type LabelText,
  type Metrics,
  type Series,
  type RealServerLabel,
  type ServiceLabel,
} from '#metrics';
import { vipsByMark } from '#plan';
import { readConntrack } from '#runtime';
import { provideHealthMetrics, serviceLabels } from './health-metrics.ts';
import type { DirectorReadings, DirectorSnapshot } from './director-readings.ts';
import { countForeignServices } from '../status/status-reporter.ts';
import { collectProblems, countRealServers, type ReconcileResult } from '../status/status-parts.ts';
import { EventLoopYield } from '../host/event-loop-yield.ts';
import type { ServiceTraffic } from './traffic-reader.ts';

/** The metrics that every director exports, with or without a cluster. */
export const baseDirectorMetrics = { ...directorMetrics, ...healthMetrics, ...processMetrics };

export type DirectorMetrics = Metrics<typeof baseDirectorMetrics>;

export interface DirectorMetricsSource {
  readonly clock: Clock;
  /** Returns undefined on a node that is not a director. */
  readonly director: () => DirectorReadings | undefined;
  readonly isReady: () => boolean;
}

/** Connects each metric to its source. `DirectorAgent` itself counts reconciles and changes. */
export function provideDirectorMetrics(metrics: DirectorMetrics, source: DirectorMetricsSource): void {
  const { clock, director, isReady } = source;
  metrics.provideValue('lvs_director_ready', () => (isReady() ? 1 : 0));
  metrics.provideValue('lvs_director_last_pass_timestamp_seconds', () => {
    const lastMs = director()?.lastReconcileMs;
    return lastMs === undefined ? undefined : (clock.wallMs() - (clock.monotonicMs() - lastMs)) / 1000;
  });
  metrics.provideValue('lvs_director_connection_table_buckets', () => director()?.kernel.connectionTableSize);
  provideReconcileMetrics(metrics, director);
  provideEvidenceMetrics(metrics, director);
  provideLoadFaultMetrics(metrics, director);
  provideBgpMetrics(metrics, director);
  provideHostMetrics(metrics, director);
  provideTrafficMetrics(metrics, director, clock);
  provideHealthMetrics(metrics, () => director()?.readHealth());
}

function provideReconcileMetrics(
  metrics: DirectorMetrics,
  director: DirectorMetricsSource['director'],
): void {
  let snapshot: DirectorSnapshot | undefined;
  metrics.beforeScrape(() => {
    snapshot = director()?.snapshot();
  });
  const fromLastReconcile = (value: (reconcile: ReconcileResult) => number) => (): number | undefined =>
    snapshot?.lastReconcile === undefined ? undefined : value(snapshot.lastReconcile);
  metrics.provide('lvs_director_condition', () =>
    (snapshot?.conditions ?? []).map(({ type, status }) => [{ type }, status === 'True' ? 1 : 0]),
  );
  metrics.provide('lvs_director_owner', () => {
    const { network, groups: vrrpInstances = [] } = snapshot?.lastReconcile?.failover ?? {};
    // A director without a VRRP network shares no VIPs.
    if (network === undefined) return [];
    return vrrpInstances.map(({ virtualRouterId, isMaster }) => [
      { network, virtual_router: String(virtualRouterId) },
      isMaster ? 1 : 0,
    ]);
  });
  metrics.provide('lvs_director_can_take_over', () => {
    const failover = snapshot?.lastReconcile?.failover;
    return failover === undefined ? [] : [[{ network: failover.network ?? '' }, failover.canServe ? 1 : 0]];
  });
  metrics.provideValue(
    'lvs_director_virtual_services',
    fromLastReconcile(({ desired }) => desired.accepted.virtualServices.length),
  );
  metrics.provideValue(
    'lvs_director_ipvs_services',
    fromLastReconcile(({ desired }) => desired.services.size),
  );
  metrics.provideValue(
    'lvs_director_ipvs_real_servers',
    fromLastReconcile(({ desired }) => countRealServers(desired)),
  );
  metrics.provideValue(
    'lvs_director_foreign_services',
    fromLastReconcile(({ host }) => countForeignServices(host)),
  );
  metrics.provideValue(
    'lvs_director_vips',
    fromLastReconcile(({ desired }) => new Set(desired.vips.map(({ vip }) => vip)).size),
  );
  // Objects that are missing from the source, and are kept until a second read confirms their removal.
  metrics.provideValue(
    'lvs_director_held_removals',
    fromLastReconcile(({ sourceSnapshot: sourceObjects }) => sourceObjects.heldRemovals),
  );
  metrics.provide('lvs_director_contested_vips', () =>
    snapshot?.lastReconcile === undefined
      ? []
      : countBy('state', ['bound', 'left'], listAddressConflicts(snapshot.lastReconcile)),
  );
  metrics.provide('lvs_director_drains', () =>
    countBy('reason', drainReasons, snapshot?.lastReconcile?.ledger.drains ?? []),
  );
  metrics.provide('lvs_director_problems', () =>
    snapshot?.lastReconcile === undefined
      ? []
      : countBy('severity', ['error', 'warning'], collectProblems(snapshot.lastReconcile)),
  );
}

function provideBgpMetrics(metrics: DirectorMetrics, director: DirectorMetricsSource['director']): void {
  const sessions = () => director()?.snapshot().lastReconcile?.bgp?.sessions ?? [];
  metrics.provide('lvs_director_bgp_session_up', () =>
    sessions().map(({ peer, state }) => [{ peer }, Number(state === 'Established')]),
  );
  metrics.provide('lvs_director_bgp_announced_prefixes', () =>
    sessions().map(({ peer, announced }) => [{ peer }, announced]),
  );
}

function provideLoadFaultMetrics(
  metrics: DirectorMetrics,
  director: DirectorMetricsSource['director'],
): void {
  metrics.provideSeries('lvs_director_load_source_failing', function* () {
    for (const [key, { reason }] of director()?.snapshot().loadFaults ?? [])
      yield [labels({ virtual_service: key, reason }), 1];
  });
}

function provideEvidenceMetrics(metrics: DirectorMetrics, director: DirectorMetricsSource['director']): void {
  const evidence = () => director()?.snapshot().lastReconcile?.evidence;
  // A fault that one banned client may explain (`mayBeBan`) is left out, so that it raises no alert.
  metrics.provideSeries('lvs_director_real_server_clients_failing', function* () {
    for (const { object, service, realServer, reason, extent } of evidence()?.servers ?? [])
      if (extent?.mayBeBan !== true)
        yield [withLabels(serviceLabels(object, service), { real_server: realServer, reason }), 1];
  });
  metrics.provideSeries('lvs_director_virtual_service_outage', function* () {
    for (const { object, service, isOutage, mayBeBan } of evidence()?.services.values() ?? [])
      if (mayBeBan !== true) yield [serviceLabels(object, service), Number(isOutage)];
  });
  metrics.provideValue('lvs_director_conntrack_full', () => {
    const isFull = evidence()?.isConntrackFull;
    return isFull === undefined ? undefined : Number(isFull);
  });
  metrics.provideValue('lvs_director_conntrack_entries', () => readConntrack()?.entries ?? 0);
  metrics.provideValue('lvs_director_conntrack_entries_limit', () => readConntrack()?.limit ?? 0);
  metrics.provideValue('lvs_director_source_ports_used_ratio', () => evidence()?.capacity.sourcePortShare);
}

/**
 * Lists the VIPs and gateway addresses that another host also uses. The state is `bound` if this director keeps the
 * address, and `left` if it leaves it to the other host.
 */
function listAddressConflicts({
  contestedVips,
  desired,
  failover,
}: ReconcileResult): readonly { readonly state: string }[] {
  const wanted = new Set([...desired.vips.map(({ vip }) => vip), ...(failover?.gatewayAddresses ?? [])]);
  return contestedVips
    .filter(({ ip }) => wanted.has(ip))
    .map(({ isHeld }) => ({ state: isHeld ? 'bound' : 'left' }));
}

const drainReasons = ['Removed', 'Drained', 'ServiceRemoved'];

/** Counts items by the value of one field. Known values are reported even when their count is 0. */
function countBy<Name extends string>(
  name: Name,
  known: readonly string[],
  items: readonly Readonly<Record<Name, string>>[],
) {
  const counts = new Map(known.map((kind) => [kind, 0]));
  for (const item of items) counts.set(item[name], (counts.get(item[name]) ?? 0) + 1);
  return [...counts].map(([kind, count]) => [{ [name]: kind } as Record<Name, string>, count] as const);
}

function provideHostMetrics(metrics: DirectorMetrics, director: DirectorMetricsSource['director']): void {
  const counters = () => director()?.snapshot().host;
  metrics.provideValue('lvs_director_netlink_requests_total', () => counters()?.netlink.requests);
  metrics.provideValue('lvs_director_table_reads_total', () => counters()?.tableReads);
  // Whether IPVS drops connections and packets because memory is short (its defence strategies).
  metrics.provideValue('lvs_director_defending', () => {
    const isDefending = counters()?.isDefending;
    return isDefending === undefined ? undefined : Number(isDefending);
  });
  metrics.provideValue('lvs_director_ledger_writes_total', () => director()?.snapshot().ledgerWrites);
  metrics.provide('lvs_director_netlink_errors_total', () =>
    [...(counters()?.netlink.errors ?? [])].map(([code, count]) => [{ code }, count]),
  );
}

interface LabelledService {
  readonly labelText: LabelText<ServiceLabel>;
  readonly service: ServiceTraffic;
}

interface LabelledRealServer {
  readonly labelText: LabelText<RealServerLabel>;
  readonly realServer: ObservedRealServer;
}

/** Reads the kernel's counters and builds the labels once per scrape. */
function provideTrafficMetrics(
  metrics: DirectorMetrics,
  director: DirectorMetricsSource['director'],
  clock: Clock,
): void {
  let services: readonly LabelledService[] = [];
  let realServers: readonly LabelledRealServer[] = [];
  metrics.beforeScrape(async () => {
    // If the kernel's counters cannot be read, the other metrics are still reported.
    const traffic = await director()
      ?.readTraffic()
      .catch(() => undefined);
    const labelled = { services: [] as LabelledService[], realServers: [] as LabelledRealServer[] };
    const eventLoop = new EventLoopYield(clock);
    for (const service of traffic?.services ?? []) {
      const labelText = serviceLabels(service.owner, service.name);
      labelled.services.push({ labelText, service });
      for (const [name, realServer] of service.realServers)
        labelled.realServers.push({ labelText: withLabels(labelText, { real_server: name }), realServer });
      await eventLoop.yieldWhenDue();
    }
    ({ services, realServers } = labelled);
  });
  metrics.provide('lvs_director_shared_connections', () =>
    countByVrrpInstance(
      director()?.snapshot().lastReconcile,
      services.map(({ service }) => service),
    ),
  );
  const serviceStatsSeries = function* (value: (stats: TrafficStats) => bigint): Series<ServiceLabel> {
    for (const { labelText, service } of services)
      if (service.stats !== undefined) yield [labelText, value(service.stats)];
  };
  const serverStatsSeries = function* (value: (stats: TrafficStats) => bigint): Series<RealServerLabel> {
    for (const { labelText, realServer } of realServers)
      if (realServer.stats !== undefined) yield [labelText, value(realServer.stats)];
  };
  const serverSeries = function* (
    value: (realServer: ObservedRealServer) => number,
  ): Series<RealServerLabel> {
    for (const { labelText, realServer } of realServers) yield [labelText, value(realServer)];
  };
  for (const [name, value] of statistics) {
    metrics.provideSeries(`lvs_director_virtual_service_${name}_total`, () => serviceStatsSeries(value));
    metrics.provideSeries(`lvs_director_real_server_${name}_total`, () => serverStatsSeries(value));
  }
  metrics.provideValue('lvs_director_connection_table_bytes', () => {
    if (director() === undefined) return undefined;
    let entries = 0;
    for (const { realServer } of realServers) {
      const { active, inactive, persistent } = realServer.connections;
      entries += active + inactive + persistent;
    }
    return entries * bytesPerConnection;
  });
  metrics.provideSeries('lvs_director_virtual_service_real_servers', function* () {
    for (const service of services) yield* countStates(service);
  });
  metrics.provideSeries('lvs_director_real_server_active_connections', () =>
    serverSeries(({ connections }) => connections.active),
  );
  metrics.provideSeries('lvs_director_real_server_inactive_connections', () =>
    serverSeries(({ connections }) => connections.inactive),
  );
  metrics.provideSeries('lvs_director_real_server_weight', () => serverSeries(({ config }) => config.weight));
}

/** Counts active connections per VRRP instance, including those synchronized from another director. */
function countByVrrpInstance(
  reconcile: ReconcileResult | undefined,
  services: readonly ServiceTraffic[],
): (readonly [{ readonly network: string; readonly virtual_router: string }, number])[] {
  const { network, groups = [] } = reconcile?.failover ?? {};
  if (reconcile === undefined || network === undefined) return [];
  const vipsOfMark = vipsByMark(reconcile.desired.allocations.marks);
  const connections = new Map<IpAddress, number>();
  for (const { key, realServers } of services) {
    const [vip] = key.kind === 'address' ? [key.vip] : (vipsOfMark.get(key.mark) ?? []);
    if (vip === undefined) continue;
    let openConnections = connections.get(vip) ?? 0;
    for (const realServer of realServers.values()) openConnections += realServer.connections.active;
    connections.set(vip, openConnections);
  }
  return groups.map(({ virtualRouterId, vips }) => [
    { network, virtual_router: String(virtualRouterId) },
    vips.reduce((sum, vip) => sum + (connections.get(vip) ?? 0), 0),
  ]);
}

/** struct ip_vs_conn of 64-bit kernels, rounded up to cache lines. */
const bytesPerConnection = 320;

const statistics = [
  ['connections', (stats: TrafficStats) => stats.connections],
  ['incoming_packets', (stats: TrafficStats) => stats.packetsIn],
  ['outgoing_packets', (stats: TrafficStats) => stats.packetsOut],
  ['incoming_bytes', (stats: TrafficStats) => stats.bytesIn],
  ['outgoing_bytes', (stats: TrafficStats) => stats.bytesOut],
] as const;

function countStates({ labelText, service }: LabelledService): Series<ServiceLabel | 'state'> {
  const all = [...service.realServers.values()];
  const serving = all.filter(({ config }) => config.weight > 0).length;
  return [
    [withLabels(labelText, { state: 'serving' }), serving],
    [withLabels(labelText, { state: 'quiesced' }), all.length - serving],
  ];
}
