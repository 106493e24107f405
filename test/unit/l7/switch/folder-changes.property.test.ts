/** A translation that follows changes equals a new one, and no request sees half of the edits that lead to it. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { parseResource } from '#api';
import { matchingHostPatterns } from '#gateway/pure';
import { makeCertificate } from '#http-server';
import { groupResources } from '#manifests';
import { listEntries } from '../../../../src/l7/switch/configuration/route-map.ts';
import { FolderTranslation, translateFolder } from '../../../../src/l7/switch/folder/translate-folder.ts';
import { planMapEdits } from '../../../../src/l7/switch/haproxy/map-edits.ts';
import { comparable } from './comparable-state.ts';

const group = 'networking.lvs-operator.io';
function object(apiVersion, kind, name, fields) {
  const parsed = parseResource({ apiVersion, kind, metadata: { name }, ...fields });
  assert.deepEqual(parsed.problems, undefined);
  return parsed;
}
const own = (kind, name, spec) => object(`${group}/v1alpha1`, kind, name, { spec });
const api = (kind, name, spec) => object('gateway.networking.k8s.io/v1', kind, name, { spec });

const entrance = (name, host) => {
  const ports = (http, https) => [
    { name: 'http', port: http },
    { name: 'https', port: https },
  ];
  return [
    own('VirtualService', name, { addresses: [{ ip: `192.0.2.${host}` }], ports: ports(80, 443) }),
    own('RealServer', name, {
      virtualServiceRef: { name },
      addresses: ['198.51.100.1'],
      ports: ports(8000 + host, 9000 + host),
    }),
  ];
};
const { cert, key } = makeCertificate('*.a.org', Date.parse('2026-01-01'), Buffer.alloc(8, 1));
const tls = { certificateRefs: [{ name: 'site' }] };
const base = [
  own('AddressPool', 'all', {
    addresses: ['192.0.2.0/24'],
    namespaces: ['*'],
    realServerCIDRs: ['198.51.100.0/24'],
  }),
  ...entrance('plain', 1),
  ...entrance('edge', 2),
  object('v1', 'Secret', 'site', {
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': cert, 'tls.key': key },
  }),
  api('Gateway', 'edge', {
    gatewayClassName: 'lvs',
    infrastructure: { parametersRef: { group, kind: 'BalancingPolicy', name: 'policy' } },
    listeners: [
      { name: 'all', port: 80, protocol: 'HTTP' },
      { name: 'wild', port: 80, protocol: 'HTTP', hostname: '*.a.org' },
      { name: 'secure', port: 443, protocol: 'HTTPS', hostname: '*.a.org', tls },
      { name: 'through', port: 443, protocol: 'TLS', hostname: 'b.org', tls: { mode: 'Passthrough' } },
    ],
  }),
];

const policies = fc.constantFrom(
  {},
  { requests: { persistence: {} }, weightPolicy: { type: 'InFlight' }, drain: { timeoutSeconds: 7 } },
  { healthCheck: { tcp: {} }, sorryServer: { addresses: ['198.51.100.11'] } },
);
const serverName = fc.constantFrom('s1', 's2', 's3');
const backendRefs = fc.array(
  fc
    .record(
      { name: serverName, port: fc.constantFrom(80, 81), weight: fc.nat(2) },
      { requiredKeys: ['name'] },
    )
    .map((ref) => ({ group, kind: 'RealServer', ...ref })),
  { minLength: 1, maxLength: 2 },
);
const match = fc.record({
  path: fc.record({
    type: fc.constantFrom('Exact', 'PathPrefix'),
    value: fc.constantFrom('/', '/a', '/a/', '/a/b', '/ab'),
  }),
  headers: fc.constantFrom([], [], [], [{ name: 'x', value: '1' }]),
});
const parentRefs = fc.subarray(
  [{ name: 'edge' }, { group, kind: 'VirtualService', name: 'plain' }, { name: 'none' }],
  { minLength: 1 },
);
const hostnames = fc.subarray(['*.org', '*.a.org', '*.x.y.a.org', 'w.a.org', 'b.org'], { maxLength: 2 });
const rules = fc.array(fc.record({ matches: fc.array(match, { minLength: 1, maxLength: 2 }), backendRefs }), {
  minLength: 1,
  maxLength: 2,
});
const realServer = fc.record(
  {
    addresses: fc.subarray(['198.51.100.11', '198.51.100.12', '198.51.100.13', '203.0.113.1'], {
      minLength: 1,
    }),
    ports: fc.constant([{ name: 'http', port: 80 }]),
    healthCheck: fc.constant({ tcp: {} }),
    state: fc.constantFrom('Drained'),
  },
  { requiredKeys: ['addresses'] },
);
const edit = (kind, name, spec) =>
  fc.record({ kind: fc.constant(kind), name, spec: fc.option(spec, { nil: undefined }) });
const edits = fc.oneof(
  {
    weight: 8,
    arbitrary: edit(
      'HTTPRoute',
      fc.constantFrom('r1', 'r2', 'r3', 'r4'),
      fc.record({ parentRefs, hostnames, rules }),
    ),
  },
  { weight: 4, arbitrary: edit('RealServer', serverName, realServer) },
  {
    weight: 1,
    arbitrary: edit(
      'GRPCRoute',
      fc.constant('r1'),
      fc.record({ parentRefs, hostnames, rules: fc.tuple(fc.record({ backendRefs })) }),
    ),
  },
  {
    weight: 1,
    arbitrary: edit(
      'TLSRoute',
      fc.constant('t'),
      fc.record({
        parentRefs: fc.constant([{ name: 'edge' }]),
        hostnames: fc.constant(['b.org']),
        rules: fc.tuple(fc.record({ backendRefs })),
      }),
    ),
  },
  { weight: 1, arbitrary: edit('BalancingPolicy', fc.constant('policy'), policies) },
);
const endings = fc.subarray(['11:80', '12:80', '13:80']);
const step = fc.record({
  edits: fc.array(edits, { maxLength: 3 }),
  down: endings,
  left: endings,
  isCertificateRejected: fc.nat(9).map((number) => number === 5),
  weight: fc.integer({ min: 1, max: 2 }),
});

/** The decision that HAProxy finds: by the shortcut, or else by the most specific host. */
function decisionOf(map: ReadonlyMap<string, string>, [listener, asked, path]): string {
  const find = (host) => {
    const whole = `p/${listener}/${host}${path}/?`;
    for (let end = whole.length; end > 0; end--)
      if (map.has(whole.slice(0, end))) return map.get(whole.slice(0, end));
    return undefined;
  };
  const host = matchingHostPatterns(asked).find((above) => map.has(`h/${listener}/${above}`));
  const decision = find(asked) ?? find(host);
  const divisions = [...(decision ?? '').matchAll(/(?<![^|])s([\d-]+)/g)];
  return `${decision} ${divisions.every(([, parts]) => map.has(`w/${parts}/0`) && map.has(`w/${parts}/99`))}`;
}

