import assert from 'node:assert/strict';
import { it } from 'node:test';
import { defaultQuotas, gatewayControllerName, makeQuotas, parseGateway, parseHttpRoute } from '#cluster';
import { findNamespacesOverQuota, findRoutesOverQuota } from '../../../../src/l7/gateway/route-limits.ts';
import { measureRoutes } from '../../../../src/l7/gateway/route-size.ts';

interface Asked {
  readonly namespace?: string;
  readonly age?: number;
  readonly hostnames?: readonly string[];
  readonly matches: readonly object[];
  readonly filters?: readonly object[];
  readonly backendRefs?: readonly object[];
  readonly timeouts?: object;
}

const route = (name: string, { namespace = 'shop', age = 0, hostnames = [], ...rule }: Asked) =>
  parseHttpRoute({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'HTTPRoute',
    metadata: { name, namespace, creationTimestamp: `2026-01-01T00:00:${10 + age}Z` },
    spec: { parentRefs: [{ name: 'site' }], hostnames, rules: [rule] },
  });
const path = (value: string, header?: string) => ({
  path: { value },
  ...(header === undefined ? {} : { headers: [{ name: 'x', value: header }] }),
});
const listener = { hostname: undefined };
type Route = ReturnType<typeof route>;
/** Its status describes generation 1. */
const gatewayOf = (name: string, generation = 1) =>
  parseGateway({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'Gateway',
    metadata: { namespace: 'shop', name, generation },
    spec: { listeners: [] },
    status: { conditions: [{ type: 'Accepted', status: 'True', observedGeneration: 1 }] },
  });
const refusedOf = (...routes: readonly Route[]) =>
  [
    ...findRoutesOverQuota([{ gateway: gatewayOf('site'), listeners: [{ listener, routes }] }]).values(),
  ].flatMap((excess) => [...excess.keys()].map(({ namespace, name }) => `${namespace}/${name}`));
const sizeOf = (...routes: readonly ReturnType<typeof route>[]) => {
  const { entries, conditions } = measureRoutes([{ listener, routes }], defaultQuotas.total);
  return { entries, conditions };
};

it('counts what a switch will have', () => {
  // A path has the conditions of shorter ones, up to a match without any.
  const nested = route('nested', {
    matches: [path('/', 'a'), path('/b', 'b'), path('/b/c', 'c'), path('/d')],
  });
  assert.deepEqual(sizeOf(nested), { entries: 4, conditions: 1 + 2 + 3 });
  // Equal lists are one.
  const hostnames = Array.from({ length: 16 }, (_, index) => `h${index}.example.org`);
  const canary = route('canary', { hostnames, matches: [path('/', 'always'), path('/')] });
  assert.deepEqual(sizeOf(canary), { entries: 16, conditions: 1 });
  // A host has the paths of wider ones.
  const wide = route('wide', { hostnames: ['*.example.org'], matches: [path('/one'), path('/two')] });
  const api = route('api', { hostnames, matches: [path('/api')] });
  assert.deepEqual(sizeOf(api, wide), { entries: 2 + 16 * 3, conditions: 0 });
  // It needs none of them if its own routes take every request.
  assert.deepEqual(sizeOf(canary, wide), { entries: 2 + 16, conditions: 1 });
});

it('a namespace that wants too much loses its youngest routes, and others keep theirs', () => {
  // Each path has all conditions of the paths above it, so the lists grow with the square of their number.
  const loud = Array.from({ length: 30 }, (_, age) =>
    route(`r${age}`, { namespace: 'loud', age, matches: [path('/a'.repeat(age + 1), `v${age}`)] }),
  );
  const quiet = route('quiet', { age: 40, matches: [path('/quiet', 'v')] });
  const refused = refusedOf(quiet, ...loud);
  assert.deepEqual(
    refused,
    Array.from({ length: 9 }, (_, index) => `loud/r${index + 21}`),
  );
});

