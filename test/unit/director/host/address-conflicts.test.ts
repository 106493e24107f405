import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ipFromBigInt, parseIpAddress, type IpAddress } from '#base';
import { AddressConflicts } from '../../../../src/director/host/address-conflicts.ts';
import type { VipBinding } from '#host-network';
import type { Change } from '#plan';

const ip = parseIpAddress('192.0.2.10');
const binding: VipBinding = { vip: ip, device: 'eth0', announce: true };
const bind: Change = { type: 'bindVip', binding, isRepair: false };

/** Other hosts of the network: they answer for `owners`, and `claims` are heard once. */
class Neighbours {
  readonly owners = new Map<IpAddress, string>();
  readonly claims = new Map<IpAddress, string>();
  questions = 0;
  probeForVips = (bindings: readonly VipBinding[]): void => void (this.questions += bindings.length);
  listProbeReplies = (bindings: readonly VipBinding[]): ReadonlyMap<VipBinding, string> =>
    new Map(
      bindings.flatMap((one) => {
        const owner = this.owners.get(one.vip);
        return owner === undefined ? [] : [[one, owner] as const];
      }),
    );
  /** Hosts that still have what they once claimed answer. */
  probeDuplicates = (bindings: readonly VipBinding[]): void => {
    for (const { vip } of bindings) {
      const owner = this.owners.get(vip);
      if (owner !== undefined) this.claims.set(vip, owner);
    }
  };
  receiveAddressAnnouncements = (isOurs: (address: IpAddress) => boolean): ReadonlyMap<IpAddress, string> => {
    const heard = new Map([...this.claims].filter(([address]) => isOurs(address)));
    this.claims.clear();
    return heard;
  };
}

describe('an address is asked for before it is bound', () => {
  it('and bound when no other host answers, after two questions', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    assert.deepEqual(conflicts.selectApplicable([bind], 0), { changes: [], wakeAfterMs: 200 });
    assert.deepEqual(conflicts.selectApplicable([bind], 200), { changes: [], wakeAfterMs: 200 });
    assert.deepEqual(conflicts.selectApplicable([bind], 400), { changes: [], wakeAfterMs: 100 });
    assert.deepEqual(conflicts.selectApplicable([bind], 500), { changes: [bind], wakeAfterMs: undefined });
    assert.equal(others.questions, 2);
  });

  it('and bound only when its service has started, unless it is a repair', () => {
    const conflicts = new AddressConflicts(new Neighbours());
    const starting = () => new Set([ip]);
    for (const nowMs of [0, 200, 500, 2900])
      assert.deepEqual(conflicts.selectApplicable([bind], nowMs, starting), {
        changes: [],
        wakeAfterMs: 200,
      });
    assert.deepEqual(conflicts.selectApplicable([bind], 3000).changes, [bind]);
    conflicts.record([bind]);
    assert.deepEqual(conflicts.selectApplicable([bind], 4000, starting).changes, [bind]);
  });

  it('and left alone while another host has it, and bound when that host is gone', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    others.owners.set(ip, '02:00:00:00:00:01');
    conflicts.selectApplicable([bind], 0);
    assert.deepEqual(conflicts.selectApplicable([bind], 200), { changes: [], wakeAfterMs: undefined });
    assert.deepEqual(conflicts.contested, [{ ip, hardwareAddress: '02:00:00:00:00:01', isHeld: false }]);
    for (const nowMs of [5000, 10_200, 10_700]) conflicts.check(nowMs);
    assert.equal(conflicts.addressesOfOthers.length, 1);
    others.owners.clear();
    for (const nowMs of [20_700, 20_900, 21_300]) conflicts.check(nowMs);
    assert.equal(conflicts.addressesOfOthers.length, 0);
    assert.deepEqual(conflicts.selectApplicable([bind], 21_300).changes, [bind], 'without another question');
  });

  it('and a router that answers for every address does not empty the pool', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    const vips = Array.from({ length: 40 }, (_, i) => parseIpAddress(`192.0.2.${i + 1}`));
    const take = (list: readonly IpAddress[]) => {
      for (const vip of list) others.owners.set(vip, '02:00:00:00:00:01');
      const changes = list.map((vip): Change => ({ ...bind, binding: { ...binding, vip } }));
      for (const nowMs of [0, 200]) conflicts.selectApplicable(changes, nowMs);
    };
    take(vips.slice(0, 32));
    assert.equal(conflicts.addressesOfOthers.length, 32);
    take(vips);
    assert.equal(conflicts.addressesOfOthers.length, 0);
    assert.equal(conflicts.contested.length, 40);
  });

  it('but not when this process had it, so that a repair is immediate', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    conflicts.record([bind]);
    assert.deepEqual(conflicts.selectApplicable([bind], 0), { changes: [bind], wakeAfterMs: undefined });
    conflicts.record([{ type: 'releaseVip', binding }]);
    assert.deepEqual(conflicts.selectApplicable([bind], 0).changes, []);
  });

  it('and is awaited meanwhile, so that no status says that it is served', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    conflicts.selectApplicable([bind], 0);
    assert.deepEqual(conflicts.vipsAwaitingReply, [ip]);
    others.owners.set(ip, '02:00:00:00:00:01');
    conflicts.selectApplicable([bind], 200);
    assert.deepEqual(conflicts.vipsAwaitingReply, []);
    others.owners.clear();
    const free = new AddressConflicts(others);
    for (const nowMs of [0, 200, 500]) free.selectApplicable([bind], nowMs);
    assert.deepEqual(free.vipsAwaitingReply, []);
  });

  it('and no other change waits for it, nor an address that is routed to this host', () => {
    const conflicts = new AddressConflicts(new Neighbours());
    const routed: Change = {
      type: 'bindVip',
      binding: { vip: ip, device: 'lvs0', announce: false },
      isRepair: false,
    };
    assert.deepEqual(conflicts.selectApplicable([routed], 0).changes, [routed]);
    const sysctl: Change = {
      type: 'setSysctl',
      path: 'net/ipv4/ip_forward',
      value: '1',
      was: '0',
      isRepair: false,
    };
    assert.deepEqual(conflicts.selectApplicable([sysctl, bind], 0).changes, [sysctl]);
  });
});

