/** What becomes of a granted address when a director finds out that another host of the network has it. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { History } from '../history.ts';

const [first, second] = ['192.0.2.10', '192.0.2.11'];
const directors = ['a'];
const left = { addressesInUse: [{ ip: first, bound: false }] };
const refusal = { object: 'VirtualService shop/web', reason: 'AddressInUse', message: 'x' };
const refusing = { ...left, refused: [refusal] };

function cluster(spec = {}): History {
  const history = new History();
  history.pool('public', ['192.0.2.10-192.0.2.19']);
  history.director('a');
  history.service('web', spec);
  return history;
}

describe('an address that another host of the network has', () => {
  it('is given up for the next one of the pool where no client was served yet, and an event says so', () => {
    const history = cluster();
    history.write(history.decide());
    assert.deepEqual(history.vips('web'), [first]);
    history.director('a', refusing);
    assert.match(
      history.changes().join(),
      /^Another host .* releases 192\.0\.2\.10 and gets 192\.0\.2\.11\.$/,
    );
    history.settle({ directors, report: left });
    assert.deepEqual(history.vips('web'), [second]);
    assert.deepEqual(history.records, { [second]: ['shop/web'] });
  });

  it('is given to no other VirtualService, until that host is gone', () => {
    const history = cluster();
    history.settle({ directors, report: left });
    assert.deepEqual(history.vips('web'), [second]);
    history.service('next');
    history.settle({ directors, report: left });
    assert.deepEqual(history.vips('next'), ['192.0.2.12']);
    history.service('later');
    history.settle({ directors });
    assert.deepEqual(history.vips('later'), [first]);
  });

  it('stays with a VirtualService that was served there, whatever has happened since', () => {
    const history = cluster();
    history.settle({ directors });
    for (const happens of [
      () => undefined,
      () => history.failOver(),
      () => history.setStatus('VirtualService', 'shop/web', {}),
    ]) {
      happens();
      history.settle({ directors, report: refusing });
      assert.deepEqual(history.vips('web'), [first]);
      assert.equal(history.condition('web', 'Programmed'), 'False AddressInUse');
      assert.equal(history.condition('web', 'AddressInUse'), 'True HeldByAnotherHost');
    }
    history.settle({ directors });
    assert.equal(history.condition('web', 'AddressInUse'), undefined);
  });

  it('stays with a VirtualService that names it, and its conditions say who has it', () => {
    const history = cluster({ addresses: [{ ip: first }] });
    history.settle({ directors, report: refusing });
    assert.deepEqual(history.vips('web'), [first]);
    const condition = history.status('web').conditions.find(({ type }) => type === 'AddressInUse');
    assert.match(condition?.message ?? '', /Director a: .*02:00:00:00:00:01/);
  });

  it('stays where only one of two directors reports it, since the other one may be that host', () => {
    const history = cluster();
    history.director('b');
    history.write(history.decide());
    history.director('a', refusing);
    history.write(history.decide());
    history.write(history.decide());
    assert.deepEqual(history.vips('web'), [first]);
  });

  it('is served on while both have it, and the condition says so', () => {
    const history = cluster();
    history.settle({ directors });
    history.settle({ directors, report: { addressesInUse: [{ ip: first, bound: true }] } });
    assert.equal(history.condition('web', 'Programmed'), 'True Programmed');
    assert.equal(history.condition('web', 'AddressInUse'), 'True ClaimedByAnotherHost');
  });
});
