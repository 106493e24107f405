import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { holdConnections, startRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { hasStatus, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, objectText, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, pairGateway, startPair } from './director-pair.ts';

const gateway6 = '2001:db8:5::fe';
const perSecond = 10;
const connectionsPerWay = 2;
const everyMs = 500;
/** Connections that open while the addresses move. */
const lostAtChange = 2;

/** Every way to a real server, in both families. */
const ways = (['NAT', 'DR', 'TUN'] as const).flatMap((method) =>
  (['vip4', 'vip6'] as const).map((family) => ({
    name: `${method.toLowerCase()}-${family}`,
    method,
    family,
  })),
);

/** What clients have noticed. */
export interface Harm {
  /** Of new requests. */
  readonly failed: number;
  /** Of connections that were older than 5 seconds. */
  readonly broken: number;
  readonly pauseMs: number;
}

/**
 * The addresses have moved, and only requests of the time between two owners have failed. How long that is depends on the
 * machine: `npm run bench -- failover` measures it.
 */
export function assertMoved({ failed, broken, pauseMs }: Harm): void {
  assert.ok(
    failed <= lostAtChange + (perSecond * pauseMs) / 1000,
    `${failed} requests failed in ${pauseMs} ms`,
  );
  assert.equal(broken, 0);
}

export function assertUnnoticed({ failed, broken }: Harm): void {
  assert.deepEqual([failed, broken], [0, 0]);
}

/** Two directors that share their addresses, two real servers, and a dead one that no request may reach. */
export class FailoverRig {
  readonly network: LabNetwork;
  /** Of the service that gets new requests. */
  readonly vip: string;
  readonly watch: AddressWatch;
  #directors: readonly LabDirector[] = [];

  private constructor(network: LabNetwork) {
    this.network = network;
    this.vip = network.vip4(0);
    this.watch = new AddressWatch(network);
  }

  static async start(): Promise<FailoverRig> {
    const rig = new FailoverRig(await layOutPair(3));
    const { realServers } = rig.network;
    const direct = ways.flatMap(({ method }, index) => (method === 'NAT' ? [] : [rig.vipOf(index)]));
    for (const server of realServers) {
      await server.ip([`route replace default via ${gateway6}`]);
      await server.prepareForTunnel(direct, { type: 'IPIP' });
    }
    await startServers(realServers.slice(0, 2), { http: [80], echo: [7] });
    const settings = { gatewayAddresses: [pairGateway, gateway6] };
    rig.#directors = await startPair(rig.network, { 'all.yaml': rig.#manifest() }, settings);
    await until('the dead real server has no clients', () =>
      rig.#directors.every((one) => hasStatus(one) && readStatus(one).failing.length > ways.length),
    );
    return rig;
  }

  async remove(): Promise<void> {
    this.watch.close();
    await this.network.remove();
  }

  /** The host that has the addresses, once it is the only one. */
  untilOwned(): Promise<DirectorHost> {
    return this.watch.untilOwned(this.vip);
  }

  get owners(): readonly DirectorHost[] {
    return this.watch.owners(this.vip);
  }

  directorOn(host: DirectorHost): LabDirector {
    return this.#directors.find((director) => director.host === host) ?? assert.fail();
  }

  /** Of the condition `Owner`. */
  reasonOf(host: DirectorHost): string | undefined {
    const { conditions } = readStatus(this.directorOn(host));
    return conditions.find(({ type }) => type === 'Owner')?.reason;
  }

  /** What clients notice while this happens and for 5 seconds after it. */
  async harmOf(t: TestContext, happening: () => Promise<void>): Promise<Harm> {
    const { client } = this.network;
    const held = await Promise.all(
      ways.map((_, index) =>
        holdConnections(client, {
          host: this.vipOf(index),
          port: 7,
          connections: connectionsPerWay,
          everyMs,
        }),
      ),
    );
    await sleep(6000);
    const requests = await startRequests(client, { host: this.vip, port: 80, perSecond });
    await happening();
    await sleep(5000);
    const { failed, failures } = await requests.stop();
    const counts = await Promise.all(held.map((one) => one.stop()));
    for (const { opened } of counts) assert.equal(opened, connectionsPerWay);
    const harm = {
      failed,
      broken: counts.reduce((sum, { broken }) => sum + broken, 0),
      pauseMs: Math.max(...counts.map(({ longestGapMs }) => longestGapMs)) - everyMs,
    };
    const byWay = ways.map(({ name }, index) => `${name} ${counts[index]?.longestGapMs}`).join(', ');
    console.log(
      `measured: ${t.name}: ${JSON.stringify({ ...harm, failures })}; longest gaps in ms: ${byWay}`,
    );
    return harm;
  }

  /** Of the nth way to a real server. */
  vipOf(index: number): string {
    const { family } = ways[index] ?? assert.fail();
    return this.network[family](index + 1);
  }

  #manifest(): string {
    const { realServers } = this.network;
    return file(
      labPool,
      virtualService('web', this.vip, { healthCheck: { tcp: {}, intervalSeconds: 1 } }),
      ...realServers.map(({ rip4 }) => realServer('web', rip4)),
      ...ways.flatMap(({ name, method, family }, index) => [
        virtualService(name, this.vipOf(index), {
          ports: [{ name: 'echo', port: 7 }],
          forwarding: { method },
          healthCheck: { tcp: {}, intervalSeconds: 5 },
        }),
        objectText('RealServer', name, {
          virtualServiceRef: { name },
          addresses: realServers.map(({ rip4, rip6 }) => (family === 'vip4' ? rip4 : rip6)),
        }),
      ]),
    );
  }
}
