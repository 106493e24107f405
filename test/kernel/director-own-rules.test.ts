import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { sendDatagrams, sendRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** The guard of a VIP refuses what no service wants. These packets look like that, and belong to a service. */

let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;
const ports = [{ name: 'dns', port: 53, protocol: 'UDP' }];

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  await startServers(network.realServers, { http: [80], udp: [53] });
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'dns.yaml': file(
      virtualService('dns', network.vip4(0), {
        addresses: [{ ip: network.vip4(0) }, { ip: network.vip6(0) }],
        ports,
      }),
      realServer('dns', ['198.51.100.11', '2001:db8:5::11']),
    ),
  });
  await director.start();
  eyes = new Eyes(network.director);
  await until('the address is bound', () =>
    eyes.addressLines().some((line) => line.startsWith(network.vip6(0))),
  );
});

after(async () => {
  await director.stop();
  eyes.close();
  await network.remove();
});

describe('the packet rules of a director let pass', () => {
  it('UDP answers for a client on the director itself, such as its own resolver', async () => {
    for (const host of [network.vip4(0), network.vip6(0)]) {
      const counts = await sendDatagrams(network.director, { host, port: 53, count: 5, timeoutMs: 1000 });
      assert.deepEqual([counts.failures, counts.byServer], [{}, { server1: 5 }], host);
    }
  });

  it('clients of a service that another program has on the same address, and no longer than it is there', async () => {
    const host = network.vip4(0);
    const ask = () => sendRequests(network.client, { host, port: 9000, count: 5, timeoutMs: 1000 });
    assert.deepEqual((await ask()).failures, { ECONNREFUSED: 5 });
    const from = director.log.length;
    const service = ['-t', `${host}:9000`];
    await network.director.check(['ipvsadm', '-A', ...service, '-s', 'rr']);
    await network.director.check(['ipvsadm', '-a', ...service, '-r', '198.51.100.11:80', '-m']);
    await director.waitForLog(/reconcile applied changes/, { from });
    assert.deepEqual((await ask()).byServer, { server1: 5 });
    await network.director.check(['ipvsadm', '-D', ...service]);
    await until('the port is closed', async () => (await ask()).failures['ECONNREFUSED'] === 5);
  });
});
