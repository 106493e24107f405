import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import { describeServers } from '../../../../src/director/stats/describe-servers.ts';
import { streamStats } from '../../../../src/director/stats/start-stats.ts';
import { emptyUplinkHistory } from '../../../../src/director/host/uplink-history.ts';
import { findEmptyServices } from '../../../../src/director/status/empty-services.ts';
import { StatusReporter } from '../../../../src/director/status/status-reporter.ts';
import { groupProblems, parseDirectorStats, type DirectorStats, type StatsQuery } from '#overview';
import { quiesceDirector, type DesiredStateInput } from '#plan';
import { HealthWorld } from '../../balancing/plan/health/health-world.ts';
import {
  addressPool,
  ModelDirector,
  realServer,
  virtualService,
  webKey,
} from '../../balancing/plan/world.ts';

const links = [{ name: 'eth0', isUp: true, hasCarrier: true }];

/** The real `plan` and status of a director, on a kernel that is plain data. */
class World {
  readonly health: HealthWorld;
  readonly director = new ModelDirector();
  readonly #clock = { wallMs: () => this.health.nowMs, monotonicMs: () => 0 };
  readonly #reporter: StatusReporter;
  #input: Partial<DesiredStateInput>;
  isInMaintenance = false;
  dumps = 0;

  constructor(input: Partial<DesiredStateInput>) {
    this.#input = input;
    this.health = new HealthWorld(input).up();
    const kernel = { release: '6.1.0', ipvsVersion: '1.2.1', connectionTableSize: 4096 };
    this.#reporter = new StatusReporter({
      version: '1',
      pid: 1,
      kernel,
      clock: this.#clock,
      write: () => true,
    });
    this.director.evaluate = () =>
      this.isInMaintenance ? quiesceDirector(this.health.effective) : this.health.effective;
    this.pass();
  }

  want(input: Partial<DesiredStateInput>): this {
    this.health.want((this.#input = input), this.director.host.table);
    return this.pass();
  }

  pass(): this {
    const { director, health } = this;
    director.nowMs = health.nowMs;
    director.read(this.#input).pass();
    const condition = { type: 'ManifestsRead', status: 'True', reason: 'Read', message: '' };
    this.#reporter.update({
      sourceSnapshot: {
        resources: this.#input,
        problems: [],
        status: {},
        condition,
        isComplete: true,
        heldRemovals: 0,
      },
      desired: director.previous,
      health: { memory: health.memory, problems: [], clockOffsetMs: 0 },
      host: {
        ...director.host.observe(),
        table: new Map(director.host.table),
        links,
        firewalls: [],
        uplinkHistory: emptyUplinkHistory,
      },
      emptyServices: findEmptyServices(director.previous, new Map(director.host.table), new Caches()),
      ledger: { drains: director.drains },
      applyResult: { applied: [], failures: [] },
      failures: new Map(),
      contestedVips: [],
      locate: ({ name }) => `${name}.yaml:1:1`,
    });
    return this;
  }

  /** Gives every real server an open connection, so that it drains slowly. */
  connect(): this {
    const { table } = this.director.host;
    for (const [key, service] of table) {
      const connections = { active: 1, inactive: 0, persistent: 0 };
      const realServers = new Map(
        [...service.realServers].map(([name, one]) => [name, { ...one, connections }]),
      );
      table.set(key, { ...service, realServers });
    }
    return this;
  }

  async stats(query: StatsQuery = { detail: 'RealServers', focus: [] }): Promise<DirectorStats> {
    const traffic = {
      observeServiceStats: () => new Map(),
      readConnections: () => undefined,
      observeRealServerStats: ({ vip, port }) => {
        this.dumps++;
        return this.director.host.table.get(`TCP ${vip}:${port}`)?.realServers ?? new Map();
      },
    };
    const health = { readStats: () => ({ recordOf: () => undefined }) };
    const sources = {
      name: 'a',
      clock: this.#clock,
      statusReporter: this.#reporter,
      host: { traffic },
      health,
    };
    const stats = parseDirectorStats((await Array.fromAsync(streamStats(sources, query))).join(''));
    return stats ?? assert.fail('it is no document');
  }

  async servers(): Promise<string> {
    const { services } = await this.stats();
    const rows = services[0]?.realServers?.toSorted((a, b) => a.address.localeCompare(b.address)) ?? [];
    return rows.map(({ state, reason, weight = '-' }) => `${state} ${reason} ${weight}`).join(', ');
  }
}

