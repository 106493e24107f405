import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { readDirectorStatus, readVirtualServiceStatus } from '#api';
import { parseIpAddress } from '#base';
import { addressPoolType, directorType, realServerType, virtualServiceType } from '#cluster';
import type { ResourceType } from '#kube';
import { sendRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { openLinkOn } from './link-hosts.ts';
import { OperatorRig } from './operator-rig.ts';

const eventType: ResourceType = {
  group: 'events.k8s.io',
  version: 'v1',
  plural: 'events',
  kind: 'Event',
  isNamespaced: true,
};

/** The controller chooses addresses and cannot ask the network. Directors ask, and tell it what they have heard. */

const [router, taken, free] = ['192.0.2.200', '192.0.2.201', '192.0.2.202'];
let rig: OperatorRig;

before(async () => {
  rig = await OperatorRig.start(1);
  const { network, cluster } = rig;
  await network.client.ip([`address add ${taken}/24 dev eth0`]);
  await network.director.ip([`route add default via ${router}`]);
  await cluster.objects.create(addressPoolType, 'lan', {
    spec: { addresses: ['192.0.2.200/29'], namespaces: ['default'], default: true },
  });
  await rig.startPod(1);
});
after(() => rig.close());

const statusOf = async (name: string) =>
  readVirtualServiceStatus({
    status: (await rig.cluster.objects.get(virtualServiceType, name)).status as Record<string, unknown>,
  });
const conditionOf = async (name: string, wanted: string) =>
  (await statusOf(name)).conditions.find(({ type }) => type === wanted);

it('a pool that holds the router and another host gives an address that is free, and clients are served there', async () => {
  await until('the director has told of its router', async () => {
    const [director] = await rig.cluster.objects.list(directorType);
    const { addressesInUse } = readDirectorStatus({
      status: director?.['status'] as Record<string, unknown>,
    });
    return addressesInUse.some(({ ip }) => ip === router);
  });
  await rig.cluster.objects.create(virtualServiceType, 'web', {
    spec: { ports: [{ port: 80 }], forwarding: { method: 'NAT', sourceNAT: false } },
  });
  await rig.cluster.objects.create(realServerType, 'web', {
    spec: { virtualServiceRef: { name: 'web' }, podSelector: { matchLabels: { app: 'web' } } },
  });
  await until('it is ready', async () => (await conditionOf('web', 'Ready'))?.status === 'True');
  assert.deepEqual(
    (await statusOf('web')).addresses.map(({ ip }) => ip),
    [free],
  );
  const { byServer } = await sendRequests(rig.network.client, { host: free, port: 80, count: 5 });
  assert.deepEqual(byServer, { server1: 5 });
  const events = await rig.cluster.objects.list(eventType);
  const notes = events.map((event) => String(event['note']));
  assert.ok(
    notes.some((note) => /^Another host .* releases 192\.0\.2\.201 and gets 192\.0\.2\.202\.$/.test(note)),
    notes.join('\n'),
  );
});

it('a host that takes an address which is served is told of by its hardware address, and the director starts no war', async () => {
  const bindings = [{ vip: parseIpAddress(free), device: 'eth0', announce: true }];
  // The director repeats its own announcement for six seconds.
  await sleep(7000);
  const rival = openLinkOn(rig.network.client);
  try {
    rival.receiveAddressAnnouncements(() => true);
    rival.bindVips(bindings);
    await until('the condition names it', async () =>
      /hardware address [0-9a-f:]{17}/.test((await conditionOf('web', 'AddressInUse'))?.message ?? ''),
    );
    await sleep(3000);
    assert.equal(rival.receiveAddressAnnouncements((ip) => ip === free).size, 0);
    assert.equal((await conditionOf('web', 'Programmed'))?.status, 'True');
    await sleep(70_000);
    assert.ok(await conditionOf('web', 'AddressInUse'), 'that host still answers');
  } finally {
    rival.releaseVips(bindings);
    rival.close();
  }
  await until('it is over', async () => (await conditionOf('web', 'AddressInUse')) === undefined, {
    timeoutMs: 120_000,
  });
});
