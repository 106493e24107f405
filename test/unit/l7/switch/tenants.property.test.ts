/**
 * Whatever namespace b adds or edits, the requests of namespace a keep their result, except where the Gateway API's
 * precedence gives them to b, or a is over its quota. All Gateways together stay within the quotas.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { gatewayControllerName, makeQuotas, parseGateway, parseHttpRoute, type HttpRoute } from '#cluster';
import {
  attachRoutes,
  findNamespacesOverQuota,
  findRoutesOverQuota,
  measureRoutes,
  validateListeners,
  withoutRoutesOverQuota,
} from '#gateway';
import { explainRequest } from '../../../../src/l7/switch/desired/explain-request.ts';
import { Translation } from '../../../../src/l7/switch/desired/translate.ts';

const listeners = [
  { name: 'http', port: 80, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } },
];
const gateways = ['site', 'second', 'third'].map((name) =>
  parseGateway({
    apiVersion: 'any',
    kind: 'Gateway',
    metadata: { namespace: 'edge', name },
    spec: { listeners },
  }),
);
const quotas = makeQuotas((name) => (name === 'total.conditions' ? 700 : undefined));
const labelsOf = () => ({});
const list = <Item>(length: number, make: (index: number) => Item) =>
  Array.from({ length }, (_, index) => make(index));

const pick = fc.constantFrom;
const shape = fc.record({
  hostname: pick('*', '*.org', '*.a.org', 'w.a.org', 'v.a.org', 'b.org'),
  type: pick('PathPrefix', 'PathPrefix', 'Exact'),
  path: pick('/', '/x', '/x/y'),
  hasHeader: fc.boolean(),
  parents: fc.subarray(['site', 'second', 'third'], { minLength: 1 }),
  /** What the route has much of. No request matches these additions. */
  bulk: pick('nothing', 'paths', 'conditions', 'backends'),
});
type Shape = typeof shape extends fc.Arbitrary<infer Value> ? Value : never;
interface Written extends Shape {
  readonly namespace: string;
  readonly name: string;
  readonly age: number;
  readonly generation: number;
}

function parseRoute(written: Written) {
  const { namespace, name, age, generation, hostname, type, path, hasHeader, bulk, parents } = written;
  const own = `${namespace}-${name}`;
  const bulks = {
    nothing: [],
    paths: [{ matches: list(64, (index) => ({ path: { value: `/${own}/${index}` } })) }],
    conditions: [{ matches: list(60, (index) => ({ headers: [{ name: own, value: `${index}` }] })) }],
    backends: list(2, (rule) => ({
      matches: list(60, (index) => ({ path: { value: `/${own}/${rule}${'z'.repeat(index)}` } })),
      filters: [
        {
          type: 'URLRewrite',
          urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: `/${rule}` } },
        },
      ],
      backendRefs: list(16, (index) => ({ name: `${own}-${index}`, port: 80 })),
    })),
  };
  const match = { path: { type, value: path }, headers: hasHeader ? [{ name: 'x', value: '1' }] : [] };
  return parseHttpRoute({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'HTTPRoute',
    metadata: { namespace, name, generation, creationTimestamp: `2026-01-01T00:00:${10 + age}Z` },
    spec: {
      parentRefs: parents.map((parent) => ({ namespace: 'edge', name: parent })),
      hostnames: hostname === '*' ? [] : [hostname],
      rules: [{ matches: [match] }, ...bulks[bulk]],
    },
  });
}

/** The routes of a cluster, with the statuses that the controller writes after each change. */
class Cluster {
  readonly written = new Map<string, Written>();
  readonly routes = new Map<string, HttpRoute>();
  /** As in `site HTTPRoute a/r0`. */
  accepted: ReadonlySet<string> = new Set();
  borrowers: readonly string[] = [];

  write(namespace: string, name: string, wanted: Shape): void {
    const key = `HTTPRoute ${namespace}/${name}`;
    const { age = this.written.size, generation = 0 } = this.written.get(key) ?? {};
    const written = { ...wanted, namespace, name, age, generation: generation + 1 };
    this.written.set(key, written);
    this.routes.set(key, { ...parseRoute(written), parents: this.routes.get(key)?.parents ?? [] });
    const served = this.#findServed();
    for (const [other, route] of this.routes) {
      const parents = route.parentRefs.map((parentRef) => {
        const status = served.has(`${parentRef.name} ${other}`) ? 'True' : 'False';
        const conditions = [{ type: 'Accepted', status, observedGeneration: route.generation }];
        return { parentRef, controllerName: gatewayControllerName, conditions };
      });
      this.routes.set(other, { ...route, parents });
    }
    // Writing a status must not take back a decision.
    const again = this.#findServed();
    for (const one of served) assert.ok(again.has(one), one);
    this.accepted = served;
  }

  #findServed(): ReadonlySet<string> {
    const all = gateways.map((gateway) => {
      const options = { listeners: validateListeners(gateway, { hasSwitches: true }), labelsOf };
      return { gateway, listeners: attachRoutes(gateway, [...this.routes.values()], options) };
    });
    const excess = findRoutesOverQuota(all, quotas);
    const served = all.map((one) => ({
      name: one.gateway.name,
      routes: withoutRoutesOverQuota(one.listeners, excess.get(one)).flatMap(({ routes }) => routes),
    }));
    const sizes = served.map(({ routes }) =>
      measureRoutes([{ listener: { hostname: undefined }, routes }], quotas.total),
    );
    for (const dimension of ['entries', 'conditions', 'backends'] as const)
      assert.ok(sizes.reduce((sum, size) => sum + size[dimension], 0) <= quotas.total[dimension], dimension);
    this.borrowers = findNamespacesOverQuota(all, excess, quotas);
    return new Set(
      served.flatMap(({ name, routes }) =>
        routes.map((one) => `${name} HTTPRoute ${one.namespace}/${one.name}`),
      ),
    );
  }

  /** What an L7 switch may serve, now that the statuses are written. */
  get served(): ReadonlySet<string> {
    return this.#findServed();
  }
}

