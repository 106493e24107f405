import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import {
  addressPoolType,
  directorType,
  nodeType,
  podType,
  realServerType,
  serviceType,
  virtualServiceType,
} from '#cluster';
import { until } from '../support/until.ts';
import { echo, echoes, NodeAddressRig, type RigNode } from './node-address-rig.ts';

const poolAnnotation = 'networking.lvs-operator.io/address-pool';
const local = { externalTrafficPolicy: 'Local', healthCheckNodePort: 32000 };

suite("services on a director's own address, beside a second director and an ordinary VIP", () => {
  let rig: NodeAddressRig;
  let [own, other]: RigNode[] = [];
  let client, vip;
  before(async () => {
    rig = await NodeAddressRig.start(2);
    [own, other] = rig.nodes;
    client = rig.network.client;
    vip = rig.network.vip4(0);
    for (const port of [22, 9100]) await rig.sockets.serve(own.host, 'TCP', port);
    await rig.createNodePool(own, [53, 80, 81, 82, 83, 443]);
    const spec = { addresses: [vip], namespaces: ['*'], announce: { l2: {} }, realServerCIDRs: [own.ip4] };
    await rig.objects.create(addressPoolType, 'lan', { spec });
    await rig.createService('vip', {
      port: 80,
      pods: [other.pods[0]],
      annotations: { [poolAnnotation]: 'lan' },
    });
    await rig.createService('web', { port: 80, pods: [own.pods[0], other.pods[0]] });
    await rig.createService('dns', { port: 53, protocol: 'UDP', pods: [other.pods[1]] });
    await rig.createService('local', { port: 443, pods: [own.pods[0], other.pods[0]], spec: local });
  });
  after(() => rig?.close());

  test('they share it by port, for clients, hosts and pods, and only its director has them', async () => {
    for (const ip of [own.ip4, own.ip6])
      for (const from of [client, own.host, other.host, own.pods[0], own.pods[1], other.pods[0]]) {
        await rig.untilServedBy([own.pods[0], other.pods[0]], ip, 80, from);
        await rig.untilServedBy([other.pods[1]], ip, 53, from, { protocol: 'UDP' });
      }
    await rig.untilServedBy([other.pods[0]], vip, 80);
    for (const port of [22, 9100]) await rig.untilServedBy([own.host], own.ip4, port);
    await rig.untilSays('web', /Ready=True Ready/);
    assert.deepEqual(
      await rig.ingress('web'),
      [own.ip4, own.ip6].map((ip) => ({ ip, ipMode: 'Proxy' })),
    );
    assert.deepEqual((await other.host.check(['ipvsadm', '-Ln'])).match(/^(TCP|UDP) +\S+/gm), [
      `TCP  ${vip}:80`,
    ]);
    await rig.assertAddressesUntouched(own);
  });

  test("with Local, the node's pods see clients, and pods reach their own service", async () => {
    for (const family of ['ip4', 'ip6']) {
      await rig.untilServedBy([own.pods[0]], own[family], 443);
      assert.deepEqual(await rig.sample(client, own[family], 443), [`pod1 sees ${client[family]}`]);
      for (const from of [own.host, other.host, ...own.pods, other.pods[0]])
        await rig.untilServedBy([own.pods[0]], own[family], 443, from);
    }
    await rig.untilSays('local', /Ready=True Ready/);
    assert.deepEqual(
      await rig.ingress('local'),
      [own.ip4, own.ip6].map((ip) => ({ ip, ipMode: 'Proxy' })),
    );
  });

  test("a connection from the other director's host outlasts its synchronization to that host", async () => {
    const targets = [own.ip4, own.ip6].flatMap((ip) => [80, 443].map((port) => ({ ip, port })));
    const held = await Promise.all(targets.map(({ ip, port }) => rig.sockets.hold(other.host, ip, port)));
    const copyOf = ({ remoteFamily, remotePort }) => {
      const vip = remoteFamily === 'IPv4' ? 'C0000201' : '[\\da-f:]+:0001';
      return new RegExp(
        `^TCP \\S+ \\S+ +${vip} ${remotePort.toString(16).padStart(4, '0')} .* ESTABLISHED +SYNC`,
        'im',
      );
    };
    const hasCopy = async (socket) =>
      copyOf(socket).test(await other.host.check(['cat', '/proc/net/ip_vs_conn_sync']));
    for (const { socket } of held) {
      await until(
        'the other director has a copy of the connection',
        async () => !(await echoes(socket)) || hasCopy(socket),
      );
      for (let count = 0; count < 5; count++) assert.ok(await echoes(socket), `port ${socket.remotePort}`);
    }
    for (const { socket } of held) socket.destroy();

    // The control: an untracked connection keeps its source port, so its copy takes its packets.
    const bypass = ['OUTPUT', '-d', own.ip4, '-p', 'tcp', '--dport', '443', '-j', 'CT', '--notrack'];
    await other.host.check(['iptables', '-t', 'raw', '-I', ...bypass]);
    const { socket } = await rig.sockets.hold(other.host, own.ip4, 443);
    await until('the connection breaks', async () => !(await echoes(socket)));
    await other.host.check(['iptables', '-t', 'raw', '-D', ...bypass]);
    socket.destroy();
  });

  test('health checks and weights apply, and no client sees the refusal of one server', async () => {
    const [first, second] = own.pods;
    const setService = (spec: object) => rig.objects.patch(virtualServiceType, 'checked', { spec });
    const setWeight = (weight: number) => rig.objects.patch(realServerType, first.name, { spec: { weight } });
    await rig.sockets.serve(first, 'TCP', 7001);
    await rig.objects.create(virtualServiceType, 'checked', {
      spec: { ports: [{ port: 82, targetPort: 7000 }] },
    });
    for (const pod of own.pods) {
      await rig.sockets.serve(pod, 'TCP', 7000);
      await rig.objects.patch(podType, pod.name, { metadata: { labels: { pod: pod.name } } });
      const spec = {
        virtualServiceRef: { name: 'checked' },
        podSelector: { matchLabels: { pod: pod.name } },
      };
      await rig.objects.create(realServerType, pod.name, { spec });
    }
    await rig.untilServedBy(own.pods, own.ip4, 82);
    await setService({ healthCheck: { tcp: {}, port: 7001 } });
    await rig.untilServedBy([first], own.ip4, 82);
    await setService({ healthCheck: null });
    await setWeight(0);
    await rig.untilServedBy([second], own.ip4, 82);
    await setWeight(100);
    await rig.untilServedBy(own.pods, own.ip4, 82);

    await second.check([
      'iptables',
      '-A',
      'INPUT',
      '-p',
      'tcp',
      '--dport',
      '7000',
      '-j',
      'REJECT',
      '--reject-with',
      'tcp-reset',
    ]);
    const answers = await rig.sample(client, own.ip4, 82, { timeoutMs: 10_000 });
    assert.deepEqual(
      answers.map((text) => text.split(' ')[0]),
      [first.name],
    );
    await rig.objects.remove(virtualServiceType, 'checked');
  });

  test('a server that leaves keeps its connections until its drain ends', async () => {
    const [first, second] = own.pods;
    const addServer = ({ name }) =>
      rig.objects.create(realServerType, `draining-${name}`, {
        spec: { virtualServiceRef: { name: 'draining' }, podSelector: { matchLabels: { pod: name } } },
      });
    for (const pod of own.pods) {
      await rig.sockets.serve(pod, 'TCP', 7002, { onConnection: echo(pod.name) });
      await rig.objects.patch(podType, pod.name, { metadata: { labels: { pod: pod.name } } });
    }
    await rig.objects.create(virtualServiceType, 'draining', {
      spec: { ports: [{ port: 83, targetPort: 7002 }] },
    });
    await addServer(first);
    await rig.untilServedBy([first], own.ip4, 83);
    const { socket } = await rig.sockets.hold(client, own.ip4, 83);
    assert.ok(await echoes(socket));
    await addServer(second);
    await rig.objects.remove(realServerType, `draining-${first.name}`);
    await rig.untilServedBy([second], own.ip4, 83);
    assert.ok(await echoes(socket));

    // The control: the connection ends with the drain.
    await rig.objects.patch(virtualServiceType, 'draining', { spec: { drain: { timeoutSeconds: 1 } } });
    await until('the connection breaks', async () => !(await echoes(socket)));
    socket.destroy();
    await rig.objects.remove(virtualServiceType, 'draining');
  });

  test('a tenant gets no other port, and no DR or source ranges', async () => {
    const pods = [own.pods[1]];
    await rig.createService('exporter', { port: 9100, pods });
    await rig.untilSays('exporter', /Accepted=False PortNotInPool: AddressPool own does not allow port 9100/);
    const annotations = { 'networking.lvs-operator.io/forwarding': 'DR' };
    await rig.createService('direct', { port: 81, pods, annotations, spec: local });
    await rig.untilSays('direct', /Accepted=False NotOnNodeAddress: DR cannot/);
    await rig.createService('ranges', {
      port: 81,
      pods,
      spec: { loadBalancerSourceRanges: ['192.0.2.0/24'] },
    });
    await rig.untilSays('ranges', /Accepted=False NotOnNodeAddress: A source range cannot/);
    await rig.untilServedBy([own.host], own.ip4, 9100);
    assert.deepEqual(await rig.sample(client, own.ip4, 81), ['ECONNREFUSED']);
    for (const name of ['exporter', 'direct', 'ranges']) {
      assert.deepEqual((await rig.ingress(name)) ?? [], []);
      await rig.objects.remove(serviceType, name);
    }
  });

  test('the address stays a real server, except on a port of its services', async () => {
    const ports = [
      { name: 'host', port: 90, targetPort: 9100 },
      { name: 'loop', port: 91, targetPort: 80 },
    ];
    for (const { name, ...port } of ports) {
      const forwarding = { sourceNAT: true };
      await rig.objects.create(virtualServiceType, name, {
        spec: { addresses: [{ ip: vip }], ports: [port], forwarding },
      });
      await rig.objects.create(realServerType, name, {
        spec: { virtualServiceRef: { name }, addresses: [own.ip4] },
      });
    }
    await rig.untilServedBy([own.host], vip, 90);
    await rig.untilSays('loop', /TCP 192.0.2.1:80 is a virtual service/, realServerType);
    // IPVS refuses with an ICMP error, and the kernel sends a client at most six of them at once.
    const questions = Array.from({ length: 4 }, () => ({ vip, port: 91 }));
    for (const { outcome } of await rig.sockets.askMany(client, questions))
      assert.equal(outcome, 'ECONNREFUSED');
  });

  test('a program of the host is named, and gets its port back as soon as the pool drops it', async () => {
    await rig.sockets.serve(own.host, 'TCP', 81);
    await rig.createService('second', { port: 81, pods: [own.pods[1]] });
    await rig.untilServedBy([own.pods[1]], own.ip4, 81);
    await rig.untilSays('second', /A program of the host listens on TCP port 81/);
    const { socket } = await rig.sockets.hold(client, own.ip4, 81);
    await rig.objects.patch(addressPoolType, 'own', {
      spec: { announce: { node: { ports: [53, 80, 443] } } },
    });
    // A drain would last for five minutes, because this connection is open.
    await rig.untilServedBy([own.host], own.ip4, 81);
    await rig.untilSays('second', /Ready=False PortNotInPool/);
    await rig.untilServedBy([own.pods[0], other.pods[0]], own.ip4, 80);
    socket.destroy();
  });

  test('a port that the host may choose as a source port is named until it is reserved', async () => {
    await rig.objects.patch(addressPoolType, 'own', {
      spec: { announce: { node: { ports: [53, 80, 443, 51_820] } } },
    });
    await rig.createService('tunnel', { port: 51_820, protocol: 'UDP', pods: [own.pods[1]] });
    await rig.untilSays('tunnel', /if they get 51820 as their source port/);
    await own.host.sysctl({ 'net/ipv4/ip_local_reserved_ports': '8080,51810-51820' });
    await rig.untilSays('tunnel', /^(?![^]*source port)/);
  });

  test('a drained director keeps serving it, and its drain ends', async () => {
    const { socket } = await rig.sockets.hold(client, own.ip4, 80);
    await rig.drain(own);
    await rig.untilSays(own.name, /Drained=True/, directorType);
    await rig.untilServedBy([own.pods[0], other.pods[0]], own.ip4, 80);
    await rig.untilServedBy([other.pods[0]], vip, 80);
    assert.ok(await echoes(socket));
    assert.match(await rig.conditions('web'), /Ready=True Ready/);
    await rig.drain(own, false);
  });

  test('the service is not Ready without its director, and keeps its address', async () => {
    const setReady = (status) =>
      rig.objects.patch(
        nodeType,
        own.name,
        { status: { conditions: [{ type: 'Ready', status }] } },
        'status',
      );
    await own.director.stop();
    await setReady('Unknown');
    await rig.untilSays('web', /Ready=False .*\bn1\b/);
    assert.equal((await rig.ingress('web')).length, 2);
    await setReady('True');
    await own.director.start();
    await rig.untilSays('web', /Ready=True Ready/);
  });

  test('its services end with the pool, and no director takes or removes the address', async () => {
    await rig.objects.remove(addressPoolType, 'own');
    await rig.untilSays('web', /Ready=False/);
    await until(
      'the services have left the kernel',
      async () => !(await own.host.check(['ipvsadm', '-Ln'])).includes(`  ${own.ip4}:80`),
    );
    await rig.assertAddressesUntouched(own);
    await rig.untilServedBy([own.host], own.ip4, 22);
    await until('the address has left the status', async () => !(await rig.ingress('local'))?.length);
  });
});

