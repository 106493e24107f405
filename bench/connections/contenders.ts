import type { ChildProcess } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { conditionOf } from '../../test/kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../test/kernel/director-objects.ts';
import { keepalivedPids, startPair } from '../../test/kernel/director-pair.ts';
import { echoPort } from '../../test/site/streams.ts';
import type { LabDirector } from '../../test/lab/director-process.ts';
import type { DirectorHost, LabNetwork } from '../../test/lab/network.ts';
import { until } from '../../test/support/until.ts';
import { startKeepalived } from '../failover.ts';
import type { ConnectionsRun } from './benchmark.ts';
import { crowdPort } from './crowd.ts';

/** The load balancer on one host of a pair. */
export interface Balancer {
  readonly host: DirectorHost;
  /** Gives the VIP away, and returns when the host may be switched off. */
  drain(): Promise<void>;
  kill(): Promise<void>;
  /** Starts it again after a boot, ready to take over. */
  start(): Promise<void>;
  /** The CPU time of its processes so far. */
  cpuMs(): number;
  /** The CPU time of the thread that reconciles. */
  mainThreadMs(): number;
}

/** Starts a pair with one service for the crowd, and one for real clients. */
export async function startBalancers(
  network: LabNetwork,
  { contender, product }: ConnectionsRun,
  crowdServers: readonly string[],
): Promise<readonly Balancer[]> {
  if (contender === 'keepalived')
    return network.directors.map((host) => startAlone(network, host, crowdServers));
  const forwarding = { method: 'NAT', sourceNAT: contender !== 'lvs-operator' };
  const manifest = file(
    labPool,
    virtualService('crowd', network.vip4(0), {
      forwarding: forwarding.sourceNAT ? forwarding : { method: 'DR' },
    }),
    realServer('crowd', crowdServers),
    virtualService('echo', network.vip4(0), { ports: [{ name: 'echo', port: echoPort }], forwarding }),
    realServer('echo', network.realServers[1].rip4),
  );
  const settings = { synchronizeSourceNAT: contender === 'synchronizeSourceNAT' };
  const pair = await startPair(network, { 'all.yaml': manifest }, settings, product);
  return pair.map((director) => asBalancer(director, contender === 'sourceNAT'));
}

/** @param keepsConnections whether the connections stay with this director, so that its drain cannot end */
function asBalancer(director: LabDirector, keepsConnections: boolean): Balancer {
  const command = (verb: string) =>
    director.command([verb, 'director', '--state-dir', director.stateDirectory]);
  let isDrained = false;
  return {
    host: director.host as DirectorHost,
    drain: async () => {
      isDrained = true;
      void command('drain');
      const end = keepsConnections ? 'ConnectionsLeft' : 'NoConnections';
      await until(`the director reports ${end}`, () => conditionOf(director, 'Drained').includes(end), {
        intervalMs: 30,
      });
    },
    kill: () => director.kill(),
    start: async () => {
      await director.start();
      if (isDrained) await command('undrain');
      isDrained = false;
    },
    cpuMs: () => cpuMsOf([director.pid ?? 0, ...keepalivedPids(director)]),
    mainThreadMs: () => readThreadMs(`/proc/${director.pid}/schedstat`),
  };
}

function startAlone(network: LabNetwork, host: DirectorHost, crowdServers: readonly string[]): Balancer {
  const services = [
    { protocol: 'TCP', port: crowdPort, method: 'DR', rips: crowdServers },
    { protocol: 'TCP', port: echoPort, method: 'NAT', rips: [network.realServers[1].rip4] },
  ];
  const spawn = (): ChildProcess => startKeepalived(network, host, tmpdir(), services);
  let child = spawn();
  return {
    host,
    drain: async () => {
      child.kill('SIGTERM');
      await until('keepalived has ended', () => child.exitCode !== null, { intervalMs: 30 });
    },
    kill: () => Promise.resolve(),
    mainThreadMs: () => readThreadMs(`/proc/${child.pid}/schedstat`),
    start: () => Promise.resolve(void (child = spawn())),
    cpuMs: () =>
      cpuMsOf(
        ['pid', 'vrrp_pid', 'checkers_pid'].map((name) =>
          Number(readFileSync(`${tmpdir()}/${host.namespace}.${name}`, 'utf8')),
        ),
      ),
  };
}

function cpuMsOf(pids: readonly number[]): number {
  return pids
    .flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((task) => `/proc/${pid}/task/${task}/schedstat`))
    .reduce((sum, path) => sum + readThreadMs(path), 0);
}

function readThreadMs(schedstat: string): number {
  return Number(readFileSync(schedstat, 'utf8').split(' ')[0]) / 1e6;
}
