import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { RealServerResource, VirtualServiceResource } from '#api';
import { rebuildAddressRecords } from '#plan';
import { addressPool, ModelDirector, realServer, virtualService } from '../world.ts';

const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
const pooled = (name: string, spec: Readonly<Record<string, unknown>> = {}) =>
  virtualService(name, { addresses: [{ pool: 'public' }], ...spec });

/** Seven VirtualServices of a pool on addresses that are not the lowest free ones any more. */
function serving(
  serviceOf: (name: string, index: number) => VirtualServiceResource = (name) => pooled(name),
  serverOf: (name: string, index: number) => RealServerResource = (name, index) =>
    realServer(name, name, [`10.0.0.${index + 10}`]),
): ModelDirector {
  const virtualServices = names.map(serviceOf);
  const realServers = names.map(serverOf);
  const director = new ModelDirector();
  director.read({ virtualServices: [pooled('0-first'), ...virtualServices], realServers }).pass();
  director.read({ virtualServices, realServers });
  for (let i = 0; i < 4; i++) director.later(1000).pass();
  return director;
}

/** The next process, which finds no ledger. */
function loseLedger(director: ModelDirector): ModelDirector {
  const next = new ModelDirector();
  Object.assign(next.host, director.host);
  const { virtualServices = [], realServers = [], addressPools = [] } = director.input;
  next.allocations = {
    addresses: rebuildAddressRecords({}, { virtualServices, realServers, addressPools }, next.host.observe()),
    marks: {},
  };
  next.ownedVips = director.ownedVips;
  return next.read(director.input);
}

function addressesOf({ allocations }: ModelDirector): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(allocations.addresses).map(([ip, { holders }]) => [holders[0]?.name, ip]),
  );
}

describe('a director that has lost its ledger', () => {
  const rows: readonly (readonly [string, () => ModelDirector])[] = [
    ['by their real servers', () => serving()],
    [
      'by their ports where the real servers are the same',
      () =>
        serving(
          (name, index) => pooled(name, { ports: [{ port: 8000 + index }] }),
          (name) => realServer(name, name, ['10.0.0.5']),
        ),
    ],
    [
      'by packet rules where all ports balance together',
      () => serving((name) => pooled(name, { portGrouping: 'Together' })),
    ],
    [
      'where real servers overlap',
      () =>
        serving(undefined, (name, index) =>
          realServer(
            name,
            name,
            Array.from({ length: index + 1 }, (_, i) => `10.0.0.${i + 5}`),
          ),
        ),
    ],
  ];
  for (const [how, start] of rows) {
    it(`finds the address of each VirtualService in the kernel, ${how}`, () => {
      const director = start();
      const before = addressesOf(director);
      assert.equal(Object.keys(before).length, names.length);
      assert.ok(!Object.values(before).includes('192.0.2.1'), 'a lower one is free');
      const next = loseLedger(director);
      next.pass();
      assert.deepEqual(addressesOf(next), before);
    });
  }

  it('gives no address that was served to a VirtualService that is new', () => {
    const director = serving();
    const before = addressesOf(director);
    const { virtualServices = [], realServers = [] } = director.input;
    director.read({
      virtualServices: [pooled('z-new'), ...virtualServices],
      realServers: [realServer('z-new', 'z-new', ['10.0.0.99']), ...realServers],
    });
    const next = loseLedger(director);
    next.pass();
    assert.deepEqual(addressesOf(next), { ...before, 'z-new': '192.0.2.1' });
  });

  it('chooses by the pool where the kernel is empty', () => {
    const director = serving();
    director.host.table = new Map();
    const next = loseLedger(director);
    next.pass();
    assert.equal(Object.keys(addressesOf(next)).length, names.length);
  });

  it('keeps two alike VirtualServices in their pools, and later when a pool shrinks', () => {
    const pool = (name: string, last: number) =>
      addressPool(name, { addresses: [`192.0.2.${last}-192.0.2.${last + 9}`] });
    const of = (name: string, of: string) => virtualService(name, { addresses: [{ pool: of }] });
    const realServers = ['a', 'b'].map((name) => realServer(name, name, ['10.0.0.10']));
    const addressPools = [pool('p', 10), pool('q', 20)];
    const director = new ModelDirector();
    director.read({ virtualServices: [of('b', 'p')], realServers, addressPools }).pass();
    director.read({ virtualServices: [of('a', 'q'), of('b', 'p')], realServers, addressPools });
    for (let i = 0; i < 4; i++) director.later(1000).pass();
    const before = addressesOf(director);
    assert.deepEqual(before, { a: '192.0.2.20', b: '192.0.2.10' });
    const next = loseLedger(director);
    next.pass();
    assert.deepEqual(addressesOf(next), before);
    next.read({ ...director.input, addressPools: [pool('p', 15), pool('q', 25)] });
    for (let i = 0; i < 4; i++) next.later(1000).pass();
    assert.deepEqual(addressesOf(next), before);
  });

  it('keeps addresses that VirtualServices name and share, though no pool holds them any more', () => {
    const at = (name: string, port: number) =>
      virtualService(name, { addresses: [{ ip: '192.0.2.50' }], ports: [{ port }] });
    const virtualServices = [at('api', 443), at('web', 80)];
    const realServers = ['api', 'web'].map((name) => realServer(name, name, ['10.0.0.10']));
    const director = new ModelDirector();
    director.read({ virtualServices, realServers }).pass();
    director.read({
      ...director.input,
      addressPools: [addressPool('public', { addresses: ['198.51.100.0/24'] })],
    });
    const next = loseLedger(director);
    next.pass();
    assert.deepEqual([...next.host.table.keys()].toSorted(), ['TCP 192.0.2.50:443', 'TCP 192.0.2.50:80']);
    assert.deepEqual(
      next.allocations.addresses['192.0.2.50']?.holders.map(({ name, ports }) => [name, ports[0]?.port]),
      [
        ['api', 443],
        ['web', 80],
      ],
    );
    next.read({ ...next.input, virtualServices: [...virtualServices, at('new', 8080)] }).pass();
    assert.equal(next.host.table.size, 2, 'a new one gets nothing there');
  });
});