const requests = [1, 2, 3].flatMap((listener) =>
  ['w.a.org', 'v.a.org', 'v.x.y.a.org', 'b.org', 'c.org', 'c.net'].flatMap((host) =>
    ['/', '/a', '/a/', '/a/b/c', '/ab'].map((path) => [listener, host, path]),
  ),
);

/** @returns whether a request finds another decision than its old or its new one during the edits */
function isHalfSeen(before, after, mapEdits): boolean {
  const [map, last] = [new Map(listEntries(before)), new Map(listEntries(after))];
  const right = (mapEdits.length === 0 ? [] : requests).map((request) => [
    decisionOf(map, request),
    decisionOf(last, request),
  ]);
  let isSeen = false;
  for (const { verb, key, value } of mapEdits) {
    assert.equal(map.has(key), verb !== 'add');
    if (verb === 'del') map.delete(key);
    else map.set(key, value);
    if (key.startsWith('w/') && !key.endsWith('/0')) continue;
    isSeen ||= requests.some((request, index) => !right[index].includes(decisionOf(map, request)));
  }
  assert.deepEqual(map, last);
  return isSeen;
}

it('a folder that changes step by step gives what a new process would compute, without a wrong moment', async () => {
  const counts = { followed: 0, renewed: 0, halfSeenInReverse: 0 };
  const history = fc.property(fc.array(step, { minLength: 10, maxLength: 10 }), (steps) => {
    const objects = new Map();
    let translation: FolderTranslation | undefined;
    let last;
    for (const { edits, down, left, weight, isCertificateRejected } of steps) {
      for (const { kind, name, spec } of edits)
        if (spec === undefined) objects.delete(kind + name);
        else objects.set(kind + name, (kind.endsWith('Route') ? api : own)(kind, name, spec));
      const input = {
        ...groupResources([...base, ...objects.values()]),
        ownAddresses: ['198.51.100.1'],
        allocations: last?.allocations ?? [],
        isUp: (check) => !down.some((ending) => check.endsWith(ending)),
        hasLeft: (server) => left.some((ending) => server.endsWith(ending)),
        weightOf: () => weight,
        rejectedCertificates: new Map(
          isCertificateRejected ? [['default/site', { why: 'has expired' }]] : [],
        ),
      };
      const isFollowed = translation?.update(input) === true;
      counts[isFollowed ? 'followed' : 'renewed']++;
      if (!isFollowed) translation = new FolderTranslation(input);
      const { desired } = translation;
      assert.deepEqual(comparable(desired), comparable(translateFolder(input)));
      const mapEdits = isFollowed ? planMapEdits(last.rows, desired.rows) : undefined;
      if (mapEdits !== undefined && mapEdits.length > 0) {
        assert.equal(isHalfSeen(last.rows, desired.rows, mapEdits), false);
        if (counts.halfSeenInReverse === 0 && isHalfSeen(last.rows, desired.rows, mapEdits.toReversed()))
          counts.halfSeenInReverse++;
      }
      last = desired;
    }
  });
  await fc.assert(history, { numRuns: Number(process.env['LVS_FUZZ_RUNS'] ?? 25) });
  assert.ok(counts.followed > counts.renewed / 2, JSON.stringify(counts));
  assert.equal(counts.halfSeenInReverse, 1, 'the negative control: the order of the edits matters');
});

it('a key that a command could misread is added in a payload, and changed with the whole map', () => {
  const rows = (value) => [{ entries: [['p/1/a.org/a;b/', value]] }];
  assert.deepEqual(planMapEdits([], rows('b1')), [{ verb: 'add', key: 'p/1/a.org/a;b/', value: 'b1' }]);
  assert.equal(planMapEdits(rows('b1'), rows('b2')), undefined);
  assert.equal(planMapEdits(rows('b1'), []), undefined);
});
