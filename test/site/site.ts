import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { conditionOf, configFlags, hasStatus, readStatus, sleep } from '../kernel/director-eyes.ts';
import { file } from '../kernel/director-objects.ts';
import { AddressWatch, layOutPair, pairGateway } from '../kernel/director-pair.ts';
import { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { LabSockets, type AskOptions } from '../lab/sockets.ts';
import { toYaml } from '../support/objects.ts';
import { until } from '../support/until.ts';
import { countLost, echoPort, EchoServer, Stream } from './streams.ts';

export const gatewayAddresses = [pairGateway, '2001:db8:5::fe'];

export type SiteDirector = LabDirector & { readonly host: DirectorHost; readonly configurationFile: string };
export type SiteObject = Parameters<typeof toYaml>[0];

interface SiteOptions {
  readonly directors?: number;
  readonly realServers?: number;
  /** Runs on a director's host at each boot. */
  readonly prepare?: (host: DirectorHost) => Promise<unknown>;
}

/** Any number of directors on a lab network, which can be restarted, drained, switched off and booted. */
export class Site {
  readonly network: LabNetwork;
  readonly sockets = new LabSockets();
  readonly echo = new EchoServer();
  directors: readonly SiteDirector[] = [];
  /** Fields of the directors' configuration, besides `failover`. */
  settings: object = {};
  /** Where connections come from. */
  client: LabHost;
  /** A power cut replaces it. */
  watch: AddressWatch;
  readonly #prepare: SiteOptions['prepare'];
  #opened = 0;

  protected constructor(network: LabNetwork, { prepare }: SiteOptions) {
    this.network = network;
    this.client = network.client;
    this.watch = new AddressWatch(network);
    this.#prepare = prepare;
  }

  /** Starts no director yet. The real servers respond through `gatewayAddresses`. */
  static async layOut(options: SiteOptions = {}): Promise<Site> {
    const site = new this(await layOutPair(options.realServers, options.directors), options);
    for (const server of site.network.realServers)
      await server.ip([`route replace default via ${gatewayAddresses[1]}`]);
    for (const host of site.network.directors) {
      await host.ip(
        [host.uplink, host.inside].map((side) => `link set ${side.device} address ${macOf(side)}`),
      );
      await options.prepare?.(host);
      const flags = configFlags({});
      const director = await site.createDirector(host, flags);
      site.directors = [...site.directors, Object.assign(director, { host, configurationFile: flags[1] })];
    }
    return site;
  }

  async remove(): Promise<void> {
    this.watch.close();
    this.sockets.close();
    await this.network.remove();
  }

  protected createDirector(host: DirectorHost, flags: readonly string[]): Promise<LabDirector> {
    return Promise.resolve(new LabDirector(host, {}, flags));
  }

  /** The part of `failover` that tells directors of each other. */
  listing(directors = this.directors): object {
    return { directors: directors.map(({ host }) => host.uplink.ip4) };
  }

  /** Replaces a named group of objects for all directors. */
  apply(name: string, objects: readonly SiteObject[]): Promise<void> {
    for (const director of this.directors) {
      if (objects.length === 0) director.remove(`${name}.yaml`);
      else director.write(`${name}.yaml`, file(...objects.map(toYaml)));
    }
    return Promise.resolve();
  }

  /** Starts all directors. @param failover more fields of it */
  async start(manifest?: string, failover: object = {}): Promise<void> {
    if (manifest !== undefined) for (const director of this.directors) director.write('all.yaml', manifest);
    await Promise.all(this.directors.map((director) => this.startOne(director, failover)));
  }

  /** Starts or restarts a director with these further fields of `failover`. */
  async startOne(director: SiteDirector, more: object = {}): Promise<void> {
    const failover = { ...this.listing(), gatewayAddresses, ...more };
    copyFileSync(
      configFlags({ ...this.settings, ...(this.directors.length > 1 && { failover }) })[1],
      director.configurationFile,
    );
    await this.restart(director);
  }

  async restart(director: SiteDirector): Promise<void> {
    await director.stop();
    await director.start();
    await until('it has a status', () => hasStatus(director) && readStatus(director).pid === director.pid);
  }

  async drain(director: SiteDirector, verb: 'drain' | 'undrain' = 'drain'): Promise<void> {
    const { code, stderr } = await director.command([
      verb,
      'director',
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.equal(code, 0, stderr);
  }

  /** Leaves a host with a fresh kernel state and no cables. Its state directory stays. */
  async cutPower(director: Pick<SiteDirector, 'host' | 'kill'>): Promise<void> {
    const { host } = director;
    await this.network.unplug(host);
    host.killAll();
    await director.kill();
    for (const state of ['master', 'backup']) await host.run(['ipvsadm', '--stop-daemon', state]);
    await host.ip(['link del eth0', 'link del eth1']);
    await this.network.wires.ip([`netns del ${host.namespace}`, `netns add ${host.namespace}`]);
    this.watch.close();
    this.watch = new AddressWatch(this.network);
  }

  async boot(director: Pick<SiteDirector, 'host' | 'start'>): Promise<void> {
    const { host } = director;
    await this.connect(host, host.uplink, 'clients');
    await this.connect(host, host.inside, 'servers');
    await this.#prepare?.(host);
    await director.start();
  }

  /** Creates an interface, with a cable to one of the switches. */
  async connect(host: LabHost, side: DirectorHost['uplink'], bridge: string): Promise<void> {
    const { device, ip4, ip6 } = side;
    const port = `${host.name}-${device}`;
    await host.ip([
      'link set lo up',
      `link add ${device} up address ${macOf(side)} type veth peer name ${port} netns ${this.network.wires.namespace}`,
      `addr add ${ip4}/24 dev ${device}`,
      `addr add ${ip6}/64 dev ${device} nodad`,
    ]);
    await this.wire(`set ${port} master ${bridge} up`);
  }

  /** Runs `ip link` commands on the switches, whose ports have names such as `director2-eth0`. */
  wire(...commands: readonly string[]): Promise<void> {
    return this.network.wires.ip(commands.map((command) => `link ${command}`));
  }

  directorOn(host: LabHost): SiteDirector {
    return this.directors.find((director) => director.host === host) ?? assert.fail();
  }

  holds({ host }: SiteDirector, ip = this.network.vip4(0)): boolean {
    return this.watch.owners(ip).includes(host);
  }

  /** Waits until one director has the address. @returns that one, then the others */
  async roles(ip = this.network.vip4(0)): Promise<readonly SiteDirector[]> {
    const master = this.directorOn(await this.watch.untilOwned(ip));
    return [master, ...this.directors.filter((director) => director !== master)];
  }

  /** @param state such as `False Standby` */
  async untilSays(director: SiteDirector, type: string, state: string): Promise<void> {
    await director.waitUntil(`${type} is ${state}`, () => conditionOf(director, type) === state);
  }

  /** Starts the servers for `open`. */
  async serveEcho(hosts: readonly LabHost[] = this.network.realServers): Promise<void> {
    for (const host of hosts)
      await this.sockets.serve(host, 'TCP', echoPort, { onConnection: (socket) => this.echo.accept(socket) });
  }

  async open(vip: string, count: number, optionsOf?: (index: number) => AskOptions): Promise<Stream[]> {
    const streams = Array.from({ length: count }, (_, index) => {
      // The kernel may choose one port for two VIPs, and IPVS confuses such connections to one server (`ServerShared`).
      const options = optionsOf?.(index) ?? { fromPort: 10_000 + this.#opened };
      const socket = this.sockets.connect(this.client, vip, echoPort, options);
      return new Stream(`client${this.#opened++}`, socket);
    });
    assert.equal(await countLost(streams), 0, `the connections to ${vip} open`);
    return streams;
  }

  /** The connections that IPVS on this director does not know. */
  async listUnknown({ host }: SiteDirector, streams: readonly Stream[]): Promise<Stream[]> {
    const table = await host.check(['cat', '/proc/net/ip_vs_conn']);
    const ports = new Set(table.split('\n').map((line) => Number.parseInt(line.split(' ')[2] ?? '', 16)));
    return streams.filter(({ socket }) => !ports.has(socket.localPort ?? 0));
  }

  /** Waits until IPVS on this director knows every one of these connections. */
  async untilKnown(director: SiteDirector, streams: readonly Stream[]): Promise<void> {
    await until('the director knows the connections', async () => {
      await sleep(2000);
      return (await this.listUnknown(director, streams)).length === 0;
    });
  }
}

/** A host keeps its MAC addresses through a reboot. */
function macOf({ ip4 }: DirectorHost['uplink']): string {
  return `02:00:${ip4
    .split('.')
    .map((byte) => Number(byte).toString(16))
    .join(':')}`;
}
