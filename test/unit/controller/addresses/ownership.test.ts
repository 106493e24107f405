/** An address stays with its owner, on an API server: what tenants and administrators did when it did not. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { readVirtualServiceStatus } from '#api';
import { addressPoolType, virtualAddressType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { ClusterRig, type Raw } from '../cluster-rig.ts';
import { ownTime, sleep, time } from '../../lib/kube/own-time.ts';

const ask = (ip: string, port = 80) => ({ addresses: [{ ip }], ports: [{ port }] });

onEveryServer('an address', (environment) => {
  let rig: ClusterRig;
  let team: string;
  const everywhere = () => ({ namespaces: [rig.namespace, team] });

  /** What a tenant applies in the other namespace. */
  const applyInTeam = (name: string, spec: Raw) =>
    rig.client.apply(virtualServiceType, virtualServiceObject(name, spec, { namespace: team }), {
      fieldManager: 'team',
    });
  const inTeam = async (name: string) => {
    const { status } = await rig.client.get(virtualServiceType, { name, namespace: team });
    const { addresses, conditions } = readVirtualServiceStatus({ status: status as Raw });
    return {
      vips: addresses.map(({ ip }) => ip),
      accepted: conditions.find(({ type }) => type === 'Accepted')?.reason,
    };
  };

  before(async () => {
    rig = new ClusterRig(environment);
    team = await environment.openNamespace('team');
    await rig.pool('public', { addresses: ['192.0.2.50-192.0.2.59'], default: true, ...everywhere() });
    await rig.director('a');
    await rig.start();
    await rig.virtualService('web');
    await rig.waitFor('web', 'AddressAssigned', 'True Assigned');
    assert.deepEqual(await rig.vips('web'), ['192.0.2.50']);
  });
  after(() => rig.close());

  it('stays when another pool becomes the default one', async () => {
    await rig.pool('new', { addresses: ['192.0.2.80-192.0.2.89'], default: true, ...everywhere() });
    await rig.pool('public', { addresses: ['192.0.2.50-192.0.2.59'], default: false, ...everywhere() });
    await rig.virtualService('later');
    await rig.waitFor('later', 'AddressAssigned', 'True Assigned');
    assert.deepEqual(await rig.vips('later'), ['192.0.2.80']);
    assert.deepEqual(await rig.vips('web'), ['192.0.2.50']);
    assert.equal(await rig.condition('web', 'AddressAssigned'), 'True Assigned');
  });

  it('stays when its pool is deleted and the controller is restarted, and goes to no other that names it', async () => {
    await rig.remove(addressPoolType, environment.clusterName('public'));
    await rig.restart();
    await rig.waitFor('web', 'AddressAssigned', 'True OutsidePool');
    await rig.virtualService('thief', ask('192.0.2.50'));
    await rig.waitFor('thief', 'Stalled', 'True AddressNotInPool');
    await rig.pool('back', { addresses: ['192.0.2.50-192.0.2.59'], ...everywhere() });
    await rig.waitFor('thief', 'Accepted', 'False Conflicted');
    await rig.waitFor('web', 'AddressAssigned', 'True Assigned');
    assert.deepEqual(await rig.vips('web'), ['192.0.2.50']);
    await rig.remove(virtualServiceType, 'thief');
  });

  it('belongs to one namespace with all of its ports, unless its VirtualService shares them', async () => {
    await applyInTeam('own', ask('192.0.2.50', 443));
    await time.until('it is refused', async () => (await inTeam('own')).accepted === 'AddressTaken');
    assert.deepEqual((await inTeam('own')).vips, []);
    await rig.virtualService('web', { shareAddressesWith: [team] });
    await time.until('it is shared', async () => (await inTeam('own')).vips.join() === '192.0.2.50');
    await rig.virtualService('web', {});
    await rig.settled();
    assert.deepEqual((await inTeam('own')).vips, ['192.0.2.50'], 'what was given stays');
    assert.deepEqual(await rig.holders('192.0.2.50'), [`${rig.namespace}/web`, `${team}/own`]);
    await rig.client.delete(virtualServiceType, { name: 'own', namespace: team }, await uidInTeam('own'));
  });

  const uidInTeam = async (name: string) => {
    const { metadata } = await rig.client.get(virtualServiceType, { name, namespace: team });
    return String(metadata.uid);
  };

  it('comes back to a VirtualService that is deleted and made again, whoever waits for it', async () => {
    await rig.pool('back', {
      addresses: ['192.0.2.50-192.0.2.59'],
      keepReleasedSeconds: 600,
      ...everywhere(),
    });
    await applyInTeam('waits', ask('192.0.2.50'));
    await time.until('it waits', async () => (await inTeam('waits')).accepted === 'AddressTaken');
    for (let round = 0; round < 3; round++) {
      await rig.remove(virtualServiceType, 'web');
      await time.until('it is released', async () =>
        (await rig.holders('192.0.2.50')).includes(`${rig.namespace}/web released`),
      );
      await rig.director('a');
      await time.until('it still waits', async () => (await inTeam('waits')).accepted === 'AddressNotFree');
      await rig.virtualService('web');
      await rig.waitFor('web', 'AddressAssigned', 'True Assigned');
      assert.deepEqual(await rig.vips('web'), ['192.0.2.50']);
      assert.deepEqual((await inTeam('waits')).vips, []);
    }
  });

  it('stays when every status is lost, and when its record is', async () => {
    const before = await Promise.all(['web', 'later'].map((name) => rig.vips(name)));
    const restored = async () => {
      const now = await Promise.all(['web', 'later'].map((name) => rig.vips(name)));
      return JSON.stringify(now) === JSON.stringify(before);
    };
    await rig.close();
    for (const name of ['web', 'later']) await rig.patchStatus(name, { addresses: null, ports: null });
    await rig.start();
    await time.until('the statuses are written again', restored);
    await rig.remove(virtualAddressType, '192.0.2.50');
    await time.until('the record is written again', async () => (await rig.holders('192.0.2.50')).length > 0);
    assert.ok(await restored());
  });

  it('is kept for its time, though the clocks of the controllers are hours apart', async () => {
    const spec = { addresses: ['203.0.113.55/32'], ...everywhere() };
    await rig.pool('single', { ...spec, keepReleasedSeconds: 10 });
    const { clock, timers } = ownTime;
    for (const hours of [-1, 1]) {
      const wrong = {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.wallMs() + hours * 3_600_000,
      };
      await rig.restart({ time: { clock: wrong, timers } });
      await rig.virtualService('short', ask('203.0.113.55'));
      await rig.waitFor('short', 'AddressAssigned', 'True Assigned');
      const removedMs = clock.monotonicMs();
      await rig.remove(virtualServiceType, 'short');
      await time.until('it is released', async () =>
        (await rig.holders('203.0.113.55')).join().includes('released'),
      );
      await rig.director('a');
      await rig.restart();
      await rig.virtualService('next', { addresses: [{ pool: environment.clusterName('single') }] });
      // By the real clock, the time may be over before a busy machine has looked.
      if (!environment.isReal) {
        await rig.waitFor('next', 'Accepted', 'False PoolExhausted');
        await sleep(3000);
        assert.deepEqual(await rig.vips('next'), []);
      }
      await time.until('it is free', async () => (await rig.vips('next')).join() === '203.0.113.55');
      // The record has whole seconds, and a controller knows the time of the API server only within three.
      const keptMs = clock.monotonicMs() - removedMs;
      assert.ok(keptMs >= 5000, `${keptMs} ms`);
      await rig.remove(virtualServiceType, 'next');
      await rig.director('a');
      await time.until('nobody has it', async () => (await rig.holders('203.0.113.55')).length === 0);
    }
  });

  it('can be one of 32 that a VirtualService has', async () => {
    await rig.pool('many', { addresses: ['198.51.100.0/24'], ...everywhere() });
    const vips = Array.from({ length: 32 }, (_, last) => `198.51.100.${last}`);
    await rig.virtualService('many', { addresses: vips.map((ip) => ({ ip })) });
    await rig.waitFor('many', 'AddressAssigned', 'True Assigned');
    assert.deepEqual(await rig.vips('many'), vips);
    await rig.remove(virtualServiceType, 'many');
  });

  it('changes when the spec asks for another one, and an event says so', async () => {
    await rig.virtualService('web', { addresses: [{ pool: environment.clusterName('new') }] });
    await time.until('it has another one', async () => (await rig.vips('web')).join() === '192.0.2.81');
    await time.until('an event says so', async () => (await rig.events('web')).includes('AddressChange'));
  });
});
