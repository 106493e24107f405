import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import type net from 'node:net';
import { after, before, it } from 'node:test';
import {
  backendTlsPolicyType,
  balancingPolicyType,
  certificateReportName,
  configMapType,
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  grpcRouteType,
  httpRouteType,
  nodeType,
  parseSwitchService,
  podType,
  referenceGrantType,
  serviceType,
  switchPodLabels,
} from '#cluster';
import { makeCertificate } from '#http-server';
import { controllerAccount } from '../chart/deployment.ts';
import type { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import { controllerName } from '../unit/controller/gateways/gateway-rig.ts';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { askRaw, request } from '../lab/http-client.ts';
import type { LabHost } from '../lab/host.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitchPod } from '../lab/switch-pod.ts';
import { until } from '../support/until.ts';
import { GrpcClient, grpcServer } from './grpc.ts';
import { askByHttp2, startClients } from './keep-alive-clients.ts';
import { OperatorRig, neighbour } from './operator-rig.ts';

/**
 * What pods behind a switch speak, and how it finds those that fail: a client, a director, a switch on host 1, and pods on the
 * others. Pods 2 and 3 answer HTTP, pod 4 gRPC, pod 5 HTTPS. Host 6 is the sorry server.
 */

const port = 8080;
/** In the certificate of pod 5. Clients ask for another one. */
const podName = 'cart.example.org';
const certificateOfPod = () => makeCertificate(podName, Date.now(), randomBytes(8));
const first = certificateOfPod();
const secure = https.createServer(first, (_, answer) => answer.end('server5'));
let rig: OperatorRig;
let sockets: LabSockets;
let pod: LabSwitchPod | undefined;
/** Pods that answer their health check with 500. */
const failing = new Set<number>();
/** How often pod 5 got plain text. */
let plain = 0;

before(async () => {
  rig = await OperatorRig.start(6, 1, undefined, { hasSwitches: true });
  sockets = new LabSockets();
  const system = rig.cluster.objectsIn(controllerAccount.namespace);
  const { objects } = rig.cluster;
  await system.create(configMapType, certificateReportName, {});
  const hear = async (host: number, server: net.Server): Promise<void> => {
    const onConnection = (socket: net.Socket) => void server.emit('connection', socket);
    await sockets.serve(hostOf(host), 'TCP', port, { onConnection });
  };
  for (const host of [2, 3, 6])
    await hear(
      host,
      http.createServer((asked, answer) => {
        answer.statusCode = asked.url === '/health' && failing.has(host) ? 500 : 200;
        answer.end(`server${host}`);
      }),
    );
  await hear(4, grpcServer(4));
  secure.on('clientError', (error: Error) => (plain += /http request/i.test(error.message) ? 1 : 0));
  await hear(5, secure);
  for (const [service, hosts] of [
    ['web', [2, 3]],
    ['calls', [4]],
    ['cart', [5]],
  ] as const) {
    const spec = { selector: { app: service }, ports: [{ port: 80, targetPort: port }] };
    await objects.create(serviceType, service, { spec });
    for (const host of hosts)
      await objects.createPod(
        `pod-${host}`,
        rig.rip(host),
        { app: service },
        { cpu: host === 3 ? '3' : '1' },
      );
    await writeSlice(
      objects,
      service,
      hosts.map((host) => `pod-${host}`),
      port,
    );
  }
  await objects.create(gatewayClassType, 'lvs', { spec: { controllerName } });
  await objects.create(balancingPolicyType, 'site', {
    spec: {
      healthCheck: { http: { path: '/health' }, intervalSeconds: 1, timeoutSeconds: 1, failureThreshold: 1 },
      sorryServer: { addresses: [rig.rip(6)], port },
    },
  });
  const parametersRef = { group: balancingPolicyType.group, kind: 'BalancingPolicy', name: 'site' };
  await openGateway('site', 80, { infrastructure: { parametersRef } });
  await openGateway('plain', 81);
  const route = (gateway: string, service: string) => ({
    spec: { parentRefs: [{ name: gateway }], rules: [{ backendRefs: [{ name: service, port: 80 }] }] },
  });
  await objects.create(httpRouteType, 'web', route('site', 'web'));
  const calls = route('plain', 'calls').spec;
  await objects.create(grpcRouteType, 'calls', { spec: { ...calls, hostnames: ['grpc.example.org'] } });
  const cart = route('plain', 'cart').spec;
  await objects.create(httpRouteType, 'cart', { spec: { ...cart, hostnames: ['www.example.org'] } });
  pod = new LabSwitchPod(hostOf(1), rig.cluster.kubeconfig);
  await pod.start();
  await system.createPod('switch-1', rig.rip(1), switchPodLabels);
  const question = { path: '/readyz', address: rig.rip(1), port: 9442 };
  await until(
    'the switch is ready',
    async () => (await askEndpoint(sockets, rig.network.director, question)).status === 200,
  );
  const services = async () => (await system.list(serviceType)).map(parseSwitchService);
  await until('both Gateways have their Services', async () => (await services()).length === 2);
  for (const { name: service, ports } of await services())
    for (const { port: own, targetPort } of ports)
      await writeSlice(system, service, ['switch-1'], targetPort, `http-${own}`);
});
after(async () => {
  sockets.close();
  await pod?.stop();
  await rig.close();
});

function hostOf(number: number): LabHost {
  const host = rig.network.realServers[number - 1];
  assert.ok(host);
  return host;
}

async function openGateway(gateway: string, listening: number, more: object = {}): Promise<void> {
  await rig.cluster.objects.create(gatewayType, gateway, {
    spec: {
      gatewayClassName: 'lvs',
      addresses: [{ value: rig.network.vip4(listening - 80) }],
      listeners: [{ name: 'http', port: listening, protocol: 'HTTP' }],
      ...more,
    },
  });
}

/** What Kubernetes writes for the pods of a Service. */
async function writeSlice(
  objects: ClusterObjects,
  service: string,
  pods: readonly string[],
  ...[target, portName = '']: readonly [number, string?]
): Promise<void> {
  const endpoints = [];
  for (const each of pods) {
    const { metadata, status } = await objects.get(podType, each);
    const { namespace, uid } = metadata;
    const { podIP } = status as { readonly podIP: string };
    endpoints.push({
      addresses: [podIP],
      conditions: { ready: true },
      targetRef: { kind: 'Pod', namespace, name: each, uid },
    });
  }
  const { namespace } = (await objects.get(serviceType, service)).metadata;
  await objects.create(endpointSliceType, `${service}-x`, {
    metadata: { name: `${service}-x`, namespace, labels: { 'kubernetes.io/service-name': service } },
    addressType: 'IPv4',
    endpoints,
    ports: [{ name: portName, port: target, protocol: 'TCP' }],
  });
}

const ask = async (host: string, gateway = 81, path = '/') =>
  askRaw(
    sockets,
    rig.network.client,
    { vip: rig.network.vip4(gateway - 80), port: gateway },
    request(path, host),
  );

async function untilAnswered(what: string, ...servers: readonly number[]): Promise<void> {
  await until(
    what,
    async () => {
      const answers = new Set<string>();
      for (let sent = 0; sent < 6; sent++) answers.add((await ask('www.example.org', 80)).body);
      return [...answers].toSorted().join() === servers.map((server) => `server${server}`).join();
    },
    { seen: () => pod?.log.slice(-3000) },
  );
}

it('a pod that fails the check of the policy gets no requests, and without any other the sorry server does', async () => {
  await untilAnswered('both pods serve', 2, 3);
  failing.add(2);
  await untilAnswered('the other one serves', 3);
  failing.add(3);
  await untilAnswered('the sorry server serves', 6);
  failing.clear();
  await untilAnswered('both serve again', 2, 3);
});

it('a pod with more CPU gets more requests, and one that is ending only those of its sessions', async () => {
  const { objects } = rig.cluster;
  const askWith = async (count: number, cookie = '') => {
    const text = request('/', 'www.example.org', ...(cookie === '' ? [] : [`Cookie: ${cookie}`]));
    const answers = [];
    for (let sent = 0; sent < count; sent++)
      answers.push(await askRaw(sockets, rig.network.client, { vip: rig.network.vip4(0), port: 80 }, text));
    return answers;
  };
  const spec = { weightPolicy: { type: 'CPULimit' }, requests: { persistence: {} } };
  await objects.patch(balancingPolicyType, 'site', { spec });
  await until('shares follow the limits', async () => {
    const answers = await askWith(40);
    return answers.filter(({ body }) => body === 'server3').length === 30;
  });
  const [begun] = (await askWith(4)).filter(({ body }) => body === 'server3');
  const [cookie = ''] = begun?.headers.get('set-cookie')?.split(';') ?? [];
  assert.match(cookie, /^lvs-session-/);
  const { endpoints } = await objects.get(endpointSliceType, 'web-x');
  const ending = (endpoints as readonly object[]).map((endpoint, index) =>
    index === 0 ? endpoint : { ...endpoint, conditions: { ready: false, serving: true, terminating: true } },
  );
  await objects.patch(endpointSliceType, 'web-x', { endpoints: ending });
  await untilAnswered('new clients go to the other pod', 2);
  assert.deepEqual(new Set((await askWith(8, cookie)).map(({ body }) => body)), new Set(['server3']));
  await objects.patch(endpointSliceType, 'web-x', { endpoints: ending.slice(0, 1) });
  await until('the session moves when its pod is gone', async () => {
    const [answer] = await askWith(1, cookie);
    return answer?.body === 'server2';
  });
});

it('calls of gRPC reach their pod through director and switch', async () => {
  await until('there is a route', async () => (await ask('grpc.example.org')).status !== 404);
  const client = new GrpcClient(sockets.connect(rig.network.client, rig.network.vip4(1), 81));
  const { code, echo, trailers } = await client.call({
    method: 'shop.Cart/Add',
    authority: 'grpc.example.org',
  });
  client.close();
  assert.deepEqual([code, echo?.server, trailers['x-served-by']], ['OK', 4, '4']);
});

it('a pod gets TLS where a BackendTLSPolicy says so, and no request is lost when its authority changes', async () => {
  const { objects } = rig.cluster;
  const host = 'www.example.org';
  const authorities = (...pems: readonly string[]) => ({ data: { 'ca.crt': pems.join('') } });
  await until('it gets plain text', async () => (await ask(host)).status >= 400 && plain > 0);
  await objects.create(configMapType, 'ca', authorities(first.cert));
  await objects.create(backendTlsPolicyType, 'cart', {
    spec: {
      targetRefs: [{ group: '', kind: 'Service', name: 'cart' }],
      validation: { hostname: podName, caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] },
    },
  });
  await until('it answers by TLS', async () => (await ask(host)).body === 'server5');
  const before = plain;
  const change = async (...pems: readonly string[]): Promise<void> => {
    const reloads = () => pod?.log.split('change=Reload').length ?? 0;
    const last = reloads();
    await objects.patch(configMapType, 'ca', authorities(...pems));
    await until('HAProxy has the authorities', () => reloads() > last);
  };
  const second = certificateOfPod();
  const clients = startClients(() => sockets.connect(rig.network.client, rig.network.vip4(1), 81));
  await change(first.cert, second.cert);
  secure.setSecureContext(second);
  await change(second.cert);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
  // The negative control: an authority that has not signed its certificate, and then none.
  await change(first.cert);
  assert.equal((await ask(host)).status, 503);
  await objects.patch(configMapType, 'ca', authorities());
  await until('there is no authority', async () => (await ask(host)).status === 500);
  assert.equal(plain, before);
});

