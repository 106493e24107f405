import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { sendSpoofedSyns } from '../lab/spoofed-syns.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { serveEcho } from './echo-rig.ts';

/** SYNs from addresses that no host has. A persistent service remembers each of them for its whole timeout. */

const rig = serveEcho({ persistence: { timeoutSeconds: 3600 } });

/** How many clients the kernel remembers. */
function clients(): number {
  const { eyes, service } = rig();
  const realServers = [...(eyes.table().get(service)?.realServers.values() ?? [])];
  return realServers.reduce((sum, { connections }) => sum + connections.persistent, 0);
}

async function flood(count: number): Promise<void> {
  const { network } = rig();
  // The answers of the real servers have to go somewhere.
  await network.director.ip([`route replace 10.64.0.0/16 via ${network.client.ip4}`]);
  sendSpoofedSyns(network.client, { vip: network.vip4(0), port: 7, count });
  assert.ok(clients() > count / 2, `only ${clients()} arrived`);
}

describe('a flood of 20,000 spoofed SYNs', () => {
  it('is forgotten within three minutes, and real clients notice nothing', async () => {
    const { network, director, hold } = rig();
    const held = await hold(5, 1000);
    await flood(20_000);
    await director.waitForLog(/most connections are half-open/);
    await sleep(150_000);
    assert.ok(clients() < 500, `${clients()} entries after 150 s`);
    await director.waitForLog(/the flood of half-open connections is over/);
    await until('the defence is automatic again', async () => {
      const value = await network.director.check(['cat', '/proc/sys/net/ipv4/vs/drop_entry']);
      return value.trim() === '1';
    });
    assert.ok(clients() > 0, 'the real client is known');
    assert.equal((await held.stop()).broken, 0);
  });

  it('stays in memory without a director', async () => {
    await rig().director.stop();
    await flood(5000);
    await sleep(150_000);
    assert.ok(clients() > 2500, `${clients()} entries after 150 s`);
  });
});
