import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatCidr } from '#base';
import { effectiveVirtualService } from '#plan';
import { ModelDirector, addressPool, virtualService } from '../world.ts';

/** `name: addresses` on record, and `name: reason` of what is refused. */
function outcomeOf(director: ModelDirector): readonly string[] {
  const { desired, allocations } = director;
  const has = Object.entries(allocations.addresses).flatMap(([ip, { holders }]) =>
    holders.map(({ name }) => `${name} ${ip}`),
  );
  const told = (desired?.rejections ?? []).map(({ object, reason, severity }) =>
    severity === 'error' ? `${object.name} ${reason}` : `${object.name} warned of ${reason}`,
  );
  return [...has, ...told].toSorted();
}

const created = (year: number) => ({ creationTimestamp: `${year}-01-01T00:00:00Z` });
const shared = (name: string, port: number, year = 2020, address: object = {}) =>
  virtualService(
    name,
    { addresses: [{ pool: 'public', sharedAs: 'site', ...address }], ports: [{ port }] },
    created(year),
  );
const alone = (name: string, port: number, year: number) =>
  virtualService(name, { addresses: [{ pool: 'public' }], ports: [{ port }] }, created(year));

describe('VirtualServices with one key', () => {
  it('have one address of the pool, and others another one', () => {
    const virtualServices = [shared('web', 80, 2020), shared('mail', 25, 2021), alone('own', 80, 2022)];
    const director = new ModelDirector().read({ virtualServices });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['mail 192.0.2.1', 'own 192.0.2.2', 'web 192.0.2.1']);
    director.read({ virtualServices: [...virtualServices, shared('dns', 53, 2023)] }).pass();
    assert.ok(outcomeOf(director).includes('dns 192.0.2.1'));
  });

  it('must have different ports', () => {
    const virtualServices = [shared('web', 80, 2020), shared('rival', 80, 2021)];
    const director = new ModelDirector().read({ virtualServices });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['rival Conflicted', 'web 192.0.2.1']);
  });

  it('stay where most of them are when an older one joins them', () => {
    const first = [alone('old', 22, 2019), shared('web', 80, 2020), shared('mail', 25, 2021)];
    const director = new ModelDirector().read({ virtualServices: first });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['mail 192.0.2.2', 'old 192.0.2.1', 'web 192.0.2.2']);
    director.read({ virtualServices: [shared('old', 22, 2019), ...first.slice(1)] }).pass();
    for (let i = 0; i < 3; i++) director.later(1000).pass();
    assert.deepEqual(outcomeOf(director), ['mail 192.0.2.2', 'old 192.0.2.2', 'web 192.0.2.2']);
  });

  it('have an address of each family', () => {
    const both = { addresses: ['192.0.2.0/24', '2001:db8:1::/120'] };
    const of = (name: string, port: number) =>
      virtualService(name, {
        addresses: (['IPv4', 'IPv6'] as const).map((family) => ({
          family,
          pool: 'public',
          sharedAs: 'site',
        })),
        ports: [{ port }],
      });
    const director = new ModelDirector().read({
      virtualServices: [of('a', 80), of('b', 81)],
      addressPools: [addressPool('public', both)],
    });
    director.pass();
    const addresses = outcomeOf(director).map((line) => line.split(' ')[1]);
    assert.equal(new Set(addresses).size, 2, addresses.join());
    assert.equal(addresses.length, 4);
  });
});

describe('missingAddresses: LeaveOut', () => {
  const of = (missingAddresses?: 'LeaveOut') =>
    virtualService('web', {
      addresses: [{ pool: 'public', family: 'IPv6' }, { pool: 'public' }],
      ...(missingAddresses && { missingAddresses }),
    });

  const addressPools = [addressPool('public', { addresses: ['192.0.2.0/24'] })];

  it('serves a VirtualService on what there is, and adds the rest when there is a pool for it', () => {
    const director = new ModelDirector().read({ virtualServices: [of('LeaveOut')], addressPools });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['web 192.0.2.1', 'web warned of PoolExhausted']);
    const addresses = ['192.0.2.0/24', '2001:db8:1::/120'];
    director.read({
      virtualServices: [of('LeaveOut')],
      addressPools: [addressPool('public', { addresses })],
    });
    director.pass();
    assert.equal(outcomeOf(director).length, 2);
    assert.ok(outcomeOf(director).some((line) => line.startsWith('web 2001:db8:1::')));
  });

  it('takes source ranges of a family that is left out', () => {
    const sourceRanges = ['10.0.0.0/8', '2001:db8::/32'];
    const both = virtualService('web', {
      addresses: [{ pool: 'public' }, { pool: 'public', family: 'IPv6' }],
      missingAddresses: 'LeaveOut',
      sourceRanges,
    });
    const director = new ModelDirector().read({ virtualServices: [both], addressPools });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['web 192.0.2.1', 'web warned of PoolExhausted']);
    const status = {
      addresses: [{ ip: '192.0.2.1', since: '2026-01-01T00:00:00Z' }],
      ports: [{ protocol: 'TCP', port: 80 }],
    };
    const { spec } = effectiveVirtualService({ ...both, status }) ?? assert.fail();
    assert.deepEqual(spec.sourceRanges.map(formatCidr), ['10.0.0.0/8']);
  });

  it('is not the default', () => {
    const director = new ModelDirector().read({ virtualServices: [of()], addressPools });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['web PoolExhausted']);
  });

  it('needs one address at least', () => {
    const closed = [addressPool('public', { addresses: ['192.0.2.1'], namespaces: ['other'] })];
    const director = new ModelDirector().read({ virtualServices: [of('LeaveOut')], addressPools: closed });
    director.pass();
    assert.deepEqual(outcomeOf(director), ['web NamespaceNotAdmitted', 'web NamespaceNotAdmitted']);
  });
});
