import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, configFlags, sleep } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';

/**
 * A server that is removed at once: connections that began a moment before end or move at once, too. The kernel's
 * counts that the director has read by then know nothing of them.
 */

const rips = ['198.51.100.11', '198.51.100.12'] as const;
const datagramPort = { ports: [{ port: 4729, protocol: 'UDP' }] };

let network: LabNetwork;
let sockets: LabSockets;
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 2 });
  sockets = new LabSockets();
  for (const server of network.realServers) {
    await sockets.serve(server, 'TCP', 80);
    await sockets.serve(server, 'UDP', 4729);
  }
  eyes = new Eyes(network.director);
  director = new LabDirector(network.director, { 'pool.yaml': labPool });
  await director.start();
});

after(async () => {
  await director.stop();
  sockets.close();
  eyes.close();
  await network.remove();
});

/** Both servers behind a service, each in a file of its own. @returns the key of the service */
async function serve(name: string, vip: string, spec: Readonly<Record<string, unknown>>): Promise<string> {
  director.write(`${name}.yaml`, virtualService(name, vip, spec));
  for (const rip of rips) director.write(fileOf(name, rip), realServer(name, rip));
  const key = 'ports' in spec ? `UDP ${vip}:4729` : `TCP ${vip}:80`;
  await until(`${name} serves`, () => serversOf(key) === 2);
  return key;
}

function serversOf(key: string): number {
  const realServers = eyes.table().get(key)?.realServers.values() ?? [];
  return [...realServers].filter(({ config }) => config.weight > 0).length;
}

const fileOf = (name: string, rip: string): string => `${name}-${rip}.yaml`;

/** Four new connections. `ends` tells for each server how its connections ended; a client writes every second. */
async function holdFour(vip: string) {
  const held = await Promise.all(Array.from({ length: 4 }, () => sockets.hold(network.client, vip, 80)));
  const ends = new Map<string, Set<string>>([...held].map(({ server = 'none' }) => [server, new Set()]));
  for (const { server = 'none', socket } of held)
    socket.on('error', (error: NodeJS.ErrnoException) => ends.get(server)?.add(error.code ?? error.message));
  return {
    async write(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        for (const { socket } of held) if (!socket.destroyed) socket.write('still there?\n');
        await sleep(1000);
      }
      for (const { server = 'none', socket } of held) if (!socket.destroyed) ends.get(server)?.add('open');
      return Object.fromEntries([...ends].map(([server, how]) => [server, [...how].join()]));
    },
  };
}

/** A flow of datagrams from one port, and the server that it is removed from after two seconds. */
async function moveFlow(name: string, vip: string, fromPort: number) {
  const key = await serve(name, vip, datagramPort);
  const flow = await sockets.openDatagramClient(network.client, vip, { fromPort, timeoutMs: 300 });
  const ask = async (times: number) => {
    const answers = new Set<string>();
    for (let time = 0; time < times; time++) {
      answers.add((await flow.ask(4729)).server ?? 'none');
      await sleep(100);
    }
    return [...answers].join();
  };
  const first = await ask(20);
  director.remove(fileOf(name, first === 'server1' ? rips[0] : rips[1]));
  await until('it is removed', () => serversOf(key) === 1);
  await sleep(1000);
  return { first, next: await ask(5) };
}

describe('a server that is removed at once', () => {
  it('hands its young UDP flows to another one', async () => {
    const { first, next } = await moveFlow('flow', network.vip4(0), 20_001);
    assert.equal(next, first === 'server1' ? 'server2' : 'server1');
  });

  it('resets its young connections with a drain of 0 seconds', async () => {
    const vip = network.vip4(1);
    const key = await serve('cut', vip, { drain: { timeoutSeconds: 0 } });
    const connections = await holdFour(vip);
    await sleep(2000);
    director.remove(fileOf('cut', rips[1]));
    await until('it is removed', () => serversOf(key) === 1);
    assert.deepEqual(await connections.write(3), { server1: 'open', server2: 'ECONNRESET' });
  });

  it('resets its young connections when it fails with onFailure Remove', async () => {
    const vip = network.vip4(2);
    const healthCheck = { tcp: {}, intervalSeconds: 1, timeoutSeconds: 1, failureThreshold: 2 };
    const key = await serve('failing', vip, { onFailure: 'Remove', healthCheck });
    const connections = await holdFour(vip);
    await network.realServers[1]?.ip(['link set eth0 down']);
    await until('it is removed', () => serversOf(key) === 1);
    assert.deepEqual(await connections.write(3), { server1: 'open', server2: 'ECONNRESET' });
    await network.realServers[1]?.ip(['link set eth0 up']);
  });

  it('the control: a flow stays with it where the kernel is not told to end it', async () => {
    await director.stop();
    director = new LabDirector(
      network.director,
      { 'pool.yaml': labPool },
      configFlags({ sysctls: 'Report' }),
    );
    await director.start();
    const { next } = await moveFlow('control', network.vip4(3), 20_002);
    assert.equal(next, 'none');
  });

  it('does so, too, where a person has set the sysctl for it, and nothing is repeated', async () => {
    await network.director.sysctl({ 'net/ipv4/vs/expire_nodest_conn': 1 });
    const { first, next } = await moveFlow('by-hand', network.vip4(4), 20_003);
    assert.equal(next, first === 'server1' ? 'server2' : 'server1');
    const from = director.log.length;
    await sleep(4000);
    assert.equal(director.log.slice(from), '');
  });
});
