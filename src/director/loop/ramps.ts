import { isSameMap, listEdits, withEdits } from '#base';
import {
  Damper,
  negligibleConnections,
  Ramp,
  type RampedWeights,
  type RampReading,
  type RampSettings,
  type Weights,
} from '#health/pure';
import { serviceFlags, type IpvsTable, type IpvsTimeouts, type ObservedRealServer } from '#ipvs/pure';
import { countUdpPorts, type DesiredRealServer, type DesiredState, type DesiredVirtualService } from '#plan';
import type { HostTraffic } from '../host/host-traffic.ts';

export interface RampHost {
  readonly state: { readonly table: IpvsTable };
  readonly traffic: Pick<HostTraffic, 'observeRealServerStats'>;
  readTimeouts(): IpvsTimeouts;
}

/** The step of a reconcile that lowers weights by the ramp and the damper. */
export interface RampStage {
  readonly dueAtMs?: number | undefined;
  /**
   * Whether the services were unchanged at the last call, so that only the periodic step of a ramp can have changed the
   * result.
   */
  readonly isOnlyRampStep?: boolean;
  apply(desired: DesiredState, nowMs: number): Promise<DesiredState> | DesiredState;
}

interface WatchedService {
  readonly rampOrDamper: Ramp | Damper;
  /** The service before the ramp has lowered its weights. */
  readonly base: DesiredVirtualService;
  readonly ramped: DesiredVirtualService;
}

/**
 * The interval at which running ramps and dampers read the connection counts and recompute weights. Each such update is
 * a step.
 */
const stepMs = 1000;
/**
 * The number of servers that one step may read. If running ramps have more, the interval between steps grows. If
 * running dampers have more, the dampers skip steps.
 */
const maxServersPerStep = 2000;
/**
 * Services without a running ramp take turns in being watched, this many at a time, so that the cost does not grow with
 * their number.
 */
const watchedPerStep = { services: 16, servers: 256 };
/** A service is watched for this many steps in its turn, because one reading shows little. */
const stepsPerTurn = 10;
/** IP_VS_TCP_S_TIME_WAIT, which has no setting. */
const timeWaitSeconds = 120;

/**
 * Runs the ramp (an automatic slow start) and the damper (which lowers the weight of a server with a backlog) of each
 * service, and decides when a service's connection counts are read.
 */
export class Ramps implements RampStage {
  isOnlyRampStep = false;
  readonly #host: RampHost;
  readonly #watched = new Map<string, WatchedService>();
  /** The services in the order of their turns. Dampers have their own queue, so that they never delay a ramp. */
  readonly #queues = { ramps: new Set<string>(), dampers: new Set<string>() };
  #lastInput: DesiredState['services'] | undefined;
  #lastOutput: DesiredState['services'] | undefined;
  #nextStepAtMs = 0;
  #steps = 0;

  constructor(host: RampHost) {
    this.#host = host;
  }

