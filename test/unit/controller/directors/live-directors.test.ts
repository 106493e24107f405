import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { directorLabel, parserOf, type NodeRecord } from '#cluster';
import {
  compareVersions,
  describeDirectors,
  liveDirectors,
} from '../../../../src/controller/directors/live-directors.ts';
import { DirectorFleet } from '../../../../src/controller/directors/programming.ts';

function director(name: string, status: Record<string, unknown>) {
  return parserOf('Director')({
    apiVersion: 'networking.lvs-operator.io/v1alpha1',
    kind: 'Director',
    metadata: { name, uid: `uid-${name}`, resourceVersion: '5' },
    spec: {},
    status,
  });
}

function node(name: string, labels: Readonly<Record<string, string>>, isReady = true): [string, NodeRecord] {
  const record = {
    name,
    uid: '',
    addresses: [],
    internalAddresses: [],
    podCidrs: [],
    isReady,
    isUnschedulable: false,
    isDraining: false,
    labels,
  };
  return [name, record];
}

const through = { programmedThrough: { virtualServices: '99' } };
const retired = {
  conditions: [
    {
      type: 'Ready',
      status: 'False',
      reason: 'Retired',
      message: 'The node is no director any more.',
      lastTransitionTime: '2026-01-01T00:00:00Z',
    },
  ],
};
const labelled = { [directorLabel]: '' };

describe('directors', () => {
  const nodes = new Map([
    node('serves', labelled),
    node('down', labelled, false),
    node('left', {}),
    node('gave-back', {}),
  ]);
  const live = liveDirectors(
    [
      director('serves', { nodeName: 'serves', ...through }),
      director('down', { nodeName: 'down', ...through }),
      director('left', { nodeName: 'left', ...through }),
      director('gave-back', { nodeName: 'gave-back', ...retired }),
      director('gone', { nodeName: 'gone', ...through }),
    ],
    nodes,
  );

  it('are live where their node is, until they have given it back', () => {
    assert.deepEqual(
      live.map(({ name, isServing }) => [name, isServing]),
      [
        ['left', false],
        ['serves', true],
      ],
    );
  });

  it('are asked to serve only where the node is to be a director', () => {
    const fleet = new DirectorFleet(live);
    const question = { object: 'VirtualService shop/web', wasProgrammed: false };
    const neededVersions = { virtualServices: '99' };
    assert.deepEqual(fleet.programmingOf({ ...question, neededVersions }), {
      directors: 1,
      programmed: 1,
      inMaintenance: [],
      verdict: { kind: 'programmed' },
    });
    assert.deepEqual(
      fleet.programmingOf({ ...question, neededVersions: { virtualServices: '100' } }).verdict,
      {
        kind: 'pending',
        directors: ['serves'],
      },
    );
    const other = liveDirectors([director('left', { nodeName: 'left', ...through })], nodes);
    assert.equal(
      new DirectorFleet(other).programmingOf({ ...question, neededVersions }).verdict.kind,
      'noDirectors',
    );
  });

  it('are waited for only where they take clients', () => {
    const maintenance = { since: '2026-01-01T00:00:00Z', active: 3, inactive: 0 };
    const fleetOf = (...of: readonly ReturnType<typeof director>[]) =>
      new DirectorFleet(liveDirectors(of, new Map([node('a', labelled), node('b', labelled)])));
    // Somebody works on it: it has not taken in what the other has, and refuses what the other serves.
    const refused = [{ object: 'VirtualService shop/web', reason: 'Refused', message: 'No.' }];
    const away = director('a', { nodeName: 'a', ...through, maintenance, refused });
    const there = director('b', { nodeName: 'b', programmedThrough: { virtualServices: '100' } });
    const question = { object: 'VirtualService shop/web', wasProgrammed: false };
    const neededVersions = { virtualServices: '100' };
    assert.deepEqual(fleetOf(away, there).programmingOf({ ...question, neededVersions }), {
      directors: 1,
      programmed: 1,
      inMaintenance: ['a'],
      verdict: { kind: 'programmed' },
    });
    assert.deepEqual(fleetOf(away).programmingOf({ ...question, neededVersions }), {
      directors: 0,
      programmed: 0,
      inMaintenance: ['a'],
      verdict: { kind: 'inMaintenance', directors: ['a'] },
    });
  });

  it('fail a service for a dead link only if all of them have one', () => {
    const object = 'VirtualService shop/web';
    const refused = [{ object, reason: 'NoLink', message: 'eth1 has no link.' }];
    const ask = (ofSecond: typeof refused) => {
      const both = [
        director('a', { nodeName: 'a', ...through, refused }),
        director('b', { nodeName: 'b', ...through, refused: ofSecond }),
      ];
      const fleet = new DirectorFleet(
        liveDirectors(both, new Map([node('a', labelled), node('b', labelled)])),
      );
      const { programmed, verdict } = fleet.programmingOf({
        object,
        wasProgrammed: true,
        neededVersions: { virtualServices: '99' },
      });
      return [programmed, verdict.kind];
    };
    assert.deepEqual(ask([]), [1, 'programmed']);
    assert.deepEqual(ask(refused), [0, 'refused']);
  });

  it('fail a routed service only if none of them has a BGP session for its pool and family', () => {
    const bgp = {
      sessions: [],
      unannouncedPools: [{ name: 'routed', family: 'IPv6', message: 'No session.' }],
    };
    const ask = (ofSecond: object, ip: string, pool = 'routed') => {
      const both = [
        director('a', { nodeName: 'a', ...through, bgp }),
        director('b', { nodeName: 'b', ...through, ...ofSecond }),
      ];
      const nodes = new Map([node('a', labelled), node('b', labelled)]);
      const { verdict } = new DirectorFleet(liveDirectors(both, nodes)).programmingOf({
        object: 'VirtualService shop/web',
        wasProgrammed: true,
        neededVersions: { virtualServices: '99' },
        addresses: [{ ip, pool }],
      });
      return verdict.kind === 'refused' ? verdict.reason : verdict.kind;
    };
    assert.equal(ask({ bgp }, '2001:db8::1'), 'NoBGPSession');
    assert.equal(ask({}, '2001:db8::1'), 'programmed');
    assert.equal(ask({ bgp }, '203.0.113.1'), 'programmed');
    assert.equal(ask({ bgp }, '2001:db8::1', 'other'), 'programmed');
  });

  it('are told in few words, however many they are', () => {
    assert.equal(describeDirectors(['a']), 'director a');
    assert.equal(
      describeDirectors(['a', 'b', 'c', 'd', 'e', 'f', 'g']),
      'directors a, b, c, d, e and 2 more',
    );
  });

  it('are compared by versions that are numbers of any length', () => {
    assert.ok(compareVersions('9', '10') < 0);
    assert.ok(compareVersions('18446744073709551616', '18446744073709551615') > 0);
    assert.equal(compareVersions('42', '42'), 0);
  });
});
