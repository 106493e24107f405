/** Connections of every age, while routers or VRRP move them between directors and the weights of `wlc` change. */
import { sleep } from '../kernel/director-eyes.ts';
import { clusterPool } from '../kernel/director-objects.ts';
import type { LabHost } from '../lab/host.ts';
import { addressPoolObject, realServerObject, virtualServiceObject } from '../support/objects.ts';
import { until } from '../support/until.ts';
import { addRouter, clients, sourceRanges } from './router.ts';
import { Scenario } from './scenario.ts';
import { forwardings, servicesOf, startServers, type Service } from './services.ts';
import type { Site, SiteDirector } from './site.ts';
import { countLost, echoPort, Stream } from './streams.ts';
import { parseRow } from './table.ts';

const rarely = { intervalMs: 2000, timeoutMs: 60_000 };
const familyOf = (ip: string): number => Number(ip.includes(':'));
/** The router can keep the connections of these addresses in their handshake. */
const slowClients = ['198.18.0.12', '2001:db8:a::12'];

export class Moves {
  readonly site: Site;
  readonly services: readonly Service[];
  #weighings = 0;

  private constructor(site: Site, services: readonly Service[]) {
    this.site = site;
    this.services = services;
  }

  /** Starts neither a director nor BGP. @param rowText see `parseRow` */
  static async layOut(rowText: string, directors: number, l2: object = {}): Promise<Moves> {
    const row = parseRow(rowText);
    const { site } = await Scenario.layOut(row, directors);
    await addRouter(site);
    await site.client.ip(slowClients.map((ip) => `addr add ${ip} dev eth0`));
    await startServers(site, row, []);
    const announce = row.announcement === 'BGP' ? { routed: {} } : { l2 };
    await site.apply('pool', [addressPoolObject('lab', { ...clusterPool, announce })]);
    const moves = new Moves(site, servicesOf(row));
    await moves.reweigh();
    return moves;
  }

  get vips(): readonly string[] {
    return this.services.flatMap(({ vips }) => vips);
  }

  async reweigh(): Promise<void> {
    this.#weighings++;
    for (const service of this.services) await this.#apply(service, { scheduler: 'wlc' });
  }

