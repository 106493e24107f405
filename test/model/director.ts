/** One process of a director. All from the stores of objects to the IPVS client is the product's, with its own loop. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { defaultDirectorConfiguration, defaultFailover } from '#api';
import { Failover } from '#failover';
import { DirectorHealth } from '../../src/director/health/director-health.ts';
import { RefusingServers } from '../../src/director/health/refusing-servers.ts';
import { Host } from '../../src/director/host/host.ts';
import { DirectorAgent } from '../../src/director/loop/agent.ts';
import { FailoverFollower } from '../../src/director/loop/failover-follower.ts';
import { computeDirectorReport } from '../../src/director/status/director-report.ts';
import { StatusReporter } from '../../src/director/status/status-reporter.ts';
import { clock } from './clock.ts';
import type { Machine } from './machine.ts';
import { ModelProber } from './prober.ts';
import { nodeAddress, type Condition, type World } from './world.ts';

const ignore = (): void => {};
const kernel = { release: '6.1', ipvsVersion: '1.2.1', connectionTableSize: 4096 };
const noObjects = { virtualServices: [], realServers: [], addressPools: [] };

export interface DirectorOptions {
  readonly world: World;
  readonly machine: Machine;
  readonly stateDirectory: string;
  readonly peers: object;
  readonly openSource: (options: { lastGood: object; onChange: () => void }) => object;
  /** What a health check finds at an address, and what a connection to the port of the clients finds. */
  readonly probe: (ip: string) => Condition;
  readonly reach: (ip: string) => Condition;
  readonly log: (level: string, message: string, keys?: object) => void;
}

export class DirectorProcess {
  readonly prober: ModelProber;
  readonly health: DirectorHealth;
  readonly source: object;
  /** What `lvs-operator status` would read. */
  status: object | undefined;
  readonly #agent: DirectorAgent;
  readonly #machine: Machine;
  readonly #refusing: RefusingServers;
  #published: object | undefined;

  constructor({ world, machine, stateDirectory, peers, openSource, probe, reach, log }: DirectorOptions) {
    const { files, link: hostNetwork, ipvs } = machine;
    const levels = ['debug', 'info', 'warn', 'error'].map((level) => [level, log.bind(undefined, level)]);
    const logger = Object.fromEntries(levels);
    const configuration = configure(world);
    const common = { stateDirectory, configuration, clock, logger, peers };
    const failover =
      configuration.failover &&
      new Failover({
        ...common,
        configuration: configuration.failover,
        hostNetwork,
        syncDaemons: ipvs.client,
      });
    // Without a fingerprint, the director reads the whole table at each drift check.
    const host = new Host({
      ...common,
      client: ipvs.client,
      hostNetwork,
      failover,
      readTableFingerprint: ignore,
    });
    const lastGood = {
      load: () => files.lastGood ?? { resources: noObjects },
      saveSoon: ({ accepted, view: { realServerSlices }, cluster }) =>
        (files.lastGood = { resources: { ...accepted, realServerSlices }, cluster }),
    };
    const keepLedger = (ledger) => void (files.ledger = ledger);
    this.#machine = machine;
    this.source = openSource({ lastGood: lastGood.load(), onChange: () => this.#agent.wake() });
    this.prober = new ModelProber(probe, { logger, onCheckStatesChanged: () => this.#agent.wake('health') });
    this.health = new DirectorHealth({
      checker: this.prober.checker,
      nowMs: clock.wallMs,
      wallMs: clock.wallMs,
      wasIsolated: files.wasIsolated,
      refusing: (this.#refusing = new RefusingServers({
        host,
        timers: clock,
        nowMs: clock.wallMs,
        connect: ({ ip }, timeoutMs) => connect(reach(ip), timeoutMs),
        onChange: () => this.#agent.wake('health'),
      })),
    });
    this.#agent = new DirectorAgent({
      ...common,
      host,
      lastGood,
      nodeName: `n${machine.number}`,
      source: this.source,
      ledgerStore: {
        read: () => files,
        write: keepLedger,
        writeSoon: keepLedger,
        isMissing: ignore,
        flush: ignore,
      },
      health: this.health,
      followers: failover ? [new FailoverFollower(failover, { ...common, host })] : [],
      statusReporter: new StatusReporter({
        clock,
        kernel,
        rejectionsAffectReady: !world.isCluster,
        write: (status) => Boolean((this.status = status)),
        publish: (pass, conditions) => (this.#published = { reconcile: pass, conditions }),
      }),
    });
  }

  start(): Promise<void> {
    return this.#agent.start();
  }

  async stop(): Promise<void> {
    this.#refusing.close();
    await this.#agent.stop();
    this.source.close();
    this.#machine.files.wasIsolated = this.status?.conditions.some(
      ({ reason }) => reason === 'MostServersFail',
    );
  }

  /** The status of its Director object, or undefined before the first. */
  report(): object | undefined {
    const identity = { version: '0.7.0', nodeName: `n${this.#machine.number}`, kernel, schedulers: [] };
    return this.#published && computeDirectorReport({ ...this.#published, identity, nowMs: clock.nowMs });
  }
}

/** Connects to the port of the clients. */
function connect(condition: Condition, timeoutMs: number): Promise<object> {
  if (condition === 'Silent')
    return new Promise((resolve) =>
      clock.after(timeoutMs, () => resolve({ kind: 'failed', reason: 'ConnectTimeout' })),
    );
  return Promise.resolve(
    condition === 'Closed' ? { kind: 'failed', reason: 'ConnectionRefused' } : { kind: 'passed' },
  );
}

function configure({ isCluster, directors }: World) {
  const failover = {
    ...defaultFailover(),
    synchronizeConnections: false,
    relay: 'Off',
    ...(!isCluster && { directors: [1, 2].map(nodeAddress) }),
  };
  return { ...defaultDirectorConfiguration(), ...((isCluster || directors.length > 1) && { failover }) };
}

/** Every model host has `ip_vs_ftp`, and nothing else of this machine's /proc. */
export function takeOverProc(): void {
  const { readFileSync } = fs;
  const read = (path: string) => (path === '/proc/net/ip_vs_app' ? 'TCP  21      0      ftp\n' : '');
  fs.readFileSync = (path, ...rest) =>
    `${path}`.startsWith('/proc/') ? read(path) : readFileSync(path, ...rest);
  syncBuiltinESMExports();
}
