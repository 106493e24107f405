import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseResource } from '#api';
import { makeCertificate } from '#http-server';
import { groupResources } from '#manifests';
import { listEntries } from '../../../../src/l7/switch/configuration/route-map.ts';
import { describeRoutes } from '../../../../src/l7/switch/desired/describe-routes.ts';
import { translateFolder } from '#switch';

/** Gateways and routes as people write them for a cluster. */

const ours = 'networking.lvs-operator.io';
const theirs = 'gateway.networking.k8s.io';

function object(apiVersion, kind, key, spec, more = {}) {
  const [name, namespace] = key.split('/').toReversed();
  const parsed = parseResource({
    apiVersion,
    kind,
    metadata: { name, ...(namespace && { namespace }) },
    ...(spec && { spec }),
    ...more,
  });
  assert.deepEqual(parsed.problems, undefined);
  return parsed;
}
const own = (kind, key, spec) => object(`${ours}/v1alpha1`, kind, key, spec);
const api = (kind, key, spec, version = 'v1') => object(`${theirs}/${version}`, kind, key, spec);

const entrance = (name, host = 1) => [
  own('VirtualService', `infra/${name}`, {
    addresses: [{ ip: `192.0.2.${host}` }],
    ports: [
      { name: 'http', port: 80 },
      { name: 'https', port: 443 },
    ],
  }),
  own('RealServer', `infra/${name}-switch`, {
    virtualServiceRef: { name },
    addresses: ['198.51.100.1'],
    ports: [
      { name: 'http', port: 8000 + host },
      { name: 'https', port: 9000 + host },
    ],
  }),
];
const base = [
  own('AddressPool', 'all', {
    addresses: ['192.0.2.0/24'],
    namespaces: ['*'],
    realServerCIDRs: ['198.51.100.0/24'],
  }),
  own('RealServer', 'shop/cart', { addresses: ['198.51.100.11'] }),
  own('RealServer', 'bank/pay', { addresses: ['198.51.100.12'] }),
  ...entrance('edge'),
];
const http = { name: 'http', port: 80, protocol: 'HTTP' };
const toAll = { allowedRoutes: { namespaces: { from: 'All' } } };
const gateway = (listener = toAll, spec = {}, version = 'v1') =>
  api(
    'Gateway',
    'infra/edge',
    { gatewayClassName: 'lvs', listeners: [{ ...http, ...listener }], ...spec },
    version,
  );
const parentRefs = [{ name: 'edge', namespace: 'infra' }];
const route = (ref = { name: 'cart' }, version = 'v1') =>
  api('HTTPRoute', 'shop/cart', { parentRefs, rules: [{ backendRefs: [{ port: 80, ...ref }] }] }, version);
const grant = (from, to, namespace = 'bank') =>
  api('ReferenceGrant', `${namespace}/grant`, { from: [{ group: theirs, ...from }], to: [to] }, 'v1beta1');
const ofShop = { kind: 'HTTPRoute', namespace: 'shop' };
const selecting = (matchLabels) =>
  gateway({ allowedRoutes: { namespaces: { from: 'Selector', selector: { matchLabels } } } });
const { cert, key } = makeCertificate('shop.example.org', Date.parse('2026-01-01'), Buffer.alloc(8, 1));
const secret = object('v1', 'Secret', 'keys/shop', undefined, {
  type: 'kubernetes.io/tls',
  stringData: { 'tls.crt': cert, 'tls.key': key },
});
const https = {
  ...toAll,
  port: 443,
  protocol: 'HTTPS',
  tls: { certificateRefs: [{ name: 'shop', namespace: 'keys' }] },
};

const compute = (objects) =>
  translateFolder({ ...groupResources([...base, ...objects]), ownAddresses: ['198.51.100.1'] });
const cart = ['port 80 */…: RealServer shop/cart:80'];
const pay = ['port 80 */…: RealServer bank/pay:80'];
const notAllowed = 'error HTTPRoute spec.parentRefs.0 NotAllowedByListeners';

