import assert from 'node:assert/strict';
import { it } from 'node:test';
import { schedulerNames } from '#api';
import { Caches } from '#base';
import { firstCheckState } from '#health/pure';
import { applyHealth, noHealthMemory } from '#plan';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { Ramps } from '../../../../src/director/loop/ramps.ts';
import {
  draining,
  endpoint,
  ModelDirector,
  podServer,
  slice,
  virtualService,
  webKey,
} from '../../balancing/plan/world.ts';
import { pick, randomOf, type Random } from '../../fuzz/fuzz.ts';

/** Two directors serve the same service through the same events. Only one of them has anything else. */

const states = ['Up', 'Up', 'Up', 'ConnectionRefused', 'Unready', 'Terminating', 'Drained', 'Gone'];

/** A VirtualService with four pods, which each have one of `states`. */
class Tenant {
  readonly pods: string[] = Array(4).fill('Up');
  readonly number: number;
  readonly #spec: object;
  readonly #server: object;
  readonly #metadata: object;

  constructor(number: number, random: Random) {
    this.number = number;
    this.#metadata = { namespace: number === 0 ? 'default' : pick(random, ['default', 'other']) };
    this.#spec = {
      addresses: [{ ip: `192.0.2.${10 + number}` }],
      scheduler: pick(random, ['wlc', pick(random, schedulerNames)]),
      healthCheck: { tcp: {} },
      onFailure: pick(random, ['Quiesce', 'Quiesce', 'Remove']),
      drain: { timeoutSeconds: pick(random, [300, 20]) },
      ...pick(random, [{}, { persistence: {} }]),
      ...pick(random, [{}, { quorum: { minimum: 2 } }, { panicThresholdPercent: 50 }]),
    };
    this.#server = {
      weightOf: pick(random, ['Server', 'Group']),
      ...pick(random, [{}, { ports: [{ port: 8080 }] }]),
    };
  }

  objects(ports: readonly object[] = [{ port: 80 }]) {
    const name = `web${this.number}`;
    const ip = (index: number) => `10.1.${this.number}.${index}`;
    const drainedAddresses = this.pods.flatMap((state, index) => (state === 'Drained' ? ip(index) : []));
    const server = podServer(name, name, { ...this.#server, drainedAddresses }, this.#metadata);
    const endpoints = this.pods.flatMap(
      (state, index) =>
        ({
          Gone: [],
          Terminating: draining(ip(index), 2_000_000),
          Unready: endpoint(ip(index), { phase: 'Draining', notReady: true }),
        })[state] ?? ip(index),
    );
    return [
      virtualService(name, { ...this.#spec, ports }, this.#metadata),
      server,
      slice(server, endpoints, { ports: server.spec.ports }),
    ];
  }
}

class Director {
  readonly #model = new ModelDirector();
  readonly #caches = new Caches();
  readonly #state = { table: new Map() };
  readonly #ramps = new Ramps({
    state: this.#state,
    traffic: {
      observeRealServerStats: (key) => this.#state.table.get(formatVirtualServiceKey(key)).realServers,
    },
    readTimeouts: () => ({ udp: 300 }),
  });
  #memory = noHealthMemory;

  /** @returns the kernel's entry of the first service, in which every server that gets clients has connections */
  async reconcile(tenants: readonly Tenant[], ports?: readonly object[]) {
    const model = this.#model.later(15_000);
    const objects = tenants.map((tenant) => tenant.objects(tenant.number === 0 ? ports : undefined));
    const [virtualServices, realServers, realServerSlices] = [0, 1, 2].map((kind) =>
      objects.map((own) => own[kind]),
    );
    model.read({ virtualServices, realServers, realServerSlices }).plan();
    const stateOf = (entry: string) => {
      const [, tenant, pod] = /10\.1\.(\d)\.(\d)/.exec(entry);
      const reason = tenants[tenant].pods[pod];
      return firstCheckState(
        reason.startsWith('Connect') ? { kind: 'kept', isUp: false, reason } : { kind: 'kept', isUp: true },
        0,
      );
    };
    const observations = { stateOf, kernelWeightOf: () => undefined, isUplinkDown: false };
    const healthy = applyHealth(
      { desired: model.desired, observations, memory: this.#memory, nowMs: model.nowMs },
      this.#caches,
    );
    this.#memory = healthy.memory;
    const ramped = await this.#ramps.apply(healthy.desired, model.nowMs);
    model.evaluate = () => ramped;
    model.pass();
    for (const [key, service] of model.host.observe().table)
      for (const [name, { config }] of service.realServers)
        if (config.weight > 0) model.host.connect(key, name, { active: 2, inactive: 50, persistent: 1 });
    this.#state.table = model.host.observe().table;
    const { config, realServers: servers } = this.#state.table.get(webKey);
    return [config, ...servers];
  }
}

it('no further port, service or namespace changes the servers, shares or connections of a service', async () => {
  for (let run = 0; run < 15; run++) {
    const random = randomOf(run);
    const tenants = [new Tenant(0, random)];
    const [alone, crowded] = [new Director(), new Director()];
    let ports: object[] | undefined;
    for (let step = 0; step < 25; step++) {
      if (tenants.length < 4 && random(3) === 0) tenants.push(new Tenant(tenants.length, random));
      if (random(8) === 0)
        ports = [
          { name: 'first', port: 80 },
          { name: 'second', port: 443, protocol: pick(random, ['TCP', 'UDP']) },
        ].toSorted(() => random(3) - 1);
      // The silence of many services is the sign of an isolated director, so only the others fall silent.
      for (const { pods, number } of tenants)
        pods[random(4)] = number > 0 && random(2) === 0 ? 'ConnectTimeout' : pick(random, states);
      const expected = await alone.reconcile(tenants.slice(0, 1));
      assert.deepEqual(await crowded.reconcile(tenants, ports), expected, `run ${run}, step ${step}`);
    }
  }
});
