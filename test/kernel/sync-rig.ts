import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import type { LabDirector } from '../lab/director-process.ts';
import { LabHost, runInLab } from '../lab/host.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { LabSockets, type AskOptions } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, hasStatus, readStatus, sleep } from './director-eyes.ts';
import { layOutPair, startPair } from './director-pair.ts';

export const echoPort = 7;

/** A client that compares what comes back with what it has sent. */
export class Stream {
  readonly name: string;
  readonly socket: Socket;
  sent = '';
  received = '';
  error: string | undefined;

  constructor(name: string, socket: Socket) {
    this.name = name;
    this.socket = socket;
    socket.setEncoding('utf8').on('data', (text: string) => (this.received += text));
    socket.on('error', (error: NodeJS.ErrnoException) => (this.error ??= error.code));
  }

  get isAnswered(): boolean {
    return this.error === undefined && this.received === this.sent;
  }

  /** The server keeps its response to `wait` until `SyncRig.respond`. */
  send(word = 'now'): void {
    const line = `${this.name} ${word}\n`;
    this.sent += line;
    this.socket.write(line);
  }
}

/** Two directors that can lose power and boot again, and an echo server that knows who wrote to each connection. */
export class SyncRig {
  readonly network: LabNetwork;
  readonly sockets = new LabSockets();
  /** The source addresses that the real servers have seen. */
  readonly sources = new Set<string>();
  /** Lines that arrived on the connection of another client. */
  readonly strays: string[] = [];
  directors: readonly LabDirector[] = [];
  #kept: (() => void)[] = [];
  #opened = 0;
  readonly #prepare: (host: LabHost) => Promise<unknown>;

  private constructor(network: LabNetwork, prepare: (host: LabHost) => Promise<unknown>) {
    this.network = network;
    this.#prepare = prepare;
  }

