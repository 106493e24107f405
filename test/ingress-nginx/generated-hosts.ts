/** Ingresses that share a host, with ordinary and unusual values of the annotations that the reference claims. */
import * as fc from 'fast-check';
import { ingress, pathTo, ruleFor } from '../unit/l7/switch/ingress-objects.ts';
import { insider, loginUrl, tlsService } from './comparison.ts';
import type { IngressObject } from './nginx-configuration.ts';

const literals = '/ / / /a /a/ /a/b /api /api/v1 /admin /admin/pub /Staff /login /login.php /@me /café'.split(
  ' ',
);
const patterns =
  String.raw`/(.*) /(.+) /?(.*) /.* /()(.*) /a/(.*) /api(/|$)(.*) /api/?(.*) /api/v1(/|$)(.*) /(api/.*) /api/(.+)
  /Staff(/|$)(.*) /(admin|metrics) /admin/(?!pub) /admin$ /admin(.*) /api/v[0-9]+/(.*) /(.*)\.php /(a|api)/([^/]+?)(.*)
  /metrics|/pub /@(.*) /admin /`.split(/\s+/);

const login = (name: string) => ({ 'auth-url': loginUrl(name), 'auth-response-headers': 'X-Login' });
const list = { 'whitelist-source-range': `192.0.2.0/24, ${insider}` };
const basic = { 'auth-type': 'basic', 'auth-secret': 'users' };
const protections = [
  login('ann'),
  {
    ...login('bob'),
    'auth-method': 'GET',
    'auth-snippet': 'proxy_set_header X-Forwarded-Method $request_method;',
  },
  { ...login('ann'), 'auth-signin': 'https://sso.example.org/?a=b', 'auth-signin-redirect-param': 'next' },
  list,
  { 'allowlist-source-range': '127.0.0.9/30' },
  { ...list, ...login('bob') },
  { ...list, ...basic, satisfy: 'any' },
  basic,
  { ...basic, ...login('ann'), 'auth-realm': 'Staff "only"' },
];
const closures = [
  { 'auth-tls-secret': 'default/ca' },
  { 'denylist-source-range': '127.0.0.1' },
  { 'configuration-snippet': 'gzip off; deny all;' },
  { 'server-snippet': 'location ~* "^/metrics" { deny all; }' },
];
const cors = (origins: string) => ({ 'enable-cors': 'true', 'cors-allow-origin': origins });
const extras = [
  cors('*'),
  cors('https://*.example.org, capacitor://localhost'),
  { ...cors('https://*, b.example.org, null'), 'cors-allow-methods': 'GET, PROPFIND', 'cors-max-age': '1h' },
  {
    ...cors('https://a.example.org'),
    'cors-allow-credentials': 'false',
    'cors-allow-headers': 'X-A',
    'cors-expose-headers': '*',
  },
  { 'upstream-vhost': 'inner.example.org:8080', 'x-forwarded-prefix': '/a b' },
  { 'upstream-vhost': 'Inner', 'proxy-read-timeout': '600', 'proxy-send-timeout': '5' },
  { 'app-root': '/ui?lang=en' },
  { 'app-root': '/ui' },
  { 'permanent-redirect': 'https://new.example.org$request_uri', 'permanent-redirect-code': '308' },
  { 'temporal-redirect': 'https://$host/away?from=$scheme' },
  { 'ssl-redirect': 'false' },
  { 'force-ssl-redirect': 'true' },
  { 'backend-protocol': 'HTTPS' },
  { 'configuration-snippet': 'more_set_headers "X-Frame-Options: DENY"; proxy_buffering off;' },
];
const rewrites = ['/$1', '/$2', '/v2/$2/$1', '/fixed', '/find?q=$1', '/$1?', 'https://new.example.org/$1'];

const sometimes = (weight: number, values: readonly object[]) =>
  fc.oneof(
    { weight: 20 - weight, arbitrary: fc.constant({}) },
    { weight, arbitrary: fc.constantFrom(...values) },
  );
const pathsOf = (texts: readonly string[], types: readonly string[]) =>
  fc.array(fc.tuple(fc.constantFrom(...texts), fc.constantFrom(...types)), { minLength: 1, maxLength: 2 });
const plain = fc.tuple(
  pathsOf(literals, ['Prefix', 'Prefix', 'Exact', 'ImplementationSpecific']),
  fc.constant({}),
);
const ofPatterns = fc.tuple(
  pathsOf(patterns, ['ImplementationSpecific', 'Prefix']),
  sometimes(
    10,
    rewrites.map((target) => ({ 'rewrite-target': target })),
  ).map((notes) => ({ 'use-regex': 'true', ...notes })),
);
const anyIngress = fc.record({
  routing: fc.oneof(plain, plain, ofPatterns),
  notes: fc.tuple(sometimes(9, protections), sometimes(1, closures), sometimes(8, extras)),
  hasTls: fc.boolean(),
});

export async function generateHosts(seed: number, count: number): Promise<readonly IngressObject[]> {
  const hosts = await fc.sample(fc.array(anyIngress, { minLength: 2, maxLength: 3 }), {
    seed,
    numRuns: count,
    plugins: [fc.unbiased()],
  });
  return hosts.flatMap((own, number) =>
    own.map(({ routing: [paths, ofPaths], notes, hasTls }, nth) => {
      const host = `${number % 8 === 7 ? '*.' : ''}h${number}.example.org`;
      const nginx = Object.assign({}, ofPaths, ...notes);
      const service = nginx['backend-protocol'] ? tlsService : `server-${nth + 1}`;
      const rules = [ruleFor(host, ...paths.map(([path, type]) => pathTo(path, service, type)))];
      return ingress(`h${number}-${nth}`, { rules, ...(hasTls && { tls: [{ hosts: [host] }] }) }, { nginx });
    }),
  );
}