/** A Service with one pod, and a route to it for the host `NAME.example.org`. */
async function publish(name: string, podOfService: string, spec: object): Promise<string> {
  const { objects } = rig.cluster;
  const host = `${name}.example.org`;
  await objects.create(serviceType, name, { spec });
  await writeSlice(objects, name, [podOfService], port);
  const rules = [{ backendRefs: [{ name, port: 80 }] }];
  await objects.create(httpRouteType, name, {
    spec: { parentRefs: [{ name: 'plain' }], hostnames: [host], rules },
  });
  return host;
}

it('HTTPRouteServiceTypes', async () => {
  const ports = [{ port: 80, targetPort: port }];
  const hosts = [
    await publish('by-hand', 'pod-2', { ports }),
    await publish('headless', 'pod-2', { ports, clusterIP: 'None', selector: { app: 'web' } }),
    await publish('headless-by-hand', 'pod-2', { ports, clusterIP: 'None' }),
  ];
  for (const host of hosts) await until(`${host} answers`, async () => (await ask(host)).body === 'server2');
});

it('HTTPRouteBackendProtocolH2C', async () => {
  // Pod 4 speaks nothing but HTTP/2.
  const ports = [{ port: 80, targetPort: port, appProtocol: 'kubernetes.io/h2c' }];
  const host = await publish('h2c', 'pod-4', { ports, selector: { app: 'calls' } });
  const createConnection = () => sockets.connect(rig.network.client, rig.network.vip4(1), 81);
  await until('it answers', async () => {
    // The reload for this backend may end a connection.
    const session = http2.connect(`http://${host}`, { createConnection }).on('error', () => {});
    const answer = await askByHttp2(session, '/').catch(() => undefined);
    session.destroy();
    return answer?.status === 200 && answer.body.includes('"server":4');
  });
});

