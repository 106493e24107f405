import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Ramps } from '../../../../src/director/loop/ramps.ts';
import {
  desire,
  endpoint,
  podServer,
  realServer,
  slice,
  virtualService,
} from '../../balancing/plan/world.ts';

const addresses = (count: number, first = 1) =>
  Array.from({ length: count }, (_, index) => `10.0.1.${first + index}`);
const declare = (count: number, spec = {}, server = {}, others = []) => ({
  virtualServices: [virtualService('web', spec)],
  realServers: [realServer('all', 'web', addresses(count), server), ...others],
});

/** One service under the rule of ip_vs_wlc.c, whose connections close at once. */
class Kernel {
  readonly servers = new Map();
  readonly state = { table: new Map() };
  ramps = new Ramps(this);
  countedSeconds = 120;
  reads = 0;
  #second = 0;
  readonly #closed = [];

  readTimeouts = () => ({ udp: this.countedSeconds });
  readRealServers = async () => void this.reads++;

  get weights(): number[] {
    return [...this.servers.values()].map(({ config }) => config.weight);
  }

  /** @returns each server's percentage of the new connections */
  async run(input, seconds: number, perSecond = 60): Promise<number[]> {
    const desired = desire(input);
    for (let left = seconds; left > 0; left--, this.#second++) {
      const [[key, { realServers }]] = (await this.ramps.apply(desired, 1000 * this.#second)).services;
      for (const server of this.servers.values()) server.config = { weight: 0 };
      for (const [name, { config }] of realServers)
        this.servers.set(name, {
          connections: { active: 0, inactive: 0 },
          ...this.servers.get(name),
          config,
        });
      this.state.table.set(key, { realServers: this.servers });
      for (const connections of this.#closed[this.#second - this.countedSeconds] ?? [])
        connections.inactive--;
      this.#closed.push(Array.from({ length: perSecond }, () => this.#connect()));
    }
    const all = this.#closed.slice(-seconds).flat();
    return [...this.servers.values()].map(
      ({ connections }) => (100 * all.filter((one) => one === connections).length) / all.length,
    );
  }

  /** Requires that a server gets its share in every ten seconds. */
  async expectShare(input, index: number, percent: number, seconds = 150): Promise<void> {
    for (let second = 0; second < seconds; second += 10) {
      const share = (await this.run(input, 10))[index];
      assert.ok(share > 0.6 * percent && share < 1.5 * percent, `${share} % after ${second} s`);
    }
  }

  #connect() {
    const load = ({ connections, config }) =>
      (256 * connections.active + connections.inactive) / config.weight;
    const serving = [...this.servers.values()].filter(({ config }) => config.weight > 0);
    const { connections } = serving.reduce((a, b) => (load(b) <= load(a) ? b : a));
    connections.inactive++;
    return connections;
  }
}

async function busy(input, seconds = 130, perSecond = 60): Promise<Kernel> {
  const kernel = new Kernel();
  await kernel.run(input, seconds, perSecond);
  return kernel;
}

describe('the default ramp', () => {
  for (const [from, to, seconds] of [
    [3, 4, 130],
    [1, 2, 130],
    [2, 6, 130],
    [3, 4, 40],
  ])
    it(`gives a new server its share, from ${from} to ${to} servers after ${seconds} s of traffic`, async () => {
      const kernel = await busy(declare(from), seconds);
      await kernel.expectShare(declare(to), to - 1, 100 / to);
      assert.deepEqual(kernel.weights, Array(to).fill(100));
      const { reads } = kernel;
      await kernel.run(declare(to), 5);
      assert.equal(kernel.reads, reads);
    });

  for (const seconds of [5, 40, 100])
    it(`gives servers their share after an absence of ${seconds} s`, async () => {
      const kernel = await busy(declare(6));
      await kernel.run(declare(2), seconds);
      await kernel.expectShare(declare(6), 5, 100 / 6);
    });

  for (const protocols of [['UDP'], ['TCP', 'UDP']])
    it(`lasts as long as the kernel counts a UDP flow, for ${protocols.join(' and ')}`, async () => {
      const ports = protocols.map((protocol, index) => ({ name: `p${index}`, port: 53, protocol }));
      const udp = { ports, portGrouping: ports.length > 1 ? 'Together' : 'Separate' };
      const kernel = Object.assign(new Kernel(), { countedSeconds: 300 });
      await kernel.run(declare(3, udp), 310);
      await kernel.expectShare(declare(4, udp), 3, 25, 320);
    });

  it("keeps a canary's share while the other group grows and shrinks", async () => {
    const withCanary = (count: number) =>
      declare(count, {}, { weight: 90, weightOf: 'Group' }, [
        realServer('canary', 'web', addresses(1, 99), { weight: 10, weightOf: 'Group' }),
      ]);
    const kernel = await busy(withCanary(2));
    await kernel.expectShare(withCanary(3), 2, 10);
    await kernel.expectShare(withCanary(1), 2, 10);
  });

  it('continues after a restart, which starts none', async () => {
    const kernel = await busy(declare(3));
    kernel.ramps = new Ramps(kernel);
    await kernel.run(declare(3), 1);
    assert.deepEqual([kernel.weights, kernel.reads], [[100, 100, 100], 0]);
    await kernel.run(declare(4), 30);
    kernel.ramps = new Ramps(kernel);
    await kernel.expectShare(declare(4), 3, 25);
  });

  it('does not load the first of several servers that start together', async () => {
    const kernel = await busy(declare(1), 3, 0);
    for (const { connections } of kernel.servers.values()) connections.active = 50;
    await kernel.run(declare(3), 1, 0);
    assert.deepEqual(kernel.weights, [100, 100, 100]);
  });

  it('starts high where open connections dominate, and ends after a minute', async () => {
    const kernel = await busy(declare(2), 70, 1);
    for (const { connections } of kernel.servers.values()) connections.active = 50;
    await kernel.run(declare(3), 1, 0);
    assert.deepEqual(kernel.weights, [100, 100, 40]);
    await kernel.run(declare(3), 60, 0);
    assert.deepEqual(kernel.weights, [100, 100, 100]);
  });

  for (const [what, spec, weight, perSecond] of [
    ['an idle service', {}, 100, 0],
    ['slowStart with 0 seconds', { slowStart: { durationSeconds: 0 } }, 100, 60],
    ['wrr', { scheduler: 'wrr' }, 100, 60],
    ['written weights of 1', {}, 1, 60],
  ] as const)
    it(`leaves ${what} alone`, async () => {
      const kernel = await busy(declare(2, spec, { weight }), 20, perSecond);
      await kernel.run(declare(3, spec, { weight }), 1, perSecond);
      assert.deepEqual(kernel.weights, [weight, weight, weight]);
    });

  for (const [unramped, weight] of [
    [undefined, 50],
    [true, 1],
  ])
    it(`${unramped ? 'lowers' : 'leaves'} the advice of a controller that ${unramped ? 'does not ramp' : 'ramps'}`, async () => {
      const pods = podServer('pods', 'web');
      const advise = (...weights: number[]) => ({
        virtualServices: [virtualService('web', { weightPolicy: { type: 'CapacityEstimate' } })],
        realServers: [pods],
        realServerSlices: [
          slice(
            pods,
            weights.map((advisedWeight, index) =>
              endpoint(`10.0.1.${index + 1}`, { advisedWeight, unramped }),
            ),
          ),
        ],
      });
      const kernel = await busy(advise(100, 100));
      await kernel.run(advise(100, 100, 50), 1);
      assert.deepEqual(kernel.weights, [100, 100, weight]);
    });
});
