import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { defaultDirectorConfiguration } from '#api';
import { Caches, parseCidr } from '#base';
import { DeclaredState } from '../../../../src/director/loop/declared-state.ts';
import { DirectorHealth, createFixedChecker } from '../../../../src/director/health/director-health.ts';
import { ReservedPages } from '../../../../src/director/host/reserved-pages.ts';
import { firstCheckState } from '#health/pure';
import {
  applyHealth,
  computeChanges,
  findLostVips,
  listCheckedServers,
  noHealthMemory,
  quiesceDirector,
  withdrawRoutedVips,
  type ChangePlan,
  type DesiredState,
} from '#plan';
import {
  addressPool,
  clusterFacts,
  draining,
  endpoint,
  ModelHost,
  noAllocations,
  podServer,
  realServer,
  slice,
  virtualService,
  inAnyOrder,
} from '../../balancing/plan/world.ts';

/** Servers and VIPs share addresses, so that objects of different services affect each other. */
const near = ['192.0.2.10', '192.0.2.11', '192.0.2.12'];
const healthCheck = { tcp: {} };
const serviceSpecs = (vip: string) => [
  { addresses: [{ ip: vip }] },
  { addresses: [{ ip: vip }], healthCheck, scheduler: 'sh' },
  { addresses: [{ ip: vip }], healthCheck, sorryServer: { addresses: ['192.0.2.12'] } },
  {
    addresses: [{ ip: vip }],
    forwarding: { method: 'DR' },
    healthCheck: { tcp: {}, through: 'virtualService' },
  },
  { addresses: [{ ip: '192.0.2.12' }], ports: [{ port: 21 }] },
  { addresses: [{ ip: '192.0.2.200' }], healthCheck },
  { addresses: [{ pool: 'public' }], portGrouping: 'Together' },
  { addresses: [{ ip: '203.0.113.1' }], sourceRanges: ['198.51.100.0/24'] },
  { addresses: [{ ip: vip }], portGrouping: 'Together' },
  { addresses: [{ ip: '192.0.2.10' }, { ip: '192.0.2.11' }] },
  { addresses: [{ ip: vip }], forwarding: { method: 'DR', deliverTo: 'Node' } },
];
const serverSpecs = [
  {},
  { weight: 7 },
  { state: 'Drained' },
  { forwarding: { method: 'DR' } },
  { forwarding: { method: 'TUN' } },
  { forwarding: { method: 'TUN', tunnel: { type: 'GRE' } } },
];
const poolSpec = { addresses: ['192.0.2.10-192.0.2.13', '192.0.2.200'], realServerCIDRs: ['0.0.0.0/0'] };
const pods = ['a', 'b'].map((name) => podServer(`${name}-pods`, name));
const address = (ip: string, prefixLength: number) => ({
  ip,
  prefixLength,
  device: 'eth0',
  family: 'IPv4',
  protocol: 0,
  isTentative: false,
});
const link = (mtu: number) => [{ name: 'eth0', isUp: true, hasArp: true, mtu }];
const serversOf = (name: string) => [
  ...serverSpecs.map((spec) => realServer(name, name, ['192.0.2.50', '192.0.2.51'], spec)),
  ...near.map((ip) => realServer(name, name, ['192.0.2.50', ip])),
  realServer(name, name === 'a' ? 'b' : 'a', ['192.0.2.52']),
  undefined,
];
const slicesOf = (pod: (typeof pods)[number]) => [
  ...['10.0.0.2', '10.0.0.3', ...near].map((ip) => slice(pod, [ip])),
  slice(pod, [draining('10.0.0.2'), '10.0.0.3']),
  slice(pod, [endpoint('10.0.0.4', { nodeName: 'worker' })]),
  undefined,
];

