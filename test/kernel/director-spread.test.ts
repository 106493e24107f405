import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { holdConnections, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, startPair } from './director-pair.ts';

/** Each of two directors has a part of the addresses. */

const connections = 10;
let network: LabNetwork;
let watch: AddressWatch;
let vips: readonly string[];

before(async () => {
  network = await layOutPair();
  vips = [0, 1].map((index) => network.vip4(index));
  watch = new AddressWatch(network);
  for (const server of network.realServers) await server.prepareForDirectReturn(vips);
  await startServers(network.realServers, { echo: [7] });
  const services = vips.flatMap((vip, index) => [
    virtualService(`web${index}`, vip, { ports: [{ name: 'echo', port: 7 }], forwarding: { method: 'DR' } }),
    ...network.realServers.map(({ rip4 }) => realServer(`web${index}`, rip4)),
  ]);
  const pool = objectText('AddressPool', 'lab', { ...clusterPool, announce: { l2: { spread: true } } });
  await startPair(network, { 'all.yaml': file(pool, ...services) }, { gatewayAddresses: [] });
});
after(async () => {
  watch.close();
  await network.remove();
});

/** The owner of each address, once each has one and they are different. */
async function untilSpread(): Promise<readonly DirectorHost[]> {
  await until('each director has one address', () => {
    const owners = vips.map((vip) => watch.owners(vip));
    return owners.every(({ length }) => length === 1) && owners[0]?.[0] !== owners[1]?.[0];
  });
  return vips.flatMap((vip) => watch.owners(vip));
}

/** Connections to both addresses that break while this happens. */
async function brokenDuring(happening: () => Promise<unknown>): Promise<number> {
  const held = await Promise.all(
    vips.map((host) => holdConnections(network.client, { host, port: 7, connections, everyMs: 200 })),
  );
  await sleep(6000);
  await happening();
  await sleep(3000);
  const counts = await Promise.all(held.map((one) => one.stop()));
  assert.ok(counts.every(({ opened }) => opened === connections));
  return counts.reduce((sum, { broken }) => sum + broken, 0);
}

suite('spread addresses', () => {
  test('are on both directors a minute after the start', async () => {
    assert.equal(new Set(await untilSpread()).size, 2);
  });

  test('are on one when the other loses its power, and go back a minute after it returns', async () => {
    const [first, second] = await untilSpread();
    assert.ok(first && second);
    const brokenByCut = await brokenDuring(async () => {
      await network.unplug(first);
      for (const vip of vips) await until('the second has it', () => watch.owners(vip).includes(second));
    });
    assert.equal(brokenByCut, 0);
    const brokenByReturn = await brokenDuring(async () => {
      await network.plugIn(first);
      await sleep(20_000);
      assert.deepEqual(
        vips.map((vip) => watch.owners(vip)),
        [[second], [second]],
        'not before it has worked for a while',
      );
      assert.deepEqual(await untilSpread(), [first, second]);
    });
    assert.equal(brokenByReturn, 0);
  });
});
