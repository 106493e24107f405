import type { Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { file, labPool } from '../kernel/director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork } from '../lab/network.ts';
import { countByServer, LabSockets } from '../lab/sockets.ts';

export const twoPorts = [80, 81].map((port) => ({ name: `p${port}`, port }));

/** Each server sends its name on port 80, at first and for each request. */
export async function layOut(context: TestContext, count: number) {
  const network = await layOutNetwork({ realServers: count });
  const sockets = new LabSockets();
  const director = new LabDirector(network.director, { 'pool.yaml': labPool });
  context.after(async () => {
    await director.stop();
    sockets.close();
    await network.remove();
  });
  for (const server of network.realServers) {
    const greet = (socket: Socket) => socket.write(`${server.name} sees you\n`);
    const onConnection = (socket: Socket) => {
      greet(socket);
      socket.on('data', () => greet(socket)).on('end', () => socket.end());
    };
    await sockets.serve(server, 'TCP', 80, { onConnection });
  }
  await director.start();
  const vip = network.vip4(0);
  const apply = (...objects: string[]) => {
    director.write('all.yaml', file(...objects));
    return sleep(5000);
  };
  const sample = async () =>
    countByServer(
      await sockets.askMany(
        network.client,
        Array.from({ length: 6 }, () => ({ vip, port: 80, timeoutMs: 2000 })),
      ),
    );
  const hold = async () => (await sockets.hold(network.client, vip, 80)).socket;
  const rips = network.realServers.map(({ rip4 }) => rip4);
  return { network, sockets, director, vip, rips, apply, sample, hold };
}
