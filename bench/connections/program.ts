/** `program.mjs RUN-AS-JSON RESULT-FILE` measures one contender at one size, in a lab that has not loaded IPVS yet. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inNetns, loadLibc } from '#netlink';
import { sleep } from '../../test/kernel/director-eyes.ts';
import { AddressWatch } from '../../test/kernel/director-pair.ts';
import { Site } from '../../test/site/site.ts';
import { countLost } from '../../test/site/streams.ts';
import { askEndpoint } from '../../test/lab/ask-endpoint.ts';
import { runInLab, type LabHost } from '../../test/lab/host.ts';
import type { Measurement } from '../report.ts';
import type { ConnectionsRun } from './benchmark.ts';
import { startBalancers, type Balancer } from './contenders.ts';
import { Crowd, crowdNetwork } from './crowd.ts';

const [runText = '{}', resultFile = ''] = process.argv.slice(2);
const run = JSON.parse(runText) as ConnectionsRun;
const { contender, size } = run;
const isOurs = contender !== 'keepalived';
const hasSourceNat = isOurs && contender !== 'lvs-operator';
const measurements: Measurement[] = [];

function record(id: string, title: string, unit: Measurement['unit'], samples: readonly number[]): void {
  const where = `${size.toLocaleString('en')} connections, ${contender}`;
  measurements.push({ id: `${id}-${contender}-${size}`, title: `${where}: ${title}`, unit, samples });
  console.log(
    `${where}: ${title}: ${samples.toSorted((a, b) => a - b)[samples.length >> 1]?.toFixed(1)} ${unit}`,
  );
}

function finish(): never {
  writeFileSync(join(process.env['LAB_SCRATCH'] ?? '', resultFile), JSON.stringify(measurements));
  process.exit(0);
}

async function timeMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

function countActive({ netnsPath }: LabHost): number {
  const text = inNetns(loadLibc(), netnsPath, () => readFileSync('/proc/thread-self/net/ip_vs', 'latin1'));
  return [...text.matchAll(/^ +-> \S+ +\S+ +\d+ +(\d+)/gm)].reduce(
    (sum, [, active]) => sum + Number(active),
    0,
  );
}

function readKernelMb(): number {
  return (Number(/^SUnreclaim: +(\d+)/m.exec(readFileSync('/proc/meminfo', 'latin1'))?.[1]) * 1024) / 1e6;
}

/**
 * Asks a director for /healthz every 50 ms during the work. Records the slowest response, and the most CPU that the main
 * thread has used during one, because the rest is the wait for the lab's only CPU.
 */
async function watchPauses(balancer: Balancer, title: string, work: () => Promise<unknown>): Promise<void> {
  const { host } = balancer;
  const state = { isWorking: true, longestMs: 0, busiestMs: 0 };
  const working = work().finally(() => (state.isWorking = false));
  while (isOurs && state.isWorking) {
    const beforeMs = balancer.mainThreadMs();
    const ms = await timeMs(() => askEndpoint(site.sockets, host, { path: '/healthz', timeoutMs: 600_000 }));
    state.longestMs = Math.max(state.longestMs, ms);
    state.busiestMs = Math.max(state.busiestMs, balancer.mainThreadMs() - beforeMs);
    await sleep(50);
  }
  await working;
  if (!isOurs) return;
  record(`pause ${title}`, `longest pause ${title}`, 'ms', [state.longestMs]);
  record(`busy ${title}`, `main thread's CPU in one pause ${title}`, 'ms', [state.busiestMs]);
}

/** Waits until a director knows all connections, or has learnt none for 15 s. */
async function measureSync(host: LabHost, all: number): Promise<void> {
  const startMs = performance.now();
  let [known, learntMs] = [0, startMs];
  while (known < all && performance.now() - learntMs < 15_000) {
    await sleep(250);
    const now = countActive(host);
    if (now > known) [known, learntMs] = [now, performance.now()];
  }
  record('sync', 'a returning director learns connections for', 'ms', [learntMs - startMs]);
  record('known', 'it then knows', '%', [(100 * known) / all]);
}

