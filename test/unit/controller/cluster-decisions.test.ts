import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { parseIpAddress, type IpAddress } from '#base';
import type { AddressOwner } from '../../../src/controller/stores/address-owner.ts';
import { History, type DirectorReport } from './history.ts';

/** Every decision of a `History` is compared with the partial one of the controller. */

const directors = ['a', 'b'];

function settledCluster(
  services: number,
  pool: Readonly<Record<string, unknown>> = {},
  outdatedAtOnce?: number,
): History {
  const history = new History({ outdatedAtOnce });
  history.pool('one', ['192.0.2.0-192.0.2.7'], { namespaces: ['*'], default: true, ...pool });
  for (let index = 0; index < services; index++) {
    const namespace = index % 2 === 0 ? 'shop' : 'team';
    history.service(`s${index}`, {}, namespace);
    history.realServer(`s${index}`, `s${index}`, 2, 0, namespace);
  }
  history.settle({ directors });
  return history;
}

describe('a decision', () => {
  const troubled = (name: string) => ({
    more: {
      failingServices: [
        { object: `VirtualService ${name}`, service: 'x', reason: 'Degraded', up: 1, total: 2 },
      ],
    },
  });
  const cases: readonly (readonly [string, (history: History) => void, readonly string[]])[] = [
    ['nothing', () => {}, []],
    ['a report of progress', (history) => history.director('a'), []],
    ['a new namespace', (history) => history.namespaceLabels('new', {}), []],
    ['a new worker node', (history) => history.node('worker'), []],
    ['a pod', (history) => history.realServer('s2', 's2', 3), ['shop/s2']],
    ['a new service', (history) => history.service('new'), ['shop/new']],
    ['a deleted service', (history) => history.remove('VirtualService', 'shop/s0'), ['shop/s0']],
    [
      'failing clients',
      (history) => {
        const unserved = {
          object: 'VirtualService team/s1',
          reason: 'NoResponse',
          message: 'x',
          outage: true,
        };
        history.director('a', { more: { unservedServices: [unserved] } });
      },
      ['team/s1'],
    ],
    ['a failing server', (history) => history.director('a', troubled('team/s1')), ['team/s1']],
    [
      'a request for the address of another service',
      (history) => history.service('new', { addresses: history.vips('s2').map((ip) => ({ ip })) }),
      ['shop/new', 'shop/s2'],
    ],
    [
      'a server with the address of another service',
      (history) =>
        history.put('RealServer', 'shop/new', {
          virtualServiceRef: { name: 's0' },
          addresses: history.vips('s2'),
        }),
      ['shop/s0', 'shop/s2'],
    ],
    [
      'a sharing key',
      (history) => history.service('new', { addresses: [{ sharedAs: 'k' }] }),
      ['shop/new', 'shop/s0', 'shop/s2'],
    ],
    ['a new director', (history) => history.director('c'), ['shop/s0', 'shop/s2', 'team/s1', 'team/s3']],
  ];
  for (const [what, change, scope] of cases)
    it(`after ${what} is about ${scope.length} of the services`, () => {
      const history = settledCluster(4);
      change(history);
      history.decide();
      assert.deepEqual(history.scope, scope);
    });

  it('takes the services in turns after a new director', () => {
    const history = settledCluster(4, {}, 3);
    history.director('c');
    const scopes = Array.from({ length: 3 }, () => {
      history.decide();
      return history.scope;
    });
    assert.deepEqual(scopes, [['shop/s0', 'shop/s2', 'team/s1'], ['team/s3'], []]);
  });

  it('is about all services while a director may be full, and once more after that', () => {
    const history = settledCluster(2);
    const ports = Array.from({ length: 64 }, (_, index) => ({ name: `p${index}`, port: 1000 + index }));
    // The bound counts endpoints that a director would refuse, so that this test need not compute 200,000 entries.
    history.service('large', { ports, addresses: [{ ip: '198.51.100.1' }] });
    for (let index = 0; index < 32; index++) history.realServer(`large${index}`, 'large', 100);
    history.decide();
    assert.equal(history.scope.length, 3);
    history.remove('VirtualService', 'shop/large');
    history.decide();
    assert.equal(history.scope.length, 3);
    history.decide();
    assert.deepEqual(history.scope, []);
  });
});