it("a tenant's EndpointSlice reaches no kubelet and no pod of another namespace, whatever the pool allows", async () => {
  const { objects } = rig.cluster;
  const address = rig.rip(6);
  const kubelet = http.createServer((_, response) => response.end('kubelet'));
  await sockets.serve(hostOf(6), 'TCP', 10_250, {
    onConnection: (socket) => void kubelet.emit('connection', socket),
  });
  for (const [name, target] of [
    ['kubelet', 10_250],
    ['vault', port],
  ]) {
    const { metadata } = await objects.create(serviceType, name, {
      spec: { ports: [{ port: 80, targetPort: target }] },
    });
    await objects.create(endpointSliceType, name, {
      metadata: { name, namespace: metadata.namespace, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      endpoints: [{ addresses: [address] }],
      ports: [{ name: '', port: target, protocol: 'TCP' }],
    });
    const rules = [{ backendRefs: [{ name, port: 80 }] }];
    await objects.create(httpRouteType, name, {
      spec: { parentRefs: [{ name: 'plain' }], hostnames: [`${name}.example.org`], rules },
    });
  }
  const untilResponses = (...wanted) =>
    until(`the responses are ${wanted.join()}`, async () => {
      const responses = [await ask('kubelet.example.org'), await ask('vault.example.org')];
      return responses.map(({ status, body }) => (status === 200 ? body : status)).join() === wanted.join();
    });
  // The negative control: as long as the host is outside the cluster, the pool alone decides.
  await untilResponses('kubelet', 'server6');

  const bank = rig.cluster.objectsIn(neighbour);
  await bank.createPod('vault', address, { app: 'vault' });
  await untilResponses(503, 503);
  await bank.patch(podType, 'vault', { status: { phase: 'Succeeded' } }, 'status');
  await untilResponses('kubelet', 'server6');

  await objects.createNode('worker');
  await objects.patch(
    nodeType,
    'worker',
    { status: { addresses: [{ type: 'InternalIP', address }] } },
    'status',
  );
  await untilResponses(503, 'server6');
  await objects.patch(nodeType, 'worker', { spec: { podCIDRs: [`${address}/32`] } });
  await untilResponses(503, 503);
  await objects.remove(nodeType, 'worker');
  await untilResponses('kubelet', 'server6');
});

it('HTTPRouteReferenceGrant, HTTPRouteInvalidBackendRefUnknownKind and a filter of another program, with requests', async () => {
  const { objects } = rig.cluster;
  const far = rig.cluster.objectsIn(neighbour);
  await far.create(serviceType, 'far', { spec: { selector: { app: 'far' }, ports: [{ port: 80 }] } });
  await far.createPod('far-1', rig.rip(6), { app: 'far' });
  await writeSlice(far, 'far', ['far-1'], port);
  const host = 'grants.example.org';
  const to = (value: string, ref: object, ...filters: readonly object[]) => ({
    matches: [{ path: { value } }],
    filters,
    backendRefs: [{ name: 'by-hand', port: 80, ...ref }],
  });
  const extensionRef = { group: 'example.org', kind: 'Login', name: 'staff' };
  const rules = [
    to('/far', { name: 'far', namespace: neighbour }),
    to('/odd', { group: 'example.org', kind: 'Bucket' }),
    to('/admin', {}, { type: 'ExtensionRef', extensionRef }),
    to('/', {}),
  ];
  const { metadata } = await objects.create(httpRouteType, 'grants', {
    spec: { parentRefs: [{ name: 'plain' }], hostnames: [host], rules },
  });
  const untilAnswers = (...wanted: readonly (string | number)[]) =>
    until(`the answers are ${wanted.join()}`, async () => {
      const answers = [];
      for (const path of ['/far', '/odd', '/admin', '/']) answers.push(await ask(host, 81, path));
      return answers.map(({ status, body }) => (status === 200 ? body : status)).join() === wanted.join();
    });
  await untilAnswers(500, 500, 500, 'server2');
  const from = [{ group: httpRouteType.group, kind: 'HTTPRoute', namespace: metadata.namespace }];
  await far.create(referenceGrantType, 'far', { spec: { from, to: [{ group: '', kind: 'Service' }] } });
  await untilAnswers('server6', 500, 500, 'server2');
  await far.remove(referenceGrantType, 'far');
  await untilAnswers(500, 500, 500, 'server2');
});