  /** When the next step is due, on the monotonic clock. */
  get dueAtMs(): number | undefined {
    return [...this.#watched.values()].some(({ rampOrDamper }) => rampOrDamper.isDamping)
      ? this.#nextStepAtMs
      : undefined;
  }

  /** @param desired the state with health applied */
  async apply(desired: DesiredState, nowMs: number): Promise<DesiredState> {
    const { services } = desired;
    const edited = listEdits(this.#lastInput, services).map(({ key }) => key);
    const keys = new Set(edited.filter((key) => this.#noteEdit(key, services.get(key))));
    // A step may run a little before it is due, because the director's drift check, which starts a reconcile each
    // second, may come early.
    if (nowMs >= this.#nextStepAtMs - stepMs / 10)
      for (const key of this.#beginStep(services, nowMs)) keys.add(key);
    for (const [index, key] of [...keys].entries()) {
      this.#step(key, desired, nowMs);
      if (index % 32 === 31) await new Promise((resolve) => setImmediate(resolve));
    }
    // Later stages of the reconcile find changes fastest in a map that derives from the last one.
    const edits = [...edited, ...keys].map(
      (key) => [key, this.#watched.get(key)?.ramped ?? services.get(key)] as const,
    );
    this.isOnlyRampStep = edited.length === 0;
    this.#lastInput = services;
    this.#lastOutput = withEdits(this.#lastOutput ?? services, new Map(edits));
    return { ...desired, services: this.#lastOutput };
  }

  /** @returns whether the service needs a step now */
  #noteEdit(key: string, service: DesiredVirtualService | undefined): boolean {
    const kind = queueNameOf(service);
    for (const [name, queue] of Object.entries(this.#queues))
      if (name === kind) queue.add(key);
      else if (queue.delete(key)) this.#watched.delete(key);
    if (this.#watched.has(key)) return true;
    // A new damper normally waits for its service's turn. It begins at once only to continue from the weights that an
    // earlier process has left in the kernel.
    const mayBegin = kind === 'ramps' || (kind === 'dampers' && this.#lastInput?.has(key) !== true);
    return mayBegin && !isSameMap(this.#weightsBefore(key), weightsOf(service));
  }

  /**
   * Returns the weights of the last call, or those in the kernel for a service that is new to this process. If the
   * kernel's differ from the desired ones, the cause is an edit, or a ramp that had not ended before a restart.
   */
  #weightsBefore(key: string): Weights {
    return weightsOf(this.#lastInput?.get(key) ?? this.#host.state.table.get(key));
  }

  /** @returns the services with a running ramp, and those whose turn it is */
  #beginStep(services: DesiredState['services'], nowMs: number): readonly string[] {
    this.#steps++;
    const inTurn = new Set(Object.values(this.#queues).flatMap((queue) => this.#takeTurn(queue, services)));
    const running = { ramps: 0, dampers: 0 };
    for (const [key, { rampOrDamper, base }] of this.#watched) {
      if (rampOrDamper.isDamping) running[base.hasDamper ? 'dampers' : 'ramps'] += base.realServers.size;
      else if (!inTurn.has(key)) this.#watched.delete(key);
    }
    this.#nextStepAtMs = nowMs + stepMs * Math.max(1, running.ramps / maxServersPerStep);
    const skipsDampers = this.#steps % Math.ceil(running.dampers / maxServersPerStep) > 0;
    const keys = [...inTurn, ...this.#watched.keys()];
    return skipsDampers ? keys.filter((key) => !this.#queues.dampers.has(key)) : keys;
  }

  #takeTurn(queue: Set<string>, services: DesiredState['services']): readonly string[] {
    const inTurn: string[] = [];
    let watchedServers = 0;
    for (const key of queue) {
      if (inTurn.length >= watchedPerStep.services || watchedServers >= watchedPerStep.servers) break;
      inTurn.push(key);
      watchedServers += services.get(key)?.realServers.size ?? 0;
    }
    if (this.#steps % stepsPerTurn === 0) for (const key of inTurn) if (queue.delete(key)) queue.add(key);
    return inTurn;
  }

  #step(key: string, { services, allocations }: DesiredState, nowMs: number): void {
    const base = services.get(key);
    if (base === undefined || !this.#host.state.table.has(key)) return void this.#watched.delete(key);
    const observed = this.#host.traffic.observeRealServerStats(base.key);
    const last = this.#watched.get(key);
    const rampOrDamper =
      last?.rampOrDamper ??
      (base.hasDamper
        ? new Damper(this.#lastInput?.has(key) === true ? undefined : this.#weightsBefore(key))
        : new Ramp(this.#weightsBefore(key), connectionRateOf(observed), nowMs));
    const settings: RampSettings = {
      // How long the kernel goes on counting a closed connection.
      closedCountedForMs:
        1000 *
        (countUdpPorts(base.key, allocations.marks) > 0 ? this.#host.readTimeouts().udp : timeWaitSeconds),
      isPersistent: (base.config.flags & serviceFlags.PERSISTENT) !== 0,
      // The scheduler `twos` draws two servers by their weights. So a server with less than half its weight cannot get
      // its share.
      minFactor: base.config.scheduler === 'twos' ? 0.5 : 0,
    };
    const readings = [...weightsOf(base)].map(
      ([name, weight]) => [name, toReading(weight, observed.get(name))] as const,
    );
    const weights = rampOrDamper.step(new Map(readings), settings, nowMs);
    const isSame =
      last?.base === base && weights !== undefined && isSameMap(weightsOf(last.ramped), weights.weights);
    this.#watched.set(key, { rampOrDamper, base, ramped: isSame ? last.ramped : withWeights(base, weights) });
  }
}

/**
 * Returns the ramp step for the command `plan`, which cannot know the state of the running director's ramps and
 * dampers. In a busy service, a server keeps its weight in the kernel unless its `spec.weight` has changed.
 *
 * @param servedWeightOf returns the `spec.weight` that the director has last accepted
 */
export function previewRamps(
  host: RampHost,
  servedWeightOf: (server: DesiredRealServer) => number | undefined,
): RampStage {
  const keepKernelWeights = (key: string, service: DesiredVirtualService): DesiredVirtualService => {
    const weights = weightsOf(host.state.table.get(key));
    if (queueNameOf(service) === undefined || isSameMap(weights, weightsOf(service))) return service;
    const observed = [...(host.state.table.get(key)?.realServers.values() ?? [])];
    if (
      observed.every(({ connections }) => connections.active + connections.inactive <= negligibleConnections)
    )
      return service;
    const kept = [...service.realServers].map(([name, server]) => {
      const { weight } = server.config;
      const isUnedited = weight > 0 && servedWeightOf(server) === server.configuredWeight;
      return [name, isUnedited ? (weights.get(name) ?? weight) : weight] as const;
    });
    return withWeights(service, { weights: new Map(kept), scale: 1 });
  };
  return {
    apply: (desired) => ({
      ...desired,
      services: new Map(
        [...desired.services].map(([key, service]) => [key, keepKernelWeights(key, service)]),
      ),
    }),
  };
}

/**
 * Whether a service gets a ramp, a damper or neither. It gets a damper only if its weights are equal: under `wrr`,
 * unequal weights are shares that the user has chosen, so they stay exact.
 */
function queueNameOf(service: DesiredVirtualService | undefined): 'ramps' | 'dampers' | undefined {
  if (service?.policy.hasDefaultRamp) return weightsOf(service).size > 1 ? 'ramps' : undefined;
  const weights = service?.hasDamper ? [...weightsOf(service).values()] : [];
  return weights.length > 1 && new Set(weights).size === 1 ? 'dampers' : undefined;
}

function connectionRateOf(observed: ReadonlyMap<string, ObservedRealServer>): number {
  return [...observed.values()].reduce((sum, { stats }) => sum + Number(stats?.connectionsPerSecond ?? 0), 0);
}

function weightsOf(service?: {
  readonly realServers: ReadonlyMap<string, Pick<DesiredRealServer, 'config'>>;
}): Weights {
  const weights = new Map<string, number>();
  for (const [key, { config }] of service?.realServers ?? [])
    if (config.weight > 0) weights.set(key, config.weight);
  return weights;
}

function toReading(weight: number, observed: ObservedRealServer | undefined): RampReading {
  const { active = 0, inactive = 0 } = observed?.connections ?? {};
  return { weight, open: active, closed: inactive, total: Number(observed?.stats?.connections ?? 0) };
}

function withWeights(
  service: DesiredVirtualService,
  ramped: RampedWeights | undefined,
): DesiredVirtualService {
  if (ramped === undefined) return service;
  const realServers = new Map(service.realServers);
  const loweredFlag = service.hasDamper ? ({ isDamped: true } as const) : ({ isRamping: true } as const);
  for (const [key, server] of realServers) {
    const weight = ramped.weights.get(key) ?? 0;
    if (weight === server.config.weight) continue;
    realServers.set(key, {
      ...server,
      config: { ...server.config, weight },
      // The ramp multiplies all weights by `scale` for finer steps, so only a weight below that product is lowered.
      ...(weight < Math.round(server.config.weight * ramped.scale) && loweredFlag),
    });
  }
  return { ...service, realServers };
}
