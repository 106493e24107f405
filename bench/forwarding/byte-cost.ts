/**
 * The director's CPU for a response of 100 kB over real TCP. All hosts share one kernel, so each end of the director's
 * cables receives in a thread of its own (threaded NAPI), and only the director's threads are counted.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import type { LabHost } from '../../test/lab/host.ts';
import type { BenchmarkOptions } from '../options.ts';
import type { PartResult } from '../report.ts';
import { layOutSite, programByDirector, runInSysfs, type Site } from './site.ts';

const compared = ['NAT', 'DR', 'TUN'] as const;
const responseBytes = 100_000;
/** The lab counts CPU time in ticks of 10 ms, so a round needs many. */
const responses = 1200;

const serverProgram = `
const response = Buffer.alloc(${responseBytes});
require('node:net')
  .createServer((socket) => socket.once('data', () => socket.end(response)))
  .listen(80, () => console.log('listening'));
`;

/** A new connection for each request, four at a time. */
const clientProgram = `
let left = ${responses};
function next() {
  if (left-- <= 0) return;
  const socket = require('node:net').connect(80, process.argv[1], () => socket.write('x'.repeat(200)));
  socket.resume().on('close', () => (socket.bytesRead === ${responseBytes} ? next() : process.exit(1)));
}
for (let i = 0; i < 4; i++) next();
`;

export async function measureByteCost(options: BenchmarkOptions): Promise<PartResult> {
  const sites = [];
  for (const method of compared) {
    const site = await layOutSite(1);
    if (method !== 'NAT') await site.server.prepareForTunnel(site.vips);
    await programByDirector(site, method, options.product);
    const server = site.server.spawn([process.execPath, '--eval', serverProgram]);
    if (server.stdout !== null) await once(server.stdout, 'data');
    const threads = await separateDirector(site);
    sites.push({ ...site, method, threads, cpu: [] as number[], bytes: [] as number[] });
  }
  for (let round = 0; round < options.rounds; round++)
    for (const { network, vips, threads, cpu, bytes } of sites) {
      const [bytesBefore, nsBefore] = [await receivedBytes(network.director), cpuNs(threads)];
      await network.client.check([process.execPath, '--eval', clientProgram, ...vips]);
      cpu.push((cpuNs(threads) - nsBefore) / 1000 / responses);
      bytes.push(((await receivedBytes(network.director)) - bytesBefore) / 1000 / responses);
    }
  for (const { network } of sites) await network.remove();
  return {
    measurements: sites.flatMap(({ method, cpu, bytes }) => [
      { id: `cpu ${method}`, title: `100 kB response, ${method}: director's CPU`, unit: 'µs', samples: cpu },
      { id: `bytes ${method}`, title: `100 kB response, ${method}: forwarded`, unit: 'kB', samples: bytes },
    ]),
    comparisons: ['DR', 'TUN'].flatMap((method) => [
      { title: `100 kB response, director's CPU: NAT / ${method}`, of: 'cpu NAT', to: `cpu ${method}` },
      { title: `100 kB response, bytes forwarded: NAT / ${method}`, of: 'bytes NAT', to: `bytes ${method}` },
    ]),
  };
}

/**
 * Makes the cables carry packets of 1,500 bytes, which nobody merges.
 * @returns the kernel threads that receive and forward for the director
 */
async function separateDirector({ network, server }: Site): Promise<readonly string[]> {
  const { client, director, wires } = network;
  const ports = ['director-eth0', 'director-eth1'];
  const devices = ['eth0', 'eth1'];
  const offloads = async (host: LabHost, names: readonly string[], gro: 'on' | 'off'): Promise<void> => {
    for (const name of names)
      await host.check(['ethtool', '-K', name, 'tso', 'off', 'gso', 'off', 'gro', gro]);
  };
  // A veth device uses NAPI only with GRO.
  const receiveInThreads = async (host: LabHost, names: readonly string[]): Promise<void> => {
    await offloads(host, names, 'on');
    await host.ip(names.map((name) => `link set ${name} gro_max_size 0`));
    for (const name of names) await runInSysfs(host, `echo 1 >${name}/threaded`);
  };
  await offloads(client, ['eth0'], 'off');
  await offloads(server, devices, 'off');
  await receiveInThreads(wires, ports);
  const others = new Set(listNapiThreads());
  await receiveInThreads(director, devices);
  return listNapiThreads().filter((pid) => !others.has(pid));
}

function listNapiThreads(): readonly string[] {
  return readdirSync('/proc').filter(
    (pid) => /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('napi/'),
  );
}

function cpuNs(threads: readonly string[]): number {
  const times = threads.map((pid) => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10));
  return times.reduce((sum, ns) => sum + ns, 0);
}

async function receivedBytes(director: LabHost): Promise<number> {
  const text = await runInSysfs(director, 'cat eth?/statistics/rx_bytes');
  return text.split('\n').reduce((sum, line) => sum + Number(line), 0);
}
