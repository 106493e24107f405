import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { History, windowMs, type Samples } from '../../../../src/admin/ui/history.ts';

const samples = (value: number, ...names: string[]): Samples =>
  new Map([['web', new Map(names.map((name) => [name, [value, undefined, 0, 0] as const]))]]);

describe('the history', () => {
  it('keeps five minutes in order, also when its ring has gone round', () => {
    const history = new History(60_000);
    for (let minute = 0; minute <= 20; minute++) history.add(minute * 60_000, samples(minute, 'a'));
    assert.deepEqual(history.read('web', 'a')[0], [15, 16, 17, 18, 19, 20]);
    assert.deepEqual(history.read('web', 'a')[1], Array(6).fill(null));
    assert.equal(history.times[0], 20 * 60_000 - windowMs);
  });

  it('has holes where a name or the source was missing, and ignores a repeated reading', () => {
    const history = new History(2000);
    history.add(0, samples(1, 'a', 'b'));
    history.add(2000, samples(2, 'a'));
    history.add(2000, samples(9, 'a'));
    history.add(30_000, samples(3, 'a', 'b'));
    assert.deepEqual(history.read('web', 'a')[0], [1, 2, null, 3]);
    assert.deepEqual(history.read('web', 'b')[0], [1, null, null, 3]);
  });

  it('starts again when the clock is set back', () => {
    const history = new History(2000);
    history.add(9000, samples(1, 'a'));
    history.add(1000, samples(2, 'a'));
    assert.deepEqual([history.times, history.read('web', 'a')[0]], [[1000], [2]]);
  });

  it('stays within its memory while pods come and go, and uses it again', () => {
    const history = new History(60_000, 2000);
    for (let minute = 0; minute < 100; minute++) {
      history.add(minute * 60_000, samples(minute, `a${minute}`, `b${minute}`));
      assert.ok(history.listNames('web').length <= 4);
    }
    history.add(200 * 60_000, samples(1, 'last'));
    assert.deepEqual(history.listNames('web'), ['last']);
  });
});
