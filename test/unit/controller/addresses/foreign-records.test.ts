/** VirtualAddress objects that people delete or bring from a backup, and statuses that tenants write. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { VirtualAddressSpec } from '#api';
import { History } from '../history.ts';

const [first, second] = ['192.0.2.10', '192.0.2.11'];
const directors = ['a'];
const atOnce = { namespaces: ['*'], default: true, keepReleasedSeconds: 0 };
const ask = { addresses: [{ ip: first }] };
const https = [{ port: 443 }];
const since = '2025-01-01T00:00:00Z';
const ofWeb: VirtualAddressSpec = {
  pool: 'public',
  holders: [{ namespace: 'shop', name: 'web', since, served: true, ports: [{ protocol: 'TCP', port: 80 }] }],
};

function cluster(): History {
  const history = new History();
  history.pool('public', ['192.0.2.10-192.0.2.19'], atOnce);
  history.director('a');
  history.settle({ directors });
  return history;
}

for (const restarts of [false, true]) {
  describe(`while ${restarts ? 'no controller runs' : 'a controller leads'}`, () => {
    const pause = (history: History): void => {
      if (restarts) history.failOver();
    };

    it('an old record that is restored does not bring an old address back', () => {
      const history = cluster();
      for (const name of ['old', 'web']) {
        history.service(name);
        history.settle({ directors });
      }
      history.remove('VirtualService', 'shop/old');
      history.settle({ directors });
      assert.deepEqual(history.records, { [second]: ['shop/web'] });
      history.setRecord(first, ofWeb);
      pause(history);
      history.settle({ directors });
      assert.deepEqual(history.vips('web'), [second]);
      assert.deepEqual(history.records, { [second]: ['shop/web'] }, 'the old one is free again');
    });

    it('a record that is restored waits for its VirtualService, though the pool keeps nothing', () => {
      const history = cluster();
      history.setRecord(second, ofWeb);
      pause(history);
      history.settle({ directors });
      history.nowMs += 60_000;
      history.settle({ directors });
      history.service('web');
      history.settle({ directors });
      assert.deepEqual(history.vips('web'), [second]);
    });

    it('a forged status takes no address of which the record is deleted', () => {
      const history = cluster();
      history.service('web', ask);
      history.service('other');
      history.settle({ directors });
      history.nowMs += 1000;
      history.service('thief', { ...ask, ports: https }, 'team');
      history.settle({ directors });
      const addresses = [{ ip: first, since: '2026-06-01T00:00:00Z' }];
      history.setStatus('VirtualService', 'team/thief', {
        addresses,
        ports: [{ protocol: 'TCP', port: 443 }],
      });
      history.setRecord(first, undefined);
      pause(history);
      history.settle({ directors });
      assert.deepEqual(history.records, { [first]: ['shop/web'], [second]: ['shop/other'] });
      assert.deepEqual(history.vips('thief', 'team'), []);
    });

    it('the owner of a shared address stays its owner when the record is deleted', () => {
      const history = cluster();
      history.pool('public', ['192.0.2.0/24'], { ...atOnce, namespaces: ['shop'] });
      history.service('api', { ...ask, ports: https }, 'team');
      history.nowMs += 1000;
      history.service('web', { ...ask, shareAddressesWith: ['team'] });
      history.settle({ directors });
      history.nowMs += 1000;
      history.pool('public', ['192.0.2.0/24'], atOnce);
      history.settle({ directors });
      const before = { [first]: ['shop/web', 'team/api'] };
      assert.deepEqual(history.records, before);
      history.setRecord(first, undefined);
      pause(history);
      history.settle({ directors });
      assert.deepEqual(history.records, before);
    });
  });
}

describe('an event about addresses', () => {
  const both = { addresses: [{ ip: first }, { ip: second }] };

  it('tells which ones a VirtualService gets, and which ones it gives up', () => {
    const history = cluster();
    history.service('web', ask);
    assert.deepEqual(history.changes(), [], 'a condition tells the first one');
    history.settle({ directors });
    for (const [spec, what] of [
      [both, `gets ${second}`],
      [ask, `releases ${second}`],
      [{ addresses: [{ ip: '192.0.2.12' }] }, `releases ${first} and gets 192.0.2.12`],
    ] as const) {
      history.service('web', spec);
      assert.deepEqual(history.changes(), [
        `The spec requests other addresses, so the VirtualService ${what}.`,
      ]);
      history.settle({ directors });
      history.failOver();
      assert.deepEqual(history.changes(), []);
    }
  });

  it('does not repeat what a forged status says', () => {
    const history = cluster();
    history.service('web', ask);
    history.settle({ directors });
    const addresses = [{ ip: '192.0.2.19', since }];
    history.setStatus('VirtualService', 'shop/web', { addresses, ports: [{ protocol: 'TCP', port: 80 }] });
    history.failOver();
    assert.deepEqual(history.changes(), []);
  });
});

it('a VirtualService that cannot be read keeps its address when the record is deleted', () => {
  const history = cluster();
  history.service('web', ask);
  history.settle({ directors });
  history.makeUnreadable('web');
  history.failOver();
  history.service('thief', ask, 'team');
  history.settle({ directors });
  history.setRecord(first, undefined);
  history.settle({ directors });
  assert.deepEqual(history.records, { [first]: ['shop/web'] });
});

it('an administrator who deletes the record of a kept address frees it', () => {
  const history = cluster();
  history.pool('public', ['192.0.2.0/24']);
  history.service('web', ask);
  history.settle({ directors });
  history.remove('VirtualService', 'shop/web');
  history.service('next', ask, 'team');
  history.settle({ directors });
  assert.deepEqual(history.records, { [first]: ['shop/web released'] });
  history.setRecord(first, undefined);
  history.settle({ directors });
  assert.deepEqual(history.records, { [first]: ['team/next'] });
});

describe('a leader that ends while it records the addresses of a release without VirtualAddress', () => {
  const outside = '198.51.100.1';
  const served = [
    ['shop', 'web', first, 80],
    ['team', 'api', first, 443],
    ['shop', 'plain', second, 80],
    ['shop', 'old', outside, 80],
  ] as const;

  for (const stored of [first, second, outside, '192.0.2.12'])
    it(`loses no shared address and none outside the pools, with only ${stored} stored`, () => {
      const history = cluster();
      for (const [namespace, name, ip, port] of served) {
        history.service(name, { addresses: [{ ip }], ports: [{ port }] }, namespace);
        const status = { addresses: [{ ip, since }], ports: [{ protocol: 'TCP', port }] };
        history.setStatus('VirtualService', `${namespace}/${name}`, status);
      }
      history.service('new');
      history.failOver();
      history.write(history.decide(), (id) => id === `VirtualAddress ${stored}`);
      history.failOver();
      history.settle({ directors });
      for (const [namespace, name, ip] of served) assert.deepEqual(history.vips(name, namespace), [ip], name);
      assert.ok([...history.storedRecords.values()].every(({ adopting }) => adopting === undefined));
    });
});
