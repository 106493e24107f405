/** A pair of directors with two real servers, as its clients see it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { layOutPair, pairGateway } from '../../../../kernel/director-pair.ts';
import type { LabHost } from '../../../../lab/host.ts';
import type { LabNetwork } from '../../../../lab/network.ts';
import { LabSockets, type HeldConnection } from '../../../../lab/sockets.ts';

export interface Service {
  readonly vip: string;
  readonly port: number;
}

export interface Scenario {
  /** The keepalived.conf of each director. Its scripts may test for files in `folder`. */
  readonly configure: (host: number, folder: string) => string;
  /** The first one is on the first director, and has both real servers. */
  readonly services: readonly Service[];
  readonly vips: readonly string[];
  /** The ports of the real servers. */
  readonly ports: readonly number[];
  /** Further addresses of the real servers, which take turns. */
  readonly moreServers?: readonly string[];
  readonly isDirect: boolean;
  /** How a server fails: it ignores the directors, `/second` returns 500, or the file `down-ADDRESS` exists. */
  readonly failure: 'silence' | 'status' | 'file';
  /** A failure of this length must not be noticed. */
  readonly briefMs: number;
  readonly intervalMs: number;
  /** The longest time that the checks need to notice a failure. */
  readonly detectionMs: number;
  /** Whether a tracked script fails while the file `ill-HOST` exists. */
  readonly tracks?: boolean;
  readonly hasRoutes?: boolean;
  readonly sysctls?: Readonly<Record<string, number>>;
}

export const page = 'ok\n';
/** A port on which a program of each director responds with its name. */
const hostPort = 2222;

export class Site {
  readonly network: LabNetwork;
  readonly scenario: Scenario;
  readonly folder = mkdtempSync(join(tmpdir(), 'behaviour-'));
  readonly #sockets = new LabSockets();
  readonly #failing = new Set<LabHost>();
  /** IPVS may give a reused client port its last server again, even at weight 0. */
  #nextPort = 10_000;

  private constructor(network: LabNetwork, scenario: Scenario) {
    this.network = network;
    this.scenario = scenario;
  }

  static async open(scenario: Scenario): Promise<Site> {
    const site = new Site(await layOutPair(), scenario);
    const { realServers, directors } = site.network;
    for (const [index, server] of realServers.entries()) {
      const more = (scenario.moreServers ?? []).filter((_ip, position) => position % 2 === index);
      if (more.length > 0) await server.ip(more.map((ip) => `address add ${ip}/24 dev eth0`));
      if (scenario.isDirect) await server.prepareForDirectReturn(scenario.services.map(({ vip }) => vip));
      for (const port of scenario.ports) await site.#serve(server, port);
    }
    for (const host of directors) {
      for (const port of [hostPort, 80]) await site.#serve(host, port);
      // The sysctls of IPVS exist once its module is loaded.
      if (scenario.sysctls !== undefined)
        await host.check(['ipvsadm', '-Ln']).then(() => host.sysctl({ ...scenario.sysctls }));
    }
    return site;
  }

  async close(): Promise<void> {
    this.#sockets.close();
    await this.network.remove();
  }

  setFile(name: string, exists: boolean): void {
    if (exists) writeFileSync(join(this.folder, name), '');
    else rmSync(join(this.folder, name));
  }

  /** The server goes on serving clients, so that they show when it is taken out. */
  async setFailing(index: number, isFailing: boolean): Promise<void> {
    const server = this.network.realServers[index];
    if (server === undefined) return;
    if (isFailing) this.#failing.add(server);
    else this.#failing.delete(server);
    if (this.scenario.failure === 'file') this.setFile(`down-${server.rip4}`, isFailing);
    if (this.scenario.failure === 'silence')
      await server.ip([`rule ${isFailing ? 'add' : 'del'} to 198.51.100.0/29 ipproto tcp blackhole`]);
  }

  /** Who responds to some connections in a row. `nobody` stands for any failure. */
  async ask({ vip, port }: Service, count = 6, from: LabHost = this.network.client): Promise<string> {
    const questions = Array.from({ length: count }, () => ({
      vip,
      port,
      text: '?',
      timeoutMs: 1500,
      fromPort: this.#nextPort++,
    }));
    const answers = await this.#sockets.askMany(from, questions);
    return [...new Set(answers.map(({ server = 'nobody' }) => server))].toSorted().join('+');
  }

  /** Which host has each address, and which servers respond on each service. */
  async look(): Promise<string> {
    const { vips, services, hasRoutes, isDirect } = this.scenario;
    const { realServers, directors } = this.network;
    const lines = await Promise.all([
      ...vips.map(async (vip) => `${vip} on ${await this.ask({ vip, port: hostPort }, 1)}`),
      ...services.map(async (one) => `${one.vip}:${one.port} by ${await this.ask(one)}`),
      ...realServers
        .slice(0, isDirect ? 0 : 1)
        .map(async (from) => `gateway on ${await this.ask({ vip: pairGateway, port: hostPort }, 1, from)}`),
    ]);
    // Starting a program blocks this process, which is also client and server. Open requests would time out.
    const routes = await Promise.all(
      (hasRoutes === true ? directors : []).flatMap((host) =>
        ['route', 'rule'].map(async (kind) => {
          const listed = await host.check(['ip', kind, 'show', 'to', '203.0.113.0/24']);
          return `${host.name} has ${listed.split('\n').filter(Boolean).length} ${kind}`;
        }),
      ),
    );
    return [...lines, ...routes].join(', ');
  }

  /** Opens a connection to the first server. @returns a function that tells whether it still works */
  async holdConnection({ vip, port }: Service): Promise<() => Promise<string>> {
    for (let attempt = 0; attempt < 6; attempt++) {
      const held = await this.#sockets.hold(this.network.client, vip, port, { text: '?', timeoutMs: 1500 });
      if (held.server !== 'server1') held.socket.destroy();
      else {
        // IPVS synchronizes a connection after its third packet.
        for (let round = 0; round < 3; round++) await isWorking(held);
        return async () => ((await isWorking(held)) ? 'works' : 'is broken');
      }
    }
    return () => Promise.resolve('was never open');
  }

  #serve(host: LabHost, port: number): Promise<void> {
    const onConnection = (socket: Socket): void => {
      socket.on('end', () => socket.end());
      socket.on('data', (bytes) => {
        const [, path] = /^GET (\S+)/.exec(String(bytes)) ?? [];
        const status = path === '/second' && this.#failing.has(host) ? 500 : 200;
        if (path === undefined) socket.write(`${host.name} sees you\n`);
        else socket.end(`HTTP/1.0 ${status} Status\r\nContent-Length: ${page.length}\r\n\r\n${page}`);
      });
    };
    return this.#sockets.serve(host, 'TCP', port, { onConnection });
  }
}

function isWorking({ socket }: HeldConnection): Promise<boolean> {
  if (socket.destroyed) return Promise.resolve(false);
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, 3000, false);
    socket.once('data', () => (clearTimeout(timer), resolve(true)));
    socket.write('?');
  });
}
