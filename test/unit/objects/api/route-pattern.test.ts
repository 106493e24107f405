import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { compilePattern, findPatternProblem } from '../../../../src/objects/api/http-route/pattern.ts';

describe('a regular expression of a route', () => {
  for (const [pattern, matching, other, pathPrefix = ''] of [
    ['/api/v[0-9]+/.*', '/api/v12/a', '/x/api/v1/', '/api'],
    ['^/users/[^/]+/posts$', '/users/7/posts', '/users/7/posts\n', '/users'],
    [String.raw`.*\.(png|jpe?g)`, '/a.b.jpeg', '/a.png/b'],
    ['.*(Android|iPhone|iPad|BlackBerry|Opera Mini).*', 'an iPad, new', 'iPod'],
    ['^(.*?;)?(canary=true)(;.*)?$', 'a=b;canary=true;c', 'nocanary=true'],
    ['(?i)/Shop/[^a]', '/sHOP/b', '/shop/A'],
    [String.raw`/id/[\da-f]{8}(-[\da-f]{4}){3}`, '/id/0123abcd-0000-1111-2222', '/id/0123abcd-0000', '/id'],
    ['/a/.*/b/[^/]+', '/a/x/b/y/b/z', '/a/x/b/y/z', '/a'],
    [String.raw`/\.well-known/(?P<name>[]\w-]+)`, '/.well-known/a-]', '/xwell-known/a', '/.well-known'],
    ['/a/b|/c/d', '/c/d', '/a/d'],
    ['/a/b/?', '/a/b', '/a/bc', '/a'],
    [String.raw`\x41 '"#} \S`, `A '"#} x`, `A '"#}  `],
  ])
    it(`accepts ${pattern}`, () => {
      const compiled = compilePattern(pattern);
      assert.match(matching, new RegExp(compiled.source));
      assert.doesNotMatch(other, new RegExp(compiled.source));
      assert.doesNotMatch(compiled.source, /['"#$\s]/);
      assert.equal(compiled.pathPrefix, pathPrefix);
    });

  for (const [pattern, problem] of [
    ['(a+)+b', /repeats a group without a limit/],
    ['.*a.*b', /over 64 steps/],
    ['[a-z]*[a-z0-9]*!', /over 64 steps/],
    ['(a|a){20}b', /over 64 steps/],
    ['(|){20}b', /over 64 steps/],
    ['(a?){20}a{20}', /over 64 steps/],
    ['.*a.{14}', /too complex/],
    ['((a{200}){200}){200}', /too large/],
    ['(a{200}){0}', /has the count \{0\}/],
    ['a{256}', /has the count/],
    ['a{3,2}', /has the count/],
    [`${'('.repeat(17)}a${')'.repeat(17)}`, /nests more than 16/],
    [String.raw`(a)\1`, /a backslash goes only before/],
    ['a\\', /a backslash goes only before/],
    ['(?=a)a', /no lookaround/],
    ['(*NO_JIT)a', /misplaced "\*"/],
    ['*.png', /write "\.\*" for any text/],
    ['a++', /misplaced "\+"/],
    ['[[:alpha:]]', /POSIX class/],
    ['[z-a]', /descends/],
    [String.raw`[^\s\S]`, /matches nothing/],
    ['[a', /"\[" without/],
    ['(a', /"\(" without/],
    ['a)', /"\)" without/],
    ['grün', /printable ASCII/],
    ['a'.repeat(1025), /more than 1024 characters/],
  ] as const)
    it(`rejects ${pattern.slice(0, 40)}`, () => assert.match(findPatternProblem(pattern) ?? '', problem));

  it('accepts the longest name of a gRPC method, which is its own pattern', () => {
    assert.equal(findPatternProblem('a'.repeat(1024)), undefined);
  });
});