it('a path in other letters is the same path', () => {
  const matches = (spelling: string) => [path(`/${spelling}`, 'v'), path(`/${spelling}/b`, 'w')];
  assert.deepEqual(
    sizeOf(route('plain', { matches: matches('a') })),
    sizeOf(route('encoded', { matches: matches('%61') })),
  );
});

it('if all namespaces together want too much, the newest routes are rejected', () => {
  const tenant = (namespace: string, paths: number) =>
    Array.from({ length: paths / 50 }, (_, part) =>
      route(`r${part}`, {
        namespace,
        hostnames: [`${namespace}.example.org`],
        matches: Array.from({ length: 50 }, (_, index) =>
          path(`/${part}/${index}`, `${namespace} ${part} ${index}`),
        ),
      }),
    );
  const modest = ['a', 'b', 'c', 'd'].flatMap((name) => tenant(name, 200));
  assert.deepEqual(refusedOf(...modest, ...tenant('e', 250)), ['e/r4']);
  assert.deepEqual(refusedOf(...tenant('0-large', 250), ...modest), ['d/r3']);
});

it('ten thousand hosts of one namespace have room', () => {
  const routes = Array.from({ length: 2500 }, (_, index) =>
    route(`r${index}`, {
      hostnames: Array.from({ length: 4 }, (_, host) => `h${index}-${host}.example.org`),
      matches: [path('/'), path('/api')],
    }),
  );
  assert.deepEqual(sizeOf(...routes), { entries: 20_000, conditions: 0 });
  assert.deepEqual(refusedOf(...routes), []);
});

it('long filters of one namespace do not fill the state directory, although they need a single entry', () => {
  const backendRefs = Array.from({ length: 16 }, (_, index) => ({ name: `s${index}`, port: 80 }));
  const loud = Array.from({ length: 32 }, (_, age) => {
    const set = [{ name: `n${age}`, value: 'v'.repeat(4000) }];
    const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set } }];
    return route(`r${age}`, { namespace: 'loud', age, matches: [path('/')], filters, backendRefs });
  });
  const quiet = route('quiet', { age: 40, matches: [path('/quiet')] });
  assert.deepEqual(refusedOf(quiet, ...loud), ['loud/r30', 'loud/r31']);
});

it('limits the regular expressions that one request can run, not those of other paths', () => {
  const patterns = (prefixOf: (index: number) => string) =>
    Array.from({ length: 5 }, (_, age) =>
      route(`r${age}`, {
        age,
        matches: [{ path: { type: 'RegularExpression', value: `${prefixOf(age)}/.*a{55}${age}` } }],
      }),
    );
  assert.deepEqual(refusedOf(...patterns((index) => `/p${index}`)), []);
  assert.deepEqual(refusedOf(...patterns(() => '/p')), ['shop/r4']);
  // A longer prefix does not spare its requests the patterns above it.
  const prefixes = route('prefixes', {
    matches: ['/a', '/a/a', '/a/a/a', '/a/a/a/a'].map((one) => path(one)),
  });
  assert.deepEqual(refusedOf(prefixes, ...patterns((index) => '/a'.repeat(index))), ['shop/r4']);
});

const list = <Item>(length: number, make: (index: number) => Item) =>
  Array.from({ length }, (_, index) => make(index));

/** The route after the controller has accepted its first generation. */
const accepted = (one: Route, generation = 1, gateway = 'site'): Route => ({
  ...one,
  generation,
  parents: [
    {
      parentRef: { namespace: 'shop', name: gateway },
      controllerName: gatewayControllerName,
      conditions: [
        {
          type: 'Accepted',
          status: 'True',
          reason: '',
          message: '',
          lastTransitionTime: '',
          observedGeneration: 1,
        },
      ],
    },
  ],
});

const shops = (paths: readonly string[]) =>
  list(30, (part) =>
    route(`r${100 + part}`, {
      namespace: 'a',
      age: 5,
      hostnames: list(16, (host) => `shop${part}-${host}.example.org`),
      matches: paths.map((one) => path(one)),
    }),
  );
const hostless = (age: number, count = 4, paths = 64) =>
  list(count, (part) =>
    route(`r${part}`, { namespace: 'b', age, matches: list(paths, (index) => path(`/${part}/${index}`)) }),
  );

