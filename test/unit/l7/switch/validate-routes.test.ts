import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { makeCertificate } from '#http-server';
import { readManifestFolder } from '#manifests';
import { validateRoutes } from '#switch';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { file, objectText, realServer, virtualService } from '../../../kernel/director-objects.ts';
import {
  backend,
  backendRef,
  gatewayRoute,
  gatewayText,
  httpRoute,
  secret,
} from '../../../kernel/switch-objects.ts';

const pool = objectText('AddressPool', 'lab', {
  addresses: ['192.0.2.128/25'],
  namespaces: ['*'],
  realServerCIDRs: ['198.51.100.0/24'],
});
const web = virtualService('web', '192.0.2.150');
const own = realServer('web', '198.51.100.1', { ports: [{ name: 'http', port: 8080 }] });
const one = backend('one', ['198.51.100.11']);
const route = httpRoute('site', 'web', [{ backendRefs: [backendRef('one')] }]);
const secure = virtualService('web', '192.0.2.150', { ports: [{ name: 'https', port: 443 }] });
const ownSecure = realServer('web', '198.51.100.1', { ports: [{ name: 'https', port: 8443 }] });
const certificateOf = (host: string) => {
  const { cert, key } = makeCertificate(host, Date.parse('2026-01-01'), Buffer.alloc(8, 1));
  return secret('web', { 'tls.crt': cert, 'tls.key': key });
};
const certificate = certificateOf('www.example.org');
const gateway = (...listeners: readonly Readonly<Record<string, unknown>>[]) =>
  gatewayText('web', ['192.0.2.150'], listeners);
const https = (more: Readonly<Record<string, unknown>> = {}) => ({
  name: 'https',
  port: 443,
  protocol: 'HTTPS',
  tls: { certificateRefs: [{ name: 'web' }] },
  ...more,
});
const behindGateway = gatewayRoute(
  'site',
  'web',
  [{ backendRefs: [backendRef('one')] }],
  ['www.example.org'],
);
const to = (more: Readonly<Record<string, unknown>>, name = 'one') =>
  httpRoute('site', 'web', [{ backendRefs: [backendRef(name, more)] }]);

const table: readonly (readonly [what: string, objects: readonly string[], problem: RegExp | undefined])[] = [
  ['a whole set', [web, own, one, route], undefined],
  ['no VirtualService', [one, route], /There is no VirtualService web in namespace default/],
  ['no switch', [web, one, route], /VirtualService web sends port 80 to no L7 switch/],
  ['no RealServer', [web, own, to({}, 'other')], /There is no RealServer other in namespace default/],
  ['another namespace', [web, own, to({ namespace: 'other' })], /No ReferenceGrant of namespace other lets/],
  ['another port', [web, own, one, to({ port: 81 })], /RealServer one does not list port 81/],
  [
    'a real server outside of the pools',
    [web, own, backend('one', ['203.0.113.1']), route],
    /203\.0\.113\.1 lies in no realServerCIDRs/,
  ],
  ['a real server on loopback', [web, own, backend('one', ['127.0.0.1']), route], /cannot be a real server/],
  [
    'a real server that is the switch',
    [web, own, backend('one', ['198.51.100.1'], 8080), route],
    /198\.51\.100\.1 port 8080 leads back to the L7 switch/,
  ],
  [
    'two VirtualServices with one port of the switch',
    [
      web,
      own,
      one,
      route,
      virtualService('web2', '192.0.2.151'),
      realServer('web2', '198.51.100.1', { ports: [{ name: 'http', port: 8080 }] }),
      httpRoute('site2', 'web2', [{ backendRefs: [backendRef('one')] }]),
    ],
    /198\.51\.100\.1:8080 already gets the connections of default\/web 80/,
  ],
  ['a Gateway', [secure, ownSecure, certificate, gateway(https()), one, behindGateway], undefined],
  [
    'a Gateway without its Secret',
    [secure, ownSecure, gateway(https()), one, behindGateway],
    /There is no Secret web with a valid certificate in namespace default/,
  ],
  [
    'a Secret of another namespace',
    [
      secure,
      ownSecure,
      gateway(https({ tls: { certificateRefs: [{ name: 'web', namespace: 'other' }] } })),
      one,
      behindGateway,
    ],
    /No ReferenceGrant of namespace other lets a Gateway/,
  ],
  [
    'a Gateway on a port that no VirtualService has',
    [web, own, certificate, gateway(https()), one, behindGateway],
    /No VirtualService of namespace default has TCP port 443 on 192\.0\.2\.150/,
  ],
  [
    'a Gateway that asks for other hosts',
    [
      secure,
      ownSecure,
      certificateOf('shop.example.org'),
      gateway(https({ hostname: 'shop.example.org' })),
      one,
      behindGateway,
    ],
    /Gateway web takes requests for shop\.example\.org, and the route is for www\.example\.org/,
  ],
  [
    'a certificate for other hosts',
    [
      secure,
      ownSecure,
      certificateOf('shop.example.org'),
      gateway(https({ hostname: 'www.example.org' })),
      one,
      behindGateway,
    ],
    /The certificate of Secret default\/web is not for www\.example\.org, so clients refuse it/,
  ],
  [
    'a route past the Gateway of its port',
    [
      secure,
      ownSecure,
      certificate,
      gateway(https()),
      one,
      behindGateway,
      httpRoute('plain', 'web', [{ backendRefs: [backendRef('one')] }]),
    ],
    /Port 443 belongs to Gateway default\/web; name it in parentRefs/,
  ],
  [
    'two Gateways with one host name',
    [
      secure,
      ownSecure,
      certificate,
      gateway(https()),
      gatewayText('web2', ['192.0.2.150'], [https()]),
      one,
      behindGateway,
    ],
    /Gateway default\/web has all host names on port 443/,
  ],
  [
    'a BalancingPolicy that no Gateway names',
    [web, own, one, route, objectText('BalancingPolicy', 'sticky', { scheduler: 'wlc' })],
    /No Gateway names it, so it is unused/,
  ],
  [
    'a RealServer that nobody uses',
    [web, own, one, route, backend('two', ['198.51.100.12'])],
    /it is unused/,
  ],
];

describe('routes in a folder', () => {
  for (const [what, objects, problem] of table) {
    it(`with ${what}`, () => {
      using folder = temporaryFolder({ 'all.yaml': file(pool, ...objects) });
      const reading = readManifestFolder(folder.path);
      assert.deepEqual(reading.problems, []);
      const problems = validateRoutes(reading);
      assert.equal(problems.length, problem === undefined ? 0 : 1, JSON.stringify(problems));
      const [found] = problems;
      if (problem === undefined || found === undefined) return;
      assert.match(found.message, problem);
      assert.ok(found.where.startsWith(`${join(folder.path, 'all.yaml')}:`));
    });
  }
});