describe('addresses that sort in another order than they were assigned', () => {
  const [nine, ten, eleven] = ['192.0.2.9', '192.0.2.10', '192.0.2.11'];

  it('stay with their sharing keys, also under a new leader', () => {
    const history = new History();
    history.pool('one', ['192.0.2.9-192.0.2.20']);
    const keys = { ab: ['a', 'b'], bc: ['b', 'c'], x: ['a'], y: ['c'] };
    for (const [index, [name, own]] of Object.entries(keys).entries()) {
      history.nowMs += 1000;
      history.service(name, {
        addresses: own.map((sharedAs) => ({ sharedAs })),
        ports: [{ port: 80 + index }],
      });
    }
    for (let leader = 0; leader < 2; leader++) {
      history.settle({ directors });
      assert.deepEqual(
        Object.keys(keys).map((name) => history.vips(name)),
        [[nine, ten], [ten, eleven], [nine], [eleven]],
      );
      history.failOver();
    }
  });

  it('keep their order, so that the last one goes when a request is removed', () => {
    const history = new History();
    history.pool('one', ['192.0.2.9-192.0.2.20']);
    history.service('web', { addresses: [{}, {}] });
    history.settle({ directors });
    assert.deepEqual(history.vips('web'), [nine, ten]);
    history.service('web', { addresses: [{}] });
    history.settle({ directors });
    assert.deepEqual(history.vips('web'), [nine]);
  });
});

interface Step {
  readonly take: (history: History) => void;
  readonly [fc.toStringMethod]: () => string;
}

function step<T>(
  weight: number,
  what: string,
  input: fc.Arbitrary<T>,
  take: (history: History, input: T) => void,
) {
  const arbitrary = input.map((value): Step => ({
    take: (history) => take(history, value),
    [fc.toStringMethod]: () => `${what} ${JSON.stringify(value)}`,
  }));
  return { weight, arbitrary };
}

const key = fc.constantFrom('shop/s0', 'team/s1', 'shop/s2', 'team/s3', 'shop/s4', 'team/s5');
/** The last two are outside the pool. */
const ip = fc.nat(9).map((last) => parseIpAddress(`192.0.2.${last}`));
const someIps = fc.oneof(
  { weight: 3, arbitrary: fc.constant<IpAddress[]>([]) },
  { weight: 1, arbitrary: fc.uniqueArray(ip, { minLength: 1, maxLength: 2 }) },
);
const rarely = fc.nat(4).map((n) => n === 0);
const nameOf = (of: string): string => of.slice(of.indexOf('/') + 1);
const namespaceOf = (of: string): string => of.slice(0, of.indexOf('/'));

const spec = fc.oneof(
  fc.constantFrom(
    {},
    { addresses: [{ sharedAs: 'k' }] },
    { addresses: [{}, { family: 'IPv6' }], missingAddresses: 'LeaveOut' },
    { addresses: [{ pool: 'two' }] },
    { addresses: [{}, {}] },
    { addresses: [{ sharedAs: 'j' }, { sharedAs: 'k' }] },
  ),
  fc.record({
    addresses: ip.map((one) => [{ ip: one }]),
    shareAddressesWith: fc.constantFrom(['*'], ['none']),
  }),
);

const owner = fc
  .record({
    key,
    state: fc.constantFrom<AddressOwner['state']>('ours', 'ours', 'refused', 'foreign'),
    port: fc.constantFrom(80, 443),
    requestedIps: someIps,
    statusIps: someIps,
    recordedIps: someIps,
    foreignAddressAnnotation: someIps,
    isRestoredFromBackup: rarely,
    isSharing: rarely,
  })
  .map(({ port, foreignAddressAnnotation: hinted, isSharing, ...rest }): AddressOwner => ({
    ...rest,
    kind: 'Service',
    namespace: namespaceOf(rest.key),
    name: nameOf(rest.key),
    createdAt: '2026-01-01T00:00:00Z',
    ports: [{ protocol: 'TCP', port }],
    foreignAddressAnnotation:
      hinted.length === 0 ? undefined : { key: 'metallb.io/loadBalancerIPs', ips: hinted },
    foreignPoolAnnotation: undefined,
    sharingKey: isSharing ? 'k' : undefined,
  }));

const report = fc.oneof<fc.Arbitrary<DirectorReport>[]>(
  fc.constant({}),
  fc.constant({}),
  fc.nat(60).map((through) => ({ through })),
  ip.map((one) => ({ releasing: [one] })),
  fc.record({ ip, bound: fc.boolean() }).map((one) => ({ addressesInUse: [one] })),
  key.map((one) => ({ refused: [{ object: `VirtualService ${one}`, reason: 'Refused', message: 'x' }] })),
  key.map((one) => ({
    more: {
      failingServices: [{ object: `VirtualService ${one}`, service: 'x', reason: 'NoneUp', up: 0, total: 2 }],
    },
  })),
);

