import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, it } from 'node:test';
import { RouteClient } from '../../src/kernel/host-network/routes/route-client.ts';
import { loadLibc, NetlinkConnection } from '#netlink';
import { range, vipOf } from '../unit/kernel/host-network/many-rules.ts';

const ip = (...lines: readonly string[]): string =>
  execFileSync('ip', ['-batch', '-'], { input: `${lines.join('\n')}\n`, encoding: 'utf8' });
assert.equal(ip('route'), '', 'This test needs a network namespace of its own.');

const open = (): RouteClient => RouteClient.open({ libc: loadLibc() });
const client = open();
const add = (address: string): string => `address add ${address} dev lo`;
const remove = (address: string): string => `address del ${address} dev lo`;

function assertCurrent(): void {
  const fresh = open();
  assert.deepEqual(client.listAddresses(), fresh.listAddresses());
  fresh.close();
}

before(() => {
  ip('link set lo up', add('192.0.2.1/24'));
  client.listAddresses();
});
after(() => client.close());

for (const [what, ...steps] of [
  ['VIPs', [add('192.0.2.10'), add('192.0.2.11')], [remove('192.0.2.10'), add('192.0.2.10')]],
  ['a new lifetime', ['address change 192.0.2.11/32 dev lo valid_lft 9000 preferred_lft 9000']],
  ['a new lease', [add('192.0.2.2/24')], [remove('192.0.2.1/24')], ['address flush dev lo to 192.0.2.2']],
  ['a narrower scope', [add('192.0.2.12 scope host')]],
  ['peers', [add('192.0.2.13 peer 192.0.2.14')], [add('192.0.2.13')], [remove('192.0.2.13/32')]],
  ['a burst of events', range(1500).map((index) => add(vipOf(index)))],
] as const)
  it(`the addresses equal a new dump after ${what}`, () => {
    for (const lines of steps) {
      ip(...lines);
      assertCurrent();
    }
  });

it('an IPv4 VIP is bound and released without a dump of the others', (context) => {
  const dump = context.mock.method(NetlinkConnection.prototype, 'dump');
  const bindings = [{ vip: vipOf(9000), device: 'lo', announce: false }];
  const { length } = client.observeAddresses();
  client.bindVips(bindings);
  assert.equal(client.observeAddresses().length, length + 1);
  client.releaseVips(bindings);
  assert.equal(client.observeAddresses().length, length);
  assert.ok(length > 1500 && dump.mock.calls.every(({ result }) => result.length < 100));
  assertCurrent();
});
