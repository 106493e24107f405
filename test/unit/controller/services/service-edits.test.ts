/** What people change on Services while clients use them. Other load balancers have lost addresses by it. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { endpointSliceType, serviceType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig, type Raw } from '../cluster-rig.ts';

const key = (name: string) => `networking.lvs-operator.io/${name}`;

onEveryServer('a Service with clients', (environment) => {
  let rig: ClusterRig;
  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('public', {
      addresses: ['192.0.2.10-192.0.2.99', '2001:db8::10-2001:db8::99'],
      default: true,
    });
    await rig.pool('small', { addresses: ['203.0.113.1'] });
    await rig.director('a');
    await rig.start();
  });
  after(() => rig.close());

  const apply = (name: string, spec: Raw = {}, annotations: Raw = {}, loadBalancerClass = [key('lvs')]) =>
    rig.client.apply(
      serviceType,
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name, namespace: rig.namespace, annotations },
        spec: {
          type: 'LoadBalancer',
          // Published as soon as it is there.
          externalTrafficPolicy: 'Local',
          ports: [{ port: 80, protocol: 'TCP' }],
          ...(loadBalancerClass.length === 0 ? {} : { loadBalancerClass: loadBalancerClass[0] }),
          ...spec,
        },
      },
      { fieldManager: 'people' },
    );
  const ingressOf = async (name: string) => {
    const { loadBalancer } = ((await rig.get(serviceType, name))?.['status'] ?? {}) as {
      loadBalancer?: { ingress?: readonly { ip: string; ipMode: string }[] };
    };
    return loadBalancer?.ingress ?? [];
  };
  const addressesOf = async (name: string): Promise<readonly string[]> =>
    (await ingressOf(name)).map(({ ip }) => ip);
  const untilModeIs = (name: string, mode: string) =>
    time.until(`${name} has ipMode ${mode}`, async () => (await ingressOf(name))[0]?.ipMode === mode);
  const untilItHas = async (name: string, count = 1): Promise<readonly string[]> => {
    await time.until(
      `${name} has ${count} addresses`,
      async () => (await addressesOf(name)).length === count,
    );
    return addressesOf(name);
  };

  const at = (port: number, protocol = 'TCP') => ({ ports: [{ port, protocol }] });

  it('has the address that is named now, and no other', async () => {
    for (const [policy, before, next] of [
      ['Local', '192.0.2.60', '192.0.2.61'],
      ['Cluster', '192.0.2.62', '192.0.2.63'],
    ] as const) {
      const name = policy.toLowerCase();
      await apply(name, { externalTrafficPolicy: policy, loadBalancerIP: before });
      const hasAlone = (ip: string) =>
        time.until(`${name} has ${ip} alone`, async () => {
          await rig.director('a');
          return (await addressesOf(name)).join() === ip;
        });
      await hasAlone(before);
      await apply(name, { externalTrafficPolicy: policy, loadBalancerIP: next });
      await hasAlone(next);
      await rig.remove(serviceType, name);
    }
  });

  it('has a new address of one family beside that of the other', async () => {
    const both = {
      ipFamilies: ['IPv4', 'IPv6'],
      ipFamilyPolicy: 'RequireDualStack',
      externalTrafficPolicy: 'Cluster',
    };
    for (const addresses of [
      '192.0.2.70,2001:db8::70',
      '192.0.2.71,2001:db8::70',
      '192.0.2.71,2001:db8::71',
    ]) {
      await apply('double', both, { [key('addresses')]: addresses });
      await time.until(`it has ${addresses}`, async () => {
        await rig.director('a');
        return (await addressesOf('double')).join() === addresses;
      });
      await rig.waitFor('double', 'Programmed', 'True Programmed');
    }
    await rig.remove(serviceType, 'double');
  });

  it('says why directors must not use its endpoints outside of the cluster', async () => {
    await apply('machines');
    await rig.client.create(endpointSliceType, {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: {
        name: 'machines',
        namespace: rig.namespace,
        labels: { 'kubernetes.io/service-name': 'machines' },
      },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['198.51.100.77'] }],
      ports: [{ name: '', port: 8080, protocol: 'TCP' }],
    });
    await time.until('an event says so', async () =>
      (await rig.events('machines', 'Service')).includes('EndpointsRefused'),
    );
    await rig.remove(endpointSliceType, 'machines');
    await rig.remove(serviceType, 'machines');
  });

  it('follows its edits although another program has an EndpointSlice with other ports for it', async () => {
    const selector = { app: 'meshed' };
    await rig.client.create(endpointSliceType, {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: {
        name: 'meshed',
        namespace: rig.namespace,
        labels: { 'kubernetes.io/service-name': 'meshed' },
      },
      addressType: 'IPv4',
      endpoints: [],
      ports: [{ name: 'mesh', port: 8080, protocol: 'TCP' }],
    });
    for (const port of [80, 81]) {
      await apply('meshed', { selector, ports: [{ port, protocol: 'TCP' }] });
      await time.until(
        `it has port ${port}`,
        async () => (await rig.status('meshed'))['portList'] === `${port}/TCP`,
      );
    }
    await rig.remove(endpointSliceType, 'meshed');
    await rig.remove(serviceType, 'meshed');
  });

  it('keeps its address when it gets one of a second family, and when it loses that again', async () => {
    const single = { ipFamilies: ['IPv4'], ipFamilyPolicy: 'SingleStack' };
    await apply('site', single);
    const [first] = await untilItHas('site');
    await apply('site', { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'PreferDualStack' });
    const both = await untilItHas('site', 2);
    assert.equal(both[0], first);
    assert.match(both[1] ?? '', /^2001:db8::/);
    await apply('site', single);
    assert.deepEqual(await untilItHas('site'), [first]);
    await rig.remove(serviceType, 'site');
  });

  it('is served with source ranges of one family, and hears that the other address is closed', async () => {
    const both = { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'PreferDualStack' };
    await apply('narrow', { ...both, loadBalancerSourceRanges: ['10.0.0.0/8'] });
    await untilItHas('narrow', 2);
    await time.until('an event says so', async () =>
      (await rig.events('narrow', 'Service')).includes('AddressClosed'),
    );
    await rig.remove(serviceType, 'narrow');
  });

  it('shares its address by a key, with those whose ports leave room, as soon as they do', async () => {
    const shared = { [key('shared-address')]: 'dns' };
    await apply('dns-tcp', at(53, 'TCP'), shared);
    const addresses = await untilItHas('dns-tcp');
    await apply('dns-udp', at(53, 'UDP'), shared);
    assert.deepEqual(await untilItHas('dns-udp'), addresses);
    await apply('admin', at(53, 'TCP'), shared);
    await rig.waitFor('admin', 'Accepted', 'False Conflicted');
    await apply('admin', at(8053, 'TCP'), shared);
    assert.deepEqual(await untilItHas('admin'), addresses);
    await rig.remove(serviceType, 'dns-tcp');
    await rig.settled();
    for (const name of ['dns-udp', 'admin']) {
      assert.deepEqual(await addressesOf(name), addresses);
      await rig.remove(serviceType, name);
    }
  });

  const untilItIsAt = (name: string, ips: readonly string[]) =>
    time.until(`${name} has ${ips.join()}`, async () => (await addressesOf(name)).join() === ips.join());

  it('stays where it is when older ones with its key no longer name their address', async () => {
    const shared = { [key('shared-address')]: 'unpinned' };
    await apply('a-pinned', { ...at(81), loadBalancerIP: '192.0.2.90' }, shared);
    await apply('b-pinned', at(82), { ...shared, [key('addresses')]: '192.0.2.90' });
    for (const name of ['a-pinned', 'b-pinned']) await untilItHas(name);
    await apply('member', at(83), shared);
    const addresses = await untilItHas('member');
    await rig.settled();
    await rig.stopLeader();
    await apply('a-pinned', at(81), shared);
    await apply('b-pinned', at(82), shared);
    await rig.start();
    for (const name of ['a-pinned', 'b-pinned', 'member']) await untilItIsAt(name, addresses);
    await time.until('the one that moved is warned', async () =>
      (await rig.events('a-pinned', 'Service')).includes('AddressLost'),
    );
    for (const name of ['a-pinned', 'b-pinned', 'member']) await rig.remove(serviceType, name);
  });

  it('stays where it is when it frees the port for which an older one with its key waits', async () => {
    const shared = { [key('shared-address')]: 'waited' };
    await apply('a-waiting', { loadBalancerIP: '192.0.2.91' }, shared);
    await untilItHas('a-waiting');
    // Ages are compared in whole seconds.
    await rig.settled(1100);
    await apply('yielding', {}, shared);
    const addresses = await untilItHas('yielding');
    await apply('a-waiting', {}, shared);
    await rig.waitFor('a-waiting', 'Accepted', 'False Conflicted');
    assert.deepEqual(await addressesOf('a-waiting'), ['192.0.2.91']);
    await apply('yielding', at(81), shared);
    for (const name of ['a-waiting', 'yielding']) await untilItIsAt(name, addresses);
    for (const name of ['a-waiting', 'yielding']) await rig.remove(serviceType, name);
  });

  it('keeps its address of the other family when loadBalancerIP names one', async () => {
    const both = {
      ipFamilies: ['IPv4', 'IPv6'],
      ipFamilyPolicy: 'PreferDualStack',
      loadBalancerSourceRanges: ['10.0.0.0/8', '2001:db8:1::/48'],
    };
    await apply('dual', both);
    const [, second = ''] = await untilItHas('dual', 2);
    await apply('dual', { ...both, loadBalancerIP: '192.0.2.92' });
    await untilItIsAt('dual', ['192.0.2.92', second]);
    const { spec } = (await rig.get(virtualServiceType, 'dual')) ?? assert.fail();
    assert.deepEqual((spec as Raw)['sourceRanges'], both.loadBalancerSourceRanges);
    await apply('dual', both, { [key('addresses')]: '192.0.2.92' });
    await untilItIsAt('dual', ['192.0.2.92']);
    await rig.remove(serviceType, 'dual');
  });

  it('gets no rules on the nodes while it names the port of another one, also if a mistake hides that', async () => {
    const named = (...ports: readonly number[]) => ({
      loadBalancerIP: '192.0.2.80',
      ports: ports.map((port) => ({ name: `p${port}`, port, protocol: 'TCP' })),
    });
    await apply('early', named(80));
    await untilModeIs('early', 'VIP');
    await apply('early', named(80, 443), { [key('scheduler')]: 'none' });
    await apply('late', named(443));
    await untilModeIs('early', 'Proxy');
    await time.until('an event says so', async () =>
      (await rig.events('early', 'Service')).includes('PortTaken'),
    );
    await untilModeIs('late', 'VIP');
    await apply('early', named(80));
    await untilModeIs('early', 'VIP');
    for (const name of ['early', 'late']) await rig.remove(serviceType, name);
  });

  it('keeps its rules on the nodes while a change to Cluster is refused, since directors still send clients there', async () => {
    await apply('kept', { loadBalancerIP: '192.0.2.81' });
    await untilModeIs('kept', 'VIP');
    await apply('kept', { loadBalancerIP: '198.18.0.1', externalTrafficPolicy: 'Cluster' });
    await rig.waitFor('kept', 'Accepted', 'False AddressNotInPool');
    await rig.settled();
    assert.deepEqual(await ingressOf('kept'), [{ ip: '192.0.2.81', ipMode: 'VIP' }]);
    await apply('kept', { loadBalancerIP: '192.0.2.81', externalTrafficPolicy: 'Cluster' });
    await rig.waitFor('kept', 'Accepted', 'True Accepted');
    await rig.settled();
    assert.equal((await ingressOf('kept'))[0].ipMode, 'VIP', 'nodes serve it until the director does');
    await rig.director('a');
    await untilModeIs('kept', 'Proxy');
    await rig.remove(serviceType, 'kept');
  });

  it("gets its first address from the pool that MetalLB's annotation names", async () => {
    await rig.pool('hinted', { addresses: ['203.0.113.9'] });
    await apply('hinted', {}, { 'metallb.io/address-pool': environment.clusterName('hinted') });
    assert.deepEqual(await untilItHas('hinted'), ['203.0.113.9']);
    await rig.remove(serviceType, 'hinted');
  });

  it('keeps its address from one that waits for it, also when the controller starts again', async () => {
    const fromSmall = { [key('address-pool')]: environment.clusterName('small') };
    await apply('zzz', {}, fromSmall);
    assert.deepEqual(await untilItHas('zzz'), ['203.0.113.1']);
    await apply('aaa', {}, fromSmall);
    await rig.waitFor('aaa', 'AddressAssigned', 'False PoolExhausted');
    await rig.restart();
    await rig.settled();
    assert.deepEqual([await addressesOf('zzz'), await addressesOf('aaa')], [['203.0.113.1'], []]);
    for (const name of ['zzz', 'aaa']) await rig.remove(serviceType, name);
  });

  it('keeps the address that another load balancer has given it', async () => {
    const { metadata } = await apply('moved', {}, {}, []);
    const ingress = [{ ip: '192.0.2.77' }];
    await rig.client.mergePatch(
      serviceType,
      metadata,
      { status: { loadBalancer: { ingress } } },
      { subresource: 'status' },
    );
    await rig.restart({ servesWithoutClass: true });
    await rig.waitFor('moved', 'AddressAssigned', 'True Assigned');
    await rig.settled();
    assert.deepEqual(await addressesOf('moved'), ['192.0.2.77']);
    await rig.remove(serviceType, 'moved');
  });

  it('keeps that address in its status while loadBalancerIP names one that cannot be granted', async () => {
    await rig.stopLeader();
    const { metadata } = await apply('stuck', { loadBalancerIP: '198.18.0.1' });
    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.78' }] } };
    await rig.client.mergePatch(serviceType, metadata, { status }, { subresource: 'status' });
    await rig.start();
    await rig.waitFor('stuck', 'Accepted', 'False AddressNotInPool');
    await rig.settled();
    assert.deepEqual(await addressesOf('stuck'), ['192.0.2.78']);
    await apply('stuck');
    await rig.waitFor('stuck', 'AddressAssigned', 'True Assigned');
    assert.deepEqual(await rig.vips('stuck'), ['192.0.2.78']);
    await rig.remove(serviceType, 'stuck');
  });
});
