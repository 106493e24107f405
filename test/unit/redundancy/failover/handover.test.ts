import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { compareText } from '#base';
import { vipAddressProtocol } from '#host-network';
import { Handover } from '../../../../src/redundancy/failover/vrrp/handover.ts';

const [own, other] = ['192.0.2.10', '192.0.2.11'].map((vip) => ({ vip, device: 'eth0', announce: true }));

/** A host whose keepalived needs a second for its election. */
class Host {
  nowMs = 1000;
  addresses = [];
  readonly claims = new Map<string, string>();
  readonly handover = new Handover(this, { monotonicMs: () => this.nowMs }, 1000);

  observeAddresses = () => this.addresses;
  bindVips = (bindings) => {
    for (const { vip, device } of bindings)
      this.addresses.push({ ip: vip, device, protocol: vipAddressProtocol });
    return bindings.map((binding) => ({ binding }));
  };
  releaseVips = (bindings) => {
    this.addresses = this.addresses.filter(
      ({ ip, device }) => !bindings.some((gone) => gone.vip === ip && gone.device === device),
    );
  };
  removeAddresses = (addresses) => this.releaseVips(addresses.map(({ ip, device }) => ({ vip: ip, device })));
  setVipLifetime = (bindings, seconds) => {
    if (bindings.length > 0) this.limit = `${bindings[0].device} ${seconds}`;
  };
  probeDuplicates = (bindings) => void (this.probed = bindings);
  receiveAddressAnnouncements = (isOurs) =>
    new Map([...this.claims].filter(([ip]) => this.probed && isOurs(ip)));

  devicesOf({ vip } = own): string {
    return [...new Set(this.addresses.flatMap(({ ip, device }) => (ip === vip ? device : [])))]
      .toSorted(compareText)
      .join();
  }

  /** @returns where the VIP is after `finish` */
  finishAt(nowMs: number, returning = [], isRunning = true): string {
    this.nowMs = nowMs;
    this.handover.finish(returning, isRunning);
    return this.devicesOf();
  }
}

function begin(): Host {
  const host = new Host();
  host.handover.begin([own]);
  return host;
}

describe('a VIP that passes to keepalived stays on lo', () => {
  it('until keepalived has it', () => {
    const host = begin();
    assert.deepEqual([host.finishAt(2000), host.handover.has(own.vip)], ['lo', true]);
    host.bindVips([own]);
    assert.deepEqual([host.finishAt(2000), host.handover.has(own.vip)], ['eth0', false]);
  });

  it('for ten seconds after the election, if another director wins', () => {
    const host = begin();
    assert.deepEqual([host.finishAt(11_999), host.finishAt(12_000)], ['lo', '']);
  });

  it('for as long as keepalived does not run', () => assert.equal(begin().finishAt(99_000, [], false), 'lo'));

  it('also across a restart, unless the address is that of a DR server', () => {
    const host = new Host();
    host.addresses = [
      { ip: own.vip, device: 'lo', protocol: vipAddressProtocol },
      { ip: other.vip, device: 'lo', protocol: 0 },
      { ip: other.vip, device: 'eth0', protocol: vipAddressProtocol },
    ];
    host.handover.resume([own, other]);
    assert.deepEqual(host.handover.bindings, [own]);
  });

  it('in place of what another program has left of it', () => {
    const host = new Host();
    host.bindVips([own, other].map((binding) => ({ ...binding, device: 'eth1' })));
    host.handover.adopt(new Set(host.addresses), [{ ip: own.vip, device: 'eth0' }]);
    assert.deepEqual(
      [host.devicesOf(), host.devicesOf(other), host.handover.bindings[0].device],
      ['lo', 'eth1', 'eth0'],
    );
  });
});

describe('a VIP that returns from keepalived', () => {
  it('leaves the backups at once, and the master three seconds later', () => {
    const host = new Host();
    const dueAt = (nowMs: number) => {
      host.nowMs = nowMs;
      assert.deepEqual(host.handover.scheduleReturn([own.vip, other.vip], [own]), [other.vip]);
      return host.handover.beginReturn(() => [own, other]);
    };
    assert.deepEqual([1000, 3999, 4000].map(dueAt), [[], [], [own.vip]]);
    assert.deepEqual(
      [host.devicesOf(), host.devicesOf(other), host.handover.beginReturn(() => [own])],
      ['lo', '', []],
    );
  });

  it('is bound again when keepalived has removed it', () => {
    const host = begin();
    host.bindVips([own]);
    assert.equal(host.finishAt(2000, host.handover.bindings), 'eth0,lo');
    host.releaseVips([own]);
    assert.equal(host.finishAt(2000, host.handover.bindings), 'eth0');
  });

  it('stays without a lifetime if keepalived never removes it', () => {
    const host = begin();
    host.bindVips([own]);
    assert.deepEqual([host.finishAt(12_000, host.handover.bindings), host.limit], ['eth0', 'eth0 undefined']);
  });

  it('stays with a director that starts without failover, unless another one takes over', (t) => {
    t.mock.method(Atomics, 'wait', () => 'timed-out');
    const host = new Host();
    const elsewhere = { ...own, vip: '192.0.2.12' };
    host.bindVips([own, other]);
    host.claims.set(other.vip, '02:00:00:00:00:02');
    host.handover.takeFromKeepalived([own, other, elsewhere], () => {
      host.releaseVips([own, other]);
      assert.equal(host.devicesOf(), 'lo');
    });
    assert.deepEqual(
      [own, other, elsewhere].map((binding) => host.devicesOf(binding)),
      ['eth0', '', ''],
    );
  });

  it('has a copy that expires if another VRRP daemon follows', () => {
    const host = new Host();
    host.bindVips([own]);
    const held = host.handover.leaveToSuccessor([own, other], () => host.releaseVips([own]), 9);
    assert.deepEqual([held, host.limit, host.devicesOf()], [[own.vip], 'lo 9', '']);
  });
});
