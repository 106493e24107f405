import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import * as fc from 'fast-check';
import { firstCheckState, type CheckState } from '#health/pure';
import { DirectorHealth, createFixedChecker } from '../../../../src/director/health/director-health.ts';
import { addressPool, desire, realServer, virtualService, inAnyOrder } from '../../balancing/plan/world.ts';

const key = 'TCP 192.0.2.10:80';
const up = firstCheckState({ kind: 'kept', isUp: true }, 0);
const down: CheckState = { ...up, isUp: false, reason: 'ConnectTimeout', sinceMs: 1 };

function goal(spec: Readonly<Record<string, unknown>>) {
  const servers = realServer('web', 'web', ['10.0.0.5', '10.0.0.6']);
  return desire({ virtualServices: [virtualService('web', spec)], realServers: [servers] });
}

/** Health with verdicts that the test sets, and a count of how often they are read. */
function rig() {
  const known = { checkState: up, changed: [] as string[], reads: 0 };
  const health = new DirectorHealth({
    checker: {
      ...createFixedChecker(() => {
        known.reads++;
        return known.checkState;
      }),
      takeChanged: () => known.changed.splice(0),
    },
    nowMs: () => 1000,
    wallMs: () => 1000,
  });
  return { known, health };
}

const caches = new Caches();

describe('health in a pass with nothing new', () => {
  it('is the same object without any health check, so that the pass can end there', () => {
    const { health } = rig();
    const desired = goal({});
    const first = health.evaluate(desired, new Map(), false, caches);
    const second = health.evaluate(desired, new Map(), false, caches);
    assert.equal(second.health, first.health);
    assert.equal(second.desired, first.desired);
  });

  it('reads no verdict again, until one has changed', () => {
    const { known, health } = rig();
    const desired = goal({ healthCheck: { tcp: {} } });
    for (let pass = 0; pass < 3; pass++) health.evaluate(desired, new Map(), false, caches);
    known.reads = 0;
    const before = health.evaluate(desired, new Map(), false, caches);
    assert.equal(known.reads, 0);
    known.checkState = down;
    known.changed.push(`${key} 10.0.0.5:80`);
    const after = health.evaluate(desired, new Map(), false, caches);
    assert.notEqual(after.health, before.health);
    const weights = [...(after.desired.services.get(key)?.realServers.values() ?? [])].map(
      ({ config }) => config.weight,
    );
    assert.deepEqual(weights, [0, 0]);
  });
});

describe('health after an edit', () => {
  const check = { healthCheck: { tcp: {} } };
  const virtualServices = [check, { ...check, slowStart: { durationSeconds: 10 } }, check, {}].map(
    (spec, index) => virtualService(`s${index}`, { addresses: [{ ip: `192.0.2.${index + 1}` }], ...spec }),
  );
  const addressPools = [addressPool('public')];
  const serversOf = (index: number, spec = {}) =>
    realServer(`s${index}`, `s${index}`, [`10.0.${index}.5`, `10.0.${index}.6`], spec);
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ index: fc.nat(3), spec: fc.record({ weight: fc.nat(3) }) }) },
    fc.record({ index: fc.nat(3), spec: fc.constantFrom({ state: 'Drained' }, check) }),
    fc.record({ failing: fc.subarray(['10.0.0.', '10.0.1.5', '10.0.1.', '10.0.2.']) }),
    fc.record({ waitMs: fc.constantFrom(1000, 60_000) }),
  );

  it('equals that of a director that evaluates all services', async () => {
    let quickPasses = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 15, maxLength: 25 }), (steps) => {
        const world = { failing: [] as readonly string[], hasChanged: false, nowMs: 1000, reads: 0 };
        const checker = createFixedChecker((entry) => {
          world.reads++;
          return world.failing.some((prefix) => entry.includes(prefix)) ? down : up;
        });
        const clocks = { nowMs: () => world.nowMs, wallMs: () => world.nowMs };
        // Without a list of changed states, it can reuse no result.
        const full = new DirectorHealth({ ...clocks, checker });
        const takeChanged = () =>
          world.hasChanged ? [1, 2, 3].map((host) => `TCP 192.0.2.${host}:80 server`) : [];
        const quick = new DirectorHealth({ ...clocks, checker: { ...checker, takeChanged } });
        let realServers = [0, 1, 2, 3].map((index) => serversOf(index));
        for (const one of steps) {
          if ('index' in one) realServers = realServers.with(one.index, serversOf(one.index, one.spec));
          else if ('waitMs' in one) world.nowMs += one.waitMs;
          else Object.assign(world, one);
          const desired = desire({ virtualServices, realServers, addressPools });
          for (let pass = 0; pass < 2; pass++) {
            world.hasChanged = 'failing' in one && pass === 0;
            const [expected, actual] = [full, quick].map((health) => {
              world.reads = 0;
              const result = health.evaluate(
                desired,
                new Map(),
                false,
                health === quick ? caches : new Caches(),
              );
              const memory = { ...result.health.memory, services: new Map(result.health.memory.services) };
              return [inAnyOrder(result.desired), memory, result.wakeInMs, health.readStats().transitions];
            });
            assert.deepEqual(actual, expected);
            quickPasses += Number(pass === 1 && world.reads <= 2 && 'index' in one && one.index < 3);
          }
        }
      }),
      { numRuns: 30 },
    );
    assert.ok(quickPasses > 10, `only ${quickPasses} edits were applied without a full evaluation`);
  });
});
