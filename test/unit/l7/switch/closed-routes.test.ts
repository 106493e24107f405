/** A protected route that a quota rejects leaves its requests to no wider rule. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { makeQuotas, parseGateway, parseHttpRoute, parseIngress, type HttpRoute } from '#cluster';
import { joinIngresses, translateIngress } from '#gateway';
import { explainRequest } from '../../../../src/l7/switch/desired/explain-request.ts';
import { Translation } from '../../../../src/l7/switch/desired/translate.ts';
import { ingress, ingressListeners, pathTo, ruleFor } from './ingress-objects.ts';

const host = 'shop.example.org';
const namespace = 'shop';
const gateway = parseGateway({
  metadata: { namespace, name: 'web' },
  spec: { listeners: ingressListeners.slice(0, 1) },
});
const route = (name: string, rules: readonly object[], annotations = {}) =>
  parseHttpRoute({
    metadata: { namespace, name, annotations },
    spec: { parentRefs: [{ name: 'web' }], hostnames: [host], rules },
  });
const ranges = { 'networking.lvs-operator.io/source-ranges': '192.0.2.0/24' };
const login = [{ type: 'ExternalAuth', externalAuth: { protocol: 'HTTP', backendRef: { name: 'auth' } } }];
const open = route('open', [{}]);

/** Only the first route fits. Returns the name of the route that gets each path. */
function ask(routes: readonly HttpRoute[], ...paths: readonly string[]): readonly string[] {
  const world = {
    ports: [
      { name: 'web', port: 80, binds: ['10.0.0.1:80'], listeners: [{ gateway, name: 'http' }], drainMs: 0 },
    ],
    quotas: makeQuotas((name) => (name === 'namespace.entries' ? 1 : undefined)),
    labelsOf: () => ({}),
    routesOf: () => routes,
    grantsOf: () => [],
    gatewayClass: () => undefined,
    proxySendersOf: () => undefined,
    service: () => undefined,
  };
  const { desired } = new Translation(world, { allocations: [], rejectedCertificates: new Map() });
  assert.deepEqual(desired.configuration.conditionLists, []);
  assert.ok(desired.rows.length < 10);
  return paths.map((path) => {
    const question = { scheme: 'http', port: 80, host, path, method: 'POST', query: '', headers: [] };
    const [{ match, refusal }] = explainRequest(desired, question);
    return match?.route.split('/')[1] ?? refusal.slice(0, 3);
  });
}

const matches = [
  { path: { value: '/admin' } },
  { path: { type: 'RegularExpression', value: '/v[0-9]/keys' } },
];
const paths = ['/admin/x', '/v1/keys', '//admin', '/other'];

it('closes the paths of an allow-list and of a login, and no others', () => {
  for (const guarded of [
    route('staff', [{ matches }], ranges),
    route('staff', [{ matches, filters: login }]),
  ])
    assert.deepEqual(ask([open, guarded], ...paths), ['staff', 'staff', '400', 'open']);
});

it('leaves the paths of an open route to the wider one', () => {
  assert.deepEqual(ask([open, route('staff', [{ matches }])], ...paths), ['open', 'open', 'open', 'open']);
});

it('keeps a rule ahead that has won by a condition', () => {
  assert.deepEqual(
    ask([open, route('staff', [{ matches: [...matches, { method: 'POST' }] }], ranges)], '/'),
    ['staff'],
  );
});

it('closes the whole host for thousands of paths', () => {
  const rules = Array.from({ length: 40 }, (_, rule) => ({
    matches: Array.from({ length: 64 }, (_, nth) => ({ path: { value: `/${rule}/${nth}` } })),
  }));
  assert.deepEqual(ask([open, route('staff', rules, ranges)], '/39/63'), ['staff']);
});

it('closes the paths of an Ingress in any case', () => {
  const rules = [ruleFor(host, pathTo('/admin(/|$)(.*)', 'app'), pathTo('/v[0-9]/keys', 'app'))];
  const routes = [
    ingress('open', { rules: [ruleFor(host, pathTo('/', 'app'))] }, { namespace }),
    ingress('staff', { rules }, { namespace, nginx: { 'use-regex': 'true', 'auth-url': 'http://auth/' } }),
  ].flatMap((one) => translateIngress(parseIngress(one), 'shop/web').routes);
  assert.deepEqual(
    ask(
      joinIngresses(routes, { gateway: () => undefined, labelsOf: () => ({}) }),
      '/Admin',
      '/V1/keys',
      '/other',
    ),
    ['staff', 'staff', 'open'],
  );
});