const healthCheck = { tcp: {} };
const one = realServer('one', 'web', ['10.0.0.11']);
const two = realServer('two', 'web', ['10.0.0.12']);
const objects = (spec = {}, realServers = [one, two]) => ({
  virtualServices: [virtualService('web', { healthCheck, ...spec })],
  realServers,
  addressPools: [addressPool('public')],
});
const well = 'Serving Configured 100';

describe('the reason for the weight of a real server', () => {
  const sorryServer = { addresses: ['10.0.0.99'] };
  const cases: readonly (readonly [string, Partial<DesiredStateInput>, (world: World) => unknown, string])[] =
    [
      [
        'a failed server that has left the kernel',
        objects(),
        (w) => w.health.down(11) && w.pass().health.after(600_000),
        `Failing ConnectTimeout -, ${well}`,
      ],
      [
        'a failed check with connections',
        objects(),
        (w) => w.connect().health.down(11),
        `Failing ConnectTimeout 0, ${well}`,
      ],
      [
        'a removed object',
        objects(),
        (w) => w.connect().want(objects({}, [two])),
        `Draining Removed 0, ${well}`,
      ],
      [
        'a weight of 0',
        objects({}, [realServer('one', 'web', ['10.0.0.11'], { weight: 0 })]),
        () => {},
        'Idle ConfiguredZero 0',
      ],
      [
        'a finished drain',
        objects({}, [realServer('one', 'web', ['10.0.0.11'], { state: 'Drained' })]),
        () => {},
        'Idle Drained -',
      ],
      ['maintenance', objects({}, [one]), (w) => (w.isInMaintenance = true), 'Idle Maintenance 0'],
      ['a sorry server that waits', objects({ sorryServer }, [one]), () => {}, `${well}, Idle Standby -`],
      [
        'a sorry server in use',
        objects({ sorryServer }, [one]),
        ({ health }) => health.down(11),
        'Failing ConnectTimeout 0, Serving SorryServer 1',
      ],
      [
        'panic',
        objects({ panicThresholdPercent: 60 }),
        ({ health }) => health.down(11),
        `Serving HealthIgnored 100, ${well}`,
      ],
      [
        'slow start',
        objects({ slowStart: { durationSeconds: 100 } }, [one]),
        ({ health }) => health.after(50_000),
        'Serving SlowStart 55',
      ],
      [
        'slow start that is over',
        objects({ slowStart: { durationSeconds: 100 } }, [one]),
        ({ health }) => health.after(100_000),
        well,
      ],
    ];
  for (const [name, input, change, expected] of cases)
    it(`names ${name}`, async () => {
      const world = new World(input);
      change(world);
      assert.equal(await world.pass().servers(), expected);
    });

  it("is the kernel's weight, even if another program has set it", async () => {
    const world = new World(objects({}, [one]));
    const service = world.director.host.table.get(webKey);
    const [[key, server]] = service.realServers;
    const realServers = new Map([[key, { ...server, config: { ...server.config, weight: 3 } }]]);
    world.director.host.table.set(webKey, { ...service, realServers });
    assert.equal(await world.servers(), 'Serving NotProgrammed 3');
  });
});