describe('a claim of another host on an address that the director holds', () => {
  it('is told for a minute, and the address stays', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    conflicts.record([bind]);
    others.claims.set(ip, '02:00:00:00:00:02');
    conflicts.check(0);
    assert.deepEqual(conflicts.contested, [{ ip, hardwareAddress: '02:00:00:00:00:02', isHeld: true }]);
    assert.equal(conflicts.addressesOfOthers.length, 0);
    conflicts.check(59_000);
    assert.equal(conflicts.contested.length, 1);
    conflicts.check(61_000);
    assert.equal(conflicts.contested.length, 0);
  });

  it('is told as long as that host answers, though it claims the address only once', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    conflicts.record([bind]);
    others.claims.set(ip, '02:00:00:00:00:02');
    others.owners.set(ip, '02:00:00:00:00:02');
    for (let nowMs = 0; nowMs <= 600_000; nowMs += 1000) conflicts.check(nowMs);
    assert.equal(conflicts.contested.length, 1);
    others.owners.clear();
    for (let nowMs = 601_000; nowMs <= 662_000; nowMs += 1000) conflicts.check(nowMs);
    assert.equal(conflicts.contested.length, 0);
  });

  it('is heard although that host told nobody, and also when the address has moved to another interface', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others);
    const vips = Array.from({ length: 1000 }, (_, i) => ipFromBigInt(BigInt(0xc0000200 + i), 'IPv4'));
    const changes = vips.map((vip): Change => ({ ...bind, binding: { ...binding, vip } }));
    conflicts.record(changes);
    const [vip = ip] = vips.slice(-1);
    const there: VipBinding = { ...binding, vip, device: 'eth1' };
    conflicts.record([{ type: 'bindVip', binding: there, isRepair: false }]);
    conflicts.record([{ type: 'releaseVip', binding: { ...binding, vip } }]);
    for (let nowMs = 0; nowMs < 60_000; nowMs += 1000) conflicts.check(nowMs);
    assert.deepEqual(conflicts.contested, [], 'the control');
    others.owners.set(vip, '02:00:00:00:00:02');
    for (let nowMs = 60_000; nowMs < 95_000; nowMs += 1000) conflicts.check(nowMs);
    assert.deepEqual(conflicts.contested, [{ ip: vip, hardwareAddress: '02:00:00:00:00:02', isHeld: true }]);
  });

  it('is asked for only after a claim where a router answers for every address', () => {
    const others = new Neighbours();
    const conflicts = new AddressConflicts(others, false);
    conflicts.record([bind]);
    others.owners.set(ip, '02:00:00:00:00:02');
    for (let nowMs = 0; nowMs < 120_000; nowMs += 1000) conflicts.check(nowMs);
    assert.deepEqual(conflicts.contested, []);
    others.claims.set(ip, '02:00:00:00:00:02');
    for (let nowMs = 120_000; nowMs < 240_000; nowMs += 1000) conflicts.check(nowMs);
    assert.equal(conflicts.contested.length, 1);
  });
});

