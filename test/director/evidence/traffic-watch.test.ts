import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ipToBytes, parseIpAddress } from '../../../src/base/index.ts';
import { ServiceIndex } from '../../../src/director/evidence/service-index.ts';
import { TrafficWatch, type KernelTraffic } from '../../../src/director/evidence/traffic-watch.ts';
import {
  formatVirtualServiceKey,
  type ConnectionPhase,
  type VirtualServiceKey,
} from '../../../src/ipvs/index.ts';
import type { DesiredState } from '../../../src/plan/index.ts';
import { desire, realServer, virtualService, webKey } from '../../plan/world.ts';

const [vip, director, rip] = ['192.0.2.10', '10.0.0.1', '10.0.0.5'];
const zero = { connections: 0n, packetsIn: 0n, packetsOut: 0n, bytesIn: 0n, bytesOut: 0n };
const exchange = { connections: 1n, packetsIn: 5n, packetsOut: 5n, bytesIn: 401n, bytesOut: 2001n };
const syn = { ...zero, connections: 1n, packetsIn: 2n, bytesIn: 120n };
const unanswered = { phase: 'halfOpen', growth: syn } as const;
const hex = (ip: string) => Buffer.from(ipToBytes(parseIpAddress(ip))).toString('hex');
const serve = (spec = {}, server = {}) =>
  desire({
    virtualServices: [virtualService('web', spec)],
    realServers: [realServer('a', 'web', [rip], server)],
  });

/** The counters and connections of IPVS. All traffic of a service goes to the real server `rip`. */
class Traffic implements KernelTraffic {
  readonly watch = new TrafficWatch(this);
  readonly #entries = new Map<string, ConnectionPhase>();
  readonly #stats: Map<string, typeof zero>;
  readonly #first: string;
  #nowMs = 0;
  desired: DesiredState;
  table: 'whole' | 'partial' | 'unreadable' = 'whole';
  probedAgoMs = Infinity;
  /** What the last reading has asked for. */
  asked: string[] = [];

