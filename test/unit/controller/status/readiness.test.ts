import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { addressPoolType, directorType, podType, realServerType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig, notStarted } from '../cluster-rig.ts';

const condition = (type, status, reason) => ({ ...notStarted, type, status, reason });
const master = { conditions: [condition('Owner', 'True', 'Elected')] };
const backup = { conditions: [condition('Owner', 'False', 'Standby')] };
const excluded = { ...backup, addressRoles: [{ ip: '192.0.2.10', role: 'Excluded' }] };
const nothing = {
  conditions: [],
  failingServices: [],
  failingRealServers: [],
  unservedServices: [],
  warnings: [],
  addressRoles: [],
};

onEveryServer('Ready of a VirtualService with two directors', (environment) => {
  let rig: ClusterRig;
  const of = (name, reason, kind = 'VirtualService') => ({
    object: `${kind} ${rig.namespace}/${name}`,
    reason,
    message: `${reason} here.`,
  });
  const down = (name) => ({
    object: of(name, '').object,
    service: 'TCP 192.0.2.10:80',
    reason: 'NoneUp',
    up: 0,
    total: 1,
  });
  const summary = async (name, type?) =>
    (await rig.status(name, type)).conditions
      .filter((one) => one.type === 'Ready' || one.type === 'Warnings')
      .map((one) =>
        one.type === 'Ready' ? `${one.status} ${one.reason}` : one.message.match(/^\w+/gm).join(' '),
      )
      .join(': ');

  /** Lets the directors report until the VIPs `near` (VRRP) and `far` (routed) have these summaries. */
  async function expect(reports, near: string, far: string): Promise<void> {
    let seen;
    await time
      .until('the conditions follow', async () => {
        for (const [name, report] of Object.entries(reports))
          await rig.director(name, { ...nothing, ...report });
        seen = [await summary('near'), await summary('far')];
        return seen[0] === near && seen[1] === far;
      })
      .finally(() => assert.deepEqual(seen, [near, far]));
  }
  const startPod = (node: string, state: object) =>
    rig.client.mergePatch(
      podType,
      { name: node, namespace: rig.namespace },
      {
        status: {
          containerStatuses: [
            { name: 'main', ready: true, restartCount: 0, image: 'lvs', imageID: '', state },
          ],
        },
      },
      { subresource: 'status' },
    );

  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('near', { addresses: ['192.0.2.10'], announce: { l2: {} } });
    await rig.pool('far', { addresses: ['203.0.113.10'], announce: { routed: {} } });
    for (const [name, ip] of [
      ['near', '192.0.2.10'],
      ['far', '203.0.113.10'],
    ]) {
      await rig.virtualService(name, { addresses: [{ ip }], healthCheck: { tcp: {} } });
      await rig.realServer(name, name, { podSelector: { matchLabels: { app: 'web' } } });
    }
    await rig.pod('web', '10.8.0.1', { app: 'web' });
    const labels = { 'app.kubernetes.io/name': 'lvs-operator', 'app.kubernetes.io/component': 'director' };
    for (const [at, node] of ['a', 'b'].entries()) {
      await rig.pod(node, `10.7.0.${at + 1}`, labels, {}, { nodeName: environment.clusterName(node) });
      await startPod(node, { running: {} });
    }
    await rig.start({ directorNamespace: rig.namespace });
    await expect({ a: master, b: backup }, 'True Ready', 'True Ready');
  });
  after(() => rig.close());

  const both = (make) => ['near', 'far'].map((name) => make(name));

  it('follows the directors that get the clients, and warns of a backup', async () => {
    const failingServices = both(down);
    await expect({ a: master, b: { ...backup, failingServices } }, 'True Degraded: NoneUp', 'False NoneUp');
    const addressRoles = [
      { ip: '192.0.2.10', role: 'Master' },
      { ip: '203.0.113.10', role: 'Standby' },
    ];
    await expect(
      { a: master, b: { ...backup, failingServices, addressRoles } },
      'False NoneUp',
      'True Degraded: NoneUp',
    );
    const refused = both((name) => of(name, 'SchedulerUnavailable'));
    await expect(
      { a: master, b: { ...backup, refused } },
      'True Degraded: SchedulerUnavailable',
      'False SchedulerUnavailable',
    );
    await expect(
      { a: backup, b: { ...master, refused } },
      'False SchedulerUnavailable',
      'False SchedulerUnavailable',
    );
  });

  it('names the drained pod when the others are down', async () => {
    const key = { namespace: rig.namespace, name: 'near' };
    await rig.pod('replica', '10.8.0.2', { app: 'web' });
    await rig.client.mergePatch(realServerType, key, { spec: { drainedAddresses: ['10.8.0.2'] } });
    await expect(
      { a: { ...master, failingServices: both(down) }, b: backup },
      'False NoneUp',
      'False NoneUp',
    );
    const messageOf = async (name) => (await rig.status(name)).conditions[0].message;
    await time.until('the drain is named', async () => / replica is drained\./.test(await messageOf('near')));
    assert.doesNotMatch(await messageOf('far'), /replica/);
    const { realServers, serving } = (await rig.status('near')).counts;
    assert.deepEqual({ realServers, serving }, { realServers: 2, serving: 1 });
    await rig.client.mergePatch(realServerType, key, { spec: { drainedAddresses: null } });
    await rig.remove(podType, 'replica');
  });

  it('holds while one port works, and so does that of its RealServer', async () => {
    const failingRealServers = both((name) => ({
      object: of(name, '', 'RealServer').object,
      failing: 1,
      total: 1,
    }));
    const a = {
      ...master,
      failingServices: both(down),
      failingRealServers,
      warnings: [of('near', 'PortDown')],
    };
    await expect({ a, b: backup }, 'True Degraded: PortDown', 'False NoneUp');
    for (const [name, expected] of [
      ['near', 'True Degraded'],
      ['far', 'False NoneUp'],
    ])
      await time.until(
        `${name} is ${expected}`,
        async () => (await summary(name, realServerType)) === expected,
      );
  });

  it('stays with advice, and each warning reaches only its own object', async () => {
    const pool = environment.clusterName('far');
    const warnings = [
      of('near', 'TunnelMtu'),
      { ...of('', 'BGPPeerNotFound'), object: `AddressPool ${pool}` },
      { ...of('', 'PortDown'), object: 'VirtualService other/near' },
    ];
    const refused = [of('far', 'NodeOutOfReach', 'RealServer')];
    await expect(
      { a: { ...master, warnings, refused }, b: backup },
      'True Ready: TunnelMtu',
      'True Degraded: NodeOutOfReach',
    );
    await time.until(
      'the pool warns',
      async () => (await summary(pool, addressPoolType)) === 'True Ready: BGPPeerNotFound',
    );
  });

  it('is false while the only allowed director is drained', async () => {
    const maintenance = { since: '2026-01-01T00:00:00Z', active: 0, inactive: 0 };
    await expect(
      { a: { ...master, maintenance }, b: excluded },
      'False DirectorsInMaintenance',
      'True Ready',
    );
    await expect({ a: { ...master, maintenance: null }, b: excluded }, 'True Ready', 'True Ready');
  });

  it('is false if no director takes part in the election', async () => {
    const broken = { conditions: ['Owner', 'Ready'].map((type) => condition(type, 'False', 'NoElection')) };
    await expect({ a: broken, b: broken }, 'False NoElection', 'True Ready');
  });

  it('is blocked by an absent director only while that may get clients', async () => {
    const degraded = 'True Degraded: DirectorAbsent';
    await startPod('b', { waiting: { reason: 'ImagePullBackOff' } });
    await rig.director('b', { ...nothing, conditions: [notStarted] });
    await expect({ a: master }, degraded, 'False DirectorAbsent');
    await expect({ a: backup }, 'False DirectorAbsent', 'False DirectorAbsent');
    await rig.put(directorType, environment.clusterName('b'), { maintenance: { drain: true } });
    await expect({ a: master }, degraded, degraded);
    await rig.put(directorType, environment.clusterName('b'), {});
    await expect({ a: master }, degraded, 'False DirectorAbsent');
    await rig.node('b', false);
    await expect({ a: master }, degraded, degraded);
    await expect({ a: excluded }, 'False DirectorAbsent', degraded);
    const maintenance = { since: '2026-01-01T00:00:00Z', active: 0, inactive: 0 };
    const drained = 'False DirectorsInMaintenance: DirectorAbsent';
    await expect({ a: { ...master, maintenance } }, drained, drained);
    await rig.node('a', false);
    await expect({}, 'False DirectorAbsent', 'False DirectorAbsent');
  });
});
