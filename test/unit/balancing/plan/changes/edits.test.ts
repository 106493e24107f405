import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { Caches } from '#base';
import { addressPool, desire, inAnyOrder, ModelDirector, realServer, virtualService } from '../world.ts';

/** `ModelDirector` compares each plan with one that is computed from scratch. */
describe('a director that updates its last results', () => {
  const names = ['a', 'b', 'c'];
  const services = [
    virtualService('a', {
      addresses: [{ ip: '192.0.2.1' }],
      ports: [
        { name: 'x', port: 80 },
        { name: 'y', port: 81 },
      ],
    }),
    virtualService('b', { addresses: [{ ip: '192.0.2.2' }], scheduler: 'mh' }),
    virtualService('c', { addresses: [{ ip: '192.0.2.3' }], persistence: { timeoutSeconds: 60 } }),
  ];
  /** Its VIP is the address of a real server. */
  const rival = virtualService('rival', { addresses: [{ ip: '10.0.0.3' }] });
  const addressPools = [addressPool('public', { addresses: ['192.0.2.0/24', '10.0.0.0/24'] })];
  const firstServers = [...names, 'a', 'missing'].map((of, index) =>
    realServer(`s${index}`, of, [`10.0.1.${index + 1}`]),
  );

  const edit = fc.record({
    index: fc.nat(firstServers.length - 1),
    addresses: fc.subarray(['10.0.0.2', '10.0.0.3', '10.0.0.4'], { minLength: 1 }),
    spec: fc.oneof(
      { weight: 8, arbitrary: fc.record({ weight: fc.nat(3) }) },
      fc.constantFrom({ state: 'Drained' }, { forwarding: { method: 'DR' } }, { addresses: ['127.0.0.1'] }),
    ),
  });
  const step = fc.oneof(
    { weight: 8, arbitrary: edit },
    { weight: 2, arbitrary: fc.constantFrom('drift', 'connections', 'time', 'lost flag', 'rival') },
  );

  function disturb(director: ModelDirector, how: string, number: number): void {
    const { host } = director;
    const [key = '', service] = [...host.table][number % host.table.size] ?? [];
    const [server] = service?.realServers.keys() ?? [];
    if (how === 'time') director.later(400_000);
    if (service === undefined || server === undefined) return;
    if (how === 'drift') host.setServer(key, server, undefined);
    if (how === 'connections') host.connect(key, server, { active: number % 2 });
    if (how === 'lost flag') host.table.set(key, { ...service, config: { ...service.config, flags: 0 } });
  }

  it('desires and changes what a new director would', async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 15, maxLength: 30 }), (steps) => {
        const director = new ModelDirector();
        let [virtualServices, realServers] = [services, firstServers];
        for (const [number, one] of steps.entries()) {
          if (one === 'rival')
            virtualServices = virtualServices === services ? [...services, rival] : services;
          else if (typeof one === 'string') disturb(director, one, number);
          else {
            const of = firstServers[one.index]?.spec.virtualServiceRef?.name ?? '';
            realServers = realServers.with(
              one.index,
              realServer(`s${one.index}`, of, one.addresses, one.spec),
            );
          }
          const { allocations, desired: before } = director;
          const input = { virtualServices, realServers, addressPools };
          director.read(input).pass();
          assert.ok(director.desired);
          const fresh = desire({ ...input, allocations, lastAccepted: before?.accepted }, new Caches());
          assert.deepEqual(inAnyOrder(director.desired), inAnyOrder(fresh));
        }
      }),
      { numRuns: 30 },
    );
  });

  it('computes no real server again for a new VirtualService', () => {
    const input = { virtualServices: services, realServers: firstServers, addressPools };
    const caches = new Caches();
    const before = desire(input, caches).services;
    const after = desire({ ...input, virtualServices: [...services, rival] }, caches).services;
    for (const [key, service] of before) assert.equal(after.get(key), service);
  });
});
