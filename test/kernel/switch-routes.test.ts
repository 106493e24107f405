import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { HttpRouteResource } from '#api';
import { SwitchRig, route, serverRef, type Echo, type RigRequest } from './switch-rig.ts';

/**
 * What the Gateway API says about HTTPRoutes, as requests and who must get them. HAProxy itself answers. The names are those of
 * the conformance tests about the same rules.
 */

type Expected =
  number | { readonly status: number; readonly headers?: Readonly<Record<string, string>> } | Echoed;
interface Echoed {
  readonly server: number;
  readonly url?: string;
  readonly headers?: Readonly<Record<string, string | undefined>>;
}

interface Scenario {
  readonly name: string;
  readonly routes: readonly HttpRouteResource[];
  readonly requests: readonly (readonly [request: RigRequest | string, expected: Expected])[];
}

const path = (value: string, type = 'PathPrefix') => ({ path: { type, value } });
const to = (server: number, ...matches: readonly unknown[]) => ({
  ...(matches.length === 0 ? {} : { matches }),
  backendRefs: [serverRef(server)],
});
const notFound = { status: 404 };

const scenarios: readonly Scenario[] = [
  {
    name: 'HTTPRouteSimpleSameNamespace',
    routes: [route('simple', [to(1)])],
    requests: [
      ['/', 1],
      ['/any/thing?a=b', 1],
    ],
  },
  {
    name: 'HTTPRouteExactPathMatching',
    routes: [route('exact', [to(1, path('/one', 'Exact')), to(2, path('/two', 'Exact'))])],
    requests: [
      ['/one', 1],
      ['/two', 2],
      ['/', notFound],
      ['/one/example', notFound],
      ['/two/', notFound],
      ['/Two', notFound],
      ['/one?a=b', 1],
    ],
  },
  {
    name: 'HTTPRouteMatching',
    routes: [
      route('matching', [
        to(1, path('/'), { headers: [{ name: 'version', value: 'one' }] }),
        to(2, path('/v2'), { headers: [{ name: 'version', value: 'two' }] }),
      ]),
    ],
    requests: [
      ['/', 1],
      ['/example', 1],
      [{ path: '/', headers: { version: 'one' } }, 1],
      ['/v2', 2],
      ['/v2/example', 2],
      ['/v2/', 2],
      ['/v2example', 1],
      [{ path: '/', headers: { version: 'two' } }, 2],
      [{ path: '/', headers: { Version: 'two' } }, 2],
    ],
  },
  {
    name: 'HTTPRouteMatchingAcrossRoutes',
    routes: [
      route(
        'part-1',
        [to(1, path('/'), { headers: [{ name: 'version', value: 'one' }] })],
        ['a.example.org', 'b.example.org'],
      ),
      route(
        'part-2',
        [to(2, path('/v2'), { headers: [{ name: 'version', value: 'two' }] })],
        ['a.example.org'],
      ),
    ],
    requests: [
      [{ path: '/', host: 'a.example.org' }, 1],
      [{ path: '/v2', host: 'a.example.org' }, 2],
      [{ path: '/v2', host: 'b.example.org' }, 1],
      [{ path: '/v2example', host: 'a.example.org' }, 1],
      [{ path: '/v2', host: 'c.example.org' }, notFound],
      [{ path: '/', host: 'a.example.org', headers: { version: 'two' } }, 2],
      [{ path: '/', host: 'b.example.org', headers: { version: 'two' } }, 1],
    ],
  },
  {
    name: 'HTTPRoutePathMatchOrder',
    routes: [
      route('order', [
        to(3, path('/match')),
        to(2, path('/match/')),
        to(1, path('/match/prefix/one')),
        to(2, path('/match/prefix')),
        to(4, path('/match/exact', 'Exact')),
        to(5, path('/match/exact')),
      ]),
    ],
    requests: [
      ['/match/exact', 4],
      ['/match/exact/', 5],
      ['/match/exact/one', 5],
      ['/match/prefix/one/any', 1],
      ['/match/prefix/two', 2],
      ['/match/any', 3],
      ['/match', 3],
      ['/matching', notFound],
    ],
  },
  {
    name: 'HTTPRouteHeaderMatching',
    routes: [
      route('headers', [
        to(1, { headers: [{ name: 'version', value: 'one' }] }),
        to(2, { headers: [{ name: 'version', value: 'two' }] }),
        to(1, {
          headers: [
            { name: 'version', value: 'two' },
            { name: 'color', value: 'orange' },
          ],
        }),
        to(
          2,
          { headers: [{ name: 'color', value: 'blue' }] },
          { headers: [{ name: 'color', value: 'green' }] },
        ),
        to(3, {
          headers: [
            { name: 'color', value: 'red' },
            { name: 'COLOR', value: 'never' },
          ],
        }),
      ]),
    ],
    requests: [
      [{ path: '/', headers: { version: 'one' } }, 1],
      [{ path: '/', headers: { version: 'two' } }, 2],
      [{ path: '/', headers: { version: 'two', color: 'orange' } }, 1],
      [{ path: '/', headers: { color: 'blue' } }, 2],
      [{ path: '/', headers: { color: 'green' } }, 2],
      [{ path: '/', headers: { color: 'red' } }, 3],
      [{ path: '/', headers: { color: 'purple' } }, notFound],
      [{ path: '/', headers: { version: 'Two' } }, notFound],
      ['/', notFound],
    ],
  },
  {
    name: 'a match for the headers of a WebSocket, as clients spell them',
    routes: [
      route('sockets', [
        to(2, {
          headers: [
            { name: 'Connection', value: 'Upgrade' },
            { name: 'Upgrade', value: 'websocket' },
          ],
        }),
        to(1),
      ]),
    ],
    requests: [
      [
        {
          path: '/',
          headers: {
            connection: 'Upgrade',
            upgrade: 'websocket',
            'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
          },
        },
        2,
      ],
      ['/', 1],
    ],
  },
  {
    name: 'HTTPRouteMethodMatching',
    routes: [
      route('methods', [
        to(1, { method: 'POST' }),
        to(2, { method: 'GET' }),
        to(3, { ...path('/path'), method: 'GET' }, path('/path/deeper')),
        to(4, { method: 'PATCH', headers: [{ name: 'version', value: 'four' }] }),
      ]),
    ],
    requests: [
      [{ path: '/', method: 'POST' }, 1],
      ['/', 2],
      [{ path: '/', method: 'HEAD' }, notFound],
      ['/path', 3],
      [{ path: '/path', method: 'POST' }, 1],
      [{ path: '/path/deeper', method: 'POST' }, 3],
      [{ path: '/', method: 'PATCH', headers: { version: 'four' } }, 4],
      [{ path: '/', method: 'PATCH' }, notFound],
    ],
  },
  {
    name: 'HTTPRouteQueryParamMatching',
    routes: [
      route('query', [
        to(1, { queryParams: [{ name: 'animal', value: 'whale' }] }),
        to(2, { queryParams: [{ name: 'animal', value: 'dolphin' }] }),
        to(3, {
          queryParams: [
            { name: 'animal', value: 'dolphin' },
            { name: 'color', value: 'blue' },
          ],
        }),
        to(4, { queryParams: [{ name: 'text', value: 'a b&c=d' }] }),
      ]),
    ],
    requests: [
      ['/?animal=whale', 1],
      ['/?%61nimal=wha%6ce', { server: 1, url: '/?%61nimal=wha%6ce' }],
      ['/?animal=dolphin', 2],
      ['/?animal=dolphin&color=blue', 3],
      ['/?color=blue&animal=dolphin', 3],
      ['/?animal=dolphin&color=yellow', 2],
      ['/?animal=shark', notFound],
      ['/?ANIMAL=whale', notFound],
      ['/?text=a%20b%26c%3Dd', 4],
      ['/?text=a+b%26c%3dd', 4],
      ['/', notFound],
    ],
  },
  {
    name: 'HTTPRouteHostnames',
    routes: [
      route('exact', [to(1, path('/one'))], ['very.specific.org', 'other.org']),
      route('wildcard', [to(2, path('/two')), to(3, path('/one'))], ['*.specific.org']),
      route('wide', [to(4, path('/'))], ['*.org']),
    ],
    requests: [
      [{ path: '/one', host: 'very.specific.org' }, 1],
      [{ path: '/one', host: 'VERY.specific.org:8080' }, 1],
      [{ path: '/one', host: 'very.specific.org.' }, 1],
      [{ path: '/two', host: 'very.specific.org' }, 2],
      [{ path: '/three', host: 'very.specific.org' }, 4],
      [{ path: '/one', host: 'also.very.specific.org' }, 3],
      [{ path: '/one', host: 'specific.org' }, 4],
      [{ path: '/one', host: 'other.org' }, 1],
      [{ path: '/one', host: 'org' }, notFound],
      [{ path: '/one', host: 'specific.com' }, notFound],
      [{ path: '/one', host: '192.0.2.10' }, notFound],
    ],
  },
  {
    name: 'the oldest route wins, then the first by name, then the first rule',
    routes: [
      route('b', [to(1)], [], '2026-01-02T00:00:00Z'),
      route('a', [to(2)], [], '2026-01-03T00:00:00Z'),
      route('d', [to(3, path('/x')), to(4, path('/x/'))]),
      route('c', [to(5, path('/x'))]),
    ],
    requests: [
      ['/', 1],
      ['/x', 5],
    ],
  },
  {
    name: 'HTTPRouteRequestHeaderModifier',
    routes: [
      route('request-headers', [
        {
          matches: [path('/change')],
          filters: [
            {
              type: 'RequestHeaderModifier',
              requestHeaderModifier: {
                set: [{ name: 'X-Set', value: 'a "} %[src] #\\' }],
                add: [{ name: 'X-Add', value: 'added' }],
                remove: ['X-Remove', 'Host'],
              },
            },
          ],
          backendRefs: [serverRef(1)],
        },
      ]),
    ],
    requests: [
      [
        {
          path: '/change',
          headers: { 'X-Set': 'before', 'X-Add': 'first', 'X-Remove': 'gone', 'X-Other': 'stays' },
        },
        {
          server: 1,
          headers: {
            'x-set': 'a "} %[src] #\\',
            'x-add': 'first, added',
            'x-remove': undefined,
            'x-other': 'stays',
            host: 'www.example.org',
          },
        },
      ],
    ],
  },
  {
    name: 'HTTPRouteResponseHeaderModifier and filters of a backend',
    routes: [
      route('response-headers', [
        {
          backendRefs: [
            serverRef(1, {
              filters: [
                {
                  type: 'ResponseHeaderModifier',
                  responseHeaderModifier: { set: [{ name: 'X-Answer', value: 'set' }] },
                },
                {
                  type: 'RequestHeaderModifier',
                  requestHeaderModifier: { set: [{ name: 'X-Ask', value: 'set' }] },
                },
              ],
            }),
          ],
        },
      ]),
    ],
    requests: [
      ['/', { status: 200, headers: { 'x-answer': 'set' } }],
      ['/', { server: 1, headers: { 'x-ask': 'set' } }],
    ],
  },
  {
    name: 'HTTPRouteRewritePath and HTTPRouteRewriteHost',
    routes: [
      route('rewrite', [
        rewriting('/prefix/one', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/one' } }),
        rewriting('/strip', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/' } }),
        rewriting('/empty/', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '' } }),
        rewriting('/slash', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/xyz/' } }),
        rewriting('/full', { path: { type: 'ReplaceFullPath', replaceFullPath: '/one' } }),
        rewriting('/host', { hostname: 'one.example.org' }),
        rewriting('/', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/new-root' } }),
      ]),
    ],
    requests: [
      ['/prefix/one/two?a=%7e', { server: 1, url: '/one/two?a=%7e' }],
      ['/prefix/one', { server: 1, url: '/one' }],
      ['/prefix/%6Fne/x', { server: 1, url: '/one/x' }],
      ['/strip/a', { server: 1, url: '/a' }],
      ['/strip', { server: 1, url: '/' }],
      ['/strip/', { server: 1, url: '/' }],
      ['/empty', { server: 1, url: '/' }],
      ['/empty/bar', { server: 1, url: '/bar' }],
      ['/slash/bar', { server: 1, url: '/xyz/bar' }],
      ['/slash', { server: 1, url: '/xyz' }],
      ['/full/two?a=b', { server: 1, url: '/one?a=b' }],
      ['/host', { server: 1, url: '/host', headers: { host: 'one.example.org' } }],
      ['/any', { server: 1, url: '/new-root/any' }],
    ],
  },
  {
    name: 'HTTPRouteRedirectHostAndStatus, and redirects to a path, port and scheme',
    routes: [
      route('redirect', [
        redirecting('/host', { hostname: 'example.org' }),
        redirecting('/status', { hostname: 'example.org', statusCode: 301 }),
        redirecting('/scheme', { scheme: 'https' }),
        redirecting('/port', { port: 8083 }),
        redirecting('/both', { scheme: 'https', port: 80 }),
        redirecting('/usual', { scheme: 'https', port: 443, statusCode: 308 }),
        redirecting('/prefix', { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/new' } }),
        redirecting('/full', {
          path: { type: 'ReplaceFullPath', replaceFullPath: '/full/path;"}%[src]'.slice(0, 11) },
        }),
      ]),
    ],
    requests: [
      ['/host?a=%7e', { status: 302, headers: { location: 'http://example.org/host?a=%7e' } }],
      ['/status', { status: 301, headers: { location: 'http://example.org/status' } }],
      ['/scheme', { status: 302, headers: { location: 'https://www.example.org/scheme' } }],
      ['/port', { status: 302, headers: { location: 'http://www.example.org:8083/port' } }],
      ['/both', { status: 302, headers: { location: 'https://www.example.org:80/both' } }],
      ['/usual', { status: 308, headers: { location: 'https://www.example.org/usual' } }],
      ['/prefix/x', { status: 302, headers: { location: 'http://www.example.org/new/x' } }],
      ['/full/x', { status: 302, headers: { location: 'http://www.example.org/full/path;' } }],
    ],
  },
  {
    name: 'HTTPRouteTimeoutRequest and HTTPRouteTimeoutBackendRequest',
    routes: [
      route('timeouts', [
        { ...to(1, path('/request')), timeouts: { request: '500ms' } },
        { ...to(1, path('/backend')), timeouts: { backendRequest: '500ms' } },
        { ...to(1, path('/none')), timeouts: { request: '0s' } },
      ]),
    ],
    requests: [
      ['/request', 1],
      ['/request?delay=3000', { status: 504 }],
      ['/backend?delay=3000', { status: 504 }],
      ['/none?delay=1000', 1],
    ],
  },
  {
    name: 'HTTPRouteInvalidNonExistentBackendRef, and rules without backends',
    routes: [
      route('invalid', [
        to(99),
        { matches: [path('/no-backend')] },
        { matches: [path('/no-weight')], backendRefs: [serverRef(1, { weight: 0 })] },
        { matches: [path('/other')], backendRefs: [serverRef(1, { weight: 0 }), serverRef(2)] },
      ]),
    ],
    requests: [
      ['/', { status: 500 }],
      ['/no-backend', { status: 500 }],
      ['/no-weight', { status: 500 }],
      ['/other', 2],
    ],
  },
];

function rewriting(prefix: string, urlRewrite: unknown) {
  return {
    matches: [path(prefix)],
    filters: [{ type: 'URLRewrite', urlRewrite }],
    backendRefs: [serverRef(1)],
  };
}

function redirecting(prefix: string, requestRedirect: unknown) {
  return { matches: [path(prefix)], filters: [{ type: 'RequestRedirect', requestRedirect }] };
}

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(5);
});
after(() => rig.stop());

describe('HAProxy answers as the Gateway API asks', () => {
  for (const { name, routes, requests } of scenarios) {
    it(name, async () => {
      await rig.apply(routes);
      const wrong: string[] = [];
      for (const [asked, expected] of requests) {
        const answer = await rig.ask(typeof asked === 'string' ? { path: asked } : asked);
        const difference = compare(answer, expected);
        if (difference !== undefined) wrong.push(`${JSON.stringify(asked)}: ${difference}`);
      }
      assert.deepEqual(wrong, []);
    });
  }
});

function compare(answer: Awaited<ReturnType<SwitchRig['ask']>>, expected: Expected): string | undefined {
  const { status, echo, headers } = answer;
  const differ = (found: Readonly<Record<string, unknown>>, wanted: Readonly<Record<string, unknown>> = {}) =>
    Object.entries(wanted)
      .filter(([name, value]) => found[name] !== value)
      .map(([name, value]) => `${name} is ${String(found[name])}, not ${String(value)}`)
      .join('; ');
  if (typeof expected === 'number')
    return echo?.server === expected ? undefined : `${status} by ${echo?.server}`;
  if ('status' in expected)
    return differ({ ...headers, status }, { ...expected.headers, status: expected.status }) || undefined;
  const { headers: wanted, ...rest } = expected;
  const found: Partial<Echo> = echo ?? {};
  return (
    differ({ ...found.headers, server: found.server, url: found.url }, { ...wanted, ...rest }) || undefined
  );
}
