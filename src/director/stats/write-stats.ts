import {
  countPoolAddresses,
  summarizeSpec,
  formatObjectRef,
  objectRefOf,
  type VirtualServiceResource,
} from '#api';
import { formatCidr, formatTime, isInIpRange, objectKey, type Clock, type IpAddress } from '#base';
import { procServiceName, type ProcConnections, type TrafficStats } from '#ipvs';
import {
  sumTraffic,
  type DirectorStats,
  type PoolOverview,
  type ServiceOverview,
  type StatsQuery,
  type Traffic,
} from '#overview';
import { describeServerCheck, formatEntry } from '#plan';
import type { WeightsExplanation } from '#weight-pools';
import type { HealthStats } from '../health/director-health.ts';
import { EventLoopYield } from '../host/event-loop-yield.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { FullStatus } from '../status/status-reporter.ts';
import { describeServers, describeTraffic, type ServerFacts } from './describe-servers.ts';
import { describeStatus } from './describe-status.ts';

export interface StatsInput extends FullStatus {
  readonly name: string;
  readonly clock: Clock;
  readonly kernel: Pick<HostTraffic, 'observeServiceStats' | 'observeRealServerStats' | 'readConnections'>;
  readonly probeRecordOf: HealthStats['recordOf'];
  readonly explainWeights: (key: string) => WeightsExplanation | undefined;
}

/**
 * Yields the JSON text of `DirectorStats`, one service at a time. The director thus never holds the whole document, and
 * can reconcile in between.
 * @throws LvsError when the kernel cannot be read
 */
export async function* writeStats(input: StatsInput, { detail, focus }: StatsQuery): AsyncGenerator<string> {
  const { name, status, reconcile, clock } = input;
  const { director, peers, services, problems } = describeStatus(status, name);
  const includesAllServices = detail !== 'Statuses';
  const reader = new ServiceReader(input, detail === 'Services');
  const eventLoop = new EventLoopYield(clock);
  let traffic: Traffic | undefined;
  let comma = '';
  yield `{"schemaVersion":1,"readAt":"${formatTime(clock.wallMs())}","services":[`;
  for (const service of services) {
    // The VirtualServices in `focus` get their real servers, whatever the level of detail.
    const isFocus = focus.includes(objectKey(service.object));
    if (!isFocus && !includesAllServices) continue;
    const liveService = reader.read(service, isFocus || detail === 'RealServers');
    traffic = sumTraffic([traffic, liveService.traffic]);
    yield comma + JSON.stringify(liveService);
    comma = ',';
    await eventLoop.yieldWhenDue();
  }
  const rest: Omit<DirectorStats, 'schemaVersion' | 'readAt' | 'services'> = {
    director: {
      ...director,
      addresses: [...reader.heldVips],
      traffic: includesAllServices ? traffic : undefined,
    },
    peers,
    problems,
    pools: describePools(reconcile),
    events: input.events.map((event) => ({ ...event, director: name })),
  };
  yield `],${JSON.stringify(rest).slice(1)}`;
}

/** Adds to a service what only the running director and its kernel know. */
class ServiceReader {
  /** The VIPs that this director holds. */
  readonly heldVips: ReadonlySet<string>;
  readonly #input: StatsInput;
  readonly #resources: ReadonlyMap<string, VirtualServiceResource>;
  readonly #ipvsServices: ReadonlyMap<string | undefined, readonly string[]>;
  readonly #stats: ReadonlyMap<string, TrafficStats | undefined>;
  readonly #connections: ReadonlyMap<string, ProcConnections> | undefined;
  readonly #serverFacts: Omit<ServerFacts, 'explainLoad' | 'nowMs'>;
  /** The addresses and ports with source NAT, such as `192.0.2.10 80/TCP`. */
  #sourceNat: ReadonlySet<string> | undefined;

