import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { sendDatagrams, startRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { file, realServer, virtualService } from './director-objects.ts';
import { serveEcho } from './echo-rig.ts';

/**
 * Another program empties the IPVS table. Then IPVS leaves the network stack, and the host's own TCP meets the packets of
 * every connection. Its resets wait for a verdict of the director.
 */

const rig = serveEcho({
  drain: { timeoutSeconds: 0 },
  ports: [
    { name: 'echo', port: 7 },
    { name: 'web', port: 80 },
  ],
});

describe('open connections', () => {
  it('survive the deletion of the only service, and a table that is emptied', async () => {
    const { network, eyes, service, hold } = rig();
    // So many messages that some answers are on their way when IPVS goes. They reach clients untranslated.
    const held = await hold(60, 10);
    for (const command of [['-D', '-t', `${network.vip4(0)}:7`], ['-C'], ['-C'], ['-C']]) {
      await network.director.check(['ipvsadm', ...command]);
      await until('the service is back', () => eyes.table().get(service)?.realServers.size === 2);
      await sleep(3000);
    }
    const counts = await held.stop();
    assert.deepEqual([counts.broken, counts.failures], [0, {}]);
  });

  it('and new ones are not refused', async () => {
    const { network, eyes, hold } = rig();
    const held = await hold(1, 50);
    const requests = await startRequests(network.client, { host: network.vip4(0), port: 80, perSecond: 200 });
    for (let emptied = 0; emptied < 3; emptied++) {
      await sleep(1000);
      await network.director.check(['ipvsadm', '-C']);
      await until('all is back', () => eyes.table().size === 2);
    }
    await sleep(3000);
    assert.deepEqual((await requests.stop()).failures, {});
    assert.equal((await held.stop()).broken, 0);
  });

  it('are reset when their real server is removed for good', async () => {
    const { director, eyes, service, hold } = rig();
    const held = await hold(20, 50);
    // Longer than between two counts of connections.
    await sleep(40_000);
    director.remove('echo-12.yaml');
    await until('it is gone', () => eyes.table().get(service)?.realServers.size === 1);
    await sleep(3000);
    const counts = await held.stop();
    assert.deepEqual(counts.brokenByServer, { server2: 10 });
    assert.deepEqual(counts.failures, { ECONNRESET: 10 });
  });
});

describe('UDP flows', () => {
  it('are not refused while the table is empty', async () => {
    const { network, director, eyes } = rig();
    const host = network.vip4(1);
    director.write(
      'dns.yaml',
      file(
        virtualService('dns', host, { ports: [{ name: 'dns', port: 53, protocol: 'UDP' }] }),
        realServer('dns', ['198.51.100.11', '198.51.100.12']),
      ),
    );
    await until('it is served', () => eyes.addressLines().some((line) => line.startsWith(host)));
    const datagrams = sendDatagrams(network.client, { host, port: 53, count: 400, timeoutMs: 200 });
    await sleep(500);
    await network.director.check(['ipvsadm', '-C']);
    await until('all is back', () => eyes.table().size === 3);
    const { answered, failures } = await datagrams;
    assert.ok(answered > 300, JSON.stringify(failures));
    assert.deepEqual(
      Object.keys(failures).filter((reason) => reason !== 'timeout'),
      [],
    );
  });
});

describe('without a director', () => {
  it('the host resets them, as on any other balancer', async () => {
    const { network, director, hold } = rig();
    const held = await hold(20, 50);
    await director.stop();
    await network.director.check(['ipvsadm', '-C']);
    await sleep(3000);
    assert.equal((await held.stop()).broken, 20);
    await director.start();
  });
});
