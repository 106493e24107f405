import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { desire, realServer, virtualService } from '../world.ts';
import { HealthWorld } from './health-world.ts';

const rips = (...numbers: number[]) => numbers.map((number) => `10.1.0.${number}`);
const objects = (spec: object, ...backups: object[]) => ({
  virtualServices: [virtualService('web', { healthCheck: { tcp: {} }, ...spec })],
  realServers: [realServer('web', 'web', rips(1, 2, 3)), ...backups],
});
const backup = (more = {}, addresses = rips(8, 9)) =>
  realServer('page', 'web', addresses, { backup: true, ...more });

it('a backup gets clients exactly when a sorry server would, and never while it is down', async () => {
  const specs = fc.record({
    quorum: fc.record({ minimum: fc.integer({ min: 1, max: 3 }) }),
    onFailure: fc.constantFrom('Quiesce', 'Remove'),
  });
  const steps = fc.array(fc.tuple(fc.constantFrom('up', 'down'), fc.constantFrom(1, 2, 3, 8, 9)), {
    minLength: 8,
  });
  await fc.assert(
    fc.property(specs, steps, (spec, history) => {
      const ours = new HealthWorld(objects(spec, backup({ weight: 1 }))).up();
      const sorry = new HealthWorld(objects({ ...spec, sorryServer: { addresses: rips(8, 9) } })).up();
      for (const [verb, server] of history) {
        assert.equal(ours[verb](server).weights(), sorry[verb](server).weights());
        if (verb === 'down') assert.doesNotMatch(ours.weights(), new RegExp(`${server}: [1-9]`));
      }
    }),
  );
});

it('a backup has its own weights and drains, and one without a server to offer leaves the others serving', () => {
  const weightsWith = (more: object) =>
    new HealthWorld(objects({ quorum: { minimum: 2 } }, backup(more))).up().down(1, 2).weights();
  assert.equal(weightsWith({ weight: 7, drainedAddresses: rips(9) }), '1: out, 2: out, 3: 0, 8: 7, 9: out');
  for (const more of [{ weight: 0 }, { state: 'Drained' }])
    assert.equal(weightsWith(more), '1: out, 2: out, 3: 100, 8: out, 9: out');
});

it('a backup changes no weight of the other servers', () => {
  for (const scheduler of ['sh', 'wrr']) {
    const alone = new HealthWorld(objects({ scheduler })).up().weights();
    assert.equal(
      new HealthWorld(objects({ scheduler }, backup({ weight: 3, weightOf: 'Group' }))).up().weights(),
      `${alone}, 8: out, 9: out`,
    );
  }
});

it('a backup that cannot do its job warns', () => {
  const reasonsOf = (input) => desire(input).rejections.map(({ reason }) => reason);
  assert.deepEqual(reasonsOf(objects({ scheduler: 'rr' }, backup({ weight: 1 }))), []);
  assert.deepEqual(reasonsOf(objects({}, backup({}, rips(3, 9)))), ['SorryServerIsRealServer']);
  assert.deepEqual(reasonsOf(objects({ panicThresholdPercent: 50 }, backup())), ['FieldIgnored']);
});