  /** @param prepare runs on a director's host at each boot */
  static async layOut(prepare: (host: LabHost) => Promise<unknown>): Promise<SyncRig> {
    const rig = new SyncRig(await layOutPair(2), prepare);
    for (const host of rig.network.directors) await prepare(host);
    for (const server of rig.network.realServers) {
      await server.ip(['route replace default via 2001:db8:5::fe']);
      await rig.sockets.serve(server, 'TCP', echoPort, { onConnection: (socket) => rig.#echo(socket) });
    }
    return rig;
  }

  async start(manifest: string, settings: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const gatewayAddresses = ['198.51.100.254', '2001:db8:5::fe'];
    this.directors = await startPair(
      this.network,
      { 'all.yaml': manifest },
      { gatewayAddresses, ...settings },
    );
    await this.roles();
  }

  async remove(): Promise<void> {
    this.sockets.close();
    await this.network.remove();
  }

  /** The master and the backup. */
  async roles(): Promise<readonly [LabDirector, LabDirector]> {
    const owners = () => this.directors.filter((director) => this.holdsVips(director));
    await until('one director has the VIPs', () => owners().length === 1);
    const [first, second] = this.directors;
    return this.holdsVips(first) ? [first, second] : [second, first];
  }

  holdsVips({ host }: LabDirector): boolean {
    const eyes = new Eyes(host);
    const lines = eyes.addressLines();
    eyes.close();
    return lines.some((line) => line.startsWith(`${this.network.vip4(0)}/`) && line.includes(' on eth0'));
  }

  async open(
    vip: string,
    count: number,
    optionsOf: (index: number) => AskOptions = () => ({}),
  ): Promise<Stream[]> {
    const streams = Array.from({ length: count }, (_, index) => {
      const socket = this.sockets.connect(this.network.client, vip, echoPort, optionsOf(index));
      return new Stream(`client${this.#opened++}`, socket);
    });
    assert.equal(await countLost(streams), 0, `the connections to ${vip} open`);
    return streams;
  }

  get waiting(): number {
    return this.#kept.length;
  }

  respond(): void {
    for (const write of this.#kept.splice(0)) write();
  }

  /** Leaves a host with a fresh kernel state and no cables. Its state directory stays. */
  async cutPower(director: Pick<LabDirector, 'host' | 'kill'>): Promise<void> {
    const host = director.host as DirectorHost;
    await this.network.unplug(host);
    host.killAll();
    await director.kill();
    for (const state of ['master', 'backup']) await host.run(['ipvsadm', '--stop-daemon', state]);
    await host.ip(['link del eth0', 'link del eth1']);
    await runInLab(['ip', '-batch', '-'], {
      input: `netns del ${host.namespace}\nnetns add ${host.namespace}\n`,
    });
  }

  async boot(director: Pick<LabDirector, 'host' | 'start'>): Promise<void> {
    const host = director.host as DirectorHost;
    const sides = [host.uplink, host.inside];
    await host.ip([
      'link set lo up',
      ...sides.flatMap(({ device, ip4, ip6 }) => [
        `link add ${device} type veth peer name ${host.name}-${device} netns ${this.wires.namespace}`,
        `link set ${device} up`,
        `addr add ${ip4}/24 dev ${device}`,
        `addr add ${ip6}/64 dev ${device} nodad`,
      ]),
    ]);
    await this.wires.ip([
      `link set ${host.name}-eth0 master clients up`,
      `link set ${host.name}-eth1 master servers up`,
    ]);
    await this.#prepare(host);
    await director.start();
  }

  /** Waits until IPVS on this director knows every one of these connections. */
  async untilKnown({ host }: LabDirector, streams: readonly Stream[]): Promise<void> {
    await until('the director knows the connections', async () => {
      await sleep(2000);
      const table = await host.check(['cat', '/proc/net/ip_vs_conn']);
      const ports = new Set(table.split('\n').map((line) => Number.parseInt(line.split(' ')[2] ?? '', 16)));
      return streams.every(({ socket }) => ports.has(socket.localPort ?? 0));
    });
  }

  get wires(): LabHost {
    return new LabHost('switch', this.network.client.namespace.replace(/client$/, 'switch'));
  }

  #echo(socket: Socket): void {
    this.sources.add((socket.remoteAddress ?? '').replace('::ffff:', ''));
    let owner: string | undefined;
    socket.setEncoding('utf8').on('data', (text: string) => {
      for (const line of text.trimEnd().split('\n')) {
        owner ??= line.split(' ')[0];
        if (!line.startsWith(`${owner} `)) this.strays.push(line);
      }
      if (text.includes('wait')) this.#kept.push(() => socket.write(text));
      else socket.write(text);
    });
  }
}

/** Waits until each stream has its responses or an error. @returns how many have no responses */
export async function countUnanswered(streams: readonly Stream[]): Promise<number> {
  const isSettled = () => streams.every(({ isAnswered, error }) => isAnswered || error !== undefined);
  await until('every client has a response or an error', isSettled, { timeoutMs: 60_000 }).catch(() => {});
  return streams.filter(({ isAnswered }) => !isAnswered).length;
}

/** Sends a line on each stream. @returns how many get no response */
export function countLost(streams: readonly Stream[]): Promise<number> {
  for (const stream of streams) stream.send();
  return countUnanswered(streams);
}

/** The status's warning about connection sync, if any. */
export function syncWarning(director: LabDirector): string | undefined {
  if (!hasStatus(director)) return undefined;
  return readStatus(director).problems.find(({ reason }) => reason === 'ConnectionSync')?.message;
}

/** Gives a host a default-deny firewall without any rule for directors, and a port that it publishes as Docker does. */
export async function addFirewall(host: LabHost): Promise<void> {
  const filter = ':INPUT DROP [0:0]\n:FORWARD DROP [0:0]\n:OUTPUT ACCEPT [0:0]\n-A INPUT -i lo -j ACCEPT';
  const nat =
    '-A PREROUTING -p tcp --dport 30000:40000 -m addrtype --dst-type LOCAL -j DNAT --to-destination 198.51.100.99';
  const input = `*filter\n${filter}\nCOMMIT\n*nat\n${nat}\nCOMMIT\n`;
  await host.check(['iptables-legacy-restore', '--wait'], { input });
}
