import assert from 'node:assert/strict';
import { it } from 'node:test';
import { toRequestRoute, parseResource } from '#api';

const grpcRoute = (rule: object, spec: object = {}) =>
  parseResource({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'GRPCRoute',
    metadata: { name: 'calls' },
    spec: { parentRefs: [{ name: 'site' }], rules: [rule], ...spec },
  });
const called = (method: object) => ({ matches: [{ method }] });
const header = (value: object) => ({ matches: [{ headers: [value] }] });
const backend = { group: 'networking.lvs-operator.io', kind: 'RealServer', name: 'one' };

it('a method of a service is a path', () => {
  const parsed = grpcRoute({
    matches: [{ method: { service: 'shop.Cart', method: 'Add' } }, { method: { service: 'shop.Cart' } }, {}],
  });
  assert.ok(parsed.ok && parsed.resource.kind === 'GRPCRoute');
  assert.deepEqual(
    toRequestRoute(parsed.resource).spec.rules[0]?.matches.map(({ path }) => path),
    [
      { type: 'Exact', value: '/shop.Cart/Add' },
      { type: 'PathPrefix', value: '/shop.Cart' },
      { type: 'PathPrefix', value: '/' },
    ],
  );
});

for (const [name, rule, message, spec] of [
  ['a path as a service', called({ service: 'shop/../admin' }), /service must be the name of a service/],
  ['a line of configuration', called({ service: 'a\n  server x 10.0.0.1' }), /service must be the name/],
  ['the end of a condition', called({ service: 'a } { always_true' }), /service must be the name/],
  [
    'a slash in a method',
    called({ service: 'a.B', method: 'C/../D' }),
    /method must be the name of a method/,
  ],
  [
    'a percent sign in a method',
    called({ service: 'a.B', method: '%2e%2e' }),
    /must be the name of a method/,
  ],
  ['neither service nor method', called({}), /method must have a service or a method/],
  [
    'a quadratic regular expression',
    called({ type: 'RegularExpression', service: '.*a.*b' }),
    /service is a regular expression that can take over 64 steps/,
  ],
  [
    'a backreference for a header',
    header({ type: 'RegularExpression', name: 'a', value: '(.)\\1' }),
    /value is a regular expression that has "\\1"/,
  ],
  ['a header name with a space', header({ name: 'a b', value: 'c' }), /a name of letters, digits/],
  [
    'a header value with a line break',
    header({ name: 'a', value: 'b\r\nc: d' }),
    /without control characters/,
  ],
  ['a path of HTTP', { matches: [{ path: { value: '/' } }] }, /path is not a field here/],
  ['a redirect', { filters: [{ type: 'RequestRedirect' }] }, /must be one of RequestHeaderModifier/],
  [
    'a mirror',
    { filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier: {}, requestMirror: {} }] },
    /does not mirror requests/,
  ],
  ['a filter without its field', { filters: [{ type: 'RequestHeaderModifier' }] }, /is required in a filter/],
  ['timeouts', { timeouts: { request: '1s' } }, /timeouts is not a field here/],
  ['a negative weight', { backendRefs: [{ ...backend, weight: -1 }] }, /from 0 to 1000000/],
  ['too many matches', { matches: Array.from({ length: 65 }, () => ({})) }, /0 to 64 entries/],
  ['an address as a host name', {}, /hostnames\[0\] must be a host name/, { hostnames: ['[::1]'] }],
  ['no parent', {}, /parentRefs/, { parentRefs: [] }],
  ['a prototype as a field', JSON.parse('{"__proto__x": 1}'), /is not a field here/],
] as readonly (readonly [string, object, RegExp, object?])[])
  it(`refuses ${name} in words`, () => {
    const parsed = grpcRoute(rule, spec);
    assert.ok(!parsed.ok);
    assert.match(parsed.problems.map((problem) => problem.message).join('\n'), message);
  });
