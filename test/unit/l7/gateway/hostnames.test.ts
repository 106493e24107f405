import assert from 'node:assert/strict';
import { it } from 'node:test';
import { commonHostnames } from '#gateway';

/** As HTTPRouteHostnameIntersection of the conformance tests has them, and its text. */
for (const [listener, route, common] of [
  [undefined, [], ['*']],
  [undefined, ['a.example.org'], ['a.example.org']],
  ['a.example.org', [], ['a.example.org']],
  [
    'very.specific.com',
    ['non.matching.com', '*.nonmatchingwildcard.io', 'very.specific.com'],
    ['very.specific.com'],
  ],
  [
    '*.wildcard.io',
    ['foo.wildcard.io', 'bar.wildcard.io', 'foo.bar.wildcard.io', 'non.matching.com'],
    ['foo.wildcard.io', 'bar.wildcard.io', 'foo.bar.wildcard.io'],
  ],
  ['very.specific.com', ['*.specific.com'], ['very.specific.com']],
  ['*.anotherwildcard.io', ['*.anotherwildcard.io'], ['*.anotherwildcard.io']],
  ['*.example.org', ['*.a.example.org'], ['*.a.example.org']],
  ['*.example.org', ['example.org', 'badexample.org'], []],
  ['a.example.org', ['b.example.org'], []],
] as const)
  it(`listener ${listener ?? 'of all hosts'} and route ${route.join(', ') || 'of all hosts'}`, () => {
    assert.deepEqual(commonHostnames(listener, route), common);
  });
