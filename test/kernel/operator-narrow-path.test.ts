import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { LabHost, runInLab } from '../lab/host.ts';
import { until } from '../support/until.ts';
import { NodeRig, answerBytes } from './node-rig.ts';

/**
 * A client behind a link that carries smaller packets than the others, as tunnels and many home connections do. Who sends too
 * much hears of it by ICMP. These errors go to the virtual address, and have to reach the pod:
 *
 *      pod ── node ──────┬── router ══ 1280 bytes ══ far
 *             director ──┘
 */

const far = new LabHost('far', `far-${process.pid}`);
let rig: NodeRig;

before(async () => {
  rig = await NodeRig.start([1]);
  const { client: router, directors, realServers } = rig.operator.network;
  await runInLab(['ip', 'netns', 'add', far.namespace]);
  await router.ip([
    `link add eth1 mtu 1280 type veth peer name eth0 mtu 1500 netns ${far.namespace}`,
    'link set eth1 up',
    'addr add 198.18.0.1/24 dev eth1',
    'addr add 2001:db8:fa::1/64 dev eth1 nodad',
  ]);
  await router.sysctl({ 'net/ipv4/ip_forward': 1, 'net/ipv6/conf/all/forwarding': 1 });
  await far.ip([
    'link set lo up',
    'link set eth0 up',
    'addr add 198.18.0.2/24 dev eth0',
    'addr add 2001:db8:fa::2/64 dev eth0 nodad',
    'route add default via 198.18.0.1',
    'route add default via 2001:db8:fa::1',
  ]);
  for (const host of [...directors, ...realServers])
    await host.ip([
      `route add 198.18.0.0/24 via ${router.ip4}`,
      `route add 2001:db8:fa::/64 via ${router.ip6}`,
    ]);
  await rig.createService();
  await rig.startPods(...rig.nodes.flatMap(({ pods }) => pods));
  await rig.untilServing(...rig.nodes.flatMap(({ pods }) => pods));
});
after(async () => {
  await rig.close();
  far.killAll();
  await runInLab(['ip', 'netns', 'del', far.namespace]);
});

/** How much of a large answer arrives at both addresses. */
function download(): Promise<readonly number[]> {
  return Promise.all(
    [rig.vip, rig.vip6].map(async (vip) => {
      const { socket, outcome } = await rig.sockets.hold(far, vip, 80);
      assert.equal(outcome, 'answered', vip);
      let bytes = 0;
      socket.on('data', (chunk) => (bytes += chunk.length)).write('x');
      const isWhole = until('all is there', () => bytes >= answerBytes, { timeoutMs: 20_000 });
      await isWhole.catch(() => {});
      socket.destroy();
      return bytes;
    }),
  );
}

const whole = [answerBytes, answerBytes];

it('nothing large arrives while errors are lost (negative control)', async () => {
  const { client: router } = rig.operator.network;
  const rules = [
    ['iptables', '-p', 'icmp', '--icmp-type', 'fragmentation-needed'],
    ['ip6tables', '-p', 'icmpv6', '--icmpv6-type', 'packet-too-big'],
  ] as const;
  for (const [command, ...match] of rules)
    await router.check([command, '-A', 'OUTPUT', ...match, '-j', 'DROP']);
  assert.deepEqual(
    (await download()).map((bytes) => bytes < answerBytes),
    [true, true],
  );
  for (const [command] of rules) await router.check([command, '-F', 'OUTPUT']);
});

it('large answers arrive with externalTrafficPolicy: Local', async () => {
  assert.deepEqual(await download(), whole);
});

it('large answers arrive with externalTrafficPolicy: Cluster', async () => {
  await rig.change({ externalTrafficPolicy: 'Cluster', healthCheckNodePort: null });
  await until('pods see the director', async () =>
    Object.keys(await rig.ask(4)).every((one) => / sees /.test(one)),
  );
  assert.deepEqual(await download(), whole);
});