/** Every input of a plan, with the values that it takes. A history begins with the first of each. */
const choices = {
  a: [...serviceSpecs('192.0.2.10').map((spec) => virtualService('a', spec)), undefined],
  b: [...serviceSpecs('192.0.2.11').map((spec) => virtualService('b', spec)), undefined],
  serverA: serversOf('a'),
  serverB: serversOf('b'),
  sliceA: slicesOf(pods[0] ?? assert.fail()),
  sliceB: slicesOf(pods[1] ?? assert.fail()),
  pool: [
    {},
    { realServerCIDRs: [] },
    { announce: { routed: {} } },
    { announce: { routed: { withdrawWithoutServers: true } } },
    { floatingAddresses: ['192.0.2.12'] },
    { namespaces: [], namespaceSelector: { matchLabels: { tier: 'gold' } } },
  ].map((spec) => addressPool('public', { ...poolSpec, ...spec })),
  labels: ['gold', 'gold', 'silver'].map((tier) => new Map([['default', { tier }]])),
  cluster: [
    {},
    ...['192.0.2.11', '192.0.2.12', '192.0.2.60'].map((ip) => ({
      nodeAddresses: [ip],
      nodes: { worker: { addresses: [ip] } },
    })),
    { podCidrs: [parseCidr('192.0.2.12/30')] },
    { podCidrs: [parseCidr('192.0.2.10/32')] },
  ].map((facts) => ({ ...clusterFacts.cluster, ...facts })),
  addressRecords: [
    {},
    ...['a', 'b'].map((name) => ({
      '192.0.2.10': { holders: [{ namespace: 'default', name, ports: [{ protocol: 'TCP', port: 80 }] }] },
    })),
  ],
  links: [link(1500), link(1400), link(9000)],
  addresses: [
    [address('192.0.2.1', 25)],
    [address('192.0.2.1', 25), address('192.0.2.11', 32)],
    [address('192.0.2.1', 24)],
    [address('192.0.2.1', 25), { ...address('192.0.2.50', 32), device: 'dummy0' }],
  ],
  nextHops: [[], ['192.0.2.10']],
  addressesOfOthers: [[], ['192.0.2.12']],
  denyingChains: [[], ['IPv4 INPUT'], ['IPv4 FORWARD']],
  firewalls: [[], ['inet filter']],
  isSynFlooded: [false, true],
  peers: [[], ['192.0.2.2']],
  synchronizesConnections: [false, true],
  down: [[], ['192.0.2.50'], ['192.0.2.50', '192.0.2.51', '10.0.0.2']],
  isInMaintenance: [false, true],
};
type World = { [Name in keyof typeof choices]: (typeof choices)[Name][number] };

const change = (...names: readonly string[]) =>
  fc.oneof(
    ...Object.entries(choices)
      .filter(([name]) => names.length === 0 || names.includes(name))
      .map(([name, values]) => fc.nat(values.length - 1).map((index) => [name, index] as const)),
  );

const history = fc.array(
  fc.oneof(change(), change('a', 'b'), change('serverA', 'serverB', 'sliceA', 'sliceB')),
  { minLength: 25, maxLength: 25 },
);

/** Changes that only one comparison notices. */
const examples: (readonly [string, number])[][] = [
  // A VIP takes the address of a real server, of an endpoint and of a sorry server.
  [
    ['serverA', 8],
    ['sliceA', 4],
    ['b', 4],
    ['b', 0],
    ['a', 2],
    ['b', 4],
  ],
  // Another tunnel changes only the MSS in the iptables rules.
  [
    ['links', 2],
    ['serverA', 4],
    ['serverA', 5],
  ],
  // The last accepted version is rejected too.
  [
    ['a', 0],
    ['a', 7],
    ['nextHops', 1],
    ['nextHops', 0],
  ],
  // The host gets a firewall.
  [
    ['denyingChains', 0],
    ['denyingChains', 1],
  ],
];

/** The inner list may still explain why an older version was dropped. Users get `rejections` of the state. */
const asReported = (state: DesiredState) => ({
  ...state,
  acceptedServices: { ...state.acceptedServices, rejections: [] },
});

