import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { parseIpAddress } from '#base';
import { ConnectionSync } from '../../src/redundancy/failover/connections/connection-sync.ts';
import { IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';

/** Who can tell a director of connections: the protocol of the kernel has no authentication. */

let network: LabNetwork;
let client: IpvsClient;
before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  client = IpvsClient.open({ libc: loadLibc(), netns: network.director.netnsPath });
  const [ip, other] = ['192.0.2.1', '192.0.2.2'].map((text) => parseIpAddress(text));
  const place = {
    device: 'eth0',
    ip: ip ?? assert.fail(),
    network: '192.0.2.0/24',
    others: [other ?? assert.fail()],
  };
  new ConnectionSync(client, mkdtempSync(join(tmpdir(), 'sync-'))).ensure(place);
});
after(async () => {
  client.close();
  await network.remove();
});

/** An open TCP connection from this port, as in net/netfilter/ipvs/ip_vs_sync.c. */
function forge(clientPort: number, syncId: number): string {
  const hex = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, '0');
  const connection = [
    '00 06 0024 00000000 0001',
    hex(clientPort, 2),
    '0050 0050 00000000 00000384 c00002c8 c0000296 c633640b',
  ].join('');
  return `00${hex(syncId, 1)}002c01010000${connection}`.replaceAll(' ', '');
}

/** Sends it from the real server, which is in both networks of the director. @returns whether the director believes it */
async function isBelieved(clientPort: number, from: string, to: string, syncId: number): Promise<boolean> {
  const [server = assert.fail()] = network.realServers;
  const program = `
    const socket = require('node:dgram').createSocket('udp4');
    socket.bind(0, '${from}', () => {
      socket.setMulticastInterface('${from}');
      socket.send(Buffer.from('${forge(clientPort, syncId)}', 'hex'), 8848, '${to}', () => socket.close());
    });`;
  await server.check([process.execPath, '-e', program]);
  await new Promise((resolve) => setTimeout(resolve, 1000));
  return (await network.director.check(['ipvsadm', '-Lnc'])).includes(`192.0.2.200:${clientPort}`);
}

suite('connections that another host tells of', () => {
  test('are believed only on the interface of the directors, to their group, with their number', async () => {
    const syncId = client.listSyncDaemons()[0]?.syncId ?? assert.fail();
    const group = '224.0.0.81';
    assert.equal(await isBelieved(1001, '198.51.100.11', group, syncId), false, 'another interface');
    assert.equal(await isBelieved(1002, '198.51.100.11', '198.51.100.1', syncId), false, 'not to the group');
    assert.equal(await isBelieved(1003, '192.0.2.101', '192.0.2.1', syncId), false, 'not to the group');
    assert.equal(await isBelieved(1004, '192.0.2.101', group, (syncId % 255) + 1), false, 'another number');
    assert.equal(await isBelieved(1005, '192.0.2.101', group, syncId), true, 'the control');
  });
});