interface Request {
  readonly gateway: string;
  readonly port: number;
  readonly host: string;
  readonly path: string;
  readonly hasHeader: boolean;
}

const requests: readonly Request[] = ['w.a.org', 'v.a.org', 'u.a.org', 'b.org', 'c.net'].flatMap((host) =>
  ['/', '/x', '/x/y', '/x/z'].flatMap((path) =>
    [false, true].flatMap((hasHeader) =>
      gateways.map(({ name }, index) => ({ gateway: name, port: 80 + index, host, path, hasHeader })),
    ),
  ),
);

/** The route that the L7 switch gives each request. */
function routeRequests(routes: readonly HttpRoute[]): readonly (string | undefined)[] {
  const ports = gateways.map((gateway, index) => ({
    name: gateway.name,
    port: 80 + index,
    binds: [`10.8.9.9:${80 + index}`],
    listeners: [{ gateway, name: 'http' }],
    drainMs: 0,
  }));
  const world = {
    ports,
    quotas,
    labelsOf,
    routesOf: () => routes,
    grantsOf: () => [],
    gatewaysOf: () => gateways,
    gatewayClass: () => undefined,
    balancingPolicy: () => undefined,
    proxySendersOf: () => undefined,
    service: () => undefined,
  };
  const { desired } = new Translation(world, { allocations: [], rejectedCertificates: new Map() });
  return requests.map(({ port, host, path, hasHeader }) => {
    const headers = hasHeader ? [['x', '1'] as const] : [];
    const question = { scheme: 'http', port, method: 'GET', query: '', host, path, headers } as const;
    return explainRequest(desired, question)[0]?.match?.route;
  });
}

/** The precedence of the Gateway API as a text to compare, or undefined if the route does not match. */
function precedenceOf(
  { hostname, type, path, hasHeader, age }: Written,
  request: Request,
): string | undefined {
  const isWide = hostname.startsWith('*');
  const isMatch =
    (isWide ? request.host.endsWith(hostname.slice(1)) : request.host === hostname) &&
    (request.path === path || (type === 'PathPrefix' && request.path.startsWith(path))) &&
    (request.hasHeader || !hasHeader);
  const ranks = [
    isWide ? hostname.length : 9,
    Number(type === 'Exact'),
    path.length,
    Number(hasHeader),
    99 - age,
  ];
  return isMatch ? ranks.join(' ') : undefined;
}

it('namespace b takes no request of namespace a, except by precedence', async () => {
  const seen = { refusals: 0, kept: 0, taken: 0 };
  const shapes = fc.array(shape, { minLength: 1, maxLength: 4 });
  const edits = fc.array(fc.tuple(fc.nat(3), shape), { minLength: 3, maxLength: 6 });
  const property = fc.property(shapes, shapes, shapes, edits, (older, ofOthers, ofA, editsOfB) => {
    const cluster = new Cluster();
    for (const [index, one] of older.entries()) cluster.write('b', `r${index}`, { ...one, bulk: 'nothing' });
    // Others fill the L7 switch, so that its limits matter too.
    for (const [index, { bulk, parents }] of [...ofOthers, ...ofOthers].entries())
      cluster.write(`c${index}`, 'r', {
        hostname: 'c.org',
        type: 'Exact',
        path: '/',
        hasHeader: false,
        bulk,
        parents,
      });
    for (const [index, one] of ofA.entries()) cluster.write('a', `r${index}`, one);
    const yielding = ['b', ...cluster.borrowers];
    const isSafe = (key: string) => !yielding.some((namespace) => key.includes(` ${namespace}/`));
    const others = [...cluster.accepted].filter(isSafe);
    const before = routeRequests([...cluster.routes.values()]);
    for (const [index, one] of editsOfB) {
      cluster.write('b', `r${index}`, one);
      for (const key of others) assert.ok(cluster.accepted.has(key), `${key} was evicted`);
      if (one.parents.some((name) => !cluster.accepted.has(`${name} HTTPRoute b/r${index}`))) seen.refusals++;
    }
    const after = routeRequests([...cluster.routes.values()]);
    const { served } = cluster;
    for (const [index, request] of requests.entries()) {
      const [was = '', is = ''] = [before[index], after[index]];
      assert.ok(is === '' || served.has(`${request.gateway} ${is}`), `${is} is served, but rejected`);
      if (!was.includes(' a/') || !isSafe(was)) continue;
      seen[is === was ? 'kept' : 'taken']++;
      if (is === was) continue;
      const [old = '', now = ''] = [was, is].map((key) => {
        const written = cluster.written.get(key);
        return written && precedenceOf(written, request);
      });
      assert.ok(now > old, `${JSON.stringify(request)} went from ${was} to ${is}`);
    }
  });
  // The seed is fixed, so that the histories are known to have each case.
  await fc.assert(property, { numRuns: 20, seed: 1 });
  assert.ok(seen.refusals > 10 && seen.kept > 100 && seen.taken > 10, JSON.stringify(seen));
});