  constructor(desired = serve()) {
    this.desired = desired;
    this.#stats = new Map([...desired.services.keys()].map((key) => [key, zero]));
    [this.#first = ''] = desired.services.keys();
  }

  connect({
    client = '203.0.113.7',
    phase = 'closed',
    growth = exchange,
    port = 80,
    service = this.#first,
  } = {}): this {
    const hexPort = port.toString(16);
    this.#entries.set(
      `TCP ${hex(client)} ${this.#entries.size} ${hex(vip)} ${hexPort} ${hex(rip)} ${hexPort}`,
      phase,
    );
    const sums = Object.entries(this.#stats.get(service)).map(([name, count]) => [
      name,
      count + growth[name],
    ]);
    this.#stats.set(service, Object.fromEntries(sums));
    return this;
  }

  /** @returns what is known about the first service: `served` in this reading, a fault, or `nothing` */
  async read(afterMs = 5000): Promise<string> {
    this.asked = [];
    this.#nowMs += afterMs;
    await this.watch.read(new ServiceIndex(this.desired), this.#nowMs);
    const { doubts, servedAtMs } = this.watch.recordOf(this.#first);
    return [...doubts.values()][0]?.fault ?? (servedAtMs === this.#nowMs ? 'served' : 'nothing');
  }

  observeServiceStats() {
    this.asked.push('services');
    return new Map(this.#stats);
  }

  observeRealServerStats(service: VirtualServiceKey) {
    const key = formatVirtualServiceKey(service);
    this.asked.push(key);
    const servers = [...(this.desired.services.get(key)?.realServers ?? [])].filter(([name]) =>
      name.startsWith(`${rip}:`),
    );
    return new Map(servers.map(([name, server]) => [name, { ...server, stats: this.#stats.get(key) }]));
  }

  sampleConnections() {
    this.asked.push('connections');
    const sample = { entries: new Map(this.#entries), isWholeTable: this.table === 'whole' };
    return Promise.resolve(this.table === 'unreadable' ? undefined : sample);
  }

  listOwnAddresses = () => [director, vip].map(parseIpAddress);
  readTotals = (): string | undefined => [...this.#stats.values()].map(({ packetsIn }) => packetsIn).join();
  wasProbed = (service: string, server: string, withinMs: number) =>
    service === webKey && server === `${rip}:80` && this.probedAgoMs <= withinMs;
}

async function start(desired?: DesiredState, more: Partial<Traffic> = {}): Promise<Traffic> {
  const traffic = Object.assign(new Traffic(desired), more);
  await traffic.read();
  return traffic;
}

describe('a real server that has failed a client', () => {
  for (const [what, client, expected] of [
    ['is cleared by another client', '203.0.113.8', 'served'],
    ['is cleared by a client on this host', vip, 'served'],
    ['is not cleared by our own probe', director, 'NoResponse'],
  ])
    it(what, async () => {
      const traffic = await start();
      assert.equal(await traffic.connect(unanswered).read(), 'NoResponse');
      assert.equal(await traffic.connect({ client }).read(), expected);
    });

  it('is cleared by counters alone only if they cannot include a probe', async () => {
    const traffic = await start(serve(), { table: 'unreadable', probedAgoMs: 6500 });
    await traffic.connect(unanswered).read();
    assert.equal(await traffic.connect().read(), 'NoResponse');
    traffic.probedAgoMs = 10_000;
    assert.equal(await traffic.connect().read(), 'served');
  });

  it('is forgotten after a time without clients', async () => {
    const traffic = await start();
    await traffic.connect(unanswered).read();
    assert.deepEqual([await traffic.read(), await traffic.read(60_000)], ['NoResponse', 'nothing']);
  });

  it('is forgotten at weight 0, and is no longer judged', async () => {
    const traffic = await start();
    await traffic.connect(unanswered).read();
    traffic.desired = serve({}, { weight: 0 });
    assert.deepEqual([await traffic.read(), await traffic.connect().read()], ['nothing', 'nothing']);
  });
});

describe('the watch on traffic', () => {
  it('ignores what happened before its start', async () => {
    const traffic = new Traffic();
    assert.equal(await traffic.connect(unanswered).read(), 'nothing');
    assert.equal(await traffic.connect(unanswered).read(), 'NoResponse');
  });

  it('counts a connection only once', async () => {
    const traffic = await start();
    assert.equal(await traffic.connect().read(), 'served');
    assert.equal(await traffic.connect({ client: director }).read(), 'nothing');
  });

  it('ignores a service that exists for probes', async () => {
    const desired = serve();
    const services = new Map([[webKey, { ...desired.services.get(webKey), isForProbes: true }]]);
    const traffic = await start({ ...desired, services });
    assert.equal(await traffic.connect(unanswered).read(), 'nothing');
  });

  it('ignores a scan of a port range, but not a client that returns', async () => {
    const traffic = await start(serve({ ports: [{ port: 1000, endPort: 2000 }], portGrouping: 'Together' }));
    for (const port of [1001, 1002, 1003]) traffic.connect({ ...unanswered, port });
    assert.equal(await traffic.read(), 'nothing');
    for (const port of [1004, 1004, 1004]) traffic.connect({ ...unanswered, port });
    assert.equal(await traffic.read(), 'NoResponse');
  });

  it('expects no responses with DR', async () => {
    const traffic = await start(serve({ forwarding: { method: 'DR' } }));
    assert.equal(
      await traffic.connect({ growth: { ...exchange, packetsOut: 0n, bytesOut: 0n } }).read(),
      'served',
    );
  });

  it('expects responses in a UDP flow of DNS, or of a service that has responded', async () => {
    const datagram = { growth: { ...syn, connections: 0n } };
    const dns = await start(serve({ ports: [{ port: 53, protocol: 'UDP' }] }));
    assert.equal(await dns.connect(datagram).read(), 'NoResponse');
    const other = await start(serve({ ports: [{ port: 514, protocol: 'UDP' }] }));
    assert.equal(await other.connect(datagram).read(), 'nothing');
    await other.connect().read();
    assert.equal(await other.connect(datagram).read(), 'NoResponse');
  });

  it('expects a server to close connections only if it has done so', async () => {
    const traffic = await start();
    assert.equal(await traffic.connect({ phase: 'abandoned' }).read(), 'served');
    await traffic.connect().read();
    assert.equal(await traffic.connect({ phase: 'abandoned' }).read(), 'ResponsesStalled');
  });

  it('relies on the counters if either sample lacks a part of the table', async () => {
    for (const [before, after] of [
      ['partial', 'whole'],
      ['whole', 'partial'],
    ] as const) {
      const traffic = await start(serve(), { table: before });
      traffic.table = after;
      // The sample shows no connection of this service.
      assert.equal(await traffic.connect({ port: 81 }).read(), 'served');
    }
  });

  it('reads only the totals of an idle director, if it can', async () => {
    const traffic = await start();
    traffic.connect();
    for (const asked of [['services', 'connections', webKey], ['services'], []]) {
      await traffic.read();
      assert.deepEqual(traffic.asked, asked);
    }
    const blind = await start(serve(), { readTotals: () => undefined });
    assert.equal(await blind.connect().read(), 'served');
  });
});

describe('of services that are too large for one reading', () => {
  const small = serve({ ports: [80, 81].map((port) => ({ name: `p${port}`, port })) });
  const services = new Map(
    [...small.services].map(([key, service]) => {
      const idle = Array.from({ length: 1996 }, (_, index) => [`idle ${index}`, undefined]);
      return [key, { ...service, realServers: new Map([...service.realServers, ...idle]) }];
    }),
  );
  const [first, second] = services.keys();

  /** Gives both services clients, the second these. @returns the services that were read */
  async function readWith(traffic: Traffic, ...connections: readonly object[]) {
    for (const one of connections) traffic.connect({ service: second, port: 81, ...one });
    await traffic.connect().read();
    return traffic.asked.filter((key) => services.has(key)).join();
  }

  const headers = { ...exchange, bytesOut: 400n };
  const direct = { growth: { ...exchange, packetsOut: 0n, bytesOut: 0n } };
  for (const [what, usual, connections, next] of [
    ['each gets its turn', {}, [{}], first],
    ['one with only half-open connections goes first', {}, [{ phase: 'halfOpen' }], second],
    ['one that also completes connections waits', {}, [{ phase: 'halfOpen' }, {}], first],
    ['one with an abandoned connection goes first', {}, [{ phase: 'abandoned' }], second],
    ['one that returns only headers goes first', {}, [{ growth: headers }], second],
    ['one that is in doubt goes first', unanswered, [{}], second],
  ] as const)
    it(what, async () => {
      const traffic = await start({ ...small, services });
      assert.deepEqual([await readWith(traffic, usual), await readWith(traffic, usual)], [first, second]);
      assert.equal(await readWith(traffic, ...connections), next);
    });

  it('one with DR is no suspect for its lack of responses', async () => {
    const { realServers } = serve({ ports: [{ port: 81 }], forwarding: { method: 'DR' } }).services.get(
      second,
    );
    const large = services.get(second);
    const routed = { ...large, realServers: new Map([...large.realServers, ...realServers]) };
    const traffic = await start({ ...small, services: new Map([...services, [second, routed]]) });
    for (const next of [first, second, first]) assert.equal(await readWith(traffic, direct), next);
  });

  it('a lasting fault does not hide the others', async () => {
    const traffic = await start({ ...small, services });
    const turns = [];
    for (let reading = 0; reading < 20; reading++) turns.push(await readWith(traffic, unanswered));
    assert.equal(turns.filter((key) => key === first).length, 2);
  });
});
