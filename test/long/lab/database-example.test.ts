import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { hasStatus, readStatus, sleep } from '../../kernel/director-eyes.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { expectGuideOutput } from '../../lab/guide-output.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';
import { mountPrograms, startRedis } from './example-programs.ts';

/** examples/standalone/database.yaml as it is, in front of Debian's Redis. Times are on the lab's virtual clock. */

const vip = '192.0.2.23';
const sockets = new LabSockets();
let network: LabNetwork;
let director: LabDirector;

/** Sends one command, from the client for the VIP, and else from the director. @returns '' if that fails */
function send(ip: string, command: string): Promise<string> {
  const socket = sockets.connect(ip === vip ? network.client : network.director, ip, 6379);
  return new Promise((resolve) => {
    let reply = '';
    socket.setTimeout(500, () => socket.destroy()).on('error', () => {});
    socket.on('data', (chunk) => (reply += chunk.toString())).on('close', () => resolve(reply));
    socket.write(`${command}\r\nQUIT\r\n`);
  });
}

async function untilReply(ip: string, command: string, expected: RegExp): Promise<void> {
  await until(
    `${ip} replies ${expected.source} to ${command}`,
    async () => expected.test(await send(ip, command)),
    { intervalMs: 100 },
  );
}

before(async () => {
  await mountPrograms();
  network = await layOutNetwork({ realServers: 2 });
  for (const server of network.realServers) startRedis(server);
  const names = ['address-pool.yaml', 'database.yaml'];
  const manifests = names.map((name) => [name, readFileSync(`examples/standalone/${name}`, 'utf8')]);
  director = new LabDirector(network.director, Object.fromEntries(manifests));
});

after(async () => {
  sockets.close();
  await network.remove();
});

it('writes follow the primary through three switchovers, each within 5 s', async (t) => {
  let [primary, replica] = ['198.51.100.11', '198.51.100.12'];
  for (const ip of [primary, replica]) await untilReply(ip, 'PING', /PONG/);
  await send(replica, `REPLICAOF ${primary} 6379`);
  await director.start();
  await untilReply(vip, 'SET round 0', /^\+OK/);
  for (const round of [1, 2, 3]) {
    await untilReply(replica, 'GET round', new RegExp(`\n${round - 1}\r`));
    await sleep(4000);
    await until('the pair is well', () => hasStatus(director) && readStatus(director).failing.length === 0);
    assert.equal(readStatus(director).virtualServices[0]?.reason, 'Serving');
    const fromMs = performance.now();
    await send(replica, 'REPLICAOF NO ONE');
    await send(primary, `REPLICAOF ${replica} 6379`);
    [primary, replica] = [replica, primary];
    // A replica refuses writes. Until it has failed its check twice, it gets some.
    for (let inARow = 0; inARow < 4; await sleep(50)) {
      inARow = (await send(vip, `SET round ${round}`)).startsWith('+OK') ? inARow + 1 : 0;
      assert.ok(performance.now() - fromMs < 5000, director.log);
    }
    t.diagnostic(`switchover ${round}: ${Math.round(performance.now() - fromMs)} ms`);
    assert.match(await send(primary, 'GET round'), new RegExp(`\n${round}\r`));
  }
});

it('a switchover prints what the guide shows', async () => {
  await send('198.51.100.11', 'REPLICAOF NO ONE');
  await send('198.51.100.12', 'REPLICAOF 198.51.100.11 6379');
  await director.waitForTable('the replica has left', (lines) => !lines.join().includes('198.51.100.12'));
  await expectGuideOutput(director, 'docs/guides/health-checks.md', 'Try a switchover');
});
