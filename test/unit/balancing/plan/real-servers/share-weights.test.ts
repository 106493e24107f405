import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { HealthWorld, service } from '../health/health-world.ts';
import { desire, realServer, virtualService } from '../world.ts';

interface Group {
  readonly weight: number;
  readonly servers: number;
  readonly weightOf?: 'Server' | 'Group';
}

/** Two RealServers and more behind one VirtualService. The servers of the second begin at 10.1.1.1. */
function objects(groups: readonly Group[], spec: Readonly<Record<string, unknown>> = { scheduler: 'wrr' }) {
  return {
    virtualServices: [virtualService('web', spec)],
    realServers: groups.map(({ weight, servers, weightOf = 'Group' }, group) =>
      realServer(
        `group-${group}`,
        'web',
        Array.from({ length: servers }, (_, index) => `10.1.${group}.${index + 1}`),
        { weight, weightOf },
      ),
    ),
  };
}

/** The weights of one server of each group in the kernel, and the sum of all. */
function weightsOf(input: ReturnType<typeof objects>) {
  const servers = [...(desire(input).services.get(service)?.realServers.values() ?? [])];
  const sums = input.realServers.map(({ metadata: { name } }) =>
    servers.filter(({ owner }) => owner.name === name).reduce((sum, { config }) => sum + config.weight, 0),
  );
  const each = input.realServers.map(
    ({ metadata: { name } }) => servers.find(({ owner }) => owner.name === name)?.config.weight,
  );
  return { each, sums, sum: sums.reduce((a, b) => a + b, 0) };
}

describe('a weight that a group of servers has together', () => {
  it('gives 70 to 30 with small numbers, so that wrr does not serve one group first', () => {
    const { each } = weightsOf(
      objects([
        { weight: 70, servers: 3 },
        { weight: 30, servers: 7 },
      ]),
    );
    assert.deepEqual(each, [11, 2]);
  });

  it('keeps its share whatever the number of servers', async () => {
    const share = fc.record({
      weight: fc.integer({ min: 1, max: 1000 }),
      servers: fc.integer({ min: 1, max: 60 }),
    });
    await fc.assert(
      fc.property(fc.array(share, { minLength: 2, maxLength: 4 }), (groups) => {
        const { sums, sum } = weightsOf(objects(groups));
        const all = groups.reduce((total, { weight }) => total + weight, 0);
        for (const [group, { weight }] of groups.entries())
          assert.ok(
            Math.abs((sums[group] ?? 0) / sum - weight / all) < 0.02,
            `${sums.join()} for group ${group}`,
          );
      }),
    );
  });

  it('stands beside weights of single servers', () => {
    const { each } = weightsOf(
      objects([
        { weight: 100, servers: 3, weightOf: 'Server' },
        { weight: 100, servers: 2 },
      ]),
    );
    assert.deepEqual(each, [2, 1]);
  });

  it('is divided among the servers that pass their checks', () => {
    const groups = [
      { weight: 80, servers: 4 },
      { weight: 20, servers: 1 },
    ];
    const world = new HealthWorld(objects(groups, { scheduler: 'wrr', healthCheck: { icmp: {} } })).up();
    const weights = () =>
      [...(world.effective.services.get(service)?.realServers.values() ?? [])].map(
        ({ config }) => config.weight,
      );
    assert.deepEqual(weights(), [1, 1, 1, 1, 1]);
    world.down(3, 4);
    assert.deepEqual(weights(), [2, 2, 0, 0, 1]);
    world.after(60_000).up();
    assert.deepEqual(weights(), [1, 1, 1, 1, 1]);
  });

  it('is the limit of all servers where the scheduler reads a limit', () => {
    const { each } = weightsOf(objects([{ weight: 100, servers: 3 }], { scheduler: 'ovf' }));
    assert.deepEqual(each, [33]);
  });

  it('fills the table of sh in proportion', () => {
    const { sums } = weightsOf(
      objects(
        [
          { weight: 90, servers: 3 },
          { weight: 10, servers: 1 },
        ],
        { scheduler: 'sh' },
      ),
    );
    assert.deepEqual(sums, [9, 1]);
  });

  it('of 0 takes the whole group out', () => {
    const { each } = weightsOf(
      objects([
        { weight: 0, servers: 3 },
        { weight: 20, servers: 2 },
      ]),
    );
    assert.deepEqual(each, [0, 1]);
  });
});