it('routes without hostnames add nothing to hosts that take every request', () => {
  assert.deepEqual(refusedOf(...shops(['/', '/api']), ...hostless(9)), []);
});

it('the route that makes other hosts inherit its paths pays for them', () => {
  // 480 hosts inherit 32 paths of each route. The Gateway would have room for all four.
  assert.deepEqual(refusedOf(...shops(['/api']), ...hostless(9, 4, 32)), ['b/r1', 'b/r2', 'b/r3']);
  // Hosts that come later pay for what they inherit: 16 × 129 entries for each route.
  assert.deepEqual(
    refusedOf(...hostless(0, 4, 32), ...shops(['/api'])),
    list(21, (index) => `a/r${109 + index}`),
  );
});

it('an edit of an older route displaces no accepted route', () => {
  const edited = hostless(0).map((one) => accepted(one, 2));
  const refused = refusedOf(...edited, ...shops(['/api']).map((one) => accepted(one)));
  assert.deepEqual(refused, ['b/r0', 'b/r1', 'b/r2', 'b/r3']);
});

it('accepted routes stay while the Gateway has room, whatever they inherit', () => {
  const routes = [...shops(['/api']), ...hostless(9, 4, 32)];
  assert.deepEqual(refusedOf(...routes.map((one) => accepted(one))), []);
});

it('counts a backend for each Service with other filters or timeouts', () => {
  const backendRefs = list(16, (index) => ({ name: `s${index}`, port: 80 }));
  const routes = (secondsOf: (index: number) => number) =>
    list(440, (index) =>
      route(`r${100 + index}`, {
        namespace: 'loud',
        matches: [path(`/${index}`)],
        timeouts: { request: `${secondsOf(index)}s` },
        backendRefs,
      }),
    );
  const quiet = route('quiet', { age: 40, matches: [path('/quiet')], backendRefs });
  assert.deepEqual(refusedOf(...routes(() => 60), quiet), []);
  assert.deepEqual(refusedOf(...routes((index) => 60 + index), quiet), [
    'loud/r536',
    'loud/r537',
    'loud/r538',
    'loud/r539',
  ]);
});

it('counts the backends that prefixes, listeners and long filters multiply', () => {
  const backendsOf = (rule: Partial<Asked>, listeners = 1) => {
    const routes = [route('r', { matches: ['/a', '/bb', '/c/c'].map((one) => path(one)), ...rule })];
    return measureRoutes(
      list(listeners, () => ({ listener, routes })),
      defaultQuotas.total,
    ).backends;
  };
  const backendRefs = [{ name: 'web', port: 80 }];
  const rewrite = {
    type: 'URLRewrite',
    urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/' } },
  };
  const redirect = { type: 'RequestRedirect', requestRedirect: { hostname: 'example.org' } };
  const remove = list(16, (index) => `h${index}`);
  const headers = { type: 'RequestHeaderModifier', requestHeaderModifier: { remove } };
  assert.equal(backendsOf({ backendRefs }, 2), 1);
  assert.equal(backendsOf({ backendRefs, filters: [rewrite] }), 2 * 1.04);
  assert.equal(backendsOf({ filters: [redirect] }, 2), 2 * 0.29);
  assert.equal(backendsOf({ backendRefs, filters: [headers] }), 1.16);
});

/** A route with 1,024 entries for each listener. */
const wide = (namespace: string, age: number) =>
  route(`r${age}`, {
    namespace,
    age,
    hostnames: list(16, (host) => `${namespace}${age}-${host}.example.org`),
    matches: list(64, (index) => path(`/${index}`)),
  });
const at = (name: string, routes: readonly Route[], { listeners = 1, generation = 1 } = {}) => ({
  gateway: gatewayOf(name, generation),
  listeners: list(listeners, () => ({ listener, routes })),
});
const refusedAt = (...gateways: readonly ReturnType<typeof at>[]) =>
  [...findRoutesOverQuota(gateways)].flatMap(([{ gateway }, excess]) =>
    [...excess].map(
      ([{ namespace, name }, { message }]) =>
        `${gateway.name} ${namespace}/${name}: ${message.split(' would')[0]}`,
    ),
  );

