import { isSameMap, listEdits, withEdits } from '#base';
import {
  computeRampFactors,
  findRisen,
  keepDeficits,
  measureDeficits,
  warmUpMs,
  type Deficit,
  type Rise,
  type Weights,
} from '#health/pure';
import type { IpvsTable, IpvsTimeouts } from '#ipvs';
import { hasUdp, type DesiredRealServer, type DesiredState, type DesiredVirtualService } from '#plan';

export interface RampHost {
  readonly state: { readonly table: IpvsTable };
  /** Updates the connection counts in `state`. */
  readRealServers(services: readonly string[]): Promise<void>;
  readTimeouts(): IpvsTimeouts;
}

interface Ramp {
  readonly deficits: readonly Deficit[];
  readonly base: DesiredVirtualService;
  readonly ramped: DesiredVirtualService;
}

const stepMs = 1000;
/** IP_VS_TCP_S_TIME_WAIT, which has no setting. */
const timeWaitSeconds = 120;

/** Runs the default ramp (`health/policy/ramp.ts`). It reads the kernel's counts only for services that have one. */
export class Ramps {
  readonly #host: RampHost;
  readonly #ramps = new Map<string, Ramp>();
  /** When a service got its first server, within the last minute. */
  readonly #coldSinceMs = new Map<string, number>();
  #input: DesiredState['services'] | undefined;
  #output: DesiredState['services'] | undefined;
  #stepAtMs = 0;

  constructor(host: RampHost) {
    this.#host = host;
  }

  /** When the next step is due, on the monotonic clock. */
  get dueAtMs(): number | undefined {
    return this.#ramps.size === 0 ? undefined : this.#stepAtMs;
  }

  /** @param desired the state with health applied */
  async apply(desired: DesiredState, nowMs: number): Promise<DesiredState> {
    const { services } = desired;
    const edited = listEdits(this.#input, services).map(({ key }) => key);
    const steps = new Map<string, Rise | undefined>();
    const isDue = nowMs >= this.#stepAtMs;
    if (isDue) {
      this.#stepAtMs = nowMs + stepMs;
      for (const [key, sinceMs] of this.#coldSinceMs)
        if (nowMs - sinceMs > warmUpMs) this.#coldSinceMs.delete(key);
      for (const key of this.#ramps.keys()) steps.set(key, undefined);
    }
    for (const key of edited) {
      const rise = this.#findRise(key, desired, nowMs);
      if (rise !== undefined || this.#ramps.has(key)) steps.set(key, rise);
    }
    if (steps.size > 0) await this.#host.readRealServers([...steps.keys()]);
    for (const [key, rise] of steps) this.#step(key, services.get(key), rise, nowMs);
    // Later steps find changes fastest in a map that derives from the last one.
    const edits = [...edited, ...steps.keys()].map(
      (key) => [key, this.#ramps.get(key)?.ramped ?? services.get(key)] as const,
    );
    this.#input = services;
    this.#output = withEdits(this.#output ?? services, new Map(edits));
    return { ...desired, services: this.#output };
  }

  #findRise(key: string, { services, allocations }: DesiredState, nowMs: number): Rise | undefined {
    const service = services.get(key);
    if (service?.policy.hasDefaultRamp !== true) return undefined;
    const was = this.#input?.get(key);
    const before = weightsOf(was ?? this.#host.state.table.get(key));
    if (before.size === 0) {
      this.#coldSinceMs.set(key, nowMs);
      return undefined;
    }
    const isResumed = was === undefined;
    const servers = findRamping(service, before, isResumed);
    if (servers.size === 0) return undefined;
    const seconds = hasUdp(service.key, allocations.marks) ? this.#host.readTimeouts().udp : timeWaitSeconds;
    return { servers, before, isResumed, countedMs: 1000 * seconds };
  }

  #step(key: string, base: DesiredVirtualService | undefined, rise: Rise | undefined, nowMs: number): void {
    const last = this.#ramps.get(key);
    const observed = this.#host.state.table.get(key)?.realServers;
    this.#ramps.delete(key);
    if (base?.policy.hasDefaultRamp !== true || observed === undefined) return;
    const input = { weights: weightsOf(base), observed, deficits: last?.deficits ?? [], nowMs };
    const added = rise === undefined ? [] : measureDeficits(input, rise);
    const deficits = keepDeficits({ ...input, deficits: [...input.deficits, ...added] });
    if (deficits.length === 0) return;
    const ramped = withFactors(base, computeRampFactors({ ...input, deficits }, this.#coldSinceMs.get(key)));
    const isSame = last?.base === base && isSameMap(weightsOf(last.ramped), weightsOf(ramped));
    this.#ramps.set(key, { deficits, base, ramped: isSame ? last.ramped : ramped });
  }
}

function weightsOf(service?: {
  readonly realServers: ReadonlyMap<string, Pick<DesiredRealServer, 'config'>>;
}): Weights {
  const weights = new Map<string, number>();
  for (const [key, { config }] of service?.realServers ?? [])
    if (config.weight > 0) weights.set(key, config.weight);
  return weights;
}

/**
 * An edit of a server's own weight applies at once. The weights of groups and nodes change when pods come and go, so
 * they ramp too. After a restart, a weight that is too low in the kernel belongs to a ramp that had not ended.
 */
function findRamping(
  service: DesiredVirtualService,
  before: Weights,
  isResumed: boolean,
): ReadonlySet<string> {
  const servers = [...service.realServers.values()];
  if (servers.some(({ advice, config }) => advice === 'Ramped' && config.weight > 0)) return new Set();
  const weights = weightsOf(service);
  const isDerived = servers.some(({ hasGroupWeight, members }) => hasGroupWeight ?? members !== undefined);
  return isDerived || isResumed
    ? findRisen(before, weights)
    : new Set([...weights.keys()].filter((key) => !before.has(key)));
}

function withFactors(
  service: DesiredVirtualService,
  factors: ReadonlyMap<string, number>,
): DesiredVirtualService {
  const scale = scaleOf(service);
  const realServers = new Map(service.realServers);
  for (const [key, server] of realServers) {
    const full = server.config.weight * scale;
    const weight = Math.min(full, Math.max(1, Math.round(full * (factors.get(key) ?? 1))));
    if (weight === server.config.weight) continue;
    realServers.set(key, {
      ...server,
      config: { ...server.config, weight },
      ...(weight < full && { isRamping: true }),
    });
  }
  return { ...service, realServers };
}

/** The shares of groups are reduced to small integers, which are too coarse for a ramp. */
function scaleOf(service: DesiredVirtualService): number {
  if (
    ![...service.realServers.values()].some(
      ({ hasGroupWeight, advice }) => hasGroupWeight && advice === undefined,
    )
  )
    return 1;
  const weights = [...weightsOf(service).values()];
  return Math.max(1, Math.floor(Math.min(100 / Math.min(...weights), 65_535 / Math.max(...weights))));
}
