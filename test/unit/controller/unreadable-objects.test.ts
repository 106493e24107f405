import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { virtualAddressName } from '#api';
import { parseIpAddress } from '#base';
import { realServerSliceType, virtualAddressType, virtualServiceType } from '#cluster';
import { Environment } from '../../apiserver/environment.ts';
import { time } from '../lib/kube/own-time.ts';
import { ClusterRig } from './cluster-rig.ts';

const vips = ['192.0.2.10', '2001:db8::10'];
const pool = {
  addresses: ['192.0.2.10-192.0.2.13', '2001:db8::10-2001:db8::13'],
  default: true,
  realServerCIDRs: ['198.51.100.0/24'],
};
const web = { addressFamilies: ['IPv4', 'IPv6'] };

/** A VirtualService with two addresses, a pod in both families and a static server. No controller runs any more. */
async function open(t: TestContext): Promise<ClusterRig> {
  const environment = new Environment('in-process');
  await environment.open();
  const rig = new ClusterRig(environment);
  t.after(async () => {
    await rig.close();
    await environment.close();
  });
  await rig.pool('public', pool);
  await rig.director('a');
  await rig.virtualService('web', web);
  await rig.realServer('pods', 'web');
  await rig.realServer('static', 'web', { podSelector: undefined, addresses: ['198.51.100.1'] });
  await rig.pod('one', '10.244.0.1', { app: 'pods' });
  await rig.start();
  await time.until('it has its endpoints', async () => (await endpoints(rig)).length === 2);
  await rig.settled();
  assert.deepEqual(await rig.vips('web'), vips);
  await rig.close();
  return rig;
}

async function endpoints(rig: ClusterRig): Promise<readonly string[]> {
  const { items } = await rig.client.listPage(realServerSliceType, { namespace: rig.namespace }, {});
  const slices = items as { spec: { endpoints: { address: string }[] } }[];
  return slices.flatMap(({ spec }) => spec.endpoints.map(({ address }) => address)).toSorted();
}

describe('a controller that starts and cannot read', () => {
  it('a VirtualService leaves it its addresses, also without records, until it is deleted', async (t) => {
    const rig = await open(t);
    await rig.virtualService('web', { ...web, scheduler: 'future' });
    for (const ip of vips) await rig.remove(virtualAddressType, virtualAddressName(parseIpAddress(ip)));
    await rig.virtualService('other');
    await rig.start();
    await rig.waitFor('web', 'Accepted', 'False Invalid');
    await rig.waitFor('other', 'Accepted', 'True Accepted');
    await rig.settled();
    assert.deepEqual([await rig.vips('web'), await rig.vips('other')], [vips, ['192.0.2.11']]);
    assert.deepEqual(await rig.holders('192.0.2.10'), [`${rig.namespace}/web`]);

    await rig.pod('two', '10.244.0.2', { app: 'pods' });
    await time.until('its pods are followed', async () => (await endpoints(rig)).length === 3);
    await rig.remove(virtualServiceType, 'web');
    await time.until(
      'the address is released',
      async () => !(await rig.holders('192.0.2.10')).includes(`${rig.namespace}/web`),
    );
  });

  it('a VirtualService accepts it again once it is corrected', async (t) => {
    const rig = await open(t);
    await rig.virtualService('web', { ...web, scheduler: 'future' });
    await rig.start();
    await rig.waitFor('web', 'Accepted', 'False Invalid');
    await rig.virtualService('web', web);
    await rig.waitFor('web', 'Accepted', 'True Accepted');
    assert.deepEqual(await rig.vips('web'), vips);
  });

  it('an AddressPool keeps the addresses and the static servers, and adds no such server', async (t) => {
    const rig = await open(t);
    await rig.pool('public', { ...pool, keepReleasedSeconds: 2_000_000_000 });
    await rig.realServer('static', 'web', {
      podSelector: undefined,
      addresses: ['198.51.100.1', '198.51.100.2'],
    });
    await rig.start();
    await rig.waitFor('web', 'AddressAssigned', 'True OutsidePool');
    await rig.settled();
    assert.deepEqual([await rig.vips('web'), await endpoints(rig)], [vips, ['10.244.0.1', '198.51.100.1']]);
  });
});