/** The steps of `ReconcilePlanner` on a model host. Each is compared with a computation that has no caches. */
class Director {
  readonly #caches = new Caches();
  readonly #kernel = new ModelHost();
  readonly #host = { state: {}, failover: {}, isSchedulerAvailable: () => true };
  readonly #configuration = defaultDirectorConfiguration();
  readonly #declared = this.#openState(this.#caches);
  readonly #checkStates = {
    ...createFixedChecker((entry) => this.#stateOf(entry)),
    takeChanged: () => this.#changed,
  };
  #changed: readonly string[] = [];
  readonly #health = new DirectorHealth({ checker: this.#checkStates, nowMs: () => 0, wallMs: () => 0 });
  #memory = noHealthMemory;
  #down: readonly string[] = [];
  #plan: Pick<ChangePlan, 'allocations' | 'ownedVips' | 'drains'> = {
    allocations: noAllocations,
    ownedVips: [],
    drains: [],
  };

  async reconcile(world: World, isCluster: boolean): Promise<void> {
    const caches = this.#caches;
    const declared = await this.#declare(world, isCluster);
    const healthy = this.#applyHealth(declared, world);
    const finish = (own?: Caches) => {
      const served = withdrawRoutedVips(healthy, findLostVips(declared, healthy, own), own);
      return world.isInMaintenance ? quiesceDirector(served, own) : served;
    };
    const desired = finish(caches);
    assert.deepEqual(inAnyOrder(desired), inAnyOrder(finish()));
    const input = { ...this.#plan, desired, observed: this.#kernel.observe(), isComplete: true, nowMs: 0 };
    const plan = computeChanges(input, {}, caches);
    assert.deepEqual(inAnyOrder(plan), inAnyOrder(computeChanges(input)));
    for (const one of plan.changes) this.#kernel.apply(one);
    this.#plan = plan;
  }

  async #declare(world: World, isCluster: boolean): Promise<DesiredState> {
    const { a, b, serverA, serverB, sliceA, sliceB, pool, labels } = world;
    const present = <Value>(...values: (Value | undefined)[]) => values.filter((one) => one !== undefined);
    const resources = {
      virtualServices: present(a, b),
      realServers: isCluster ? pods : present(serverA, serverB),
      addressPools: [pool],
      ...(isCluster && {
        realServerSlices: present(sliceA, sliceB),
        namespaceLabels: labels,
        addressRecords: world.addressRecords,
      }),
    };
    this.#host.state = { ...world, table: new Map(), uplinkHistory: {} };
    this.#host.failover = world;
    const view = { resources, cluster: isCluster ? { facts: world.cluster } : undefined } as never;
    const ledger = { allocations: this.#plan.allocations, vips: this.#plan.ownedVips } as never;
    const fresh = await this.#openState(new Caches(), this.#declared.current?.accepted).compute(view, ledger);
    await this.#declared.compute(view, ledger);
    // Only the bridge of an unfinished edit may depend on the past.
    const declared = this.#declared.current;
    assert.deepEqual(inAnyOrder(asReported(declared)), inAnyOrder(asReported(fresh)));
    assert.deepEqual(await this.#declared.resync(), []);
    return declared;
  }

  #applyHealth(desired: DesiredState, { down }: World): DesiredState {
    const turned = [...down, ...this.#down].filter((ip) => down.includes(ip) !== this.#down.includes(ip));
    this.#changed = [...desired.services]
      .flatMap((entry) => listCheckedServers(...entry))
      .flatMap(({ entry, server }) => (turned.includes(server.key.rip) ? entry : []));
    this.#down = down;
    const observations = {
      stateOf: (entry: string) => this.#stateOf(entry),
      kernelWeightOf: () => undefined,
      isUplinkDown: false,
    };
    const fresh = applyHealth({ desired, observations, memory: this.#memory, nowMs: 0 });
    const evaluated = this.#health.evaluate(desired, this.#probeTable(desired), false, this.#caches);
    assert.deepEqual(inAnyOrder(evaluated.desired), inAnyOrder(fresh.desired));
    this.#memory = evaluated.health.memory;
    return evaluated.desired;
  }

  /** With the services for probes in the kernel, no check waits for its route. */
  #probeTable({ services }: DesiredState): never {
    return new Map([...services].filter(([, { isForProbes }]) => isForProbes)) as never;
  }

  #stateOf(entry: string) {
    const isUp = !this.#down.some((ip) => entry.includes(` ${ip}:`));
    return firstCheckState({ kind: 'kept', isUp }, 0);
  }

  #openState(
    caches: Caches,
    resources: DesiredState['accepted'] = { virtualServices: [], realServers: [], addressPools: [] },
  ): DeclaredState {
    const lastGood = { load: () => ({ resources }) };
    return new DeclaredState(
      {
        host: this.#host,
        configuration: this.#configuration,
        lastGood,
        clock: { monotonicMs: () => 0 },
      } as never,
      caches,
    );
  }
}

describe("a director's plan equals a fresh computation after every change", () => {
  for (const isCluster of [false, true]) {
    it(isCluster ? 'in a cluster' : 'from files', async (t) => {
      // Each fresh computation would read the memory map of this process.
      t.mock.method(ReservedPages.prototype, 'read', () => 1000);
      await fc.assert(
        fc.property(history, async (changes) => {
          const director = new Director();
          const values: Record<string, readonly unknown[]> = choices;
          const world = Object.fromEntries(Object.entries(values).map(([name, [first]]) => [name, first]));
          for (const [name, index] of changes) {
            world[name] = values[name]?.[index];
            // The second reconcile has the allocations of the first.
            for (let round = 0; round < 2; round++)
              await director.reconcile({ ...world } as World, isCluster);
          }
        }),
        {
          numRuns: Number(process.env['LVS_FUZZ_RUNS'] ?? 12) + examples.length,
          examples: examples.map((one) => [one]),
        },
      );
    });
  }
});
