/** The traffic of the conformance tests for client certificates, under their names. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import https from 'node:https';
import { after, before, it } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { makeCertificate as makeServerCertificate } from '#http-server';
import { makeCertificate } from '../unit/lib/kube/certificates.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, echo, serverRef } from './switch-rig.ts';

const host = 'www.example.org';
const site = makeServerCertificate(host, Date.now(), Buffer.alloc(8, 1));
const [ann, bob] = [makeCertificate('ann'), makeCertificate('bob')];
const expired = makeCertificate('old', '210101000000Z');
const header = 'x-forwarded-tls-client-cert';
const inHeader = ({ cert }: { cert: string }) => new X509Certificate(cert).raw.toString('base64');

let rig: SwitchRig;
before(async () => {
  const demanding = https.createServer(
    { ...site, requestCert: true, ca: [ann.cert, bob.cert] },
    (request, response) => response.end((request.socket as TLSSocket).getPeerCertificate().subject.CN),
  );
  rig = await SwitchRig.start(2, (server) => (server === 1 ? echo(1) : demanding));
});
after(() => rig.stop());

const object = (kind: string, name: string, spec: object) =>
  toParsed({ apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, spec });
const secret = (name: string, { cert, key }: typeof ann) =>
  toParsed({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name },
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': cert, 'tls.key': key },
  });
const authority = (name: string, pem: string) =>
  toParsed({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { 'ca.crt': pem } });
const caRefs = (name: string) => [{ group: '', kind: 'ConfigMap', name }];
const by = (name: string, mode?: string) => ({ validation: { caCertificateRefs: caRefs(name), mode } });

const addresses = [{ value: '192.0.2.10' }];
const secure = { name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'site' }] } };
const problems = () => rig.desired?.rejections.map(({ reason }) => reason);

function apply(tls: object, ...more: readonly ReturnType<typeof toParsed>[]) {
  const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }, secure];
  const rules = [
    { backendRefs: [serverRef(1)] },
    { matches: [{ path: { value: '/tls' } }], backendRefs: [serverRef(2)] },
  ];
  const validation = { hostname: host, caCertificateRefs: caRefs('site') };
  const objects = [
    object('Gateway', 'site', {
      addresses,
      listeners,
      tls,
      allowedListeners: { namespaces: { from: 'Same' } },
    }),
    object('HTTPRoute', 'site', { parentRefs: [{ name: 'site' }], rules }),
    object('BackendTLSPolicy', 'site', { targetRefs: [serverRef(2)], validation }),
    secret('site', site),
    authority('site', site.cert),
    authority('ann', ann.cert + expired.cert),
    authority('bob', bob.cert),
  ];
  return rig.apply([...objects, ...more], {
    sessionKeys: ['a', 'b', 'c'].map((letter) => letter.repeat(64)),
  });
}

let session: Buffer | undefined;

/** Returns the certificate that the server is told of, `none`, or `refused`. */
async function connect(options: https.RequestOptions = {}): Promise<string> {
  const request = https.get({
    host: '127.0.0.1',
    port: rig.tlsPort,
    servername: host,
    headers: { host },
    rejectUnauthorized: false,
    agent: false,
    ...options,
  });
  request.on('socket', (socket) => socket.on('session', (ticket) => (session = ticket)));
  const [response] = await once(request, 'response').catch(() => []);
  if (response === undefined) return 'refused';
  return JSON.parse((await response.toArray()).join('')).headers[header] ?? 'none';
}

const results = () => Promise.all([ann, bob, expired, {}].map((client) => connect(client)));

it('GatewayFrontendClientCertificateValidation', async () => {
  await apply({ frontend: { default: by('ann'), perPort: [{ port: 8443, tls: by('bob') }] } });
  assert.deepEqual(problems(), []);
  assert.deepEqual(await results(), [inHeader(ann), 'refused', 'refused', 'refused']);
  await apply({ frontend: { default: by('ann'), perPort: [{ port: 443, tls: by('bob') }] } });
  assert.deepEqual(await results(), ['refused', inHeader(bob), 'refused', 'refused']);
});

it('GatewayFrontendClientCertificateValidationInsecureFallback', async () => {
  await apply({ frontend: { default: by('ann', 'AllowInsecureFallback') } });
  assert.deepEqual(await results(), [inHeader(ann), 'none', 'none', 'none']);
});

it('no client can name a certificate in a header', async () => {
  const headers = { host, [header]: inHeader(bob) };
  assert.deepEqual([await connect({ headers }), await connect({ ...ann, headers })], ['none', inHeader(ann)]);
  assert.equal((await rig.ask({ path: '/', headers })).echo?.headers[header], undefined);
});

it('GatewayFrontendInvalidDefaultClientCertificateValidation', async () => {
  await apply({ frontend: { default: by('missing'), perPort: [{ port: 80, tls: by('ann') }] } });
  assert.deepEqual(problems(), ['InvalidCACertificateRef']);
  assert.deepEqual(new Set(await results()), new Set(['refused']));
  assert.equal((await rig.ask({ path: '/' })).status, 200);
});

for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
  it(`a ${maxVersion} session from before the check is not resumed`, async () => {
    await apply({});
    session = undefined;
    assert.equal(await connect({ maxVersion }), 'none');
    const old = session ?? assert.fail('there is a ticket');
    await apply({ frontend: { default: by('ann') } });
    assert.equal(await connect({ maxVersion, session: old }), 'refused');
  });

it('Gateways share no port if they check clients differently', async () => {
  const listeners = [{ ...secure, hostname: 'open.example.org' }];
  await apply({ frontend: { default: by('ann') } }, object('Gateway', 'wide-open', { addresses, listeners }));
  assert.deepEqual(problems(), ['ProtocolConflict', 'CertificateUnfit']);
  assert.equal(await connect({ servername: 'open.example.org' }), 'refused');
});

it('the listener of a ListenerSet has its own routes, and the check of its port', async () => {
  const listeners = [{ ...secure, hostname: host }];
  const filters = [
    { type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: header, value: 'team' }] } },
  ];
  await apply(
    { frontend: { default: by('ann') } },
    object('ListenerSet', 'team', { parentRef: { name: 'site' }, listeners }),
    object('ListenerSet', 'twin', { parentRef: { name: 'site' }, listeners }),
    object('ListenerSet', 'lost', { parentRef: { name: 'other' }, listeners }),
    object('HTTPRoute', 'team', {
      parentRefs: [{ kind: 'ListenerSet', name: 'team', sectionName: 'https' }],
      rules: [{ filters, backendRefs: [serverRef(1)] }],
    }),
  );
  assert.deepEqual(
    rig.desired?.rejections.map(
      ({ object, path, reason }) => `${object.kind} ${object.name} ${path.join('.')} ${reason}`,
    ),
    [
      'ListenerSet twin spec.listeners.0.hostname HostnameConflict',
      'ListenerSet lost spec.parentRef NotAllowed',
    ],
  );
  assert.deepEqual([await connect(ann), await connect()], ['team', 'refused']);
});

it('GatewayTLSBackendClientCertificate, also after a renewal', async () => {
  const backend = { clientCertificateRef: { name: 'own' } };
  for (const [name, certificate] of Object.entries({ ann, bob })) {
    await apply({ backend }, secret('own', certificate));
    assert.deepEqual([problems(), (await rig.ask({ path: '/tls' })).body], [[], name]);
  }
  await apply({ backend });
  assert.deepEqual(problems(), ['InvalidClientCertificateRef']);
  assert.ok((await rig.ask({ path: '/tls', method: 'GET' }).catch(() => ({ status: 502 }))).status >= 500);
});