  /** Adds a routed service with DR and `mh`, which makes IPVS take any packet for a new connection. @returns its VIP */
  async addHashed(more: object = {}): Promise<string> {
    const vips = ['203.0.113.99'];
    for (const server of this.site.network.realServers) await server.prepareForDirectReturn(vips);
    await this.#apply(
      { name: 'hashed', method: 'DR', vips },
      { scheduler: 'mh', schedulerFlags: ['mh-port'], ...more },
    );
    return vips[0];
  }

  /** Opens so many connections to each VIP. */
  async open(count: number, vips = this.vips): Promise<Stream[]> {
    const open = (vip: string) =>
      this.site.open(vip, count, () => ({ from: clients.admitted[familyOf(vip)] }));
    return (await Promise.all(vips.map(open))).flat();
  }

  /** Runs an event beside old connections, young ones and handshakes. @returns those that it breaks */
  async listBroken(event: () => Promise<unknown>, count = 6, vips = this.vips): Promise<string[]> {
    const old = await this.open(count, vips);
    await this.reweigh();
    await sleep(4000);
    await this.#holdHandshakes('-A');
    const opening = vips.flatMap((vip) =>
      Array.from({ length: count }, () => {
        const from = slowClients[familyOf(vip)];
        return new Stream('slow', this.site.sockets.connect(this.site.client, vip, echoPort, { from }));
      }),
    );
    await until('the servers have replied', () => opening.every(({ socket }) => !socket.connecting));
    const young = await this.open(count, vips);
    const talking = setInterval(() => {
      for (const stream of young) if (stream.isAnswered) stream.send();
    }, 500);
    await event().finally(() => clearInterval(talking));
    await this.#holdHandshakes('-D');
    const all = [...old, ...opening, ...young];
    await countLost(all);
    const broken = Object.entries({ old, opening, young }).flatMap(([age, streams]) =>
      streams.flatMap(({ isAnswered, error = 'silence' }, index) =>
        isAnswered ? [] : `${age} ${vips[Math.floor(index / count)]}: ${error}`,
      ),
    );
    for (const { socket } of all) socket.destroy();
    return broken;
  }

  /** Sets static routes, which win over those of BGP. */
  leadTo({ host: { uplink } }: SiteDirector, nextHops = [uplink.ip4, uplink.ip6]): Promise<void> {
    return this.site.network.client.ip(
      this.vips.map((vip) => `route replace ${vip} via ${nextHops[familyOf(vip)]} metric 1`),
    );
  }

  /** Waits until the router has so many next hops for every VIP. */
  async untilRouted(count: number, vips = this.vips): Promise<void> {
    const isRouted = async (): Promise<boolean> => {
      const routes = (
        await this.site.network.client.check(['ip', '-o', 'route', 'show', 'table', 'all'])
      ).split('\n');
      return vips.every(
        (vip) => routes.find((line) => line.startsWith(`${vip} `))?.match(/ via /g)?.length === count,
      );
    };
    await until(`the router has ${count} next hops`, isRouted, rarely);
  }

  /** Waits until these directors relay to each other, and to no other. */
  async untilRing(directors = this.site.directors): Promise<void> {
    for (const director of directors) {
      const isComplete = async (): Promise<boolean> => {
        const rules = await director.host.check(['iptables-save']);
        return (
          rules.includes(`--ttl-set ${16 + 2 * directors.length}\n`) &&
          !/LVS-ENTER-1 -j DROP| joining"/.test(rules)
        );
      };
      await until('the ring is complete', isComplete, rarely).catch((cause: unknown) => {
        throw new Error(director.log, { cause });
      });
    }
  }

  /** Ends the director with its keepalived and BIRD, as when its pod is replaced. */
  async endPod(director: SiteDirector): Promise<void> {
    await director.stop();
    director.host.killAll('SIGTERM');
  }

  #apply({ name, method, vips }: Service, scheduling: object): Promise<void> {
    const inFamilies = (ips: readonly string[]) => vips.map((vip) => ips[familyOf(vip)]);
    return this.site.apply(name, [
      virtualServiceObject(name, {
        addresses: vips.map((ip) => ({ ip })),
        ports: [{ port: echoPort }],
        forwarding: forwardings[method],
        sourceRanges: inFamilies(sourceRanges),
        ...scheduling,
      }),
      ...this.site.network.realServers.map(({ rip4, rip6, number }) =>
        realServerObject(`${name}${number}`, {
          virtualServiceRef: { name },
          addresses: inFamilies([rip4, rip6]),
          weight: (number + this.#weighings) % 2 === 0 ? 100 : 40,
        }),
      ),
    ]);
  }

  async #holdHandshakes(verb: '-A' | '-D'): Promise<void> {
    for (const [family, program] of ['iptables', 'ip6tables'].entries())
      await this.site.network.client.check(
        `${program} -w ${verb} FORWARD -s ${slowClients[family]} -p tcp ! --syn -j DROP`.split(' '),
      );
  }
}

/**
 * Counts the IPv4 packets that have reached a host for routed VIPs, those that it has relayed, and those of them that
 * came from a router.
 */
export async function countPackets(
  host: LabHost,
): Promise<Record<'arrived' | 'relayed' | 'entered', number>> {
  const rules = await host.check(['iptables-save', '-c']);
  const sum = (rule: string): number =>
    [...rules.matchAll(new RegExp(`^\\[(\\d+):.*${rule}$`, 'gm'))].reduce(
      (all, [, count]) => all + Number(count),
      0,
    );
  return {
    arrived: sum('-g LVS-ENTER-1'),
    relayed: sum(String.raw`LVS-JUDGE-\d+ -j LVS-AWAY`),
    entered: sum(String.raw`--ttl-set \d+`),
  };
}
