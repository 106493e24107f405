import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { VirtualServiceResource } from '#api';
import {
  adoptFromStatuses,
  compilePools,
  createAddressPolicy,
  type AddressRecords,
  type DesiredState,
  type DesiredStateInput,
} from '#plan';
import { addressPool, desire, errorsOf, facts, virtualService } from '../world.ts';

const since = '2026-01-01T00:00:00Z';
const old = { creationTimestamp: '2026-01-01T00:00:00Z', uid: 'b' };
const young = { creationTimestamp: '2026-02-01T00:00:00Z', uid: 'a' };
const http = [{ protocol: 'TCP', port: 80 }];

/** The object with the status that a controller before VirtualAddress would have written. */
function recorded(
  resource: VirtualServiceResource,
  ips: readonly string[],
  ports: readonly unknown[] = http,
): VirtualServiceResource {
  return { ...resource, status: { addresses: ips.map((ip) => ({ ip, pool: 'public', since })), ports } };
}

const pooled = (name: string, metadata = {}) =>
  virtualService(name, { addresses: [{ pool: 'public' }] }, metadata);
const fixed = (name: string, ip: string, metadata = {}) =>
  virtualService(name, { addresses: [{ ip }] }, metadata);
const pool = addressPool('public', { addresses: ['192.0.2.0/24'] });
/** Somebody has a record, so statuses are not the only one. */
const other: AddressRecords = {
  '192.0.2.200': {
    pool: 'public',
    holders: [{ namespace: 'default', name: 'other', ports: [{ protocol: 'TCP', port: 80 }] }],
  },
};

/** The first decision of a controller. */
function decide(
  virtualServices: readonly VirtualServiceResource[],
  { records = {}, ...more }: Partial<DesiredStateInput> & { readonly records?: AddressRecords } = {},
): DesiredState {
  const addressPools = more.addressPools ?? [pool];
  const addresses = adoptFromStatuses(records, virtualServices, {
    pools: compilePools(addressPools, undefined),
    policy: createAddressPolicy(facts),
  });
  return desire({
    virtualServices,
    addressPools,
    allocations: { addresses, marks: {} },
    releases: new Map(),
    ...more,
  });
}

/** `name vip:port` of everything that is served. */
function servedBy(state: DesiredState): readonly string[] {
  return [...state.services.values()]
    .map(({ key, owner }) => (key.kind === 'address' ? `${owner.name} ${key.vip}:${key.port}` : ''))
    .toSorted();
}

describe('an upgrade from statuses to records', () => {
  it('leaves every VirtualService its address and its ports, though lower ones are free', () => {
    const state = decide([
      recorded(pooled('web'), ['192.0.2.77']),
      recorded(fixed('api', '192.0.2.78'), ['192.0.2.78']),
      pooled('new'),
    ]);
    assert.deepEqual(servedBy(state), ['api 192.0.2.78:80', 'new 192.0.2.1:80', 'web 192.0.2.77:80']);
    assert.deepEqual(state.allocations.addresses['192.0.2.77'], {
      pool: 'public',
      holders: [
        { namespace: 'default', name: 'web', since, served: true, ports: [{ protocol: 'TCP', port: 80 }] },
      ],
    });
  });

  it('leaves addresses where they are though the pools have moved, shrunk or gone', () => {
    const services = [
      recorded(pooled('web'), ['192.0.2.77']),
      recorded(fixed('api', '192.0.2.78'), ['192.0.2.78']),
    ];
    for (const addressPools of [
      [addressPool('public', { addresses: ['198.51.100.0/24'] })],
      [addressPool('public', { namespaces: ['other'] })],
      [],
    ]) {
      const state = decide(services, { addressPools });
      assert.deepEqual(servedBy(state), ['api 192.0.2.78:80', 'web 192.0.2.77:80']);
      assert.deepEqual([...new Set(state.rejections.map(({ reason }) => reason))], ['OutsidePool']);
    }
  });

  it('leaves an address to all that share it', () => {
    const https = [{ protocol: 'TCP', port: 443 }];
    const state = decide([
      recorded(fixed('web', '192.0.2.10'), ['192.0.2.10']),
      recorded(virtualService('api', { ports: [{ port: 443 }] }), ['192.0.2.10'], https),
    ]);
    assert.deepEqual(servedBy(state), ['api 192.0.2.10:443', 'web 192.0.2.10:80']);
  });

  it('leaves a port with the one that has it, though an older object asks for it', () => {
    const state = decide([
      fixed('old', '192.0.2.10', old),
      recorded(fixed('young', '192.0.2.10', young), ['192.0.2.10']),
    ]);
    assert.deepEqual(servedBy(state), ['young 192.0.2.10:80']);
    assert.deepEqual(errorsOf(state), ['Conflicted old spec.ports.0.port']);
  });

  it('gives a port that two statuses name to the older VirtualService', () => {
    const ports = [{ protocol: 'TCP', port: 1, endPort: 1000 }];
    const greedy = { ports: [{ port: 1, endPort: 1000 }], portGrouping: 'Together' };
    const state = decide([
      recorded(fixed('web', '192.0.2.10', old), ['192.0.2.10']),
      recorded(virtualService('greedy', greedy, young), ['192.0.2.10'], ports),
    ]);
    assert.deepEqual(servedBy(state), ['web 192.0.2.10:80']);
    const pools = decide([
      recorded(pooled('old', old), ['192.0.2.9']),
      recorded(pooled('young', young), ['192.0.2.9']),
    ]);
    assert.deepEqual(servedBy(pools), ['old 192.0.2.9:80', 'young 192.0.2.1:80']);
  });
});

describe('a status', () => {
  it('stands in for a record that is missing, where a pool would give the address', () => {
    const state = decide([recorded(pooled('web'), ['192.0.2.77'])], { records: other });
    assert.deepEqual(servedBy(state), ['web 192.0.2.77:80']);
  });

  it('gives nothing that no pool would give, nor what another VirtualService has', () => {
    for (const lie of ['203.0.113.1', '192.0.2.200']) {
      const state = decide([recorded(pooled('web'), [lie])], { records: other });
      assert.deepEqual(servedBy(state), ['web 192.0.2.1:80'], lie);
    }
  });

  it('may be anything at all', () => {
    for (const status of [
      { addresses: 'all', ports: [{}] },
      { addresses: [{ ip: '2130706433', since }, { ip: '::ffff:192.0.2.1', since }, null], ports: 7 },
      { addresses: [{ ip: '192.0.2.1', since }], ports: [{ protocol: 'ICMP', port: 80 }] },
    ]) {
      const state = decide([
        { ...pooled('web'), status },
        { ...pooled('api'), status },
      ]);
      assert.deepEqual(servedBy(state), ['api 192.0.2.1:80', 'web 192.0.2.2:80']);
    }
  });
});
