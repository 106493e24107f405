import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { History } from '../history.ts';

const ask = (ip: string) => ({ addresses: [{ ip }] });
const names = ['a', 'b', 'c'];

function served(specOf: (index: number) => object): History {
  const history = new History();
  history.pool('public', ['192.0.2.10-192.0.2.12']);
  for (const index of [0, 1, 2])
    history.pool(`pool-${index}`, [`198.51.100.${index}`], { namespaces: ['*'] });
  history.director('n');
  for (const [index, name] of names.entries()) {
    history.nowMs += 1000;
    history.service(name, specOf(index) as Readonly<Record<string, unknown>>);
  }
  history.settle({ directors: ['n'] });
  return history;
}

/** One of them gives up its address, and the others keep theirs until they get the next one. */
function assertExchanges(history: History, specOf: (index: number) => object): void {
  const before = names.map((name) => history.vips(name));
  for (const [index, name] of names.entries())
    history.service(name, specOf((index + 1) % 3) as Readonly<Record<string, unknown>>);
  let mostWithout = 0;
  for (let step = 0; step < 20; step++) {
    history.write(history.decide());
    mostWithout = Math.max(mostWithout, names.filter((name) => history.vips(name).length === 0).length);
    history.director('n');
    history.failOver();
  }
  history.settle({ directors: ['n'] });
  assert.deepEqual(
    names.map((name) => history.vips(name)),
    [before[1], before[2], before[0]],
  );
  assert.equal(mostWithout, 1);
}

describe('VirtualServices that ask for each other’s addresses', () => {
  it('exchange them, through restarts of the controller too', () => {
    const specOf = (index: number) => ask(`192.0.2.${10 + index}`);
    assertExchanges(served(specOf), specOf);
  });

  it('exchange them where each asks for the only address of a pool', () => {
    const specOf = (index: number) => ({ addresses: [{ pool: `pool-${index}` }] });
    assertExchanges(served(specOf), specOf);
  });

  it('exchange the IPv4 and the IPv6 address of one pool', () => {
    const history = new History();
    history.pool('both', ['192.0.2.10', '2001:db8::10'], { namespaces: ['*'] });
    history.director('n');
    const [four, six] = ['IPv4', 'IPv6'].map((family) => ({ addresses: [{ pool: 'both', family }] }));
    for (const specs of [
      { a: four, b: six },
      { a: six, b: four },
    ]) {
      for (const [name, spec] of Object.entries(specs)) history.service(name, spec);
      history.settle({ directors: ['n'] });
      assert.deepEqual(
        [history.vips('a'), history.vips('b')],
        specs.a === four ? [['192.0.2.10'], ['2001:db8::10']] : [['2001:db8::10'], ['192.0.2.10']],
      );
    }
  });

  it('keep what they have where one also wants to keep its own', () => {
    const history = served((index) => ask(`192.0.2.${10 + index}`));
    const both = { addresses: [{ ip: '192.0.2.10' }, { ip: '192.0.2.11' }] };
    history.service('a', both);
    history.service('b', both);
    history.settle({ directors: ['n'] });
    assert.deepEqual([history.vips('a'), history.vips('b')], [['192.0.2.10'], ['192.0.2.11']]);
    assert.equal(history.condition('a', 'Accepted'), 'False Conflicted');
  });

  it('keep what they have where the exchange would fail', () => {
    const other = (index: number) => ask(`192.0.2.${10 + index}`);
    const history = served(other);
    history.service('a', { addresses: [{ ip: '192.0.2.12' }, { ip: '192.0.2.11' }] });
    history.service('b', ask('192.0.2.10'));
    history.settle({ directors: ['n'] });
    assert.deepEqual([history.vips('a'), history.vips('b')], [['192.0.2.10'], ['192.0.2.11']]);
  });

  it('keep what they have where an older one waits for an address of theirs', () => {
    const history = served((index) => ask(`192.0.2.${10 + index}`));
    history.service('a', ask('192.0.2.11'));
    history.settle({ directors: ['n'] });
    history.service('b', ask('192.0.2.12'));
    history.service('c', ask('192.0.2.11'));
    history.settle({ directors: ['n'] });
    assert.deepEqual([history.vips('b'), history.vips('c')], [['192.0.2.11'], ['192.0.2.12']]);
  });

  it('never lose an address that they go on asking for', () => {
    const history = served((index) =>
      index === 1
        ? { addresses: [{ ip: '198.51.100.0' }, { ip: '192.0.2.11' }] }
        : ask(`192.0.2.${10 + index}`),
    );
    history.service('a', ask('192.0.2.11'));
    history.service('b', { addresses: [{ ip: '198.51.100.0' }, { ip: '192.0.2.10' }] });
    for (let step = 0; step < 20; step++) {
      history.write(history.decide());
      history.director('n');
      assert.ok(history.vips('b').includes('198.51.100.0'));
    }
    assert.deepEqual(
      [history.vips('a'), history.vips('b')],
      [['192.0.2.11'], ['198.51.100.0', '192.0.2.10']],
    );
  });
});

it('every exchange of addresses comes to its end', async () => {
  const wishes = [
    { ip: '192.0.2.10' },
    { ip: '192.0.2.11' },
    { pool: 'pool-0' },
    { pool: 'pool-1' },
    { pool: 'pool-1', family: 'IPv6' },
  ];
  const order = fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 5 });
  /** One has two addresses, and may want to keep one of them. */
  const specsOf = ([a = 0, b = 0, c = 0, d = 0, e = 0]: readonly number[]) =>
    [[a], [b], [c], [d, e]].map((list) => ({ addresses: list.map((index) => wishes[index]) }));
  await fc.assert(
    fc.property(order, order, (first, second) => {
      const history = new History();
      history.pool('public', ['192.0.2.10-192.0.2.11']);
      history.pool('pool-0', ['198.51.100.0'], { namespaces: ['*'] });
      history.pool('pool-1', ['198.51.100.1', '2001:db8::1'], { namespaces: ['*'] });
      history.director('n');
      for (const list of [first, second]) {
        for (const [index, spec] of specsOf(list).entries()) history.service(`s${index}`, spec);
        history.settle({ directors: ['n'] });
        const owners = Object.values(history.records).flat();
        assert.equal(owners.length, 5, JSON.stringify(history.records));
        for (const index of [0, 1, 2, 3])
          assert.equal(history.condition(`s${index}`, 'Accepted'), 'True Accepted');
      }
    }),
    { numRuns: 100, seed: Number(process.env['LVS_FUZZ_SEED'] ?? 1) },
  );
});
