import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  podType,
  referenceGrantType,
  serviceType,
  tcpRouteType,
  udpRouteType,
} from '#cluster';
import { controllerName } from '../unit/controller/gateways/gateway-rig.ts';
import { LabSockets, countByServer } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { neighbour, OperatorRig } from './operator-rig.ts';

/** The packets of the conformance tests of the Gateway API, with their numbers, and what else a route promises. */

const podPort = 3000;
let rig: OperatorRig;
let sockets: LabSockets;

before(async () => {
  rig = await OperatorRig.start(4);
  sockets = new LabSockets();
  for (const server of rig.network.realServers) {
    await sockets.serve(server, 'TCP', podPort);
    await sockets.serve(server, 'UDP', podPort, { address: server.rip4 });
  }
  await service('one', [1]);
  await service('two', [2, 3]);
  await service('far', [4], neighbour);
  const { objects } = rig.cluster;
  await objects.create(gatewayClassType, 'lvs', { spec: { controllerName } });
  await objects.create(gatewayType, 'shared', {
    spec: {
      gatewayClassName: 'lvs',
      addresses: [{ value: rig.vip }],
      listeners: [
        ...Object.entries(ports).map(([name, port]) => ({ name, port, protocol: 'TCP' })),
        { name: 'dns', port: 53, protocol: 'UDP' },
      ],
    },
  });
});
after(async () => {
  sockets.close();
  await rig.close();
});

const ports = { weighted: 9001, missing: 9002, oldest: 9003, granted: 9004, changing: 9005, idle: 9006 };
type Section = keyof typeof ports;