suite('one node with a /32 address and a bridge for its pods', () => {
  let rig: NodeAddressRig;
  before(async () => {
    rig = await NodeAddressRig.start(1, async (starting) => {
      const [node] = starting.nodes;
      const { ip4 } = starting.network.client;
      await starting.bridgePods(node);
      await node.host.ip([
        `addr add ${node.ip4}/32 dev eth0`,
        `addr del ${node.ip4}/24 dev eth0`,
        `route replace ${ip4} dev eth0`,
        `route replace default via ${ip4}`,
      ]);
    });
  });
  after(() => rig?.close());

  test('clients keep their address, pods get SNAT, and cleanup leaves the address', async () => {
    const [node] = rig.nodes;
    const { client } = rig.network;
    await rig.createNodePool(node, [80]);
    await rig.createService('tcp', { port: 80, pods: [node.pods[0]], spec: local });
    await rig.createService('udp', { port: 80, protocol: 'UDP', pods: [node.pods[0]], spec: local });
    for (const protocol of ['TCP', 'UDP'])
      for (const [family, bridge] of [
        ['ip4', '10.244.1.1'],
        ['ip6', 'fd00:10:244:1::1'],
      ]) {
        await rig.untilServedBy([node.pods[0]], node[family], 80, client, { protocol });
        const see = (from) => rig.sample(from, node[family], 80, { protocol });
        assert.deepEqual(await see(client), [`pod1 sees ${client[family]}`]);
        for (const pod of node.pods) assert.deepEqual(await see(pod), [`pod1 sees ${bridge}`]);
      }
    await rig.untilSays('tcp', /Ready=True Ready/);
    await node.director.stop();
    assert.equal(
      (await node.director.command(['cleanup', '--state-dir', node.director.stateDirectory])).code,
      0,
    );
    assert.doesNotMatch(await node.host.check(['sh', '-c', 'ipvsadm -Ln; iptables-save']), /TCP|LVS-/);
    await rig.assertAddressesUntouched(node);
  });
});
