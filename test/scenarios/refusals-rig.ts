import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { clusterPool, file, objectText } from '../kernel/director-objects.ts';
import type { LabHost } from '../lab/host.ts';
import { LabSockets } from '../lab/sockets.ts';
import { Site } from '../site/site.ts';

const pool = objectText('AddressPool', 'lab', { ...clusterPool, announce: { l2: {} } });

/** Three servers, whose ports 80 open and close. A closed port leaves its connections open. */
export async function layOut(context: TestContext, directors = 1) {
  const site = await Site.layOut({ directors, realServers: 3 });
  const { network, sockets } = site;
  const listeners = new Map<LabHost, LabSockets>();
  const accepted = new Map<LabHost, Socket[]>();
  const close = (...hosts: LabHost[]) => hosts.forEach((host) => listeners.get(host)?.stopListening());
  let pauses = 0;
  const open = async (...hosts: LabHost[]) => {
    // A refusal just before the port opens looks like a ban, and reaches its client.
    pauses++;
    await sleep(250);
    pauses--;
    for (const host of hosts) {
      const own = listeners.getOrInsert(host, new LabSockets());
      await own.serve(host, 'TCP', 80, {
        onConnection: (socket) => {
          const greet = () => socket.write(`${host.name} sees you\n`);
          accepted.getOrInsert(host, []).push(socket);
          greet();
          socket.on('data', greet).on('end', () => socket.end());
        },
      });
    }
  };
  context.after(async () => {
    await Promise.all(site.directors.map((one) => one.stop()));
    listeners.forEach((one) => one.close());
    await site.remove();
  });
  const servers = network.realServers;
  if (directors === 1)
    for (const server of servers)
      await server.ip(
        (['ip4', 'ip6'] as const).map((ip) => `route replace default via ${network.director.inside[ip]}`),
      );
  await open(...servers);

  const ask = async (vip: string, port = 80, options = {}) => {
    const startMs = performance.now();
    const { server, outcome } = await sockets.ask(network.client, vip, port, { timeoutMs: 8000, ...options });
    return { server, outcome, ms: performance.now() - startMs };
  };
  /** Sends ten clients a second to each VIP until `happening` has ended. */
  const askDuring = async (vips: readonly string[], happening: () => Promise<unknown>) => {
    const asked = [];
    const timer = setInterval(() => pauses === 0 && asked.push(...vips.map((vip) => ask(vip))), 100);
    await happening().finally(() => clearInterval(timer));
    const answers = await Promise.all(asked);
    return {
      // A port that closes resets the connections in its accept queue.
      failures: answers.filter(({ outcome }) => outcome !== 'answered' && outcome !== 'ECONNRESET'),
      slowestMs: Math.max(...answers.map(({ ms }) => ms)),
      servers: [...new Set<string>(answers.flatMap(({ server }) => server ?? []))].toSorted(),
    };
  };
  const start = async (...objects: string[]) => {
    await site.start(file(pool, ...objects));
    await sleep(directors === 1 ? 3000 : 10_000);
  };
  const apply = async (...objects: string[]) => {
    for (const director of site.directors) director.write('all.yaml', file(pool, ...objects));
    await sleep(3000);
  };
  const readOf = (path: string) => network.director.check(['cat', path]).then((text) => text.trim());
  return {
    site,
    network,
    sockets,
    servers,
    accepted,
    open,
    close,
    ask,
    askDuring,
    start,
    apply,
    director: site.directors[0],
    rips: servers.map(({ rip4 }) => rip4),
    vip: network.vip4(0),
    readExpiry: () => readOf('/proc/sys/net/ipv4/vs/expire_nodest_conn'),
    /** How many packets the second queue has had. */
    countQueued: () =>
      Number(
        /^19543(?: +\d+){6} +(\d+)/m.exec(
          readFileSync(`/proc/${site.directors[0].pid}/net/netfilter/nfnetlink_queue`, 'utf8'),
        )[1],
      ),
  };
}
