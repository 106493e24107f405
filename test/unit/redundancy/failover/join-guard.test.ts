import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { JoinGuard } from '../../../../src/redundancy/failover/vrrp/join-guard.ts';
import { VrrpPeers } from '../../../../src/redundancy/failover/vrrp/vrrp-peers.ts';

const [held, free, gateway] = ['192.0.2.10', '192.0.2.11', '198.51.100.254'];
const addresses = [held, free, gateway].map((ip) => ({ ip, device: 'eth0' }));
const instance = { virtualRouterId: 77, isPreferred: false, addresses };

function join(isJoining = true) {
  const replying = new Set([held, gateway]);
  const guard = new JoinGuard({
    probeForVips: () => {},
    listProbeReplies: (bindings) =>
      new Map(bindings.filter(({ vip }) => replying.has(vip)).map((one) => [one, 'peer'])),
  });
  guard.noteHeld(held);
  let second = 0;
  const admit = () =>
    guard.withholdAddresses([instance], () => isJoining, [gateway])[0].addresses.map(({ ip }) => ip);
  admit();
  const after = (seconds, role) => {
    for (let count = 0; count < seconds; count++) guard.reconcile(instance, role, 2500, 1000 * second++);
    return admit();
  };
  return { replying, after };
}

describe('a director that joins', () => {
  it('gets the addresses of another one once it has stayed a backup', () => {
    const { after } = join();
    assert.deepEqual(after(10, undefined), [free], 'keepalived does not run yet');
    assert.deepEqual(after(2, 'Backup'), [free]);
    assert.deepEqual(after(2, 'Backup'), [held, free, gateway]);
  });

  it('leaves them alone without adverts, until their holder is gone', () => {
    const { after, replying } = join();
    assert.deepEqual(after(600, 'Master'), [free]);
    replying.delete(gateway);
    assert.deepEqual(after(2, 'Master'), [free, gateway]);
    replying.clear();
    assert.deepEqual(after(1, 'Master'), [free, gateway], 'one reply may be lost');
    assert.deepEqual(after(1, 'Master'), [held, free, gateway]);
  });

  it('withholds nothing from an instance that it is already part of', () => {
    assert.deepEqual(join(false).after(0, 'Master'), [held, free, gateway]);
  });
});

it('a director that leaves the list stays a peer for a while, also over a restart', () => {
  const peers = new VrrpPeers(['192.0.2.2', '192.0.2.3'], 30_000);
  const host = [{ ip: '192.0.2.1', prefixLength: 24, family: 'IPv4', device: 'eth0' }];
  const directors = [{ ip: '192.0.2.1' }, { ip: '192.0.2.2' }];
  const othersAt = (nowMs) => peers.update(directors, host, nowMs).others.join();
  assert.deepEqual([5000, 34_000, 35_000, 36_000].map(othersAt), [
    '192.0.2.2,192.0.2.3',
    '192.0.2.2,192.0.2.3',
    '192.0.2.2',
    '192.0.2.2',
  ]);
});

describe('the wait of a director that joins', () => {
  function begin() {
    const asked = [];
    const guard = new JoinGuard({
      probeForVips: (bindings) => asked.push(bindings),
      listProbeReplies: () => new Map(),
    });
    guard.noteHeld(held);
    guard.withholdAddresses([instance], () => true, []);
    const isWaitingAfter = (role, ...timesMs) => {
      for (const nowMs of timesMs) guard.reconcile(instance, role, 2500, nowMs);
      return guard.isWaiting(77);
    };
    return { guard, asked, isWaitingAfter };
  }

  it('ends when it has been a backup for a whole election', () => {
    const { guard, isWaitingAfter } = begin();
    assert.deepEqual([guard.isWithheld(77, held), guard.isWithheld(77, free)], [true, false]);
    assert.deepEqual([isWaitingAfter('Backup', 0, 2499), isWaitingAfter('Backup', 2500)], [true, false]);
  });

  it('ends after two probes that have each had their time for a reply', () => {
    const { asked, isWaitingAfter } = begin();
    assert.deepEqual([isWaitingAfter('Master', 0, 500, 900, 1400, 1799), asked.length], [true, 2]);
    assert.equal(isWaitingAfter('Master', 1800), false);
  });

  it('counts the probes anew after an interruption', () => {
    const { isWaitingAfter } = begin();
    isWaitingAfter('Master', 0, 1000);
    isWaitingAfter(undefined, 2000);
    assert.equal(isWaitingAfter('Master', 3000, 4000), true);
  });

  it('takes in a further address, and ends with its instance', () => {
    const { guard } = begin();
    const other = { virtualRouterId: 78, addresses: [] };
    guard.noteHeld(free);
    const [admitted] = guard.withholdAddresses([instance, other], () => true, []);
    assert.deepEqual(
      admitted.addresses.map(({ ip }) => ip),
      [gateway],
    );
    guard.withholdAddresses([other], () => true, []);
    assert.equal(guard.isWaiting(77), false);
  });
});
