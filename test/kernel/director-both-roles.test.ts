import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { sendRequests, startServers } from '../lab/traffic.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { AddressWatch } from './director-pair.ts';
import { clusterPool, file, objectText, realServer, virtualService } from './director-objects.ts';

/** Two hosts are director and real server of one service by DR, and its address is on both. */

const configuration = `apiVersion: networking.lvs-operator.io/v1alpha1
kind: DirectorConfiguration
failover:
  directors: [192.0.2.1, 192.0.2.2]
`;

let network: LabNetwork;

before(async () => {
  network = await layOutNetwork({ realServers: 0, directors: 2 });
  await startServers(network.directors, { http: [80] });
  writeFileSync('/tmp/failover.yaml', configuration);
});

after(() => network.remove());

/** Runs both directors, and returns how many of 40 clients of the first one get an answer. */
async function countResponses(flags: readonly string[]): Promise<number> {
  const host = network.routedVip4(0);
  const manifest = file(
    objectText('AddressPool', 'lab', { ...clusterPool, realServerCIDRs: ['192.0.2.0/29'] }),
    virtualService('web', host, { forwarding: { method: 'DR' } }),
    realServer('web', ['192.0.2.1', '192.0.2.2']),
  );
  const directors = network.directors.map(
    (director) => new LabDirector(director, { 'web.yaml': manifest }, flags),
  );
  await Promise.all(directors.map((director) => director.start()));
  const counts = await sendRequests(network.client, { host, port: 80, count: 40, timeoutMs: 1000 });
  for (const director of directors) await director.stop();
  return counts.answered;
}

describe('two directors that are real servers of each other', () => {
  it('send packets in a circle if they do not know each other', async () => {
    assert.ok((await countResponses([])) < 40);
  });

  it('serve every client if they do', async () => {
    assert.equal(await countResponses(['--config', '/tmp/failover.yaml']), 40);
  });

  it("serve the backup's own programs with SNAT, also from its own server", async (context) => {
    const vip = network.vip4(0);
    const manifest = file(
      objectText('AddressPool', 'lab', { ...clusterPool, realServerCIDRs: ['192.0.2.0/29'] }),
      virtualService('own', vip, {
        ports: [{ port: 81 }],
        scheduler: 'rr',
        forwarding: { method: 'NAT', sourceNAT: true },
      }),
      realServer('own', ['192.0.2.1', '192.0.2.2']),
    );
    const sockets = new LabSockets();
    const watch = new AddressWatch(network);
    const directors = network.directors.map(
      (host) => new LabDirector(host, { 'own.yaml': manifest }, ['--config', '/tmp/failover.yaml']),
    );
    context.after(async () => {
      sockets.close();
      watch.close();
      for (const director of directors) await director.stop();
    });
    for (const host of network.directors) await sockets.serve(host, 'TCP', 81);
    await Promise.all(directors.map((director) => director.start()));
    await watch.untilOwned(vip);
    for (const host of network.directors) {
      const ask = async () => (await sockets.ask(host, vip, 81, { timeoutMs: 2000 })).server;
      await until(`${host.name} reaches both servers in turn`, async () => {
        const servers = [await ask(), await ask()];
        return network.directors.every(({ name }) => servers.includes(name));
      });
    }
  });
});