const steps = fc.oneof(
  step(8, 'apply', fc.tuple(key, spec, fc.constantFrom(80, 443)), (history, [which, fields, port]) =>
    history.put('VirtualService', which, { ...fields, ports: [{ port }] }),
  ),
  step(
    4,
    'delete',
    fc.tuple(fc.constantFrom('VirtualService', 'VirtualService', 'RealServer'), key),
    (history, [kind, which]) => history.remove(kind, which),
  ),
  step(2, 'real server', fc.tuple(key, key, someIps), (history, [which, service, addresses]) =>
    history.put('RealServer', which, {
      virtualServiceRef: { name: nameOf(service) },
      addresses: ['10.9.0.1', ...addresses],
    }),
  ),
  step(4, 'slice', fc.tuple(key, someIps), (history, [which, addresses]) =>
    history.put('RealServerSlice', `${which}-1`, {
      virtualServiceName: nameOf(which),
      realServerName: nameOf(which),
      endpoints: ['10.8.0.1', ...addresses].map((address) => ({
        address,
        phase: 'Serving',
        podUID: address,
      })),
    }),
  ),
  step(4, 'owner', owner, ({ owners }, one) => void owners.set(one.key, one)),
  step(1, 'no owner', key, ({ owners }, which) => void owners.delete(which)),
  step(6, 'report', fc.tuple(fc.constantFrom(...directors), report), (history, [name, what]) =>
    history.director(name, what),
  ),
  step(1, 'absent', rarely, (history, isAbsent) => {
    history.absent = isAbsent ? [{ node: 'b', reason: 'Silent', message: 'x' }] : [];
  }),
  step(
    1,
    'pool two',
    fc.tuple(fc.constantFrom('192.0.2.6-192.0.2.9', '2001:db8::1/128'), fc.boolean()),
    (history, [range, isDefault]) =>
      history.pool('two', [range], {
        namespaceSelector: { matchLabels: { tier: 'two' } },
        default: isDefault,
      }),
  ),
  step(1, 'label', fc.constantFrom('one', 'two'), (history, tier) =>
    history.namespaceLabels('shop', { tier }),
  ),
  step(2, 'record', fc.tuple(ip, fc.option(key)), (history, [address, holder]) => {
    const holders =
      holder === null
        ? undefined
        : [
            {
              namespace: namespaceOf(holder),
              name: nameOf(holder),
              ports: [{ protocol: 'TCP' as const, port: 80 }],
            },
          ];
    history.setRecord(address, holders && { holders });
  }),
  step(1, 'new leader', fc.constant(0), (history) => history.failOver()),
  step(3, 'wait', fc.constantFrom(1000, 61_000, 700_000), (history, ms) => void (history.nowMs += ms)),
  step(6, 'write', fc.constant(0), (history) => void history.write(history.decide())),
  step(4, 'settle', fc.constant(0), (history) => void history.settle({ directors })),
  step(2, 'write only', fc.constantFrom('VirtualAddress', 'VirtualService'), (history, kind) => {
    history.write(history.decide(), (id) => id.startsWith(kind));
  }),
);

it('partial decisions agree with those for the whole cluster in every history', async () => {
  const seen = { decisions: 0, partial: 0 };
  const pool = fc.constantFrom({}, {}, { keepReleasedSeconds: 0 }, { maxAddressesPerNamespace: 3 });
  const batch = fc.array(steps, { minLength: 1, maxLength: 3 });
  const { LVS_FUZZ_RUNS: runs = 30, LVS_FUZZ_SEED: seed = 1 } = process.env;
  await fc.assert(
    fc.property(
      pool,
      fc.array(batch, { minLength: 4, maxLength: 12 }),
      fc.constantFrom(undefined, 2),
      (limits, list, outdatedAtOnce) => {
        const history = settledCluster(4, limits, outdatedAtOnce);
        for (const changes of list) {
          for (const { take } of changes) take(history);
          const { virtualServices } = history.decide();
          seen.decisions++;
          if ([...virtualServices.keys()].some((one) => !history.scope.includes(one))) seen.partial++;
        }
      },
    ),
    { numRuns: Number(runs), seed: Number(seed) },
  );
  assert.ok(
    seen.partial > seen.decisions / 2,
    `only ${seen.partial} of ${seen.decisions} left a service out`,
  );
});