describe('from files', () => {
  for (const [what, objects, served, ...problems] of [
    ['a Service is the RealServer of its name', [gateway(), route()], cart],
    ['older API versions work', [gateway(toAll, {}, 'v1beta1'), route(undefined, 'v1alpha2')], cart],
    ['a listener admits its own namespace by default', [gateway({}), route()], [], notAllowed],
    [
      'a selector finds a namespace by its name',
      [selecting({ 'kubernetes.io/metadata.name': 'shop' }), route()],
      cart,
    ],
    [
      'a selector finds the labels of a Namespace',
      [
        selecting({ team: 'a' }),
        route(),
        object('v1', 'Namespace', 'shop', undefined, { metadata: { name: 'shop', labels: { team: 'a' } } }),
      ],
      cart,
    ],
    ['a selector rejects other namespaces', [selecting({ team: 'a' }), route()], [], notAllowed],
    [
      'a listener admits only its kinds',
      [gateway({ allowedRoutes: { ...toAll.allowedRoutes, kinds: [{ kind: 'GRPCRoute' }] } }), route()],
      [],
      notAllowed,
    ],
    [
      'a backend of another namespace needs a grant',
      [gateway(), route({ name: 'pay', namespace: 'bank' })],
      ['port 80 */…: status 500'],
      'error HTTPRoute spec.rules.0.backendRefs.0.namespace RefNotPermitted',
    ],
    [
      'a grant may name a Service',
      [gateway(), route({ name: 'pay', namespace: 'bank' }), grant(ofShop, { group: '', kind: 'Service' })],
      pay,
    ],
    [
      'a grant may name a RealServer',
      [
        gateway(),
        route({ name: 'pay', namespace: 'bank' }),
        grant(ofShop, { group: ours, kind: 'RealServer', name: 'pay' }),
      ],
      pay,
    ],
    [
      'a Secret of another namespace needs a grant',
      [gateway(https), route(), secret],
      [],
      'error Gateway spec.listeners.0.tls.certificateRefs.0.namespace RefNotPermitted',
    ],
    [
      'a granted Secret is presented',
      [
        gateway(https),
        route(),
        secret,
        grant({ kind: 'Gateway', namespace: 'infra' }, { group: '', kind: 'Secret' }, 'keys'),
      ],
      ['port 443 */…: RealServer shop/cart:80'],
    ],
    [
      'labels for generated objects get a warning',
      [gateway(toAll, { infrastructure: { labels: { a: 'b' } } }), route()],
      cart,
      'warning Gateway spec.infrastructure.labels UnsupportedValue',
    ],
    [
      'a class of another controller gets a warning',
      [gateway(), route(), api('GatewayClass', 'lvs', { controllerName: 'example.org/other' })],
      cart,
      'warning Gateway spec.gatewayClassName UnsupportedValue',
    ],
    [
      'a TCP listener leaves the others',
      [
        gateway(toAll, {
          listeners: [
            { ...http, ...toAll },
            { name: 'ssh', port: 22, protocol: 'TCP' },
          ],
        }),
        route(),
      ],
      cart,
      'warning Gateway spec.listeners.1.protocol UnsupportedProtocol',
    ],
    [
      'the first listener keeps a port that another wants for TLS',
      [
        gateway(toAll, {
          listeners: [
            { ...http, ...toAll },
            {
              ...http,
              name: 'tls',
              hostname: 'a.example.org',
              protocol: 'TLS',
              tls: { mode: 'Passthrough' },
            },
          ],
        }),
        route(),
      ],
      cart,
      'error Gateway spec.listeners.1.protocol ProtocolConflict',
    ],
    [
      'a server that no pool allows is named, and the others serve',
      [
        gateway(),
        route({ name: 'mixed' }),
        own('RealServer', 'shop/mixed', { addresses: ['198.51.100.13', '203.0.113.1'] }),
      ],
      ['port 80 */…: RealServer shop/mixed:80'],
      'warning HTTPRoute spec.rules.0.backendRefs.0.name RealServerNotAllowed',
    ],
  ])
    it(what, () => {
      const { rejections, ...desired } = compute(objects);
      const told = rejections.map(
        ({ severity, object: { kind }, path, reason }) => `${severity} ${kind} ${path.join('.')} ${reason}`,
      );
      assert.deepEqual([describeRoutes(desired), told], [served, problems]);
    });

  it('a Gateway without addresses takes the VirtualService of its name, and no other', () => {
    const { configuration, rejections } = compute([
      gateway(),
      api('Gateway', 'infra/copy', { listeners: [http] }),
      ...entrance('second', 2),
    ]);
    assert.deepEqual(
      configuration.listeners.flatMap(({ binds }) => binds),
      ['198.51.100.1:8001'],
    );
    assert.deepEqual(
      rejections.map(({ reason }) => reason),
      ['NoVirtualService'],
    );
  });

  it('a Gateway without addresses takes no host from a Gateway or route that is bound explicitly', () => {
    const rules = [{ backendRefs: [{ name: 'pages', port: 80 }] }];
    const pages = own('RealServer', 'infra/pages', { addresses: ['198.51.100.14'] });
    const direct = [
      api('HTTPRoute', 'infra/site', {
        parentRefs: [{ group: ours, kind: 'VirtualService', name: 'edge' }],
        rules,
      }),
    ];
    const byAddress = [
      api('Gateway', 'infra/site', { addresses: [{ value: '192.0.2.1' }], listeners: [http] }),
      api('HTTPRoute', 'infra/site', { parentRefs: [{ name: 'site' }], rules }),
    ];
    for (const explicit of [direct, byAddress])
      for (const listener of [{}, { hostname: 'x.example.org' }]) {
        const { rows, rejections } = compute([pages, ...explicit, gateway(listener)]);
        assert.deepEqual(listEntries(rows), listEntries(compute([pages, ...explicit]).rows));
        assert.deepEqual(
          rejections.map(({ object: { name }, reason }) => `${name} ${reason}`),
          ['edge PortTaken'],
        );
      }
  });

  it('a Namespace that cannot be read matches no selector', () => {
    const selector = { matchExpressions: [{ key: 'blocked', operator: 'DoesNotExist' }] };
    const objects = [
      ...base,
      gateway({ allowedRoutes: { namespaces: { from: 'Selector', selector } } }),
      route(),
    ];
    const servedWith = (broken) =>
      describeRoutes(translateFolder({ ...groupResources(objects, broken), ownAddresses: ['198.51.100.1'] }));
    assert.deepEqual([servedWith([]), servedWith([{ kind: 'Namespace', name: 'shop' }])], [cart, []]);
  });

  it('an annotation for the controller gets a warning', () => {
    const metadata = { name: 'edge', namespace: 'infra', annotations: { [`${ours}/forwarding`]: 'DR' } };
    const { rejections } = compute([
      object(`${theirs}/v1`, 'Gateway', 'infra/edge', { listeners: [http] }, { metadata }),
    ]);
    assert.deepEqual(
      rejections.map(({ severity, path }) => [severity, path.at(-1)]),
      [['warning', `${ours}/forwarding`]],
    );
  });

  it('a filter that removes Host gets a warning', () => {
    const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { remove: ['x-a', 'HOST'] } }];
    const { rejections } = compute([
      gateway(),
      api('HTTPRoute', 'shop/cart', {
        parentRefs: [{ name: 'edge', namespace: 'infra' }],
        rules: [
          { filters, backendRefs: [{ group: ours, kind: 'RealServer', name: 'cart', port: 80, filters }] },
        ],
      }),
    ]);
    assert.deepEqual(
      rejections.map(({ severity, path }) => `${severity} ${path.join('.')}`),
      [
        'warning spec.rules.0.filters.0.requestHeaderModifier.remove.1',
        'warning spec.rules.0.backendRefs.0.filters.0.requestHeaderModifier.remove.1',
      ],
    );
  });

  it('a GatewayClass gives its Gateways a policy', () => {
    const parametersRef = { group: ours, kind: 'BalancingPolicy', namespace: 'infra', name: 'all' };
    const { configuration, rejections } = compute([
      gateway(),
      api('GatewayClass', 'lvs', { controllerName: `${ours}/gateway`, parametersRef }),
      own('BalancingPolicy', 'infra/all', { requests: { maxConnections: 77 } }),
    ]);
    assert.deepEqual([rejections, configuration.listeners[0]?.maxConnections], [[], 77]);
  });

  it('the limits between the tenants of a cluster do not apply', () => {
    const routes = Array.from({ length: 300 }, (_, index) =>
      api('HTTPRoute', `shop/r${index}`, {
        parentRefs,
        rules: [
          {
            matches: [{ path: { value: `/${index}` }, headers: [{ name: 'a', value: `${index}` }] }],
            backendRefs: [{ name: 'cart', port: 80 }],
          },
        ],
      }),
    );
    const { rejections, ...desired } = compute([gateway(), ...routes]);
    assert.deepEqual([describeRoutes(desired).length, rejections], [300, []]);
  });
});
