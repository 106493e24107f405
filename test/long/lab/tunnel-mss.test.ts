import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';

it('a client that filters ICMP can upload through a tunnel only with the command of the guide', async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  const sockets = new LabSockets();
  t.after(async () => {
    sockets.close();
    await network.remove();
  });
  const [server = assert.fail()] = network.realServers;
  const vip = network.vip4(0);
  let received = 0;
  await server.prepareForTunnel([vip]);
  await sockets.serve(server, 'TCP', 80, {
    onConnection: (socket) => socket.on('data', ({ length }) => (received += length)),
  });
  const manifest = file(
    labPool,
    virtualService('web', vip, { forwarding: { method: 'TUN' } }),
    realServer('web', [server.rip4]),
  );
  await new LabDirector(network.director, { 'web.yaml': manifest }).start();
  await network.client.check(['iptables', '-A', 'INPUT', '-p', 'icmp', '-j', 'DROP']);
  await sleep(5000);
  const upload = async (): Promise<number> => {
    received = 0;
    const socket = sockets.connect(network.client, vip, 80).on('error', () => {});
    socket.write(Buffer.alloc(60_000));
    await sleep(5000);
    socket.destroy();
    return received;
  };
  assert.ok((await upload()) < 60_000);
  const [, words = ''] =
    /^iptables (.* TCPMSS .*)$/m.exec(readFileSync('docs/guides/direct-routing.md', 'utf8')) ?? [];
  await server.check(['iptables', ...words.replace('192.0.2.10', vip).split(' ')]);
  assert.equal(await upload(), 60_000);
});
