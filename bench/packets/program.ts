/**
 * `program.ts ROUNDS` reads contenders from its input, and prints the microseconds of a packet for each. It runs in a
 * network and mount namespace of its own.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from '../../test/lab/host.ts';
import { layOutNetwork } from '../../test/lab/network.ts';
import { LabSockets } from '../../test/lab/sockets.ts';
import { BatchSocket, writePacket } from '../connections/crowd.ts';
import { firstPort } from '../forwarding/site.ts';
import { summarize } from '../statistics.ts';
import { useLabCommands } from './lab-commands.ts';
import { checkPath, countArrivals, loadRules } from './path.ts';
import type { Contender, Timed, Times } from './recording.ts';

const [SYN, RST, ACK] = [0x02, 0x04, 0x10];
const [firstVip, clientAddress] = [0xc612_0001, 0xc000_02c8];
/** In a pass, each of 1,000 services gets one packet. Few batches of this size are interrupted on a busy machine. */
const [batchesPerPass, batchSize] = [40, 25];
const perPass = batchesPerPass * batchSize;

async function setUpHost(host: LabHost, contender: Contender): Promise<void> {
  const { services, policy } = contender;
  const marked = [...policy.matchAll(/fwmark .*/g)].map(([rule]) => `rule add pref 0 ${rule}`);
  const localLast = ['rule add pref 0 lookup local proto 76', 'rule del pref 0 lookup local proto kernel'];
  await host.ip([
    ...Array.from(
      { length: services },
      (_, at) => `addr add 198.18.${(at + 1) >> 8}.${(at + 1) & 255} dev lo`,
    ),
    ...(marked.length > 0 ? [...marked, ...localLast] : []),
  ]);
  await loadRules(host, contender);
  // The sender does not know the server's sequence numbers.
  await host.sysctl({ 'net/netfilter/nf_conntrack_tcp_be_liberal': 1 });
}

/** @returns a function that runs one round, and one that returns the times of all */
async function prepare(contender: Contender): Promise<{ run(): void; finish(): Promise<Timed> }> {
  const { client, director, realServers, wires } = await layOutNetwork({ realServers: 1 });
  const [server] = realServers;
  if (server === undefined) throw new Error('the network has no real server');
  // With br_netfilter, the switches would add their own hooks to each packet.
  await wires.run(['sh', '-c', 'echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables']);
  await setUpHost(director, contender);
  await client.check('iptables -t raw -A PREROUTING -j DROP'.split(' '));
  const socket = new BatchSocket(client);
  const pass = (first: number, flags: number): readonly number[] =>
    Array.from({ length: batchesPerPass }, (_, batch) => {
      for (const [at, packet] of socket.packets.slice(0, batchSize).entries()) {
        const connection = first + batch * batchSize + at;
        // A prime stride spreads a batch over the whole table.
        const service = (connection * 7919) % contender.services;
        writePacket(
          packet,
          [clientAddress, 1024 + connection],
          [firstVip + service, firstPort + service],
          flags,
        );
      }
      return socket.send(batchSize);
    });

  // conntrack knows a connection once it has seen the server's SYN-ACK. The first pass also resolves the neighbours.
  const sockets = new LabSockets();
  await sockets.serve(server, 'TCP', 80);
  for (let times = 0; times < 2; times++) {
    pass(0, SYN);
    await sleep(100);
  }
  await countArrivals(server, director.inside.ip4);
  sockets.close();

  const times: Times = { known: [], new: [] };
  let sent = 0;
  // The first pass warms the caches, as a steady load does. The median ignores batches that were interrupted.
  const time = (send: () => readonly number[]): number => {
    send();
    sent += 3 * perPass;
    return summarize([...send(), ...send()]).median;
  };
  const open = (): readonly number[] => {
    const batches = pass(perPass, SYN);
    // A reset deletes the entry at once, so the table of conntrack, which all namespaces share, does not grow.
    pass(perPass, RST);
    return batches;
  };
  return {
    run: () => {
      times.known.push(time(() => pass(0, ACK)));
      times.new.push(time(open));
    },
    finish: async () => {
      await checkPath(contender, { director, server }, { sent, opened: sent / 2 });
      const { services, host, product } = contender;
      return { services, host, ...(product !== undefined && { product }), ...times };
    },
  };
}

useLabCommands();
const sites = [];
for (const contender of JSON.parse(readFileSync(0, 'utf8')) as Contender[])
  sites.push(await prepare(contender));
for (let round = 0; round < Number(process.argv[2]); round++)
  for (const site of round % 2 === 0 ? sites : sites.toReversed()) site.run();
console.log(JSON.stringify(await Promise.all(sites.map((site) => site.finish()))));
