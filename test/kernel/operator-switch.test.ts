import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { apiGroup } from '#api';
import {
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  httpRouteType,
  parseGateway,
  parseSwitchService,
  podType,
  serviceType,
  switchPodLabels,
} from '#cluster';
import { serviceAccountToken } from '../apiserver/service-account.ts';
import { accountUser, controllerAccount, rightsOfRole } from '../chart/deployment.ts';
import type { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import { controllerName } from '../unit/controller/gateways/gateway-rig.ts';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { askRaw, request } from '../lab/http-client.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitchPod } from '../lab/switch-pod.ts';
import { startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { startClients } from './keep-alive-clients.ts';
import { OperatorRig } from './operator-rig.ts';

/** HTTPRoutes in a cluster: client, director, two switches, three servers. The test is what else a cluster has. */

let rig: OperatorRig;
let sockets: LabSockets;
/** Of the controller and the switches. */
let system: ClusterObjects;
const switches = new Map<number, LabSwitchPod>();

before(async () => {
  rig = await OperatorRig.start(5, 1, undefined, { hasSwitches: true });
  sockets = new LabSockets();
  system = rig.cluster.objectsIn(controllerAccount.namespace);
  await startServers(rig.network.realServers.slice(2), { http: [8080] });
  await rig.cluster.objects.create(serviceType, 'web', {
    spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] },
  });
  for (const server of [3, 4, 5])
    await rig.cluster.objects.createPod(`web-${server}`, rig.rip(server), { app: 'web' });
  await writeSlice(rig.cluster.objects, 'web', 8080, { 3: 'Ready' });
  const { objects } = rig.cluster;
  await objects.create(gatewayClassType, 'lvs', { spec: { controllerName } });
  await objects.create(gatewayType, 'site', {
    spec: {
      gatewayClassName: 'lvs',
      addresses: [{ value: rig.vip }],
      listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }],
    },
  });
  await objects.create(httpRouteType, 'site', {
    spec: { parentRefs: [{ name: 'site' }], rules: [{ backendRefs: [{ name: 'web', port: 80 }] }] },
  });
  for (const server of [1, 2]) await startSwitch(server);
  await writeSwitchSlice({ 1: 'Ready', 2: 'Ready' });
  await until('clients are served', async () => (await ask('/')) === 'server3');
});
after(async () => {
  sockets.close();
  for (const each of switches.values()) await each.stop();
  await rig.close();
});

type State = 'Ready' | 'Ending';

/** What Kubernetes writes for the pods of a Service, by the number of their host. */
async function writeSlice(
  objects: ClusterObjects,
  service: string,
  port: number,
  servers: Readonly<Record<number, State>>,
): Promise<void> {
  const namespace = objects === system ? controllerAccount.namespace : 'default';
  const prefix = objects === system ? 'switch' : 'web';
  const endpoints = [];
  for (const [server, state] of Object.entries(servers)) {
    const name = `${prefix}-${server}`;
    const { metadata } = await objects.get(podType, name);
    endpoints.push({
      addresses: [rig.rip(Number(server))],
      conditions: { ready: state === 'Ready', serving: true, terminating: state === 'Ending' },
      targetRef: { kind: 'Pod', namespace, name, uid: metadata.uid },
    });
  }
  const name = `${service}-x`;
  const body = {
    addressType: 'IPv4',
    endpoints,
    ports: [{ name: service === 'web' ? '' : 'http-80', port, protocol: 'TCP' }],
  };
  const labels = { 'kubernetes.io/service-name': service };
  await objects.get(endpointSliceType, name).then(
    () => objects.patch(endpointSliceType, name, body),
    () => objects.create(endpointSliceType, name, { metadata: { name, namespace, labels }, ...body }),
  );
}

async function writeSwitchSlice(states: Readonly<Record<number, State>>): Promise<void> {
  const services = async () => (await system.list(serviceType)).map(parseSwitchService);
  await until('the Gateway has its Service', async () => (await services()).length > 0);
  const [service] = await services();
  assert.ok(service?.ports[0]);
  await writeSlice(system, service.name, service.ports[0].targetPort, states);
}

