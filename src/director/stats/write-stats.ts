import {
  countPoolAddresses,
  describeRequest,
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
import type { HealthNumbers } from '../health/director-health.ts';
import { EventLoopYield } from '../host/event-loop-yield.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { WholeStatus } from '../status/status-reporter.ts';
import { describeServers, describeTraffic, type ServerFacts } from './describe-servers.ts';
import { describeStatus } from './describe-status.ts';

export interface StatsInput extends WholeStatus {
  readonly name: string;
  readonly clock: Clock;
  readonly kernel: Pick<HostTraffic, 'observeServiceStats' | 'observeRealServerStats' | 'readConnections'>;
  readonly recordOf: HealthNumbers['recordOf'];
  readonly explainWeights: (key: string) => WeightsExplanation | undefined;
}

/**
 * Yields the JSON text of `DirectorStats`, one service at a time. So the director never holds the whole document, and
 * reconciles in between.
 * @throws LvsError when the kernel cannot be read
 */
export async function* writeStats(input: StatsInput, { detail, focus }: StatsQuery): AsyncGenerator<string> {
  const { name, status, pass, clock } = input;
  const { director, peers, services, problems } = describeStatus(status, name);
  const isWhole = detail !== 'Statuses';
  const reader = new ServiceReader(input, detail === 'Services');
  const eventLoop = new EventLoopYield(clock);
  let traffic: Traffic | undefined;
  let comma = '';
  yield `{"schemaVersion":1,"readAt":"${formatTime(clock.wallMs())}","services":[`;
  for (const service of services) {
    const isFocus = focus.includes(objectKey(service.object));
    if (!isFocus && !isWhole) continue;
    const live = reader.read(service, isFocus || detail === 'RealServers');
    traffic = sumTraffic([traffic, live.traffic]);
    yield comma + JSON.stringify(live);
    comma = ',';
    await eventLoop.yieldWhenDue();
  }
  const rest: Omit<DirectorStats, 'schemaVersion' | 'readAt' | 'services'> = {
    director: { ...director, addresses: [...reader.held], traffic: isWhole ? traffic : undefined },
    peers,
    problems,
    pools: describePools(pass),
    events: input.events.map((event) => ({ ...event, director: name })),
  };
  yield `],${JSON.stringify(rest).slice(1)}`;
}

/** Adds to a service what only the running director and its kernel know. */
class ServiceReader {
  /** The VIPs that this director holds. */
  readonly held: ReadonlySet<string>;
  readonly #input: StatsInput;
  readonly #resources: ReadonlyMap<string, VirtualServiceResource>;
  readonly #ipvsServices: ReadonlyMap<string | undefined, readonly string[]>;
  readonly #stats: ReadonlyMap<string, TrafficStats | undefined>;
  readonly #connections: ReadonlyMap<string, ProcConnections> | undefined;
  readonly #facts: Omit<ServerFacts, 'explainLoad' | 'nowMs'>;
  /** Such as `192.0.2.10 80/TCP`. */
  #sourceNat: ReadonlySet<string> | undefined;

  /** @param isSummary whether most services need only their sums, which one file has for all */
  constructor(input: StatsInput, isSummary: boolean) {
    const { name, pass, status, kernel, recordOf } = input;
    this.#input = input;
    this.held = listHeld(pass);
    this.#resources = new Map(
      pass.view.resources.virtualServices.map((one) => [formatObjectRef(objectRefOf(one)), one]),
    );
    const keys = new Set([
      ...pass.desired.services.keys(),
      ...pass.ledger.drains.map(({ service }) => service),
    ]);
    this.#ipvsServices = Map.groupBy(keys, (key) => {
      const owner = pass.desired.services.get(key)?.isForProbes ? undefined : input.ownerOf(key);
      return owner && formatObjectRef(owner);
    });
    this.#stats = kernel.observeServiceStats();
    this.#connections = isSummary ? kernel.readConnections() : undefined;
    this.#facts = {
      director: name,
      pass,
      recordOf,
      drained: new Map(
        pass.view.resources.realServers
          .filter(({ spec }) => spec.state === 'Drained' || spec.drainedAddresses !== undefined)
          .map((one) => [formatObjectRef(objectRefOf(one)), one.spec]),
      ),
      drains: new Map(pass.ledger.drains.map((one) => [formatEntry(one.service, one.realServer), one])),
      failing: new Map(status.failing.map((one) => [formatEntry(one.service, one.realServer), one])),
    };
  }

  read(service: ServiceOverview, withServers: boolean): ServiceOverview {
    const { pass, kernel, clock } = this.#input;
    const resource = this.#resources.get(formatObjectRef(service.object));
    const facts = withServers && {
      ...this.#facts,
      nowMs: clock.wallMs(),
      explainLoad: this.#explainLoad(resource),
    };
    const names = this.#ipvsServices.get(formatObjectRef(service.object)) ?? [];
    const parts = names.flatMap((name) => {
      const { key } = pass.desired.services.get(name) ?? pass.host.table.get(name) ?? {};
      if (key === undefined) return [];
      const counted = withServers ? undefined : this.#connections?.get(procServiceName(key));
      const observed = counted === undefined ? kernel.observeRealServerStats(key) : undefined;
      const connections = { active: 0, inactive: 0, ...counted };
      for (const server of observed?.values() ?? []) {
        connections.active += server.connections.active;
        connections.inactive += server.connections.inactive;
      }
      const rows = facts && observed ? describeServers(name, observed, facts) : [];
      return [{ rows, traffic: describeTraffic(connections, this.#stats.get(name)) }];
    });
    const traffic = sumTraffic(parts.map((part) => part.traffic));
    const held = service.addresses.map(({ ip }) => ip).filter((ip) => this.held.has(ip));
    return {
      ...service,
      location: pass.locate(service.object, []),
      requested: resource && describeRequest(resource.spec),
      ...(withServers && this.#describeSettings(service, names)),
      addresses: service.addresses.map(({ ip }) => ({
        ip,
        pool: pass.desired.allocations.addresses[ip]?.pool,
      })),
      directors: service.directors.map((director) => ({ ...director, addresses: held, traffic })),
      realServers: withServers ? parts.flatMap(({ rows }) => rows) : undefined,
      traffic,
    };
  }

  #describeSettings(
    { addresses, ports }: ServiceOverview,
    names: readonly string[],
  ): Pick<ServiceOverview, 'sourceNAT' | 'healthChecks'> {
    const { desired } = this.#input.pass;
    const servers = names.flatMap((name) => [...(desired.services.get(name)?.realServers.values() ?? [])]);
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
    const known = new Map(
      servers.map(({ address, reason, because }) => [address, { reason, message: because }]),
    );
    return (ip) => known.get(ip) ?? { reason: 'FromLoad', message: 'weighted by load' };
  }
}

/** A shared VIP counts as bound on a backup too, so the election decides. */
function listHeld({ desired, host, failover }: StatsInput['pass']): ReadonlySet<string> {
  const bound = new Set(host.addresses.map(({ ip }) => ip));
  const elsewhere = new Set(failover?.groups.flatMap(({ isOwner, vips }) => (isOwner ? [] : vips)));
  return new Set(desired.vips.map(({ vip }) => vip).filter((vip) => bound.has(vip) && !elsewhere.has(vip)));
}

function describePools({ desired }: StatsInput['pass']): readonly PoolOverview[] {
  const used = Object.entries(desired.allocations.addresses)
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
    allocated: used.filter((ip) => spec.addresses.some((range) => isInIpRange(ip, range))).length,
  }));
}