/** A route with 50 conditions. */
const picky = (namespace: string, age: number) =>
  route(`r${age}`, {
    namespace,
    age,
    matches: list(50, (index) => path(`/${namespace}${age}`, `${namespace}${age}-${index}`)),
  });

it('a namespace borrows room beyond its quota, and returns it when another needs it', () => {
  const own = list(5, (age) => at(`g${age}`, [accepted(wide('b', age), 1, `g${age}`)], { listeners: 19 }));
  assert.deepEqual(refusedAt(...own, at('other', [wide('a', 30)])), []);
  assert.deepEqual(
    findNamespacesOverQuota([...own, at('other', [wide('a', 30)])], new Map(), defaultQuotas),
    ['b'],
  );
  assert.deepEqual(refusedAt(...own, at('other', [wide('a', 30)], { listeners: 3 })), [
    'g4 b/r4: All namespaces together',
  ]);
});

it('the conditions of one Gateway leave those of another alone, until their copies take too much memory', () => {
  const full = (name: string, namespace: string, listeners = 1) =>
    at(
      name,
      list(5, (age) => picky(namespace, age)),
      { listeners },
    );
  assert.deepEqual(refusedAt(...list(8, (index) => full(`g${index}`, `n${index}`))), []);
  assert.deepEqual(refusedAt(...list(8, (index) => full(`g${index}`, 'b'))), []);
  assert.deepEqual(refusedAt(full('g0', 'b', 33), full('g1', 'b', 33)), ['g1 b/r4: Namespace b']);
});

it('the only namespace keeps its accepted routes beyond the total, and gets no new ones', () => {
  const own = list(3, (age) => at(`g${age}`, [accepted(picky('b', age), age + 1, `g${age}`)]));
  const quotas = makeQuotas((name) => (name === 'total.conditions' ? 60 : undefined));
  const excess = findRoutesOverQuota([...own, at('new', [picky('b', 9)])], quotas);
  assert.deepEqual(
    [...excess.keys()].map(({ gateway }) => gateway.name),
    ['new'],
  );
});

it('a rejection names the quota that admits the route once it is raised', () => {
  const routes = list(21, (age) => picky('b', age));
  const raised: string[] = [];
  for (let round = 0; round < 3; round++) {
    const quotas = makeQuotas((name) => (raised.includes(name) ? 1050 : undefined));
    const [excess] = findRoutesOverQuota([at('site', routes)], quotas).values();
    const [rejection] = excess?.values() ?? [];
    raised.push(rejection?.message.replace(/.* quota (.*)\.$/, '$1') ?? 'fits');
  }
  assert.deepEqual(raised, ['namespace.conditions', 'gateway.conditions', 'fits']);
});

it('all Gateways together have a limit, and an edited Gateway yields to the others', () => {
  const tenant = (name: string, age: number, options: Parameters<typeof at>[2]) =>
    at(name, [accepted(wide(name, age), 1, name)], options);
  const others = list(5, (index) => tenant(`a${index}`, 5 + index, { listeners: 19 }));
  assert.deepEqual(refusedAt(tenant('b', 0, { listeners: 2 }), ...others), []);
  assert.deepEqual(refusedAt(tenant('b', 0, { listeners: 3, generation: 2 }), ...others), [
    'b b/r0: All namespaces together',
  ]);
});

it('the owner of a Gateway cannot displace the routes that a guest has at other Gateways', () => {
  const home = at('home', [accepted(wide('a', 5), 1, 'home')]);
  const guest = wide('a', 0);
  const refused = ['b a/r0: Namespace a'];
  assert.deepEqual(
    refusedAt(home, at('b', [accepted(guest, 1, 'b')], { listeners: 20, generation: 2 })),
    refused,
  );
  // The statuses have been written.
  assert.deepEqual(refusedAt(home, at('b', [guest], { listeners: 20 })), refused);
});
