import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type http from 'node:http';
import https from 'node:https';
import type net from 'node:net';
import { after, before, it } from 'node:test';
import { makeCertificate } from '#http-server';
import type { Resource } from '#api';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** A real server that speaks TLS, and a BackendTLSPolicy for it in the same folder. */

const name = 'abc.example.com';
const certificate = makeCertificate(name, Date.now(), randomBytes(8));
/** Of the same name. */
const stranger = makeCertificate(name, Date.now(), randomBytes(8));
const other = makeCertificate('authority.example.com', Date.now(), randomBytes(8));
/** First bytes of connections that do not begin TLS. */
const plain: string[] = [];
const asked: string[] = [];
/** For each TLS connection, whether it has resumed a session. */
const handshakes: boolean[] = [];
let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(1, (server): net.Server => {
    const answer = (request: http.IncomingMessage, response: http.ServerResponse): void => {
      asked.push(String(Reflect.get(request.socket, 'servername')));
      response.setHeader('x-echo', 'yes');
      response.end(
        JSON.stringify({ server, method: request.method, url: request.url, headers: request.headers }),
      );
    };
    return https
      .createServer({ ...certificate }, answer)
      .on('secureConnection', (socket) => handshakes.push(socket.isSessionReused()))
      .on('clientError', (error: Error) => {
        if (/http request|wrong version/i.test(error.message)) plain.push(error.message);
      });
  });
});
after(() => rig.stop());

function configMap(pem: string): Resource {
  return toParsed({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'ca' }, data: { 'ca.crt': pem } });
}

function policy(validation: object, target: object = {}): Resource {
  return toParsed({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'BackendTLSPolicy',
    metadata: { name: 'tls' },
    spec: {
      targetRefs: [{ ...serverRef(1), ...target }],
      validation: {
        hostname: name,
        caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }],
        ...validation,
      },
    },
  });
}

const toServer = route('tls', [{ backendRefs: [serverRef(1)] }]);
const problems = () => rig.desired?.rejections.map(({ path, reason }) => `${path.join('.')}: ${reason}`);

async function askWith(authorities: string, validation = {}): Promise<number> {
  await rig.apply([toServer, configMap(authorities), policy(validation)]);
  assert.deepEqual(problems(), []);
  return (await rig.ask({ path: '/' })).status;
}

it('requests reach a server whose certificate is of an authority of the policy', async () => {
  assert.equal(await askWith(certificate.cert), 200);
  assert.deepEqual(asked.slice(-1), [name]);
  // One that comes first and has signed nothing does no harm.
  assert.equal(await askWith(other.cert + certificate.cert), 200);
  // An authority that is renewed keeps its name, and both count for a while.
  assert.equal(await askWith(stranger.cert + certificate.cert), 200);
  assert.equal(await askWith(certificate.cert + stranger.cert), 200);
});

it('no request reaches a server with a certificate of somebody else, or for another name', async () => {
  const before = asked.length;
  assert.equal(await askWith(other.cert), 503);
  assert.equal(await askWith(stranger.cert), 503);
  assert.equal(await askWith(certificate.cert, { hostname: 'other.example.com' }), 503);
  const ofSystem = { caCertificateRefs: [], wellKnownCACertificates: 'System' };
  assert.equal(await askWith(certificate.cert, ofSystem), 503);
  assert.equal(asked.length, before);
  assert.deepEqual(plain, []);
});

it('without its authorities, a policy lets no request through, and says so', async () => {
  await rig.apply([toServer, policy({})]);
  assert.deepEqual(problems(), ['spec.validation.caCertificateRefs.0.name: InvalidCACertificateRef']);
  assert.equal((await rig.ask({ path: '/' })).status, 500);
  assert.deepEqual(plain, []);
});

it('a policy can be for one port, and a wrong name is told', async () => {
  const authorities = configMap(certificate.cert);
  await rig.apply([toServer, authorities, policy({}, { sectionName: 'http' })]);
  assert.deepEqual(problems(), []);
  assert.equal((await rig.ask({ path: '/' })).status, 200);
  for (const [target, field] of [
    [{ sectionName: 'https' }, 'sectionName'],
    [{ name: 'server-9' }, 'name'],
  ] as const) {
    await rig.apply([toServer, authorities, policy({}, target)]);
    assert.deepEqual(problems(), [`spec.targetRefs.0.${field}: TargetNotFound`]);
  }
});

for (const reuseConnections of [undefined, 'Always'])
  it(`POST requests cause few full handshakes, with reuseConnections: ${reuseConnections}`, async () => {
    const [ours, theirs] = ['networking.lvs-operator.io', 'gateway.networking.k8s.io/v1'];
    const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }];
    const infrastructure = { parametersRef: { group: ours, kind: 'BalancingPolicy', name: 'p' } };
    const object = (apiVersion: string, kind: string, spec: object) =>
      toParsed({ apiVersion, kind, metadata: { name: 'p' }, spec });
    await rig.apply([
      object(`${ours}/v1alpha1`, 'BalancingPolicy', { requests: { reuseConnections } }),
      object(theirs, 'Gateway', { addresses: [{ value: '192.0.2.10' }], listeners, infrastructure }),
      object(theirs, 'HTTPRoute', { parentRefs: [{ name: 'p' }], rules: [{ backendRefs: [serverRef(1)] }] }),
      configMap(certificate.cert),
      policy({}),
    ]);
    handshakes.length = 0;
    for (let count = 0; count < 40; count++)
      assert.equal((await rig.ask({ method: 'POST', path: '/' })).status, 200);
    assert.ok(handshakes.filter((isResumed) => !isResumed).length < 10, `${handshakes}`);
    // HAProxy 2.6 always shares connections.
    const isShared =
      reuseConnections === 'Always' || /^Version: 2\./m.test(await sendCommand(rig.socket, 'show info'));
    assert.ok(
      isShared ? handshakes.length < 10 : handshakes.length === 40,
      `${handshakes.length} connections`,
    );
  });

it('without a policy, the server gets plain text, which this test can see', async () => {
  await rig.apply([toServer]);
  await rig.ask({ path: '/' });
  assert.notDeepEqual(plain, []);
});
