import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as fc from 'fast-check';
import type { HttpRouteResource } from '#api';
import { expectedBackend } from './route-reference.ts';
import { SwitchRig, route, serverRef, type RigRequest } from './switch-rig.ts';

/** Few words, so that routes and requests often meet. */
const elements = ['a', 'b', 'ab', 'a;x', 'caf%C3%A9', '~'] as const;
const host = fc.constantFrom('a.org', 'b.a.org', 'c.b.a.org', 'd.c.b.a.org', 'x.org', 'org');
const path = fc
  .tuple(fc.array(fc.constantFrom(...elements), { maxLength: 3 }), fc.boolean())
  .map(([parts, hasSlash]) => `/${parts.join('/')}${hasSlash && parts.length > 0 ? '/' : ''}`);
const value = fc.constantFrom('1', '2', '}', `"'\\ #$%[src]`, ' { method GET } ');
const headerValue = value.filter((text) => text.trim() === text);
const word = fc.constantFrom('x-a', 'x-b');
const method = fc.constantFrom('GET', 'POST', 'DELETE');
const named = (values: fc.Arbitrary<string>) =>
  fc.uniqueArray(fc.record({ name: word, value: values }), { maxLength: 2, selector: ({ name }) => name });

const match = fc.record(
  {
    path: fc.record({ type: fc.constantFrom('Exact', 'PathPrefix'), value: path }),
    method,
    headers: named(headerValue),
    queryParams: named(value),
  },
  { requiredKeys: [] },
);
const hostname = fc.oneof(host, fc.constantFrom('*.a.org', '*.org', '*.b.a.org', '*.c.b.a.org'));
const routeSpec = fc.record({
  hostnames: fc.uniqueArray(hostname, { maxLength: 2 }),
  rules: fc.array(fc.array(match, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 3 }),
});
/** What a request has beside what one of the matches asks of it. */
const request = fc.record({
  /** Number of the match. */
  from: fc.nat(50),
  host,
  below: fc.constantFrom('', '', '/', '/a', 'b'),
  method,
  headers: fc.dictionary(word, headerValue, { maxKeys: 2 }),
  query: fc.dictionary(word, value, { maxKeys: 2 }),
});

type RequestSeed = typeof request extends fc.Arbitrary<infer Seed> ? Seed : never;

function requestFor(
  routes: readonly HttpRouteResource[],
  { from, host: anyHost, below, method: anyMethod, headers, query }: RequestSeed,
): Required<Omit<RigRequest, 'port'>> {
  const matches = routes.flatMap(({ spec }) =>
    spec.rules.flatMap((rule) => rule.matches.map((one) => ({ ...one, hostnames: spec.hostnames }))),
  );
  const wanted = matches[from % matches.length];
  const asFields = (list: readonly { readonly name: string; readonly value: string }[] = []) =>
    Object.fromEntries(list.map((one) => [one.name, one.value]));
  const parameters = new URLSearchParams({ ...query, ...asFields(wanted?.queryParams) }).toString();
  return {
    host: wanted?.hostnames[0]?.replace('*', 'b') ?? anyHost,
    path:
      `${wanted?.path.value ?? '/'}${below}`.replace('//', '/') + (parameters === '' ? '' : `?${parameters}`),
    method: wanted?.method ?? anyMethod,
    headers: { ...headers, ...asFields(wanted?.headers) },
  };
}

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(12);
});
after(() => rig.stop());

describe('random routes and requests', () => {
  it('HAProxy chooses as the text of the Gateway API does', async () => {
    let found = 0;
    let asked = 0;
    await fc.assert(
      fc.property(
        fc.array(routeSpec, { minLength: 1, maxLength: 4 }),
        fc.array(request, { minLength: 60, maxLength: 60 }),
        async (specs, seeds) => {
          let server = 0;
          const routes = specs.map(({ hostnames, rules }, index) =>
            route(
              `route-${index}`,
              rules.map((matches) => ({ matches, backendRefs: [serverRef((server++ % 12) + 1)] })),
              hostnames,
            ),
          );
          await rig.apply(routes);
          for (const seed of seeds) {
            const one = requestFor(routes, seed);
            const { status, echo } = await rig.ask(one);
            const expected = expectedBackend(routes, one);
            asked++;
            if (expected !== undefined) found++;
            const actual = echo === undefined ? undefined : `server-${echo.server}`;
            assert.equal(actual, expected, `${JSON.stringify(one)} got ${status}`);
          }
        },
      ),
      { numRuns: 25 },
    );
    console.log(`${asked} requests, ${found} of them with a route`);
    assert.ok(found > asked / 2, 'routes and requests meet');
  });
});
