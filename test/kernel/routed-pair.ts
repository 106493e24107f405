import assert from 'node:assert/strict';
import { until } from '../support/until.ts';
import { configFlags, Eyes, sleep } from './director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from './director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../lab/network.ts';
import { startServers } from '../lab/traffic.ts';

/** Mark of the director that keeps routed addresses in any case. */
const keeperMark = '169.254.77.78/32 on lo';
const routers = { first: '192.0.2.200', second: '192.0.3.200' };
const replacedIp = '192.0.2.2';
const secondIp = '192.0.3.2';

/**
 * Two directors in networks of their own, with addresses that a router leads to both. The router is the client, and as a BGP speaker
 * does, it follows what is on `lvs0`.
 */
export class RoutedPair {
  readonly network: LabNetwork;
  readonly directors: readonly LabDirector[];
  readonly vips: readonly string[];
  readonly configurationFile: string;
  /** While it is set, the router leads all clients to this director, whatever is on `lvs0`. */
  staticRouteTo: LabDirector | undefined;
  readonly #eyes: ReadonlyMap<LabDirector, Eyes>;
  readonly #unplugged = new Set<LabDirector>();
  readonly #following: Promise<void>;
  #isClosed = false;
  #led: string | undefined;

  private constructor(network: LabNetwork) {
    this.network = network;
    this.vips = [network.routedVip4(0), network.routedVip6(0)];
    const flags = configFlags({ failover: { directors: ['192.0.2.1', secondIp] } });
    this.configurationFile = flags[1] ?? '';
    this.directors = network.directors.map(
      (host) => new LabDirector(host, { 'web.yaml': this.#manifest() }, flags),
    );
    this.#eyes = new Map(this.directors.map((director) => [director, new Eyes(director.host)]));
    this.#following = this.#follow();
  }

  static async start(): Promise<RoutedPair> {
    const network = await layOutNetwork({ realServers: 2, directors: 2 });
    const { client, directors, realServers } = network;
    const [first, second] = directors as [DirectorHost, DirectorHost];
    await client.ip([`addr add ${routers.second}/24 dev eth0`]);
    await client.sysctl({
      'net/ipv4/ip_forward': 1,
      'net/ipv4/conf/all/send_redirects': 0,
      'net/ipv4/conf/eth0/send_redirects': 0,
    });
    await first.ip([`route add default via ${routers.first}`]);
    await second.ip([
      `addr del ${second.uplink.ip4}/24 dev eth0`,
      `addr add ${secondIp}/24 dev eth0`,
      `route add default via ${routers.second}`,
    ]);
    // With these routes, DNS servers do not answer, and nothing says so at once: keepalived must not ask them.
    const pair = new RoutedPair(network);
    for (const server of realServers) await server.prepareForDirectReturn(pair.vips);
    await startServers(realServers, { http: [80], echo: [7] });
    await Promise.all(pair.directors.map((director) => director.start()));
    await pair.untilOn(pair.directors);
    return pair;
  }

  async remove(): Promise<void> {
    this.#isClosed = true;
    await this.#following;
    for (const eyes of this.#eyes.values()) eyes.close();
    await this.network.remove();
  }

  /** `203.0.113.1/32 on lvs0 (76)` */
  addressesOf(director: LabDirector): readonly string[] {
    return this.#eyes.get(director)?.addressLines() ?? [];
  }

  hasAddresses(director: LabDirector): boolean {
    return this.#countOn(director) === this.vips.length;
  }

  /** Both addresses are on these directors, and on no others. */
  untilOn(directors: readonly LabDirector[]): Promise<boolean> {
    return until(`${directors.map(({ host }) => host.name).join(' and ')} have the addresses`, () =>
      this.directors.every((one) => this.#countOn(one) === (directors.includes(one) ? this.vips.length : 0)),
    );
  }

  isRoutedMaster(director: LabDirector): boolean {
    return this.addressesOf(director).some((line) => line.startsWith(keeperMark));
  }

  /** The one that keeps them in any case, and the other. */
  async untilElected(): Promise<readonly [LabDirector, LabDirector]> {
    await until(
      'one director keeps the addresses',
      () => this.directors.filter((one) => this.isRoutedMaster(one)).length === 1,
    );
    return this.directors.toSorted((one) => (this.isRoutedMaster(one) ? -1 : 1)) as [
      LabDirector,
      LabDirector,
    ];
  }

  #countOn(director: LabDirector): number {
    const lines = this.addressesOf(director);
    return this.vips.filter((vip) =>
      lines.some((line) => line.startsWith(`${vip}/`) && line.includes('on lvs0')),
    ).length;
  }

  /** Pulls the cables of a director, which the router notices, as BFD does. */
  async unplug(director: LabDirector): Promise<void> {
    this.#unplugged.add(director);
    await this.network.unplug(this.#hostOf(director));
  }

  async plugIn(director: LabDirector): Promise<void> {
    await this.network.plugIn(this.#hostOf(director));
    this.#unplugged.delete(director);
  }

  #hostOf({ host }: LabDirector): DirectorHost {
    return this.network.directors.find((one) => one === host) ?? assert.fail();
  }

  async #follow(): Promise<void> {
    while (!this.#isClosed) {
      const there =
        this.staticRouteTo !== undefined
          ? [this.staticRouteTo]
          : this.directors.filter((one) => !this.#unplugged.has(one) && this.#countOn(one) > 0);
      const ways = there.map((one) => this.#hostOf(one).uplink);
      const led = there.map(({ host }) => host.name).join();
      if (led !== this.#led) {
        this.#led = led;
        const [vip4, vip6] = this.vips;
        const to = (ips: readonly string[]): string => ips.map((ip) => `nexthop via ${ip}`).join(' ');
        await this.network.client.ip(
          ways.length === 0
            ? [`route replace blackhole ${vip4}/32`, `route flush ${vip6}/128`]
            : [
                `route replace ${vip4}/32 src ${routers.first} ${to(ways.map(({ ip4 }) => (ip4 === replacedIp ? secondIp : ip4)))}`,
                `route replace ${vip6}/128 ${to(ways.map(({ ip6 }) => ip6))}`,
              ],
        );
      }
      await sleep(200);
    }
  }

  #manifest(): string {
    return file(
      objectText('AddressPool', 'lab', { ...clusterPool, announce: { routed: {} } }),
      ...this.vips.flatMap((vip, index) => [
        virtualService(`web${index}`, vip, {
          ports: [
            { name: 'http', port: 80 },
            { name: 'echo', port: 7 },
          ],
          forwarding: { method: 'DR' },
          scheduler: 'mh',
          schedulerFlags: ['mh-port'],
        }),
        ...this.network.realServers.map(({ rip4, rip6 }) =>
          realServer(`web${index}`, index === 0 ? rip4 : rip6),
        ),
      ]),
    );
  }
}
