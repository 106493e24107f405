import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { manifestFolder } from '../lab/manifests.ts';
import { addManyClients, manyClients4 } from '../lab/many-clients.ts';
import { layOutNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { sleep } from './director-eyes.ts';

test('the reboot of a server moves no other clients under sh, and few under mh', async (context) => {
  const network = await layOutNetwork({ realServers: 4 });
  const [sockets, rebooting] = [new LabSockets(), new LabSockets()];
  await addManyClients(network);
  const [first, ...others] = network.realServers;
  await rebooting.serve(first, 'TCP', 80);
  for (const server of others) await sockets.serve(server, 'TCP', 80);
  const specs = [{ scheduler: 'sh' }, { scheduler: 'mh' }, { scheduler: 'sh', onFailure: 'Remove' }];
  const usual = {
    ports: [{ port: 80 }],
    healthCheck: { tcp: {}, initialState: 'Up' },
    drain: { timeoutSeconds: 5 },
  };
  const services = specs.map((spec, index) => ({
    name: `hash${index}`,
    service: { addresses: [{ ip: network.vip4(index) }], ...usual, ...spec },
    realServers: [{ addresses: network.realServers.map(({ rip4 }) => rip4) }],
  }));
  const director = new LabDirector(network.director, manifestFolder(services));
  context.after(async () => {
    await director.stop();
    for (const each of [sockets, rebooting]) each.close();
    await network.remove();
  });
  await director.start();
  const ask = (vip: string) =>
    sockets.askMany(
      network.client,
      Array.from({ length: 32 }, (_, client) => ({ vip, port: 80, from: manyClients4(client) })),
    );
  const askAll = () => Promise.all(specs.map((_, index) => ask(network.vip4(index))));
  const homes = await askAll();
  const countMoved = async (except?: string) =>
    (await askAll()).map(
      (answers, index) =>
        answers.filter(
          ({ server }, client) =>
            server === undefined || ![server, except].includes(homes[index][client].server),
        ).length,
    );

  rebooting.close();
  await sleep(25_000);
  const [bySh, byMh, removed] = await countMoved(first.name);
  assert.ok(bySh === 0 && byMh <= 3 && removed > 3, `${[bySh, byMh, removed]}`);
  // At weight 0, mh would use the last weight, which a director that starts later has never seen.
  const hashed = await network.director.check(['ipvsadm', '-Ln', '-t', `${network.vip4(1)}:80`]);
  assert.ok(!hashed.includes(first.rip4), hashed);
  await director.stop();
  await director.start();
  await rebooting.serve(first, 'TCP', 80);
  await sleep(15_000);
  const [finalBySh, finalByMh] = await countMoved();
  assert.ok(finalBySh === 0 && finalByMh <= 3, `${[finalBySh, finalByMh]}`);
});
