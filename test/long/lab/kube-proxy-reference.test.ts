/** The same Service is served by kube-proxy alone, as under MetalLB, and then by a director. The same clients get through. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { serviceType } from '#cluster';
import { NodeRig } from '../../kernel/node-rig.ts';
import { iptables } from '../../kernel/planned-move.ts';
import type { LabHost } from '../../lab/host.ts';
import { podNetworks } from '../../lab/kube-proxy.ts';
import { until } from '../../support/until.ts';
import { findServerProgram } from './kubernetes-programs.ts';

const lan = '192.0.2.0/24';
const ipv4 = { ipFamilies: ['IPv4'], ipFamilyPolicy: 'SingleStack', clusterIPs: ['10.96.0.10'] };

let rig: NodeRig;
let clients: Readonly<Record<string, LabHost>>;
let variants: readonly (readonly [policy: string, range: string | undefined])[];
const reference: (readonly string[])[] = [];

before(async () => {
  rig = await NodeRig.start([2], [1], findServerProgram('kube-proxy'));
  const [worker, director] = rig.nodes;
  const [server, pod] = worker?.pods ?? [];
  const [podOfDirector] = director?.pods ?? [];
  assert.ok(worker && director && server && pod && podOfDirector);
  const { client, directors } = rig.operator.network;
  clients = { outside: client, node: worker.host, pod, podOfDirector, director: director.host };
  // As flannel does it.
  await worker.host.ip([`route add 10.244.8.0/24 via ${directors[0]?.uplink.ip4}`]);
  for (const { host } of rig.nodes)
    await iptables(
      host,
      `-t nat -A POSTROUTING -s ${podNetworks.IPv4} ! -d ${podNetworks.IPv4} -j MASQUERADE`,
    );
  await rig.startPods(server);
  const ranges = [undefined, podNetworks.IPv4, lan, `${client.ip4}/32`];
  variants = ['Cluster', 'Local'].flatMap((policy) => ranges.map((range) => [policy, range] as const));
});
after(() => rig.close());

const setVariant = (policy: string, range: string | undefined): Promise<void> =>
  rig.change({
    externalTrafficPolicy: policy,
    loadBalancerSourceRanges: range === undefined ? null : [range],
  });

async function listServed(): Promise<readonly string[]> {
  const served = Object.entries(clients).map(async ([name, host]) => {
    const { outcome } = await rig.sockets.ask(host, rig.vip, 80, { timeoutMs: 2500 });
    return outcome === 'answered' ? [name] : [];
  });
  return (await Promise.all(served)).flat();
}

async function untilServed(expected: readonly string[] | undefined, what: string): Promise<void> {
  let served: readonly string[] = [];
  await until(what, async () => isDeepStrictEqual((served = await listServed()), expected), {
    timeoutMs: 60_000,
  }).catch(async () =>
    assert.deepEqual(served, expected, `${what}: ${served.join()}\n${await rig.explain()}`),
  );
}

it('kube-proxy judges a pod by its own address', async () => {
  const { network, cluster } = rig.operator;
  await rig.createService({ ...ipv4, loadBalancerClass: 'example.org/other' });
  const status = { loadBalancer: { ingress: [{ ip: rig.vip, ipMode: 'VIP' }] } };
  await cluster.objects.patch(serviceType, 'web', { status }, 'status');
  // MetalLB answers for the VIP with the MAC address of a node.
  await network.client.ip([`route add ${rig.vip} via 192.0.2.101`]);
  for (const [policy, range] of variants) {
    await setVariant(policy, range);
    for (const { name, host } of rig.nodes)
      await until(`${name} has the rules for ${policy} ${range}`, async () => {
        const rules = await host.check(['iptables-save', '-t', 'nat']);
        const isLocal = /^-A KUBE-EXT-.*pod traffic for/m.test(rules);
        const [, first] = /^-A KUBE-FW-\S+ -s (\S+)/m.exec(rules) ?? [];
        return rules.includes(`-d ${rig.vip}/32`) && isLocal === (policy === 'Local') && first === range;
      });
    reference.push(await listServed());
  }
  assert.deepEqual(reference.slice(0, 3), [
    Object.keys(clients),
    ['pod', 'podOfDirector'],
    ['outside', 'node', 'director'],
  ]);
  await network.client.ip([`route del ${rig.vip}`]);
  await cluster.objects.remove(serviceType, 'web');
});

it('a director serves the same clients', async () => {
  const spec = { ...ipv4, externalTrafficPolicy: 'Cluster' };
  await rig.createService(spec, { 'networking.lvs-operator.io/addresses': rig.vip });
  for (const [index, [policy, range]] of variants.entries()) {
    // An open connection keeps the NAT server draining, and so the port tracked, after the change to Local.
    if (policy === 'Local' && range === undefined) await rig.sockets.hold(clients['outside'], rig.vip, 80);
    await setVariant(policy, range);
    await untilServed(reference[index], `the clients of ${policy} ${range}`);
  }
});

it("clients from outside still pass through IPVS, and past kube-proxy's firewall", async () => {
  const { client, director } = rig.operator.network;
  await setVariant('Cluster', lan);
  await until('the pod sees the director', async () => {
    const { seen } = await rig.sockets.ask(client, rig.vip, 80, { timeoutMs: 2500 });
    return seen === director.uplink.ip4;
  });
  const { socket } = await rig.sockets.hold(client, rig.vip, 80);
  const port = (socket.localPort ?? 0).toString(16).toUpperCase().padStart(4, '0');
  assert.match(await director.check(['cat', '/proc/net/ip_vs_conn']), new RegExp(` ${port} .* ESTABLISHED`));
  assert.match(await director.check(['iptables', '-S', 'KUBE-PROXY-FIREWALL']), /-j DROP/);
  socket.destroy();
});

it("the director's firewall bans a client, before and behind kube-proxy's rules", async () => {
  const { client, director } = rig.operator.network;
  for (const command of ['-I', '-A']) {
    await iptables(director, `${command} INPUT -s ${client.ip4} -m conntrack --ctstate NEW -j DROP`);
    await untilServed(['node', 'director'], `a ban by ${command}`);
    await iptables(director, `-D INPUT -s ${client.ip4} -m conntrack --ctstate NEW -j DROP`);
    await untilServed(['outside', 'node', 'director'], 'the end of the ban');
  }
});

it('with ipMode: Proxy, a range for the nodes admits their pods: the control', async () => {
  await rig.annotate({ 'networking.lvs-operator.io/ip-mode': 'Proxy' });
  await until('the pod is served', async () => (await listServed()).includes('pod'));
});