  /**
   * @param isSummary whether most services need only their total connections, which one reading of /proc/net/ip_vs
   * gives for all
   */
  constructor(input: StatsInput, isSummary: boolean) {
    const { name, reconcile, status, kernel, probeRecordOf: lastProbeOf } = input;
    this.#input = input;
    this.heldVips = listHeldVips(reconcile);
    this.#resources = new Map(
      reconcile.sourceSnapshot.resources.virtualServices.map((resource) => [
        formatObjectRef(objectRefOf(resource)),
        resource,
      ]),
    );
    const keys = new Set([
      ...reconcile.desired.services.keys(),
      ...reconcile.ledger.drains.map(({ service }) => service),
    ]);
    this.#ipvsServices = Map.groupBy(keys, (key) => {
      // A service with `isForProbes` only forwards probes to one real server, so it is left out.
      const owner = reconcile.desired.services.get(key)?.isForProbes ? undefined : input.ownerOf(key);
      return owner && formatObjectRef(owner);
    });
    this.#stats = kernel.observeServiceStats();
    this.#connections = isSummary ? kernel.readConnections() : undefined;
    this.#serverFacts = {
      director: name,
      reconcile,
      lastProbeOf,
      drainingRealServers: new Map(
        reconcile.sourceSnapshot.resources.realServers
          .filter(({ spec }) => spec.state === 'Drained' || spec.drainedAddresses !== undefined)
          .map((resource) => [formatObjectRef(objectRefOf(resource)), resource.spec]),
      ),
      drains: new Map(
        reconcile.ledger.drains.map((drain) => [formatEntry(drain.service, drain.realServer), drain]),
      ),
      failing: new Map(
        status.failing.map((failure) => [formatEntry(failure.service, failure.realServer), failure]),
      ),
    };
  }

  read(service: ServiceOverview, withServers: boolean): ServiceOverview {
    const { reconcile, kernel, clock } = this.#input;
    const resource = this.#resources.get(formatObjectRef(service.object));
    const facts = withServers && {
      ...this.#serverFacts,
      nowMs: clock.wallMs(),
      explainLoad: this.#explainLoad(resource),
    };
    const ipvsServiceKeys = this.#ipvsServices.get(formatObjectRef(service.object)) ?? [];
    const parts = ipvsServiceKeys.flatMap((name) => {
      const { key } = reconcile.desired.services.get(name) ?? reconcile.host.table.get(name) ?? {};
      if (key === undefined) return [];
      const procConnections = withServers ? undefined : this.#connections?.get(procServiceName(key));
      const serverStats = procConnections === undefined ? kernel.observeRealServerStats(key) : undefined;
      const connections = { active: 0, inactive: 0, ...procConnections };
      for (const server of serverStats?.values() ?? []) {
        connections.active += server.connections.active;
        connections.inactive += server.connections.inactive;
      }
      const rows = facts && serverStats ? describeServers(name, serverStats, facts) : [];
      return [{ rows, traffic: describeTraffic(connections, this.#stats.get(name)) }];
    });
    const traffic = sumTraffic(parts.map((part) => part.traffic));
    const heldAddresses = service.addresses.map(({ ip }) => ip).filter((ip) => this.heldVips.has(ip));
    return {
      ...service,
      location: reconcile.locate(service.object, []),
      requested: resource && summarizeSpec(resource.spec),
      ...(withServers && this.#describeSettings(service, ipvsServiceKeys)),
      addresses: service.addresses.map(({ ip }) => ({
        ip,
        pool: reconcile.desired.allocations.addresses[ip]?.pool,
      })),
      directors: service.directors.map((director) => ({ ...director, addresses: heldAddresses, traffic })),
      realServers: withServers ? parts.flatMap(({ rows }) => rows) : undefined,
      traffic,
    };
  }

  #describeSettings(
    { addresses, ports }: ServiceOverview,
    ipvsServiceKeys: readonly string[],
  ): Pick<ServiceOverview, 'sourceNAT' | 'healthChecks'> {
    const { desired } = this.#input.reconcile;
    const servers = ipvsServiceKeys.flatMap((name) => [
      ...(desired.services.get(name)?.realServers.values() ?? []),
    ]);
    if (servers.length === 0) return {};
    const checks = servers.flatMap((server) =>
      server.check === undefined
        ? []
        : `${describeServerCheck(server)} every ${server.check.probe.intervalMs / 1000}s`,
    );
    this.#sourceNat ??= new Set(
      desired.packetRules.sourceNat.map(
        ({ vip, port, endPort, protocol }) =>
          `${vip} ${port}${endPort === port ? '' : `-${endPort}`}/${protocol}`,
      ),
    );
    return {
      sourceNAT: addresses.some(({ ip }) => ports.some((port) => this.#sourceNat?.has(`${ip} ${port}`))),
      healthChecks: [...new Set(checks)],
    };
  }

  #explainLoad(resource: VirtualServiceResource | undefined): ServerFacts['explainLoad'] {
    if (resource === undefined || (resource.spec.weightPolicy?.type ?? 'Static') === 'Static')
      return () => undefined;
    const { servers = [] } = this.#input.explainWeights(objectKey(resource.metadata)) ?? {};
    const reasonByAddress = new Map(
      servers.map(({ address, reason, because }) => [address, { reason, message: because }]),
    );
    return (ip) => reasonByAddress.get(ip) ?? { reason: 'FromLoad', message: 'weighted by load' };
  }
}

/**
 * Lists the VIPs that this director holds. `host.addresses` has a VIP of a VRRP instance on the backups too, so such a
 * VIP counts only on the master.
 */
function listHeldVips({ desired, host, failover }: StatsInput['reconcile']): ReadonlySet<string> {
  const bound = new Set(host.addresses.map(({ ip }) => ip));
  const vipsOfOthers = new Set(failover?.groups.flatMap(({ isMaster, vips }) => (isMaster ? [] : vips)));
  return new Set(
    desired.vips.map(({ vip }) => vip).filter((vip) => bound.has(vip) && !vipsOfOthers.has(vip)),
  );
}

function describePools({ desired }: StatsInput['reconcile']): readonly PoolOverview[] {
  const usedIps = Object.entries(desired.allocations.addresses)
    .filter(([, { holders }]) => holders.some(({ releasedAt }) => releasedAt === undefined))
    .map(([ip]) => ip as IpAddress);
  return desired.accepted.addressPools.map(({ metadata, spec }) => ({
    name: metadata.name,
    state: 'Ready',
    reason: 'Ready',
    message: '',
    ranges: spec.addresses.map(({ first, last }) => (first === last ? first : `${first}-${last}`)),
    ...(spec.intercept && { interceptedNetworks: spec.intercept.networks.map(formatCidr) }),
    isDefault: spec.default,
    size: countPoolAddresses(spec).toString(),
    allocated: usedIps.filter((ip) => spec.addresses.some((range) => isInIpRange(ip, range))).length,
  }));
}
