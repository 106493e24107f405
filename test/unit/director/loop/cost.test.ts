/** The law of cost: what an event makes a director visit and write does not depend on the number of other services. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { addressPool } from '../../balancing/plan/world.ts';
import { LargeCluster, podOf, vipOf } from './large-cluster.ts';

type Event = (cluster: LargeCluster) => unknown;

const create =
  (number: number): Event =>
  async (cluster) => {
    for (const event of cluster.eventsOf(number)) {
      event();
      await cluster.pass();
    }
  };

const remove =
  (number: number): Event =>
  (cluster) => {
    for (const kind of ['virtualServices', 'realServers']) cluster.remove(kind, `default/s${number}`);
    cluster.remove('realServerSlices', `default/s${number}-1`);
    cluster.remove('virtualAddresses', vipOf(number));
  };

const addInterface =
  (name: string, ip: string, prefixLength: number): Event =>
  ({ network }) => {
    network.links.push({ ...network.links[0], name });
    network.addresses.push({
      ip,
      prefixLength,
      device: name,
      family: ip.includes(':') ? 'IPv6' : 'IPv4',
      protocol: 0,
    });
    network.hasChanged = true;
  };

const deleteFromKernel: Event = (cluster) => {
  const copies = [...cluster.host.state.table].map(([key, service]) => [key, { ...service }] as const);
  cluster.foreignTable = new Map(copies.slice(1));
};

/** They happen in this order, each with the IPVS operations that it needs. */
const events: readonly (readonly [string, number, Event])[] = [
  ['nothing', 0, () => {}],
  ['a new pod', 1, (cluster) => cluster.putPods(7, 3)],
  ['a failed health check', 2, (cluster) => cluster.report(false)],
  ['a passed health check', 1, (cluster) => cluster.report(true)],
  ['a deleted pod', 2, (cluster) => cluster.putPods(7, 2)],
  ['a new Service with an elected VIP', 3, create(2000)],
  ['a new Service with a routed VIP', 3, create(2001)],
  ['a deleted Service', 5, remove(41)],
  ['a Service that fills the gap', 3, create(41)],
  ['a new scheduler', 1, (cluster) => cluster.putStatus(8, { scheduler: 'rr' })],
  ['new source ranges', 0, (cluster) => cluster.putStatus(9, { sourceRanges: ['192.0.2.0/24'] })],
  ['a change to grouped ports', 8, (cluster) => cluster.putStatus(10, { portGrouping: 'Together' })],
  [
    'a status with the VIP of another',
    0,
    (cluster) => cluster.putStatus(11, { sourceRanges: ['192.0.2.0/24'] }, vipOf(12)),
  ],
  ['a new pod beside that mistake', 1, (cluster) => cluster.putPods(13, 3)],
  ['the correction of the status', 0, (cluster) => cluster.putStatus(11)],
  ['a new node', 0, (cluster) => cluster.putNode(3)],
  [
    'the route to that node',
    0,
    ({ network }) => Object.assign(network, { nextHops: ['198.18.0.3'], hasChanged: true }),
  ],
  [
    'a namespace that a pool admits',
    0,
    (cluster) => cluster.put('namespaces', { name: 'shop', labels: { tier: 'gold' } }),
  ],
  ['the interface of a pod', 0, addInterface('veth1', 'fe80::1', 64)],
  ['a cluster IP that kube-proxy binds', 0, addInterface('kube-ipvs0', '10.96.0.7', 32)],
  ['an address of the host that a server has too', 0, addInterface('dummy0', podOf(14, 0), 32)],
  ['a service that another program deletes', 3, deleteFromKernel],
];

async function count(cluster: LargeCluster, event: Event) {
  cluster.caches.visits.count = cluster.written.operations = cluster.written.checks = 0;
  await event(cluster);
  for (const afterMs of [0, 1000, 1000, 1000]) await cluster.pass(afterMs);
  return { ...cluster.written, visits: cluster.caches.visits.count };
}

describe('with 100 and with 1,000 services, a director does the same work for', () => {
  const [small, large] = [new LargeCluster(100), new LargeCluster(1000)];
  /** In three seconds, the resync accepts and plans three more of the 1,000, and twice beside a mistake. */
  const ofResync = 12;
  before(async () => {
    for (const cluster of [small, large]) await count(cluster, () => {});
  });
  after(() => Promise.all([small.close(), large.close()]));

  for (const [name, operations, event] of events) {
    it(name, async () => {
      const [few, many] = [await count(small, event), await count(large, event)];
      assert.deepEqual([few.operations, many.operations, many.checks], [operations, operations, few.checks]);
      assert.ok(many.visits <= few.visits + ofResync, `${many.visits} visits against ${few.visits}`);
    });
  }

  it('but not for a new chain of the firewall, which concerns the rules of each VIP and no server', async () => {
    const { visits } = await count(large, ({ network }) => network.denyingChains.push('IPv4 OUTPUT'));
    assert.ok(visits < 1100, `${visits} visits`);
  });

  it('nor for a new pool, which may concern every service', async () => {
    const pool = addressPool('more');
    const { visits, operations } = await count(large, () => large.put('addressPools', pool));
    assert.deepEqual([visits > 2000, operations], [true, 0]);
  });

  it('and neither the resync nor a drift check has anything else to repair', async () => {
    for (let second = 0; second < 110; second++) await small.pass(1000);
    assert.doesNotMatch(JSON.stringify([small.logger, large.logger]), /resync/);
    assert.equal(small.status.describeFullStatus()?.status.counters.driftRepairs, 3);
  });

  it('unless a change has escaped the plan', async () => {
    small.kinds['realServers'].store.get('default/s5').spec.weight = 3;
    small.written.operations = 0;
    for (let second = 0; second < 110; second++) await small.pass(1000);
    assert.match(JSON.stringify(small.logger), /the resync repaired/);
    assert.equal(small.written.operations, 2);
  });
});