async function startSwitch(server: number): Promise<void> {
  const host = rig.network.realServers[server - 1];
  assert.ok(host);
  const pod = new LabSwitchPod(host, rig.cluster.kubeconfig);
  switches.set(server, pod);
  await pod.start();
  await system.createPod(`switch-${server}`, rig.rip(server), switchPodLabels);
  await until('the switch is ready', async () => (await askSwitch(server, '/readyz')).status === 200, {
    seen: () => pod.log,
  });
}

const askSwitch = (server: number, path: string, token?: string) =>
  askEndpoint(sockets, rig.network.director, {
    path,
    address: rig.rip(server),
    port: 9442,
    ...(token === undefined ? {} : { token }),
  });

const ask = async (path: string) =>
  (await askRaw(sockets, rig.network.client, { vip: rig.vip }, request(path))).body;
const startBrowsers = () => startClients(() => sockets.connect(rig.network.client, rig.vip, 80));

it('tells Prometheus and people what it does, and nobody else', async () => {
  const reader = { namespace: 'default', name: 'prometheus' };
  const administrator = { url: rig.cluster.server.url };
  for (const right of rightsOfRole('lvs-metrics-reader'))
    rig.cluster.rights.granted.add(`${accountUser(reader)}: ${right}`);
  const stranger = await serviceAccountToken(administrator, { namespace: 'default', name: 'stranger' });
  assert.equal((await askSwitch(1, '/metrics')).status, 401);
  assert.equal((await askSwitch(1, '/metrics', stranger)).status, 403);
  const token = await serviceAccountToken(administrator, reader);
  for (let sent = 0; sent < 10; sent++) await ask('/');
  const answers = [await askSwitch(1, '/metrics', token), await askSwitch(2, '/metrics', token)];
  const text = answers.map(({ body }) => body).join('\n');
  assert.match(text, /^lvs_switch_ready 1$/m);
  assert.match(
    text,
    /^lvs_switch_requests_total\{listener="Gateway default\/site port 80",code="2xx"\} [1-9]/m,
  );
  assert.match(text, /^lvs_switch_backend_real_servers\{backend="Service default\/web:80"\} 1$/m);
  assert.match((await switches.get(1)?.status()) ?? '', /^Switch, running[^]*^Service default\/web:80 +1 /m);
});

it('admits only clients of the networks that its Gateway names', async () => {
  const admit = (networks: string | null) =>
    rig.cluster.objects.patch(gatewayType, 'site', {
      metadata: { annotations: { [`${apiGroup}/source-ranges`]: networks } },
    });
  await admit('203.0.113.0/24');
  await until('the client is refused', async () => (await ask('/')) === '');
  await admit('203.0.113.0/24, 192.0.2.200/32');
  await until('the client is served', async () => (await ask('/')) === 'server3');
  await admit('203.0.113.0/24');
  await until('the client is refused again', async () => (await ask('/')) === '');
  await admit(null);
  await until('everybody is served', async () => (await ask('/')) === 'server3');
});

it('takes a client as soon as a new listener is Programmed, and logs no error meanwhile', async () => {
  const { objects } = rig.cluster;
  const logs = () => [rig.director.log, rig.controller.log];
  const starts = logs().map(({ length }) => length);
  const listen = async (...ports: readonly number[]): Promise<void> => {
    const listeners = ports.map((port) => ({
      name: port === 80 ? 'http' : `http-${port}`,
      port,
      protocol: 'HTTP',
    }));
    await objects.patch(gatewayType, 'site', { spec: { listeners } });
    const read = async () => (await system.list(serviceType)).map(parseSwitchService)[0];
    await until('its Service has the ports', async () => (await read())?.ports.length === ports.length);
    const service = await read();
    await system.patch(endpointSliceType, `${service?.name}-x`, {
      ports: service?.ports.map(({ port, targetPort }) => ({
        name: `http-${port}`,
        port: targetPort,
        protocol: 'TCP',
      })),
    });
    await until('it is Programmed', async () => {
      const { status, generation } = parseGateway(await objects.get(gatewayType, 'site'));
      const programmed = status.conditions.find(({ type }) => type === 'Programmed');
      return programmed?.status === 'True' && programmed.observedGeneration === generation;
    });
  };
  // HAProxy is not reloaded again at once, so the second port opens late.
  for (const ports of [[81], [81, 82]]) {
    await listen(80, ...ports);
    for (const port of ports)
      assert.equal(
        (await askRaw(sockets, rig.network.client, { vip: rig.vip, port }, request('/'))).body,
        'server3',
      );
  }
  await listen(80);
  const lines = logs().flatMap((log, index) => log.slice(starts[index]).split('\n'));
  assert.deepEqual(
    lines.filter((line) => /\b(?:error|warn)\b/i.test(line)),
    [],
  );
});