/** A Service with one pod on each of these servers. */
async function service(name: string, servers: readonly number[], namespace = 'default'): Promise<void> {
  const objects = rig.cluster.objectsIn(namespace);
  const protocols = ['TCP', 'UDP'];
  await objects.create(serviceType, name, {
    spec: {
      selector: { app: name },
      ports: protocols.map((protocol) => ({ name: protocol, protocol, port: 80 })),
    },
  });
  const endpoints = [];
  for (const server of servers) {
    const pod = `pod-${server}`;
    await objects.createPod(pod, rig.rip(server), { app: name });
    const { metadata } = await objects.get(podType, pod);
    const targetRef = { kind: 'Pod', namespace, name: pod, uid: metadata.uid };
    endpoints.push({ addresses: [rig.rip(server)], conditions: { ready: true }, targetRef });
  }
  await objects.create(endpointSliceType, `${name}-x`, {
    metadata: { name: `${name}-x`, namespace, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    endpoints,
    ports: protocols.map((protocol) => ({ name: protocol, protocol, port: podPort })),
  });
}

const backend = (name: string, weight = 1, more: object = {}) => ({ name, port: 80, weight, ...more });

/** Makes the route of a listener, or gives it other backends. */
async function route(sectionName: Section, backendRefs: readonly object[], name: string = sectionName) {
  const spec = { parentRefs: [{ name: 'shared', sectionName }], rules: [{ backendRefs }] };
  const { objects } = rig.cluster;
  const isNew = await objects.get(tcpRouteType, name).then(
    () => false,
    () => true,
  );
  await (isNew ? objects.create(tcpRouteType, name, { spec }) : objects.patch(tcpRouteType, name, { spec }));
}

/** Who answered how many connections, ten at a time. */
async function ask(section: Section, count: number): Promise<Readonly<Record<string, number>>> {
  const questions = Array.from({ length: count }, () => ({ vip: rig.vip, port: ports[section] }));
  return countByServer(await sockets.askMany(rig.network.client, questions, 10));
}

/** Until connections reach exactly these servers; `(none)` is a refusal. */
const untilReached = (section: Section, ...servers: readonly string[]): Promise<unknown> =>
  until(`${section} reaches ${servers.join()}`, async () => {
    const reached = Object.keys(await ask(section, 40)).toSorted();
    return reached.join() === servers.toSorted().join();
  });

it('a listener without a route refuses everybody', async () => {
  await untilReached('idle', '(none)');
});

it('TCPRouteWeightedRouting: 70 to 30 to 0 of 500 connections, whatever the number of pods', async () => {
  await route('weighted', [backend('one', 70), backend('two', 30), backend('two', 0)]);
  await untilReached('weighted', 'server1', 'server2', 'server3');
  const { server1 = 0, server2 = 0, server3 = 0 } = await ask('weighted', 500);
  assert.equal(server1 + server2 + server3, 500);
  assert.ok(Math.abs(server1 - 350) <= 25, `${server1} of 500 are not 70 percent`);
});

it('TCPRouteInvalidBackendRefNonexistent: its share of 20 percent is refused, and no more', async () => {
  await route('missing', [backend('one', 80), backend('nobody', 20)]);
  await untilReached('missing', 'server1', '(none)');
  assert.deepEqual(await ask('missing', 50), { server1: 40, '(none)': 10 });
});

it('the share of a Service whose addresses no AddressPool allows is refused, and not given to others', async () => {
  const { objects } = rig.cluster;
  await objects.create(serviceType, 'legacy', { spec: { ports: [{ name: 'TCP', port: 80 }] } });
  await objects.create(endpointSliceType, 'legacy-x', {
    metadata: { name: 'legacy-x', namespace: 'default', labels: { 'kubernetes.io/service-name': 'legacy' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['198.51.100.7'], conditions: { ready: true } }],
    ports: [{ name: 'TCP', protocol: 'TCP', port: podPort }],
  });
  await route('missing', [backend('one', 80), backend('legacy', 20)]);
  await until('its share is refused', async () => {
    const { server1, '(none)': refused } = await ask('missing', 50);
    return server1 === 40 && refused === 10;
  });
});

it('a route whose backends all have weight 0 refuses everybody', async () => {
  await route('missing', [backend('one', 0), backend('two', 0)]);
  await untilReached('missing', '(none)');
});

it('TCPRouteMultipleRoutesAttachment: 100 connections reach the oldest route, and then the next', async () => {
  await route('oldest', [backend('one')], 'a-older');
  await route('oldest', [backend('two')], 'b-newer');
  await untilReached('oldest', 'server1');
  assert.deepEqual(await ask('oldest', 100), { server1: 100 });
  await rig.cluster.objects.remove(tcpRouteType, 'a-older');
  await untilReached('oldest', 'server2', 'server3');
});

it('UDPRoute: a datagram is answered', async () => {
  await rig.cluster.objects.create(udpRouteType, 'dns', {
    spec: { parentRefs: [{ name: 'shared' }], rules: [{ backendRefs: [backend('one')] }] },
  });
  await until('the server answers', async () => {
    const { server } = await sockets.ask(rig.network.client, rig.vip, 53, {
      protocol: 'UDP',
      timeoutMs: 500,
    });
    return server === 'server1';
  });
});

it('TCPRouteReferenceGrant: a grant that ends refuses new connections, and open ones go on', async () => {
  const others = rig.cluster.objectsIn(neighbour);
  await route('granted', [backend('far', 1, { namespace: neighbour })]);
  await untilReached('granted', '(none)');
  await others.create(referenceGrantType, 'far', {
    spec: {
      from: [{ group: gatewayType.group, kind: 'TCPRoute', namespace: 'default' }],
      to: [{ group: '', kind: 'Service', name: 'far' }],
    },
  });
  await untilReached('granted', 'server4');
  const { socket } = await sockets.hold(rig.network.client, rig.vip, ports.granted);
  await others.remove(referenceGrantType, 'far');
  await untilReached('granted', '(none)');
  assert.ok(!socket.destroyed, 'the open connection stays');
  socket.destroy();
});

it('the Gateway says so while its clients get no response, and names the server', async () => {
  const clientsServed = async () => {
    await sockets.ask(rig.network.client, rig.vip, ports.oldest, { timeoutMs: 900 });
    await sleep(500);
    const { status } = await rig.cluster.objects.get(gatewayType, 'shared');
    return status.conditions.find(({ type }) => type === 'ClientsServed');
  };
  const firewall = (verb: string) =>
    rig.network.realServers[1].check(`iptables ${verb} INPUT -p tcp --dport ${podPort} -j DROP`.split(' '));
  await firewall('-A');
  await until('the Gateway has the condition', async () => (await clientsServed()) !== undefined);
  const { status, reason, message } = await clientsServed();
  assert.deepEqual([status, reason], ['False', 'NoResponse']);
  assert.ok(message.includes(`real server ${rig.rip(2)}:${podPort} (`), message);
  await firewall('-D');
  await until('the condition is gone', async () => (await clientsServed()) === undefined);
});

it('no connection is lost while backends and weights change', async () => {
  await route('changing', [backend('one')]);
  await untilReached('changing', 'server1');
  let isOver = false;
  const seen: Record<string, number> = {};
  const traffic = (async () => {
    while (!isOver) {
      for (const [server, count] of Object.entries(await ask('changing', 10)))
        seen[server] = (seen[server] ?? 0) + count;
      // Without a pause, a fast machine fills the lab's conntrack table, which holds 8,192 connections.
      await sleep(50);
    }
  })();
  await route('changing', [backend('two')]);
  await untilReached('changing', 'server2', 'server3');
  await route('changing', [backend('two', 10), backend('one', 90)]);
  await untilReached('changing', 'server1', 'server2', 'server3');
  await route('changing', [backend('two', 90), backend('one', 10)]);
  await route('changing', [backend('one')]);
  await untilReached('changing', 'server1');
  isOver = true;
  await traffic;
  assert.equal(seen['(none)'], undefined, JSON.stringify(seen));
});

it('was served with the rights that deploy/ grants', () => {
  assert.deepEqual(
    rig.cluster.server.requests.filter(({ status }) => status === 403),
    [],
  );
});
