import {
  createWeightController,
  meanEffectiveWeight,
  type ConnectionReading,
  type WeightController,
} from '#weight';
import type { DesiredSwitchState } from './desired/desired-state.ts';
import type { BackendAllocation } from './desired/backend-allocations.ts';
import { maxWeight, averageWeight, type WeightedPool } from './desired/weighted-pools.ts';
import type { ServerCounters } from './haproxy/counters.ts';

/** A group of servers with load-based weights, and the controller that computes them. */
interface PoolState {
  readonly pool: WeightedPool;
  readonly controller: WeightController;
  /** The numbers of its backends. */
  readonly backends: readonly number[];
}

/**
 * Computes server weights from the requests that this L7 switch sends. Each L7 switch computes its own, because the
 * response times that it sees also reflect the other work of a server.
 *
 * A pool is a group of servers that share requests by their load. A backend is a `backend` section of HAProxy, and its
 * number is its position in `allocations`, from 1. A slot is the numbered place of a server in a backend.
 */
export class ServerLoads {
  /** By pool and server. */
  readonly #weights = new Map<string, Map<string, number>>();
  #poolStates = new Map<string, PoolState>();
  #allocations: readonly BackendAllocation[];
  #version = 0;

  /**
   * @param allocations the backend sections of HAProxy as the previous process left them; the weights continue from
   * theirs
   */
  constructor(allocations: readonly BackendAllocation[]) {
    this.#allocations = allocations;
    for (const { pool, weights = {} } of allocations)
      for (const [server, weight] of Object.entries(weights)) this.#setWeight(pool ?? '', server, weight);
  }

  /** Increases when a weight changes. */
  get version(): number {
    return this.#version;
  }

  /** Returns the weight of a server in HAProxy, or undefined if it is not known yet. */
  weightOf(pool: string, server: string): number | undefined {
    return this.#weights.get(pool)?.get(server);
  }

  /** The numbers of the backends that need their requests counted. */
  get backendsToCount(): readonly number[] {
    return [...this.#poolStates.values()].flatMap(({ pool, backends }) =>
      pool.policy.type === 'InFlight' ? backends : [],
    );
  }

  /** The number of all backends in HAProxy, counted or not. */
  get backendCount(): number {
    return this.#allocations.length;
  }

  /** Replaces the pools, and with them the set of servers that get load-based weights. */
  setPools({ weightedPools, allocations }: Pick<DesiredSwitchState, 'weightedPools' | 'allocations'>): void {
    this.#allocations = allocations;
    const indexesByPool = Map.groupBy(
      weightedPools.length === 0 ? [] : allocations.keys(),
      (index) => allocations[index]?.pool,
    );
    const last = this.#poolStates;
    this.#poolStates = new Map(
      weightedPools.map((pool) => {
        const previous = last.get(pool.key);
        // A change of these settings needs a new controller. `directorsRamp` is set if HAProxy applies a `slowStart`,
        // so that the computed weights must have no ramp.
        const isSame =
          previous?.pool.scheduler === pool.scheduler &&
          previous.pool.directorsRamp === pool.directorsRamp &&
          JSON.stringify(previous.pool.policy) === JSON.stringify(pool.policy);
        const controller = isSame
          ? previous.controller
          : createWeightController({ ...pool, countsRequests: true });
        const scale = averageWeight / meanEffectiveWeight(pool.scheduler);
        controller.observeRealServers(
          [...pool.servers].map(([name, resources]) => {
            const weight = isSame ? undefined : this.weightOf(pool.key, name);
            return {
              name,
              ...(weight === undefined ? {} : { effectiveWeight: weight / scale }),
              ...(resources?.cpuLimit === undefined ? {} : { cpuLimitCores: resources.cpuLimit }),
              ...(resources?.cpuRequest === undefined ? {} : { cpuRequestCores: resources.cpuRequest }),
            };
          }),
        );
        const backends = (indexesByPool.get(pool.key) ?? []).map((index) => index + 1);
        return [pool.key, { pool, controller, backends }];
      }),
    );
    for (const pool of this.#weights.keys()) if (!this.#poolStates.has(pool)) this.#weights.delete(pool);
  }

  /** @param counters the counters of the counted backends, by backend number */
  update(counters: ReadonlyMap<number, readonly ServerCounters[]>, nowMs: number): void {
    for (const { pool, controller, backends } of this.#poolStates.values()) {
      controller.observeConnections(
        backends.flatMap((number) => this.#readingsOf(number, counters.get(number) ?? [], nowMs)),
      );
      const { weights } = controller.tick(nowMs);
      const highestWeight = Math.max(...[...weights.values()].map(({ effectiveWeight }) => effectiveWeight));
      const scale = Math.min(averageWeight / meanEffectiveWeight(pool.scheduler), maxWeight / highestWeight);
      for (const [server, { effectiveWeight }] of weights) {
        const weight = Math.max(1, Math.round(effectiveWeight * scale));
        if (this.weightOf(pool.key, server) === weight) continue;
        this.#setWeight(pool.key, server, weight);
        this.#version++;
      }
    }
  }

  #setWeight(pool: string, server: string, weight: number): void {
    this.#weights.set(pool, (this.#weights.get(pool) ?? new Map<string, number>()).set(server, weight));
  }

  #readingsOf(
    backend: number,
    servers: readonly ServerCounters[],
    atMs: number,
  ): readonly ConnectionReading[] {
    const slots = this.#allocations[backend - 1]?.slots ?? [];
    return servers.flatMap(({ slot, requests, openRequests, responseMs }) => {
      const realServer = slots[slot - 1];
      if (realServer === undefined) return [];
      // Each backend has its own counters, so it is treated like a separate director.
      const reading = { realServer, director: `b${backend}`, atMs };
      return {
        ...reading,
        totalConnections: requests,
        activeConnections: openRequests,
        // HAProxy reports whole milliseconds. Adding 5 keeps the step from 1 ms to 2 ms from looking like twice the
        // response time.
        ...(responseMs === undefined ? {} : { probeMs: responseMs + 5 }),
      };
    });
  }
}
