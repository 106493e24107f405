/** A VIP in a VLAN in which the director has no address. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasStatus, readStatus } from '../kernel/director-eyes.ts';
import { file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutHosts } from '../upgrade/outcomes/hosts.ts';

test('advice names failover.interfaces for as long as the VLAN could be the network of the VIP', async (context) => {
  const { network } = await layOutHosts(context);
  const { director: host } = network;
  const [outside, inside] = ['203.0.113.10', network.vip4(0)];
  const pool = {
    addresses: [`${outside}/32`, `${inside}/32`],
    namespaces: ['default'],
    realServerCIDRs: ['198.51.100.0/24'],
    announce: { l2: {} },
  };
  const manifest = file(
    objectText('AddressPool', 'all', pool),
    virtualService('partner', outside),
    virtualService('web', inside),
    ...['partner', 'web'].map((name) => realServer(name, '198.51.100.11')),
  );
  await host.ip(['route replace default via 192.0.2.200']);
  const director = new LabDirector(host, { 'all.yaml': manifest });
  context.after(() => director.kill());
  await director.start();
  const listAdvice = () =>
    (hasStatus(director) ? readStatus(director).problems : []).filter(
      ({ reason }) => reason === 'InterfaceAssumed',
    );

  for (const [commands, count] of [
    [['link add link eth0 name eth0.20 type vlan id 20', 'link set eth0.20 up'], 1],
    [['addr add 10.20.0.1/24 dev eth0.20'], 0],
    // An address of the other family says nothing about the VIP.
    [['addr flush dev eth0.20', 'addr add 2001:db8:20::1/64 dev eth0.20 nodad'], 1],
    [['link add br0 type bridge', 'link set eth0.20 master br0'], 0],
  ]) {
    await host.ip(commands);
    await director.waitUntil(`${count} advice after ${commands.at(-1)}`, () => listAdvice().length === count);
    for (const { message } of listAdvice())
      assert.ok(
        message.endsWith(`failover.interfaces: [{ name: eth0.20, addresses: ["${outside}"] }]`),
        message,
      );
  }
});
