import assert from 'node:assert/strict';
import { Caches } from '#base';
import { firstCheckState, type CheckStart, type FailureReason, type CheckState } from '#health/pure';
import type { IpvsTable } from '#ipvs/pure';
import {
  applyHealth,
  describeChecks,
  listCheckedServers,
  noHealthMemory,
  type DesiredState,
  type DesiredStateInput,
  type HealthMemory,
  type HealthObservations,
  type ServiceHealth,
} from '#plan';
import { desire } from '../world.ts';

export const service = 'TCP 192.0.2.10:80';

/** A goal and what probes say of its servers, with the time as a number. Servers are named by the end of their address. */
export class HealthWorld {
  nowMs = 1_000_000;
  desired: DesiredState;
  memory: HealthMemory = noHealthMemory;
  isUplinkDown = false;
  /** When it wants to be asked again. */
  wakeAtMs: number | undefined;
  effective: DesiredState;
  table: IpvsTable;
  readonly #checkStates = new Map<string, CheckState>();
  readonly #caches = new Caches();
  #isFirst = true;

  constructor(input: Partial<DesiredStateInput>, table: IpvsTable = new Map()) {
    this.desired = desire(input);
    this.effective = this.desired;
    this.table = table;
    this.want(input, table);
  }

  /** Other objects. */
  want(input: Partial<DesiredStateInput>, table: IpvsTable = new Map()): this {
    this.desired = desire(input);
    this.table = table;
    const checks = describeChecks(
      [...this.desired.services].flatMap((entry) => listCheckedServers(...entry)),
      table,
      this.#isFirst,
    );
    this.#isFirst = false;
    const wanted = new Set(checks.map(({ id }) => id));
    for (const id of this.#checkStates.keys()) if (!wanted.has(id)) this.#checkStates.delete(id);
    for (const { id, start } of checks)
      if (!this.#checkStates.has(id)) this.#checkStates.set(id, firstCheckState(start, this.nowMs));
    return this.evaluate();
  }

  /** Verdicts of the servers of `service`; all of them when none is named. */
  up(...servers: readonly number[]): this {
    return this.#turn(servers, { kind: 'kept', isUp: true });
  }

  down(...servers: readonly number[]): this {
    return this.#turn(servers, { kind: 'kept', isUp: false, reason: 'ConnectTimeout' });
  }

  /** They failed their last probe, and have not failed often enough. */
  suspect(...servers: readonly number[]): this {
    return this.#change(servers, (checkState) => ({
      ...checkState,
      contradictions: 1,
      reason: 'ConnectTimeout',
    }));
  }

  fail(reason: FailureReason, ...servers: readonly number[]): this {
    return this.#turn(servers, { kind: 'kept', isUp: false, reason });
  }

  /** A new process knows from the kernel which servers are down, but not why. */
  restart(): this {
    const wasIsolated = this.memory.isolation !== undefined;
    this.memory = noHealthMemory;
    for (const [id, { isUp }] of this.#checkStates)
      this.#checkStates.set(id, firstCheckState({ kind: 'kept', isUp }, this.nowMs));
    return this.evaluate(wasIsolated);
  }

  after(ms: number): this {
    this.nowMs += ms;
    return this.evaluate();
  }

  evaluate(wasIsolated = false): this {
    const observations: HealthObservations = {
      stateOf: (entry) => this.#checkStates.get(entry),
      kernelWeightOf: (key, server) => this.table.get(key)?.realServers.get(server)?.config.weight,
      isUplinkDown: this.isUplinkDown,
      wasIsolated,
    };
    const answer = applyHealth(
      { desired: this.desired, observations, memory: this.memory, nowMs: this.nowMs },
      this.#caches,
    );
    this.effective = answer.desired;
    this.memory = answer.memory;
    this.wakeAtMs = answer.wakeAtMs;
    return this;
  }

  /** `1: 100, 2: 0, 3: out`: the weights of a service, and who leaves it. */
  weights(key = service): string {
    const servers = [...(this.effective.services.get(key)?.realServers ?? [])];
    return servers
      .map(
        ([server, { config, intent }]) =>
          `${nameOf(server)}: ${intent !== 'Serving' ? 'out' : config.weight}`,
      )
      .join(', ');
  }

  health(key = service): ServiceHealth {
    return this.memory.services.get(key) ?? assert.fail(`${key} is not judged`);
  }

  #turn(servers: readonly number[], beginning: CheckStart): this {
    return this.#change(servers, (checkState) =>
      checkState.isUp === (beginning.kind === 'kept' && beginning.isUp) && checkState.isProven
        ? checkState
        : firstCheckState(beginning, this.nowMs),
    );
  }

  #change(servers: readonly number[], change: (checkState: CheckState) => CheckState): this {
    for (const [id, checkState] of this.#checkStates) {
      if (servers.length > 0 && !servers.includes(nameOf(id))) continue;
      this.#checkStates.set(id, change(checkState));
    }
    return this.evaluate();
  }
}

function nameOf(key: string): number {
  return Number(/(\d+)\]?:\d+$/.exec(key)?.[1] ?? 0);
}
