import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultDirectorConfiguration } from '#api';
import type { Logger } from '#base';
import type { CheckState } from '#health/pure';
import { DirectorAgent } from '../../../../src/director/loop/agent.ts';
import type { SourceSnapshot } from '../../../../src/director/source/desired-source.ts';
import { DirectorHealth, createFixedChecker } from '../../../../src/director/health/director-health.ts';
import { Host } from '../../../../src/director/host/host.ts';
import { LastGoodStore } from '../../../../src/director/state/last-good.ts';
import { LedgerStore } from '../../../../src/director/state/ledger.ts';
import { StatusReporter } from '../../../../src/director/status/status-reporter.ts';
import type { DirectorStatus } from '../../../../src/director/status/director-status.ts';
import { IpvsClient, type IpvsTable, type ObservedRealServer } from '#ipvs';
import { groupResources } from '#manifests';
import { TransitionLog } from '#runtime';
import { FakeKernel } from '../../../fakes/fake-kernel.ts';
import { ownObject } from '../../../support/objects.ts';
import { toParsed } from '../../../support/parsed.ts';
import { rememberingLink } from '../fake-link.ts';

const up: CheckState = { isUp: true, isProven: true, contradictions: 0, reason: undefined, sinceMs: 0 };
const down: CheckState = { ...up, isUp: false, reason: 'ConnectTimeout' };

/** A director of which all but the kernel, the verdicts and the time are real. Each service has an address of 192.0.2.0/24. */
export class HealthRig {
  readonly kernel = new FakeKernel();
  readonly statuses: DirectorStatus[] = [];
  readonly log: { readonly message: string; readonly keys: Record<string, unknown> }[] = [];
  readonly agent: DirectorAgent;
  /** Its periods end only by `flush`. */
  readonly transitions: TransitionLog;
  view: SourceSnapshot;
  nowMs = 1_000_000;
  wallOffsetMs = 0;
  /** By `SERVICE` and `SERVER` as the kernel's keys are written. */
  isDown: (service: string, server: string) => boolean = () => false;
  /** Connections that the kernel has open, by the key of the server. */
  connections = new Map<string, number>();
  readonly #eyes = IpvsClient.open({ libc: this.kernel.libc });
  readonly #stateDirectory = mkdtempSync(join(tmpdir(), 'health-rig-'));
  readonly #lastGood: LastGoodStore;

  /** @param servers addresses of the real servers of each service. */
  constructor(servers: readonly (readonly string[])[]) {
    const configuration = { ...defaultDirectorConfiguration(), netfilter: 'Off' as const };
    const clock = { wallMs: () => this.nowMs + this.wallOffsetMs, monotonicMs: () => this.nowMs };
    const write = (message: string, keys: object = {}): void =>
      void this.log.push({ message, keys: { ...keys } });
    const logger: Logger = { debug: write, info: write, warn: write, error: write, child: () => logger };
    this.view = viewOf(servers);
    this.transitions = new TransitionLog({ ...logger, debug: () => {} }, { after: () => () => {} });
    this.#lastGood = new LastGoodStore(this.#stateDirectory, logger);
    this.agent = new DirectorAgent({
      source: {
        current: () => this.view,
        locate: () => undefined,
        fileOf: () => undefined,
        close: () => {},
      },
      host: new Host({
        client: this.#openClient(),
        hostNetwork: rememberingLink(),
        configuration,
        logger,
        readTableFingerprint: () => '',
      }),
      ledgerStore: new LedgerStore(this.#stateDirectory),
      lastGood: this.#lastGood,
      health: new DirectorHealth({
        checker: createFixedChecker((entry) => {
          const [service = '', server = ''] = entry.split(/ (?=\S+$)/);
          return this.isDown(service, server) ? down : up;
        }),
        nowMs: () => this.nowMs,
        wallMs: () => this.nowMs,
      }),
      statusReporter: new StatusReporter({
        version: 'test',
        pid: 1,
        kernel: { release: '6.1', ipvsVersion: '1.2.1', connectionTableSize: 4096 },
        clock,
        write: (status) => this.statuses.push(status),
        transitionLog: this.transitions,
      }),
      configuration,
      clock,
      logger,
    });
  }

  table(): IpvsTable {
    return this.#eyes.observeTable();
  }

  /** What passes did, one for each that did anything. */
  applied(): readonly Readonly<Record<string, unknown>>[] {
    return this.log.flatMap(({ message, keys }) => (message === 'reconcile applied changes' ? [keys] : []));
  }

  /** A write that is under way would put a file into the folder while it is removed. */
  async close(): Promise<void> {
    await this.agent.stop();
    await this.#lastGood.flush();
    this.#eyes.close();
    rmSync(this.#stateDirectory, { recursive: true, force: true });
  }

  /** The director's own client, whose readings have connections. */
  #openClient(): IpvsClient {
    const client = IpvsClient.open({ libc: this.kernel.libc });
    const observe = client.observeRealServers.bind(client);
    client.observeRealServers = (service, options) =>
      new Map(
        [...observe(service, options)].map(([key, server]) => [key, this.#withConnections(key, server)]),
      );
    return client;
  }

  #withConnections(key: string, server: ObservedRealServer): ObservedRealServer {
    const active = this.connections.get(key);
    return active === undefined ? server : { ...server, connections: { ...server.connections, active } };
  }
}

export function viewOf(servers: readonly (readonly string[])[]): SourceSnapshot {
  const pool = { addresses: ['192.0.2.0/24'], namespaces: ['*'], realServerCIDRs: ['10.0.0.0/8'] };
  const resources = [
    parse('AddressPool', 'all', pool),
    ...servers.flatMap((addresses, n) => [
      parse('VirtualService', `s${n}`, {
        addresses: [{ ip: `192.0.2.${n + 1}` }],
        ports: [{ port: 80 }],
        healthCheck: { tcp: {} },
      }),
      parse('RealServer', `s${n}`, { virtualServiceRef: { name: `s${n}` }, addresses }),
    ]),
  ];
  return {
    resources: groupResources(resources as never),
    problems: [],
    status: { description: 'a test', isComplete: true, readAt: undefined },
    condition: { type: 'ManifestsRead', status: 'True', reason: 'Read', message: '' },
    isComplete: true,
    heldRemovals: 0,
    cluster: undefined,
  };
}

function parse(kind: string, name: string, spec: unknown) {
  return { resource: toParsed(ownObject(kind, name, spec)) };
}
