import assert from 'node:assert/strict';
import { it } from 'node:test';
import { isSameList, memoize, memoizeWith } from '#base';

it('memoize keeps one result for each subject', () => {
  const [copy, subject] = [memoize((one: object) => ({ ...one })), {}];
  const first = copy(subject);
  assert.notEqual(copy({}), first);
  assert.equal(copy(subject), first);
});

it('memoizeWith computes again only if the input differs', () => {
  const [copy, subject] = [memoizeWith((_: object, list: readonly number[]) => [...list], isSameList), {}];
  assert.equal(copy(subject, [1]), copy(subject, [1]));
  assert.deepEqual(copy(subject, [2]), [2]);
});
