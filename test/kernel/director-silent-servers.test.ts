import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { startServers, type RunningServer } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes, sleep } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';

/** Servers that take datagrams and never answer, as receivers of logs and flow records do. */

const rips = ['198.51.100.11', '198.51.100.12'] as const;

let network: LabNetwork;
/** One for each server, so that each can be closed alone. */
let receivers: LabSockets[];
let states: RunningServer[];
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 2 });
  states = await startServers(network.realServers, { http: [8080] });
  receivers = network.realServers.map(() => new LabSockets());
  await Promise.all([listen(0), listen(1)]);
  const silence = { udp: {}, intervalSeconds: 5, timeoutSeconds: 4, failureThreshold: 2 };
  const ports = (port: number) => ({ ports: [{ port, protocol: 'UDP' }] });
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'syslog.yaml': virtualService('syslog', network.vip4(0), { ...ports(514), healthCheck: silence }),
    'syslog-servers.yaml': realServer('syslog', rips),
    'netflow.yaml': virtualService('netflow', network.vip4(0), {
      ...ports(2055),
      healthCheck: { http: { path: '/health' }, port: 8080 },
    }),
    'netflow-servers.yaml': realServer('netflow', rips),
  });
  await director.start();
  eyes = new Eyes(network.director);
});

after(async () => {
  await director.stop();
  for (const sockets of receivers) sockets.close();
  eyes.close();
  await network.remove();
});

async function listen(index: number): Promise<void> {
  const host = network.realServers[index] ?? assert.fail();
  await receivers[index]?.serve(host, 'UDP', 514, { isSilent: true });
}

/** The servers of a port that get clients, by the last part of their addresses. */
function serving(port: number): string {
  const servers = eyes.table().get(`UDP ${network.vip4(0)}:${port}`)?.realServers ?? [];
  return [...servers]
    .flatMap(([, { key, config }]) => (config.weight > 0 ? [key.rip.split('.').at(-1) ?? ''] : []))
    .toSorted()
    .join();
}

describe('a receiver that never answers', () => {
  it('serves as long as its port is open', async () => {
    await until('both serve', () => serving(514) === '11,12');
    await sleep(30_000);
    assert.equal(serving(514), '11,12');
    receivers[1]?.close();
    await until('the one with a closed port is out', () => serving(514) === '11');
    await listen(1);
    await until('it is back', () => serving(514) === '11,12');
  });

  it('is out when its host is gone', async () => {
    await network.realServers[0]?.ip(['link set eth0 down']);
    await until('it is out', () => serving(514) === '12');
    await sleep(30_000);
    assert.equal(serving(514), '12', 'and stays out');
    await network.realServers[0]?.ip(['link set eth0 up']);
    await until('it is back', () => serving(514) === '11,12');
  });

  it('may tell its state at another port', async () => {
    await until('both serve', () => serving(2055) === '11,12');
    states[0]?.answer({ status: 503 });
    await until('the one that is not well is out', () => serving(2055) === '12');
    assert.equal(serving(514), '11,12', 'the control: the other service does not ask there');
  });
});
