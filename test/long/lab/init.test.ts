import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { temporaryFolder } from '../../unit/objects/manifests/temporary-folder.ts';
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
  const init = async (name: string, ...args: string[]): Promise<string> => {
    const { code, stderr } = await director.command([
      'init',
      ...args,
      '--name',
      name,
      '--output',
      folder.path,
    ]);
    assert.equal(code, 0, stderr);
    return stderr.replaceAll(/\s+/g, ' ');
  };
  assert.equal(await init('web', `${vip}:80`, `${server.rip4}:8080`), '');
  director.write('web.yaml', readFileSync(`${folder.path}/manifests/web.yaml`, 'utf8'));
  await director.start();
  await until('the server responds', async () => {
    const answer = await sockets.ask(network.client, vip, 80, { timeoutMs: 1000 });
    return answer.server === server.name;
  });

  assert.equal(await init('secure', `${vip}:443`, `${server.rip4}:8080`), '');
  director.write('secure.yaml', readFileSync(`${folder.path}/manifests/secure.yaml`, 'utf8'));
  await until('the second port is served', async () => {
    const answer = await sockets.ask(network.client, vip, 443, { timeoutMs: 1000 });
    return answer.server === server.name;
  });

  const warnings = await init('wrong', `${network.client.ip4}:80`, `${server.rip4}:81`);
  assert.match(warnings, /Warning: The host \S+ has 192\.0\.2\.\d+\./);
  assert.match(warnings, /Warning: \S+ fails the health check on port 81: the port is closed/);
});
