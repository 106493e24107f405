/** What people and clusters do to addresses by accident, each ending with the owner where it was. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { History } from '../history.ts';

const vip = '192.0.2.10';
const directors = ['a'];
const ask = { addresses: [{ ip: vip }] };

function cluster(addresses: readonly string[] = ['192.0.2.10-192.0.2.19']): History {
  const history = new History();
  history.pool('public', addresses);
  history.director('a');
  history.service('web');
  history.settle({ directors });
  assert.equal(history.vips('web')[0], vip);
  return history;
}

it('no address of 2,000 VirtualServices changes while the default pool moves', () => {
  const history = new History();
  history.pool('public', ['10.0.0.0/16']);
  const names = Array.from({ length: 2000 }, (_, i) => `s${i}`);
  for (const name of names) history.service(name);
  history.write(history.decide());
  const before = names.map((name) => history.vips(name).join());
  assert.equal(new Set(before).size, 2000);
  history.pool('new', ['10.1.0.0/16']);
  history.pool('public', ['10.0.0.0/16'], { namespaces: ['*'], default: false });
  assert.deepEqual(history.changes(), []);
  history.write(history.decide());
  assert.deepEqual(
    names.map((name) => history.vips(name).join()),
    before,
  );
});

describe('an address stays with its VirtualService', () => {
  const mishaps: Readonly<Record<string, (history: History) => void>> = {
    'when its record is deleted': (history) => history.setRecord(vip, undefined),
    'when its record is deleted while another controller takes over': (history) => {
      history.setRecord(vip, undefined);
      history.failOver();
    },
    'when its pool is renamed': (history) => {
      history.remove('AddressPool', 'public');
      history.pool('renamed', ['192.0.2.10-192.0.2.19']);
    },
    'when its pool shrinks': (history) => history.pool('public', ['192.0.2.15/32']),
    'when it names a pool that overlaps with its own, and that one shrinks': (history) => {
      history.pool('other', ['192.0.2.0/24'], { namespaces: ['*'] });
      history.service('web', { addresses: [{ pool: 'other' }] });
      history.settle({ directors });
      history.pool('other', ['192.0.2.15/32'], { namespaces: ['*'] });
    },
    'when its pool is for other namespaces': (history) =>
      history.pool('public', ['192.0.2.0/24'], { namespaces: ['team'], default: true }),
    'when another pool has the same range': (history) => history.pool('a', ['192.0.2.10-192.0.2.19']),
    'when its ports change': (history) => history.service('web', { ports: [{ port: 443 }] }),
    'when it names the address that it has': (history) => history.service('web', ask),
    'when it is replaced': (history) => {
      history.remove('VirtualService', 'shop/web');
      history.settle({ directors });
      history.service('web');
    },
    'when the clock of the controller jumps by a year': (history) => {
      history.nowMs += 365 * 86_400_000;
    },
    'when every director is gone': (history) => history.removeNode('a'),
  };
  for (const [when, happens] of Object.entries(mishaps)) {
    it(when, () => {
      const history = cluster();
      happens(history);
      history.service('thief', ask, 'team');
      for (const restarts of [false, true]) {
        if (restarts) history.failOver();
        history.settle({ directors });
        assert.deepEqual(history.vips('web'), [vip]);
        assert.deepEqual(history.vips('thief', 'team'), []);
      }
    });
  }

  it('in both families, when the pool loses one of them', () => {
    const history = new History();
    history.pool('public', ['192.0.2.0/24', '2001:db8::/64']);
    history.director('a');
    history.service('web', { addresses: [{}, { family: 'IPv6' }] });
    history.settle({ directors });
    const both = history.vips('web');
    assert.equal(both.length, 2);
    history.pool('public', ['192.0.2.0/24']);
    history.settle({ directors });
    assert.deepEqual(history.vips('web'), both);
  });
});

describe('VirtualServices that share a small pool', () => {
  const names = ['first', 'second', 'third'];
  const full = (): History => {
    const history = new History();
    history.pool('public', ['192.0.2.10-192.0.2.11']);
    history.director('a');
    for (const name of names) {
      history.service(name);
      history.nowMs += 1000;
    }
    history.settle({ directors });
    return history;
  };
  const addresses = (history: History) => names.map((name) => history.vips(name).join());

  it('keep their addresses at a restart, though another one waits for an address', () => {
    const history = full();
    history.remove('VirtualService', 'shop/first');
    history.settle({ directors });
    history.nowMs += 301_000;
    history.settle({ directors });
    history.service('first');
    history.settle({ directors });
    const before = addresses(history);
    assert.deepEqual(before, ['', '192.0.2.11', vip]);
    for (let restart = 0; restart < 3; restart++) {
      history.failOver();
      history.settle({ directors });
      assert.deepEqual(addresses(history), before);
    }
  });

  it('keep their addresses when the pool grows at its beginning, and the last one gets a new address', () => {
    const history = full();
    assert.deepEqual(addresses(history), [vip, '192.0.2.11', '']);
    history.pool('public', ['192.0.2.7-192.0.2.11']);
    history.settle({ directors });
    assert.deepEqual(addresses(history), [vip, '192.0.2.11', '192.0.2.7']);
  });

  it('keep a shared address at a restart', () => {
    const history = cluster();
    history.service('admin', { ...ask, ports: [{ port: 8443 }] });
    history.settle({ directors });
    history.failOver();
    history.settle({ directors });
    assert.deepEqual([...history.vips('web'), ...history.vips('admin')], [vip, vip]);
  });
});

describe('an address that was given up', () => {
  const isFree = (history: History): boolean => {
    history.service('next', ask, 'team');
    history.settle({ directors });
    return history.vips('next', 'team')[0] === vip;
  };

  it('is free at once when keepReleasedSeconds is set to 0', () => {
    const history = cluster();
    history.remove('VirtualService', 'shop/web');
    assert.ok(!isFree(history));
    history.pool('public', ['192.0.2.0/24'], { namespaces: ['*'], keepReleasedSeconds: 0 });
    assert.ok(isFree(history));
  });

  it('is free in time although the clock was a year ahead when that happened', () => {
    const history = cluster();
    history.nowMs += 365 * 86_400_000;
    history.remove('VirtualService', 'shop/web');
    history.settle({ directors });
    history.nowMs -= 365 * 86_400_000;
    assert.ok(!isFree(history));
    history.nowMs += 301_000;
    assert.ok(isFree(history));
  });

  it('by the owner of a shared address stays with those that share it', () => {
    const history = new History();
    history.pool('public', ['192.0.2.0/24']);
    history.director('a');
    history.service('web', { ...ask, shareAddressesWith: ['team'] });
    history.settle({ directors });
    history.service('api', { ...ask, ports: [{ port: 443 }] }, 'team');
    history.settle({ directors });
    assert.deepEqual(history.vips('api', 'team'), [vip]);
    history.remove('VirtualService', 'shop/web');
    history.settle({ directors });
    history.nowMs += 3_600_000;
    history.settle({ directors });
    assert.deepEqual(history.vips('api', 'team'), [vip]);
    assert.deepEqual(history.records, { [vip]: ['team/api'] });
  });
});

describe('a restore from a backup without statuses', () => {
  const restore = (hasRecords: boolean, keepReleasedSeconds = 300, hoursBetween = 0): History => {
    const before = new History();
    before.pool('public', ['192.0.2.10-192.0.2.19']);
    before.director('a');
    for (const name of ['old', 'web']) before.service(name);
    before.settle({ directors });
    before.remove('VirtualService', 'shop/old');
    before.settle({ directors });
    assert.deepEqual(before.vips('web'), ['192.0.2.11']);
    const history = new History();
    history.pool('public', ['192.0.2.10-192.0.2.19'], {
      namespaces: ['*'],
      default: true,
      keepReleasedSeconds,
    });
    history.director('a');
    if (hasRecords) for (const [ip, record] of before.storedRecords) history.setRecord(ip, record);
    history.settle({ directors });
    history.nowMs += hoursBetween * 3_600_000;
    history.settle({ directors });
    history.service('web');
    history.settle({ directors });
    return history;
  };

  it('gives each VirtualService its address by the VirtualAddress objects, which may come first', () => {
    assert.deepEqual(restore(true).vips('web'), ['192.0.2.11']);
  });

  it('gives other addresses without these objects', () => {
    assert.deepEqual(restore(false).vips('web'), [vip]);
  });

  it('may bring the VirtualServices hours later, where the pool keeps addresses for a day', () => {
    const [, seconds = ''] =
      /kubectl patch lvspool .*"keepReleasedSeconds": (\d+)/.exec(
        readFileSync('docs/guides/backup.md', 'utf8'),
      ) ?? [];
    assert.deepEqual(restore(true, Number(seconds), 20).vips('web'), ['192.0.2.11']);
    assert.deepEqual(restore(true, 300, 20).vips('web'), [vip]);
  });
});

describe('a VirtualService with two addresses', () => {
  function twoAddresses(addresses: readonly object[] = [{}, {}]): History {
    const history = new History();
    history.pool('one', ['192.0.2.10-192.0.2.12']);
    history.pool('two', ['192.0.2.13-192.0.2.15'], { namespaces: ['*'] });
    history.director('a');
    history.service('first');
    history.settle({ directors });
    history.service('web', { addresses });
    history.settle({ directors });
    history.remove('VirtualService', 'shop/first');
    history.settle({ directors });
    history.nowMs += 3_600_000;
    history.settle({ directors });
    return history;
  }

  it('keeps both when one record is deleted, also while their pool is missing', () => {
    for (const isPoolMissing of [false, true]) {
      const history = twoAddresses();
      const before = history.vips('web');
      if (isPoolMissing) history.remove('AddressPool', 'one');
      history.setRecord('192.0.2.12', undefined);
      history.settle({ directors });
      assert.deepEqual(history.vips('web'), before);
    }
  });

  it('keeps both when one of their pools grows over the other', () => {
    const history = twoAddresses([{ pool: 'two' }, { pool: 'one' }]);
    const before = history.vips('web');
    history.pool('two', ['192.0.2.10-192.0.2.15'], { namespaces: ['*'] });
    history.failOver();
    history.settle({ directors });
    assert.deepEqual(history.vips('web'), before);
  });
});

it('a forged status takes no address from a VirtualService that also waits for one of the other family', () => {
  const history = new History();
  history.pool('public', ['192.0.2.10-192.0.2.19']);
  history.director('a');
  history.service('web', { addresses: [{}, { family: 'IPv6' }], missingAddresses: 'LeaveOut' });
  history.settle({ directors });
  const addresses = [{ ip: '192.0.2.11', since: '2026-01-01T00:00:00Z' }];
  history.setStatus('VirtualService', 'shop/web', { addresses, ports: [{ protocol: 'TCP', port: 80 }] });
  history.failOver();
  history.settle({ directors });
  assert.deepEqual(history.vips('web'), [vip]);
});

it('a VirtualService opens more ports of its address, though an older one waits for the first of them', () => {
  const history = new History();
  history.pool('public', ['192.0.2.10-192.0.2.19']);
  history.director('a');
  history.service('old', { addresses: [{ ip: '192.0.2.11' }] });
  history.nowMs += 1000;
  history.service('web', ask);
  history.settle({ directors });
  history.service('old', ask);
  history.settle({ directors });
  assert.equal(history.condition('old', 'Accepted'), 'False Conflicted');
  history.service('web', { ...ask, ports: [{ port: 80, endPort: 90 }], portGrouping: 'Together' });
  history.settle({ directors });
  assert.equal(history.condition('web', 'Accepted'), 'True Accepted');
});

it('a namespace that no pool admits takes no address away by naming it', () => {
  const history = new History();
  history.pool('public', [`${vip}/32`], { namespaces: ['shop'], default: true });
  history.director('a');
  history.service('squatter', ask, 'evil');
  history.service('web');
  history.settle({ directors });
  assert.deepEqual(history.vips('web'), [vip]);
});
