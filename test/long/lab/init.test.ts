import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { temporaryFolder } from '../../manifests/temporary-folder.ts';
import { until } from '../../support/until.ts';

test('what init writes serves a client without any change of the servers', async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  const [server] = network.realServers;
  const sockets = new LabSockets();
  const director = new LabDirector(network.director, {});
  t.after(async () => {
    sockets.close();
    await director.kill();
    await network.remove();
  });
  await server.ip(['route del default']);
  await sockets.serve(server, 'TCP', 8080);
  using folder = temporaryFolder();
  const vip = network.vip4(0);
  const { code, stderr } = await director.command([
    'init',
    `${vip}:80`,
    `${server.rip4}:8080`,
    '--output',
    folder.path,
  ]);
  assert.equal(code, 0, stderr);
  director.write('web.yaml', readFileSync(`${folder.path}/manifests/web.yaml`, 'utf8'));
  await director.start();
  await until('the server responds', async () => {
    const answer = await sockets.ask(network.client, vip, 80, { timeoutMs: 1000 });
    return answer.server === server.name;
  });
});
