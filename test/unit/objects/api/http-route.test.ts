import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseResource } from '#api';

const group = 'networking.lvs-operator.io';
const parent = { group, kind: 'VirtualService', name: 'web' };
const backend = { group, kind: 'RealServer', name: 'web' };

function parse(spec: Readonly<Record<string, unknown>>, apiVersion = 'gateway.networking.k8s.io/v1') {
  return parseResource({
    apiVersion,
    kind: 'HTTPRoute',
    metadata: { name: 'r' },
    spec: { parentRefs: [parent], ...spec },
  });
}

const rule = (more: Readonly<Record<string, unknown>>) => ({ rules: [{ backendRefs: [backend], ...more }] });
const pathOf = (value: string, type = 'PathPrefix') => rule({ matches: [{ path: { type, value } }] });
const filter = (more: Readonly<Record<string, unknown>>) => ({ rules: [{ filters: [more] }] });
const setting = (value: string, ...names: readonly string[]) =>
  filter({
    type: 'ResponseHeaderModifier',
    responseHeaderModifier: { set: names.map((name) => ({ name, value })) },
  });

describe('an HTTPRoute', () => {
  it('has the defaults of the Gateway API', () => {
    const parsed = parse({});
    assert.ok(parsed.ok && parsed.resource.kind === 'HTTPRoute');
    const [{ matches, backendRefs } = { matches: [], backendRefs: [] }] = parsed.resource.spec.rules;
    assert.deepEqual(matches, [{ path: { type: 'PathPrefix', value: '/' }, headers: [], queryParams: [] }]);
    assert.deepEqual(backendRefs, []);
  });

  it('with an empty list of matches takes all requests', () => {
    assert.deepEqual(parse(rule({ matches: [] })), parse(pathOf('/')));
  });

  const refused: readonly (readonly [
    what: string,
    spec: Readonly<Record<string, unknown>>,
    message: RegExp,
  ])[] = [
    ['a path upwards', pathOf('/a/../b'), /must be a path without/],
    ['two slashes', pathOf('/a//b'), /must be a path without/],
    ['an encoded slash', pathOf('/a%2Fb'), /must be a path without/],
    ['a relative path', pathOf('a'), /a path that begins with "\/"/],
    ['a path with a space', pathOf('/a b'), /a path that begins with "\/"/],
    ['a path with a line feed', pathOf('/a\nb'), /a path that begins with "\/"/],
    [
      'an exponential regular expression',
      pathOf('/(a+)+', 'RegularExpression'),
      /path\.value is a regular expression that repeats a group/,
    ],
    [
      'a value with a line feed',
      rule({ matches: [{ headers: [{ name: 'a', value: 'b\nserver' }] }] }),
      /without control characters/,
    ],
    [
      'a header name that means something in a configuration',
      rule({ matches: [{ headers: [{ name: "a'b", value: 'c' }] }] }),
      /a name of letters, digits/,
    ],
    [
      'a header of 4096 characters with three bytes each',
      setting('€'.repeat(4096), 'a'),
      /at most 4096 bytes/,
    ],
    ['more headers than an answer has room for', setting('x'.repeat(4000), 'a', 'b'), /adds 8002 bytes/],
    ['a length of its own for answers', setting('1', 'Content-Length'), /where a message ends/],
    ['a host with a port', { hostnames: ['a.org:80'] }, /a host name such as/],
    [
      'a RealServer without its group',
      rule({ backendRefs: [{ kind: 'RealServer', name: 'web', port: 80 }] }),
      /group must be networking\.lvs-operator\.io for a RealServer/,
    ],
    [
      'a VirtualService of another group',
      { parentRefs: [{ kind: 'VirtualService', name: 'web' }] },
      /must be networking\.lvs-operator\.io for a VirtualService/,
    ],
    ['a mirror', filter({ type: 'RequestMirror', requestMirror: {} }), /does not mirror requests/],
    [
      'a filter without its field',
      filter({ type: 'URLRewrite' }),
      /is required in a filter of type URLRewrite/,
    ],
    [
      'a filter with another field',
      filter({ type: 'RequestRedirect', requestRedirect: {}, urlRewrite: {} }),
      /urlRewrite does not belong to a filter of type RequestRedirect/,
    ],
    [
      'a redirect with backends',
      rule({ filters: [{ type: 'RequestRedirect', requestRedirect: {} }] }),
      /cannot be combined with backendRefs/,
    ],
    [
      'a new prefix for an exact path',
      rule({
        matches: [{ path: { type: 'Exact', value: '/a' } }],
        filters: [
          {
            type: 'URLRewrite',
            urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/b' } },
          },
        ],
      }),
      /a match of this rule has no PathPrefix/,
    ],
  ];
  for (const [what, spec, message] of refused) {
    it(`with ${what} is refused`, () => {
      const parsed = parse(spec);
      assert.ok(!parsed.ok);
      assert.match(parsed.problems.map((one) => one.message).join('\n'), message);
    });
  }

  it('of another version is refused with the right one', () => {
    const parsed = parse({}, 'gateway.networking.k8s.io/v1alpha1');
    assert.ok(!parsed.ok);
    assert.match(parsed.problems[0]?.message ?? '', /write gateway\.networking\.k8s\.io\/v1$/);
  });
});
