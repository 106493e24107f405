import type { TestContext } from 'node:test';
import { AddressWatch } from '../../kernel/director-pair.ts';
import type { LabHost } from '../../lab/host.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { LabSockets, type AskOptions } from '../../lab/sockets.ts';
import type { Upgradable } from './compare-outcomes.ts';

/** A client, directors and real servers, until the test ends. */
export async function layOutHosts(context: TestContext, directors: 1 | 2 = 1, realServers = 2) {
  const network = await layOutNetwork({ realServers, directors });
  const sockets = new LabSockets();
  const watch = new AddressWatch(network);
  context.after(async () => {
    watch.close();
    sockets.close();
    await network.remove();
  });
  for (const server of network.realServers) await sockets.serve(server, 'TCP', 80);
  const isServed = async (vip: string, options: AskOptions = {}, host: LabHost = network.client) =>
    (await sockets.ask(host, vip, 80, { timeoutMs: 2500, ...options })).outcome === 'answered';
  return { network, sockets, watch, isServed };
}

export async function startAll<T extends Upgradable[]>(program: string, ...processes: T) {
  for (const one of processes) one.program = program;
  await Promise.all(processes.map((one) => one.start()));
  return processes;
}
