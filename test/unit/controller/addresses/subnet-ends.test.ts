import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { readVirtualServiceStatus } from '#api';
import { virtualServiceType } from '#cluster';
import { Environment } from '../../../apiserver/environment.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

describe('addresses that may be the ends of a subnet', () => {
  const environment = new Environment('in-process');
  let rig: ClusterRig;
  let count = 0;
  const l2 = { announce: { l2: {} } };
  before(async () => {
    await environment.open();
    rig = new ClusterRig(environment);
    await rig.director('a');
    await rig.start();
  });
  after(async () => {
    await rig.close();
    await environment.close();
  });

  const vipOf = async (name: string) =>
    readVirtualServiceStatus(await rig.client.get(virtualServiceType, { namespace: rig.namespace, name }))
      .addresses[0]?.ip;
  async function assign(request: object): Promise<string> {
    const name = `web-${++count}`;
    const { namespace } = rig;
    await rig.client.create(
      virtualServiceType,
      virtualServiceObject(name, { addresses: [request] }, { namespace }),
    );
    return time.until(`${name} has a VIP`, () => vipOf(name)).then(() => vipOf(name));
  }

  for (const [name, addresses, settings, family, expected] of [
    ['four', '192.0.2.254-192.0.3.1', l2, 'IPv4', ['192.0.2.254', '192.0.3.1', '192.0.2.255', '192.0.3.0']],
    ['six', '2001:db8:c::/127', l2, 'IPv6', ['2001:db8:c::1', '2001:db8:c::']],
    ['routed', '203.0.113.0/31', { announce: { routed: {} } }, 'IPv4', ['203.0.113.0', '203.0.113.1']],
  ] as const)
    it(`are assigned in the order ${expected.join(', ')}`, async () => {
      await rig.pool(name, { addresses: [addresses], ...settings });
      for (const ip of expected)
        assert.equal(await assign({ family, pool: environment.clusterName(name) }), ip);
    });

  it('wait for the other default pools, and stay when better ones appear', async () => {
    await rig.pool('a', { addresses: ['198.51.100.0/32'], default: true, ...l2 });
    await rig.pool('b', { addresses: ['198.51.100.9/32'], default: true, ...l2 });
    assert.deepEqual(
      [await assign({ family: 'IPv4' }), await assign({ family: 'IPv4' })],
      ['198.51.100.9', '198.51.100.0'],
    );
    const holder = `web-${count}`;
    await rig.pool('a', { addresses: ['198.51.100.0/30'], default: true, ...l2 });
    assert.equal(await assign({ family: 'IPv4' }), '198.51.100.1');
    assert.equal(await vipOf(holder), '198.51.100.0');
  });
});
