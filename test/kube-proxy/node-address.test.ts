import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { addressPoolType, serviceType } from '#cluster';
import { echoes, NodeAddressRig, type RigNode } from '../kernel/node-address-rig.ts';
import { RealKubeProxy, realKubeProxyPath } from '../lab/real-kube-proxy.ts';
import { until } from '../support/until.ts';

suite("a node's address beside a real kube-proxy in ipvs mode", () => {
  let rig: NodeAddressRig;
  let [own, other]: RigNode[] = [];
  const proxies: RealKubeProxy[] = [];
  before(async () => {
    assert.ok(realKubeProxyPath, 'LVS_KUBE_PROXY has to name kube-proxy. Run: npm run test:apiserver');
    rig = await NodeAddressRig.start(2);
    [own, other] = rig.nodes;
    const excluded = [`${own.ip4}/32`, `${own.ip6}/128`, `${rig.network.vip4(0)}/32`];
    const flags = { 'ipvs-exclude-cidrs': excluded.join(), 'ipvs-strict-arp': 'true' };
    for (const node of rig.nodes)
      proxies.push(await RealKubeProxy.start(node, rig.cluster.kubeconfig, 'ipvs', undefined, flags));
  });
  after(() => rig?.close());

  const untilProxied = (clusterIp: string) =>
    until(`kube-proxy serves ${clusterIp}`, async () => {
      for (const proxy of proxies) assert.ok(!proxy.isOver, proxy.log.slice(-3000));
      const tables = await Promise.all(rig.nodes.map(({ host }) => host.check(['ipvsadm', '-Ln'])));
      return tables.every((table) => table.includes(` ${clusterIp}:`));
    });

  test('its services, a NodePort, the host and an ordinary VIP all work', async () => {
    const { client } = rig.network;
    const vip = rig.network.vip4(0);
    const pods = [own.pods[0], other.pods[0]];
    await rig.sockets.serve(own.host, 'TCP', 10_250);
    await rig.sockets.serve(client, 'TCP', 80);
    await rig.createNodePool(own, [80, 443]);
    await rig.objects.create(addressPoolType, 'lan', {
      spec: { addresses: [vip], namespaces: ['*'], announce: { l2: {} } },
    });
    const { nodePort } = await rig.createService('web', { port: 80, pods });
    await rig.createService('local', {
      port: 443,
      pods,
      spec: { externalTrafficPolicy: 'Local', healthCheckNodePort: 32_000 },
    });
    await rig.createService('vip', {
      port: 80,
      pods,
      annotations: { 'networking.lvs-operator.io/address-pool': 'lan' },
    });
    await untilProxied('10.96.1.3');

    for (const from of [client, own.host, other.host, ...pods]) {
      for (const ip of [own.ip4, own.ip6]) {
        await rig.untilServedBy(pods, ip, 80, from);
        await rig.untilServedBy([own.pods[0]], ip, 443, from);
        await rig.untilServedBy([own.host], ip, 10_250, from);
      }
      await rig.untilServedBy(pods, vip, 80, from);
    }
    await rig.untilServedBy(pods, own.ip4, nodePort);
    await rig.untilServedBy([client], client.ip4, 80, own.host);
    assert.deepEqual(await rig.sample(client, own.ip4, 443), [`pod1 sees ${client.ip4}`]);

    // kube-proxy looks for foreign services whenever a Service changes.
    const { socket } = await rig.sockets.hold(client, own.ip4, 80);
    await rig.createService('later', { port: 81, pods });
    await untilProxied('10.96.1.4');
    assert.ok(await echoes(socket));
    await rig.assertAddressesUntouched(own);
  });

  test('with ipMode VIP, kube-proxy gives the address to the other node: the control', async () => {
    await rig.controller.stop();
    const status = { loadBalancer: { ingress: [{ ip: own.ip4, ipMode: 'VIP' }] } };
    await rig.objects.patch(serviceType, 'web', { status }, 'status');
    await until('the other node has it', async () =>
      (await other.host.check(['ip', 'addr', 'show', 'to', own.ip4])).includes('kube-ipvs0'),
    );
  });
});
