/** FRR behind a filter that enforces the source ports of RFC 5881. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { FrrRouter, patientBfd, rarely, routerAsn } from './bgp-peer-rig.ts';
import { clusterPool, file, objectText } from './director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';

let network: LabNetwork;
before(async () => void (network = await layOutNetwork({ realServers: 1 })));
after(() => network.remove());

it('BFD comes up in both families although every ephemeral port is too low', async () => {
  const { client, director: host } = network;
  const own = [host.uplink.ip4, host.uplink.ip6];
  await host.sysctl({ 'net/ipv4/ip_local_port_range': '32768 49151' });
  // Otherwise, nobody would compute or verify a checksum.
  await host.check(['ethtool', '-K', 'eth0', 'tx', 'off']);
  const input =
    'table inet strict { chain input { type filter hook input priority 0; udp dport 3784 udp sport < 49152 drop; }; }';
  await client.check(['nft', '-f', '-'], { input });
  const router = await FrrRouter.start(
    network,
    Object.fromEntries(own.map((ip) => [ip, ['remote-as 64512', 'bfd']])),
  );
  const peers = [client.ip4, client.ip6].map((address, index) =>
    objectText('BGPPeer', `router${index}`, { address, asn: routerAsn, localASN: 64512, bfd: patientBfd }),
  );
  const director = new LabDirector(host, { 'peers.yaml': file(...peers) });
  await director.start();
  for (const ip of own)
    await until(`BFD with ${ip} is up`, async () => (await router.session(ip)).bfd === 'Up', rarely);

  const countTables = async () =>
    (await host.check(['nft', 'list', 'tables'])).split('lvs-operator-bfd').length - 1;
  assert.equal(await countTables(), 2);
  await host.check(['nft', 'flush', 'ruleset']);
  await until('the tables are back', async () => (await countTables()) === 2, rarely);
  director.write('peers.yaml', objectText('AddressPool', 'lab', clusterPool));
  await until('they are gone with the peers', async () => (await countTables()) === 0, rarely);
});
