/** A controller and a director beside the real kube-proxy. */
import { NodeRig } from '../../kernel/node-rig.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { podNetworks } from '../../lab/kube-proxy.ts';
import { findServerProgram } from '../../long/lab/kubernetes-programs.ts';
import { compareOutcomes } from './compare-outcomes.ts';
import { startAll } from './hosts.ts';

compareOutcomes('a Service with source ranges', {
  right: { client: true, node: true, bannedClient: false, pod: false, director: false, idleSeconds: 8000 },
  setUp: async (program, context) => {
    const rig = await NodeRig.start([2], [1], findServerProgram('kube-proxy'));
    context.after(() => rig.close());
    const { controller, director, network } = rig.operator;
    const [{ host: node, pods }] = rig.nodes;
    const banned = '192.0.2.201';
    await Promise.all([controller.stop(), director.stop()]);
    await director.command(['cleanup', '--state-dir', director.stateDirectory]);
    await director.host.check(['ipvsadm', '--set', '900', '0', '0']);
    await network.client.ip([`addr add ${banned}/24 dev eth0`]);
    await iptables(director.host, `-A INPUT -s ${banned} -j DROP`);
    await iptables(
      node,
      `-t nat -A POSTROUTING -s ${podNetworks.IPv4} ! -d ${podNetworks.IPv4} -j MASQUERADE`,
    );
    const processes = await startAll(program, controller, director);
    await rig.startPods(pods[0]);
    await rig.createService(
      {
        ipFamilies: ['IPv4'],
        ipFamilyPolicy: 'SingleStack',
        clusterIPs: ['10.96.0.10'],
        externalTrafficPolicy: 'Cluster',
        loadBalancerSourceRanges: ['192.0.2.101/32', '192.0.2.200/29'],
      },
      { 'networking.lvs-operator.io/addresses': rig.vip },
    );
    const isServed = async (host: typeof node, options = {}) =>
      (await rig.sockets.ask(host, rig.vip, 80, { timeoutMs: 2500, ...options })).outcome === 'answered';
    const observe = async () => ({
      client: await isServed(network.client),
      node: await isServed(node),
      bannedClient: await isServed(network.client, { from: banned }),
      pod: await isServed(pods[1]),
      director: await isServed(director.host),
      idleSeconds: Number(/\d+/.exec(await director.host.check(['ipvsadm', '-L', '--timeout']))),
    });
    return { processes, observe };
  },
});
