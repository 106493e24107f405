import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { clusterPool, file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { until } from '../support/until.ts';
import type { LabNetwork } from './network.ts';
import { LabSockets, type AskOptions } from './sockets.ts';

const methods = {
  nat: { method: 'NAT', sourceNAT: false },
  snat: { method: 'NAT', sourceNAT: true },
  dr: { method: 'DR' },
  tun: { method: 'TUN' },
};
export type Method = keyof typeof methods;
const allMethods = Object.keys(methods) as Method[];
const gatewayAddresses = ['198.51.100.254', '2001:db8:5::fe'];

export interface HeldConnections {
  /** Uses each, and returns the VIPs from which no echo comes. */
  listBroken(): Promise<string[]>;
  /** @param table the text of /proc/net/ip_vs_conn */
  areIn(table: string): boolean;
  close(): void;
  /** Whether the server has responded to `close`. */
  haveEnded(): boolean;
}

/** NAT, SNAT, DR and TUN side by side on port 80, in both families, with their real server and their clients. */
export class EveryMethod {
  readonly #network: LabNetwork;
  readonly #sockets = new LabSockets();

  constructor(network: LabNetwork) {
    this.#network = network;
  }

  /** The setting of that name for all directors of the network. */
  get failover(): object {
    return { directors: this.#network.directors.map(({ uplink }) => uplink.ip4), gatewayAddresses };
  }

  vipsOf(some: readonly Method[] = allMethods): string[] {
    const { vip4, vip6 } = this.#network;
    return some.flatMap((method) => [vip4, vip6].map((vip) => vip(allMethods.indexOf(method))));
  }

  formatManifests(some: readonly Method[] = allMethods): string {
    const rips = this.#network.realServers.flatMap(({ rip4, rip6 }) => [rip4, rip6]);
    const ports = ['TCP', 'UDP'].map((protocol) => ({ name: protocol.toLowerCase(), port: 80, protocol }));
    return file(
      objectText('AddressPool', 'lab', { ...clusterPool, announce: { l2: {} } }),
      ...some.flatMap((name) => [
        virtualService(name, '', {
          addresses: this.vipsOf([name]).map((ip) => ({ ip })),
          ports,
          forwarding: methods[name],
          healthCheck: { tcp: {}, intervalSeconds: 5 },
        }),
        realServer(name, rips),
      ]),
    );
  }

  async startServers(): Promise<void> {
    // Room for the tunnel's header.
    for (const director of this.#network.directors) await director.ip(['link set eth1 mtu 1540']);
    const direct = this.vipsOf(['dr', 'tun']);
    for (const server of this.#network.realServers) {
      await server.prepareForTunnel(direct);
      await server.ip(gatewayAddresses.map((ip) => `route replace default via ${ip}`));
      const onConnection = (socket: Socket): void => {
        socket.write(`${server.name} sees ${socket.remoteAddress}\n`);
        socket.pipe(socket);
      };
      await this.#sockets.serve(server, 'TCP', 80, { onConnection });
      for (const address of [server.rip4, server.rip6, ...direct])
        await this.#sockets.serve(server, 'UDP', 80, { address });
    }
  }

  /** Asks each VIP once by TCP and by UDP. @param from an IPv4 and an IPv6 address of the client */
  async ask(
    some?: readonly Method[],
    from = [this.#network.client.ip4, this.#network.client.ip6],
  ): Promise<Record<'served' | 'failed', string[]>> {
    const questions = this.vipsOf(some).flatMap((vip, index) =>
      (['TCP', 'UDP'] as const).map((protocol) => ({
        vip,
        port: 80,
        protocol,
        from: from[index % 2] ?? '',
        timeoutMs: 2000,
      })),
    );
    const answers = await this.#sockets.askMany(this.#network.client, questions);
    const list = (isServed: boolean) =>
      questions
        .filter((_, index) => (answers[index]?.outcome === 'answered') === isServed)
        .map(({ vip, protocol }) => `${protocol} ${vip}`);
    return { served: list(true), failed: list(false) };
  }

  async untilServed(seen: () => unknown, some?: readonly Method[]): Promise<void> {
    let failed: string[] = [];
    await until('all VIPs are served', async () => ({ failed } = await this.ask(some)).failed.length === 0, {
      timeoutMs: 60_000,
      intervalMs: 500,
      seen: async () => `${failed.join(', ')}\n${String(await seen())}`,
    });
  }

  /** Opens a connection to each VIP. */
  async hold(some?: readonly Method[]): Promise<HeldConnections> {
    const { client } = this.#network;
    const held = await Promise.all(
      this.vipsOf(some).map(async (vip) => {
        const options: AskOptions = { from: vip.includes(':') ? client.ip6 : client.ip4 };
        const { socket, outcome } = await this.#sockets.hold(client, vip, 80, options);
        assert.equal(outcome, 'answered', vip);
        return { vip, socket };
      }),
    );
    return {
      listBroken: async () =>
        (
          await Promise.all(held.map(async ({ vip, socket }) => ((await echoes(socket)) ? [] : [vip])))
        ).flat(),
      areIn: (table) =>
        held.every(({ socket }) =>
          new RegExp(`^TCP \\S+ ${socket.localPort?.toString(16)} .*ESTABLISHED`, 'im').test(table),
        ),
      haveEnded: () => held.every(({ socket }) => socket.readableEnded),
      close: () => {
        for (const { socket } of held) socket.resume().end();
      },
    };
  }

  close(): void {
    this.#sockets.close();
  }
}

function echoes(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (reply?: unknown): void => {
      clearTimeout(timer);
      socket.off('data', settle).off('close', settle);
      resolve(Buffer.isBuffer(reply));
    };
    const timer = setTimeout(settle, socket.destroyed ? 0 : 30_000);
    socket.on('data', settle).on('close', settle).write('?');
  });
}
