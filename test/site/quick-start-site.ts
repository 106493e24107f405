/** The README's objects in a cluster of the lab, with default settings and pods that outlive every director. */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { HistoryCluster } from '../histories/cluster.ts';
import { query } from '../histories/edits/clients.ts';
import { sleep } from '../kernel/director-eyes.ts';
import { file, objectText } from '../kernel/director-objects.ts';
import { AddressWatch, layOutPair } from '../kernel/director-pair.ts';
import { LabDirector } from '../lab/director-process.ts';
import type { LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';

const everyMs = 50;
const patienceMs = 30_000;
const openConnections = 6;

export class QuickStartSite {
  readonly #cluster = new HistoryCluster();
  readonly #sockets = new LabSockets();
  readonly #directors: LabDirector[] = [];
  #network: LabNetwork;

  /** @param program a release to run instead of this build */
  async start(directors: number, program?: string): Promise<void> {
    const [network, cluster] = [(this.#network = await layOutPair(3, directors)), this.#cluster];
    await cluster.start(
      network.directors.map((_, index) => index + 1),
      program,
    );
    const onConnection = (socket: Socket) =>
      socket
        .on('data', () => socket.write('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n'))
        .on('end', () => socket.end());
    for (const server of network.realServers) {
      await this.#sockets.serve(server, 'TCP', 80, { onConnection });
      await cluster.api.objects.createPod(server.name, server.rip4, { app: 'web' });
    }
    const pool = {
      addresses: [`${network.vip4(0)}/32`],
      namespaces: ['default'],
      default: true,
      announce: { l2: {} },
    };
    await cluster.apply(
      file(objectText('AddressPool', 'lab', pool), readFileSync('examples/quick-start/web.yaml', 'utf8')),
    );
    for (const [index, host] of network.directors.entries()) {
      await cluster.api.acceptFrom(host);
      await cluster.setNode(index + 1, true);
      const director = LabDirector.ofCluster(
        host,
        { nodeName: `director${index + 1}`, kubeconfig: cluster.api.kubeconfig },
        [],
      );
      director.program = program ?? director.program;
      this.#directors.push(director);
      await director.start();
    }
  }

  /** Cuts the master off, and brings it back. @returns when the last client of each kind was served again, in ms */
  async cutPower(): Promise<{ readonly newMs: number; readonly openMs: number }> {
    const network = this.#network;
    await sleep(15_000);
    const watch = new AddressWatch(network);
    const master = await watch.untilOwned(network.vip4(0));
    watch.close();
    const connect = () => this.#sockets.connect(network.client, network.vip4(0), 80);
    const open = Array.from({ length: openConnections }, connect);
    await Promise.all(open.map((socket) => query(socket)));
    await sleep(3000 + 250 * Math.random());
    await network.unplug(master);
    const cutMs = performance.now();
    /** Waits for a response as long as TCP does, and reconnects after a reset. */
    const work = async (socket: Socket): Promise<number> => {
      const { outcome } = await query(socket, patienceMs);
      socket.destroy();
      const waitedMs = performance.now() - cutMs;
      return outcome === 'answered' || waitedMs > patienceMs
        ? waitedMs
        : sleep(everyMs).then(() => work(connect()));
    };
    const [newMs, ...openMs] = await Promise.all([
      work(connect()),
      ...open.map((socket, index) => sleep(index * everyMs).then(() => work(socket))),
    ]);
    await network.plugIn(master);
    return { newMs, openMs: Math.max(...openMs) };
  }

  async remove(): Promise<void> {
    this.#sockets.close();
    for (const director of this.#directors) await director.kill();
    await this.#cluster.remove();
    await this.#network.remove();
  }
}