describe('the times of probes', () => {
  /** Lists the seconds in which a probe is sent. */
  function listProbes(
    method: string,
    start: (conflicts: AddressConflicts) => void,
    seconds: number,
  ): number[] {
    const [others, probed] = [new Neighbours(), []];
    const conflicts = new AddressConflicts(others);
    others.owners.set(ip, '02:00:00:00:00:01');
    start(conflicts);
    for (let second = 0; second <= seconds; second++) {
      others[method] = (bindings) => void probed.push(...bindings.map(() => second));
      conflicts.check(1000 * second);
    }
    return probed;
  }
  const findTaken = (conflicts: AddressConflicts) =>
    [0, 0].forEach((nowMs) => conflicts.selectApplicable([bind], nowMs));

  it('an address of another host is probed again after two seconds, and then every ten', () =>
    assert.deepEqual(listProbes('probeForVips', findTaken, 24), [2, 13, 24]));

  it('it gets the two seconds anew when it becomes shared', () => {
    const share = (isShared: boolean) => (conflicts: AddressConflicts) => {
      findTaken(conflicts);
      conflicts.followSharing({ released: [], isNewlyShared: () => isShared }, 3000);
    };
    assert.deepEqual(
      [listProbes('probeForVips', share(true), 9), listProbes('probeForVips', share(false), 9)],
      [[5], [2]],
    );
  });

  it('a VIP on a link is probed every 30 seconds, also one of an earlier process', () => {
    const routed = { vip: parseIpAddress('198.51.100.1'), device: 'lvs0', announce: false };
    assert.deepEqual(
      listProbes('probeDuplicates', (conflicts) => conflicts.adopt([binding, routed]), 60),
      [0, 30, 60],
    );
  });
});

it('a VIP is probed again once keepalived has released it, or if it was bound only on lvs0', () => {
  const dual = { ...binding, isDual: true };
  const onDummy = { ...dual, device: 'lvs0', announce: false };
  const isBoundAtOnce = (prepare: (conflicts: AddressConflicts) => void) => {
    const conflicts = new AddressConflicts(new Neighbours());
    prepare(conflicts);
    return conflicts.selectApplicable([{ ...bind, binding: dual }], 0).changes.length === 1;
  };
  const release = (conflicts: AddressConflicts) => {
    conflicts.adopt([dual]);
    conflicts.followSharing({ released: [ip] }, 0);
  };
  assert.deepEqual(
    [
      (conflicts) => conflicts.adopt([dual, onDummy]),
      (conflicts) => conflicts.record([dual, onDummy].map((bound) => ({ ...bind, binding: bound }))),
      (conflicts) => conflicts.adopt([onDummy]),
      release,
    ].map(isBoundAtOnce),
    [true, true, false, false],
  );
});

it('no address waits where probes are turned off', () =>
  assert.deepEqual(new AddressConflicts(new Neighbours(), false).selectApplicable([bind], 0).changes, [
    bind,
  ]));

it('the plan learns of each new holder and each new claim, and of nothing else', () => {
  const others = new Neighbours();
  const conflicts = new AddressConflicts(others);
  others.owners.set(ip, '02:00:00:00:00:01');
  const counts = [0, 200, 400].map(
    (nowMs) => (conflicts.selectApplicable([bind], nowMs), conflicts.changeCount),
  );
  conflicts.adopt([binding]);
  counts.push(...[500, 600, 700].map((nowMs) => (conflicts.check(nowMs), conflicts.changeCount)));
  assert.deepEqual(counts, [0, 1, 1, 1, 2, 2]);
});
