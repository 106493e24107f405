import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { after, before, it } from 'node:test';
import tls from 'node:tls';
import {
  certificateReportName,
  configMapType,
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  httpRouteType,
  parseSwitchService,
  podType,
  secretType,
  serviceType,
  switchPodLabels,
  tlsRouteType,
} from '#cluster';
import { makeCertificate } from '#http-server';
import { sessionSecretName } from '../../src/l7/switch/cluster/session-secrets.ts';
import { controllerAccount } from '../chart/deployment.ts';
import type { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import { controllerName } from '../unit/controller/gateways/gateway-rig.ts';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { askRaw, request } from '../lab/http-client.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitchPod } from '../lab/switch-pod.ts';
import { startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { startClients } from './keep-alive-clients.ts';
import { OperatorRig, neighbour } from './operator-rig.ts';

/** HTTPS in a cluster: client, director, two switches, two servers of two tenants. The test is what else a cluster has. */

let rig: OperatorRig;
let sockets: LabSockets;
/** Of the controller and the switches. */
let system: ClusterObjects;
let others: ClusterObjects;
const switches: LabSwitchPod[] = [];

before(async () => {
  rig = await OperatorRig.start(4, 1, undefined, { hasSwitches: true });
  sockets = new LabSockets();
  system = rig.cluster.objectsIn(controllerAccount.namespace);
  others = rig.cluster.objectsIn(neighbour);
  await system.create(configMapType, certificateReportName, {});
  await system.create(secretType, sessionSecretName, {});
  await startServers(rig.network.realServers.slice(2), { http: [8080] });
  await rig.cluster.objects.create(gatewayClassType, 'lvs', { spec: { controllerName } });
  await serve(rig.cluster.objects, 3, 0);
  await serve(others, 4, 1);
  for (const host of rig.network.realServers.slice(0, 2)) {
    const pod = new LabSwitchPod(host, rig.cluster.kubeconfig);
    switches.push(pod);
    await pod.start();
    await system.createPod(`switch-${switches.length}`, rig.rip(switches.length), switchPodLabels);
    const readyz = { path: '/readyz', address: rig.rip(switches.length), port: 9442 };
    const isReady = async () => (await askEndpoint(sockets, rig.network.director, readyz)).status === 200;
    await until('the switch is ready', isReady);
  }
  const services = async () => (await system.list(serviceType)).map(parseSwitchService);
  await until('both Gateways have their Services', async () => (await services()).length === 2);
  for (const { name, ports } of await services())
    await writeSlice(system, name, {
      pods: ['switch-1', 'switch-2'],
      ports: ports.map(({ port, targetPort }) => ({
        name: `http-${port}`,
        port: targetPort,
        protocol: 'TCP',
      })),
    });
});
after(async () => {
  sockets.close();
  for (const each of switches) await each.stop();
  await rig.close();
});

/** Listeners for connections whose TLS ends in the switch, or at the server, which speaks none. */
const byName = [
  { name: 'ending', mode: 'Terminate', certificateRefs: [{ name: 'second' }] },
  { name: 'passing', mode: 'Passthrough' },
].map(({ name, ...tls }) => ({ name, port: 443, protocol: 'TLS', hostname: `${name}.example.org`, tls }));

/** A tenant with one server and one Gateway, both for the same host names. */
async function serve(objects: ClusterObjects, server: number, address: number): Promise<void> {
  const spec = { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] };
  await objects.create(serviceType, 'web', { spec });
  await objects.createPod(`web-${server}`, rig.rip(server), { app: 'web' });
  await writeSlice(objects, 'web', { pods: [`web-${server}`], ports: [{ port: 8080, protocol: 'TCP' }] });
  await objects.create(secretType, 'web', certificate(`tenant-${server}`));
  await objects.create(secretType, 'second', certificate('second.example.org'));
  const https = (name: string, more = {}) => ({
    name,
    port: 443,
    protocol: 'HTTPS',
    tls: { certificateRefs: [{ name }] },
    ...more,
  });
  await objects.create(gatewayType, 'site', {
    spec: {
      gatewayClassName: 'lvs',
      addresses: [{ value: rig.network.vip4(address) }],
      listeners: [
        { name: 'http', port: 80, protocol: 'HTTP' },
        https('web'),
        https('second', { hostname: 'second.example.org' }),
        // One tenant has them beside HTTPS, so that its connections are handed over.
        ...(address === 0 ? byName : []),
      ],
    },
  });
  const parent = (sectionName: string) => [{ name: 'site', sectionName }];
  const filters = [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https', statusCode: 301 } }];
  await objects.create(httpRouteType, 'to-https', {
    spec: { parentRefs: parent('http'), rules: [{ filters }] },
  });
  const rules = [{ backendRefs: [{ name: 'web', port: 80 }] }];
  const parentRefs = [...parent('web'), ...parent('second')];
  await objects.create(httpRouteType, 'site', { spec: { parentRefs, rules } });
  for (const { name, hostname } of address === 0 ? byName : [])
    await objects.create(tlsRouteType, name, {
      spec: { parentRefs: parent(name), hostnames: [hostname], rules },
    });
}

function certificate(host: string): Readonly<Record<string, unknown>> {
  const { cert, key } = makeCertificate(host, Date.now(), randomBytes(8));
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  return { type: 'kubernetes.io/tls', data: { 'tls.crt': base64(cert), 'tls.key': base64(key) } };
}

/** What Kubernetes writes for the pods of a Service. */
async function writeSlice(
  objects: ClusterObjects,
  service: string,
  { pods, ports }: { readonly pods: readonly string[]; readonly ports: readonly object[] },
): Promise<void> {
  const endpoints = await Promise.all(
    pods.map(async (name) => {
      const { metadata, status } = await objects.get(podType, name);
      const { podIP } = status as { readonly podIP: string };
      const { namespace, uid } = metadata;
      return {
        addresses: [podIP],
        conditions: { ready: true },
        targetRef: { kind: 'Pod', namespace, name, uid },
      };
    }),
  );
  const labels = { 'kubernetes.io/service-name': service };
  const { namespace } = (await objects.get(serviceType, service)).metadata;
  await objects.create(endpointSliceType, `${service}-x`, {
    metadata: { name: `${service}-x`, namespace, labels },
    addressType: 'IPv4',
    endpoints,
    ports,
  });
}

const connect = (address = 0, options: tls.ConnectionOptions = {}): tls.TLSSocket =>
  tls.connect({
    socket: sockets.connect(rig.network.client, rig.network.vip4(address), 443),
    servername: 'www.example.org',
    rejectUnauthorized: false,
    ...options,
  });

/** What a browser sees: the name in the certificate, and which server answers. */
async function see(address: number, host = 'www.example.org', options: tls.ConnectionOptions = {}) {
  const socket = connect(address, { servername: host, ...options });
  try {
    await once(socket, 'secureConnect');
    const name = String(socket.getPeerCertificate().subject?.CN);
    socket.write(`GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    return `${name} ${/^HTTP\/1.1 (\d+)/.exec(text)?.[1]} ${text.split('\r\n\r\n')[1]}`;
  } catch (error) {
    return error instanceof Error && 'code' in error ? String(error.code) : String(error);
  } finally {
    socket.destroy();
  }
}

const untilSeen = async (address: number, host: string, wanted: RegExp): Promise<void> => {
  let seen = '';
  await until(
    `${host} shows ${String(wanted)}`,
    async () => {
      // Directors send clients to both switches in turn.
      const both = [await see(address, host), await see(address, host)];
      seen = both.join();
      return both.every((one) => wanted.test(one));
    },
    { seen: () => `${seen}\n${switches[0]?.log.slice(-3000)}` },
  );
};

it('two tenants have the same host names, and each its own address, certificate and servers', async () => {
  await untilSeen(0, 'www.example.org', /^tenant-3 200 server3/);
  await untilSeen(1, 'www.example.org', /^tenant-4 200 server4/);
  await untilSeen(0, 'second.example.org', /^second.example.org 200 server3/);
  await untilSeen(0, 'ending.example.org', /^second.example.org 200 server3/);
  // The server answers the first bytes of TLS with words of HTTP.
  await untilSeen(0, 'passing.example.org', /^ERR_SSL_/);
  const { status, headers } = await askRaw(sockets, rig.network.client, { vip: rig.vip }, request('/a?b=c'));
  assert.deepEqual([status, headers.get('location')], [301, 'https://www.example.org/a?b=c']);
});

it('a client that comes back resumes its session at either switch', async () => {
  let session: Buffer | undefined;
  let resumed = 0;
  for (let nth = 0; nth < 20; nth++) {
    const socket = connect(0, session === undefined ? {} : { session });
    socket.on('session', (ticket: Buffer) => (session = ticket));
    await once(socket, 'secureConnect');
    if (socket.isSessionReused()) resumed++;
    socket.write('GET / HTTP/1.1\r\nHost: www.example.org\r\nConnection: close\r\n\r\n');
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    assert.match(text, /^HTTP\/1.1 200/);
  }
  // All but the first one. Directors send clients to both switches in turn.
  assert.equal(resumed, 19);
});

it('a certificate is renewed under traffic, and no request is lost', async () => {
  const clients = startClients(() => connect(), { count: 4 });
  await rig.cluster.objects.patch(secretType, 'web', certificate('renewed'));
  await untilSeen(0, 'www.example.org', /^renewed 200 server3/);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
  await untilSeen(1, 'www.example.org', /^tenant-4 200 server4/);
});

it('a broken, deleted or foreign certificate disturbs nobody else', async () => {
  const clients = startClients(() => connect(), { count: 4 });
  const { objects } = rig.cluster;
  const data = { 'tls.crt': Buffer.from('no certificate').toString('base64') };
  await objects.patch(secretType, 'second', { data });
  const told = async () => JSON.stringify((await objects.get(gatewayType, 'site')).status);
  await until('the Gateway says so', async () => (await told()).includes('holds no certificate'));
  // The last good one.
  await untilSeen(0, 'second.example.org', /^second.example.org 200/);
  await objects.remove(secretType, 'second');
  await until('the Gateway says that it is gone', async () => (await told()).includes('There is no Secret'));
  // Its host has no certificate of its own any more, and no other listener serves it.
  await untilSeen(0, 'second.example.org', /^(renewed 404|ECONNRESET)/);
  await objects.create(secretType, 'second', certificate('second.example.org'));
  await untilSeen(0, 'second.example.org', /^second.example.org 200/);
  const { answered, failures } = await clients.stop();
  console.log(`${answered} requests answered`);
  assert.deepEqual(failures, {});
});

it('a Gateway that is deleted ends, and the other one goes on', async () => {
  const clients = startClients(() => connect(), { count: 4 });
  await others.remove(gatewayType, 'site');
  await untilSeen(1, 'www.example.org', /^E[A-Z]+$/);
  assert.deepEqual((await clients.stop()).failures, {});
  // The negative control: without its certificate, such clients fail.
  await rig.cluster.objects.remove(secretType, 'web');
  await rig.cluster.objects.remove(secretType, 'second');
  await untilSeen(0, 'www.example.org', /^E[A-Z]+$/);
  // Those of before may have had their last answers by the old certificate.
  const failing = startClients(() => connect(), { count: 4 });
  assert.notDeepEqual((await failing.stop()).failures, {});
});