// The hash table is sized as each package does it.
await runInLab(['modprobe', ...(isOurs ? ['--config', 'packaging/root/usr/lib/modprobe.d'] : []), 'ip_vs']);
if (hasSourceNat) {
  // A director raises these itself, but not from a network namespace. The values are those for 32 GB.
  await runInLab(['modprobe', 'nf_conntrack']);
  writeFileSync('/proc/sys/net/netfilter/nf_conntrack_max', String(2 ** 21));
  writeFileSync('/proc/sys/net/netfilter/nf_conntrack_buckets', String(2 ** 19));
}
const site = await Site.layOut({
  prepare: async (host) => {
    await host.ip([`route add ${crowdNetwork} via 192.0.2.200`]);
    await host.check(['sysctl', '-q', 'net.ipv4.ip_forward=1']);
  },
});
await site.serveEcho();
const { network } = site;
const vip = network.vip4(0);
const [server] = network.realServers;
// Each address of a server has ports for 64,000 SNAT connections.
const rips = Array.from({ length: Math.ceil(size / 25_000) }, (_, at) => `198.51.100.${20 + at}`);
await server.ip(rips.map((rip) => `addr add ${rip}/24 dev eth0`));
const pair = await startBalancers(network, run, rips);
let watch = new AddressWatch(network);
await sleep(3000);
const first = await watch.untilOwned(vip);
const [master, backup] = pair[0].host === first ? pair : pair.toReversed();
watch.close();

// All namespaces share one hash table, so the backup is off while packets are timed.
await site.cutPower(backup);
await sleep(5000);
const emptyMb = readKernelMb();
const crowd = await Crowd.open({ client: network.client, server }, { vip, size, isAnswered: hasSourceNat });
const all = countActive(master.host);
if (all < 0.99 * size) throw new Error(`only ${all} connections were established`);
await sleep(10_000);
record('memory', 'kernel memory for connections', 'MB', [readKernelMb() - emptyMb]);
// The slower batches were interrupted by other programs.
const batches = Array.from({ length: 300 }, () => crowd.timeBatch()).toSorted((a, b) => a - b);
record('packet', 'CPU for a packet', 'µs', batches.slice(0, 60));
if (run.isQuick) finish();
const cpuMs = master.cpuMs();
const idleMs = await timeMs(() => sleep(20_000));
record('idle', 'idle CPU', '%', [(100 * (master.cpuMs() - cpuMs)) / idleMs]);

// Real clients send a line twice a second from here on.
const streams = await site.open(vip, 20);
const sending = setInterval(() => streams.forEach((stream) => stream.send()), 500);
await watchPauses(master, 'when idle', () => sleep(6000));
await site.boot(backup);
await watchPauses(master, 'while it sends its table', () => measureSync(backup.host, all + streams.length));
// The kernel sends a busy connection again within this time.
await sleep(15_000);

watch = new AddressWatch(network);
await watchPauses(master, 'in a drain', async () => {
  const drainMs = await timeMs(() => Promise.all([master.drain(), watch.untilOwned(vip, backup.host)]));
  record('drain', 'drain', 'ms', [drainMs]);
  if (contender === 'sourceNAT') await sleep(15_000);
});
watch.close();
// Without its state on the backup, SNAT does not survive the end of the first director.
if (contender !== 'sourceNAT') {
  await site.cutPower(master);
  await site.boot(master);
  await sleep(20_000);
  watch = new AddressWatch({ directors: [master.host] });
  if (watch.owners(vip).length > 0) throw new Error('the rebooted director has taken the VIP');
  const cutMs = await timeMs(() => Promise.all([network.unplug(backup.host), watch.untilOwned(vip)]));
  record('cut', 'power cut, until the VIP has moved', 'ms', [cutMs]);
}
clearInterval(sending);
record('lost', 'busy connections lost', '%', [(100 * (await countLost(streams))) / streams.length]);
finish();