it('counts its recent 5xx responses for inspect', async () => {
  const { objects } = rig.cluster;
  const rules = [
    {
      matches: [{ path: { type: 'PathPrefix', value: '/broken' } }],
      backendRefs: [{ name: 'gone', port: 80 }],
    },
  ];
  await objects.create(httpRouteType, 'broken', { spec: { parentRefs: [{ name: 'site' }], rules } });
  await until('the L7 switches count both kinds of responses', async () => {
    for (const path of ['/', '/broken', '/broken']) await ask(path);
    const { listeners } = JSON.parse((await switches.get(1)?.stats('default/site')) ?? '');
    const [{ responses, backendResponses }] = listeners;
    const ofWeb = backendResponses['Service default/web:80'];
    return (
      responses.serverErrors > 0 &&
      responses.total > responses.serverErrors &&
      ofWeb.total > 0 &&
      ofWeb.serverErrors === 0
    );
  });
  await objects.remove(httpRouteType, 'broken');
});

it('loses no request while its pods are replaced, its routes change and the process of a switch dies', async () => {
  const clients = startBrowsers();
  await writeSlice(rig.cluster.objects, 'web', 8080, { 3: 'Ready', 4: 'Ready' });
  await until('a new pod serves', async () => (await ask('/')) === 'server4');
  await writeSlice(rig.cluster.objects, 'web', 8080, { 3: 'Ending', 4: 'Ready' });
  await switches.get(1)?.killProduct();
  await writeSlice(rig.cluster.objects, 'web', 8080, { 4: 'Ready' });
  switches.get(1)?.startProduct();
  const rules = [
    { matches: [{ path: { type: 'PathPrefix', value: '/five' } }], backendRefs: [{ name: 'web', port: 80 }] },
    { backendRefs: [{ name: 'web', port: 80 }] },
  ];
  await rig.cluster.objects.patch(httpRouteType, 'site', { spec: { rules } });
  const isEverywhere = async (): Promise<boolean> => {
    const answers = await Promise.all(Array.from({ length: 10 }, () => ask('/five')));
    return answers.every((server) => server === 'server4');
  };
  await until('both switches know the new pod alone', isEverywhere);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
});

it('loses no request while a switch leaves', async () => {
  const clients = startBrowsers();
  await sleep(500);
  await writeSwitchSlice({ 1: 'Ready', 2: 'Ending' });
  await switches.get(2)?.leave(3);
  await writeSwitchSlice({ 1: 'Ready' });
  await sleep(1000);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
});

it('loses some if a switch ends without its hook', async () => {
  await system.endPod('switch-2');
  await startSwitch(2);
  await writeSwitchSlice({ 1: 'Ready', 2: 'Ready' });
  const serving = () =>
    [...(rig.eyes.table().get(`TCP ${rig.vip}:80`)?.realServers.values() ?? [])].filter(
      ({ config }) => config.weight > 0,
    );
  await until('the director sends clients to both', () => serving().length === 2);
  const clients = startBrowsers();
  await sleep(1000);
  await switches.get(2)?.stop();
  await sleep(1000);
  assert.notDeepEqual((await clients.stop()).failures, {});
});