describe('the figures of a director', () => {
  it('keep the draining servers of a port that was changed with their service', async () => {
    const world = new World(objects({}, [one])).connect().want(objects({ ports: [{ port: 81 }] }, [one]));
    const [service] = (await world.stats()).services;
    const old = service?.realServers?.filter(({ ipvsService }) => ipvsService === webKey);
    assert.deepEqual(
      old?.map(({ reason, traffic }) => [reason, traffic?.activeConnections]),
      [['ServiceRemoved', 1]],
    );
  });

  it('keep a deleted VirtualService while it drains, without a problem', async () => {
    const world = new World(objects({}, [one])).connect().want({ ...objects({}, []), virtualServices: [] });
    const { services, problems } = await world.stats();
    assert.deepEqual(
      services.map(({ object, reason, addresses, ports, realServers }) =>
        [object.name, reason, addresses[0]?.ip, ports[0], realServers?.[0]?.state].join(' '),
      ),
      ['web Deleted 192.0.2.10 80/TCP Draining'],
    );
    assert.deepEqual(problems, []);
  });

  it('name the cause of a drain, during it and after it', async () => {
    const drained = objects({}, [realServer('one', 'web', ['10.0.0.11'], { state: 'Drained' })]);
    for (const world of [new World(objects({}, [one])).connect().want(drained), new World(drained)])
      assert.equal(
        (await world.stats()).services[0]?.realServers?.[0]?.message,
        'its RealServer has "state: Drained"',
      );
  });

  it('tell each transition once, and none at the start', async () => {
    const world = new World(objects()).connect();
    world.health.down(11);
    world
      .pass()
      .pass()
      .want(objects({}, [one]))
      .pass();
    const { events, problems } = await world.stats();
    assert.deepEqual(
      events.map(({ service, message }) => `${service?.name}: ${message}`),
      [
        'web: 10.0.0.11:80 is down: TCP connect: no connection in time.',
        'web: TCP 192.0.2.10:80: quorum is lost: 0 of 1 real servers are up.',
        'web: 10.0.0.12:80 began to drain.',
      ],
    );
    assert.deepEqual(
      problems.map(({ severity, reason }) => `${severity} ${reason}`),
      ['error NoneUp', 'warning ConnectTimeout'],
    );
  });

  it('go beyond the limits of the status file, and read only the service that is asked for', async () => {
    const names = Array.from({ length: 210 }, (_, index) => `s${index}`);
    const world = new World({
      virtualServices: names.map((name, index) => virtualService(name, { ports: [{ port: 1000 + index }] })),
      realServers: names.map((name) => realServer(name, name, ['10.0.0.11'])),
      addressPools: [addressPool('public')],
    });
    const focused = await world.stats({ detail: 'Statuses', focus: ['default/s209', 'default/none'] });
    assert.deepEqual(
      focused.services.map(({ realServers }) => realServers?.length),
      [1],
    );
    assert.equal(world.dumps, 1);
    const { services, pools } = await world.stats({ detail: 'Services', focus: [] });
    assert.equal(services.filter(({ state, realServers }) => state === 'Ready' && !realServers).length, 210);
    assert.deepEqual(
      pools.map(({ name, allocated }) => [name, allocated]),
      [['public', 1]],
    );
  });
});

it('a service tells its checks, and whether it has SNAT', async () => {
  const settings = async (spec: object) => {
    const [service] = (await new World(objects(spec)).stats()).services;
    return [service?.sourceNAT, service?.healthChecks];
  };
  assert.deepEqual(await settings({ healthCheck: undefined }), [false, []]);
  assert.deepEqual(
    await settings({
      forwarding: { sourceNAT: true },
      healthCheck: { http: { path: '/up?key=1' }, port: 81 },
    }),
    [true, ['GET /up?… on port 81 every 2s']],
  );
});

describe('a service without a server that is up', () => {
  async function explain(spec, secondSpec) {
    const world = new World(objects(spec, [one, realServer('two', 'web', ['10.0.0.12'], secondSpec)]));
    world.health.down(11, 12);
    const groups = groupProblems(await world.pass().stats());
    return groups.map(({ severity, reason, problems }) => `${severity} ${reason}: ${problems[0].message}`);
  }

  it('blames the checks if all servers fail them', async () => {
    assert.match((await explain({}, {})).join('\n'), /^error ConnectTimeout: [^\n]*$/);
  });

  for (const drain of [{ state: 'Drained' }, { drainedAddresses: ['10.0.0.12'] }])
    it(`names first the server that has ${JSON.stringify(drain)}`, async () => {
      const [first, second] = await explain({}, drain);
      assert.match(first, /^error NoneUp: .* 0 of 1 real servers are up; .* 10\.0\.0\.12 is drained\.$/);
      assert.match(second, /^warning ConnectTimeout: 10\.0\.0\.11:80 fails/);
    });
});

it('the ramp calls only a weight lower that is below the others', () => {
  const owner = { kind: 'RealServer', namespace: 'default', name: 'web' };
  const servers = [1067, 1047, 210].map((weight, at) => {
    const server = {
      key: { rip: `10.0.0.${at}` },
      owner,
      config: { weight },
      connections: {},
      isRamping: true,
    };
    return [`10.0.0.${at}:80`, server];
  });
  const realServers = new Map(servers);
  const rows = describeServers('web', realServers, {
    reconcile: {
      desired: { services: new Map([['web', { realServers }]]) },
      health: { memory: { services: new Map() } },
    },
    drains: new Map(),
    failing: new Map(),
    explainLoad: () => undefined,
  });
  assert.deepEqual(
    rows.map(({ reason, message }) => [reason, /lower/.test(message)]),
    [
      ['SlowStart', false],
      ['SlowStart', false],
      ['SlowStart', true],
    ],
  );
});
