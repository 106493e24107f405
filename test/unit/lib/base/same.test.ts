import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isSameList, isSameMap } from '#base';

const one = { name: 'one' };
const two = { name: 'two' };

describe('isSameList', () => {
  const table: [scenario: string, a: object[] | undefined, b: object[] | undefined, isSame: boolean][] = [
    ['the same objects in the same order', [one, two], [one, two], true],
    ['another order', [one, two], [two, one], false],
    ['an equal object that is another one', [one], [{ ...one }], false],
    ['a longer list', [one], [one, two], false],
    ['two missing lists', undefined, undefined, true],
    ['a missing list and an empty one', undefined, [], false],
  ];
  for (const [scenario, a, b, isSame] of table) {
    it(`${scenario}: ${isSame}`, () => assert.equal(isSameList(a, b), isSame));
  }
});

describe('isSameMap', () => {
  const map = new Map([
    ['a', one],
    ['b', two],
  ]);

  it('does not mind the order of the keys', () => {
    assert.ok(isSameMap(map, new Map([...map].toReversed())));
  });

  it('sees another value, another key and a missing one', () => {
    assert.ok(!isSameMap(map, new Map(map).set('b', one)));
    assert.ok(!isSameMap(map, new Map([...map].map(([key, value]) => [`${key}${key}`, value]))));
    assert.ok(!isSameMap(map, new Map([['a', one]])));
  });
});
