import assert from 'node:assert/strict';
import path from 'node:path';
import { it } from 'node:test';
import { makeCertificate } from '#http-server';
import { formatManifestProblem, groupResources, readManifestPaths } from '#manifests';
import { describeRoutes } from '../../src/l7/switch/desired/describe-routes.ts';
import { translateFolder, validateRoutes } from '#switch';
import { secret } from '../kernel/switch-objects.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** What the routes of an example lead to. @param hosts those that need a certificate, by the names of their Secrets */
function describeExample(file: string, hosts: Readonly<Record<string, string>> = {}): readonly string[] {
  using secrets = temporaryFolder(
    Object.fromEntries(
      Object.entries(hosts).map(([name, host]) => {
        const { cert, key } = makeCertificate(host, Date.parse('2026-01-01'), Buffer.alloc(8, 1));
        return [`${name}.yaml`, secret(name, { 'tls.crt': cert, 'tls.key': key })];
      }),
    ),
  );
  const reading = readManifestPaths([
    path.join(root, 'examples/standalone/address-pool.yaml'),
    path.join(root, 'examples/switch', file),
    ...Object.keys(hosts).map((name) => path.join(secrets.path, `${name}.yaml`)),
  ]);
  assert.deepEqual(reading.problems.map(formatManifestProblem), []);
  assert.deepEqual(validateRoutes(reading), []);
  return describeRoutes(
    translateFolder({
      ...groupResources(reading.objects.values()),
      ownAddresses: ['198.51.100.1'],
      allocations: [],
    }),
  );
}

it('the example of a switch has routes that it serves', () => {
  assert.deepEqual(describeExample('switch.yaml'), [
    'port 80 books.example.org/images/…: RealServer default/books-images:8080',
    'port 80 books.example.org/… with x-canary: always: RealServer default/books-canary:80',
    'port 80 books.example.org/…: 90 % RealServer default/books-pages:80, 10 % RealServer default/books-canary:80',
  ]);
});

it('the example of HTTPS has a listener for each host, and none without TLS', () => {
  assert.deepEqual(
    describeExample('https.yaml', { cafe: 'cafe.example.org', orders: 'orders.example.org' }),
    [
      'port 443 cafe.example.org/…: RealServer default/cafe-pages:80',
      'port 443 orders.example.org/…: RealServer default/cafe-orders:80',
      'port 80 */…: a redirect',
    ],
  );
});

it('the example of names has connections and requests on one port', () => {
  assert.deepEqual(describeExample('names.yaml', { pages: 'pages.example.org' }), [
    'port 443 db.example.org/…: RealServer default/names-database:5432',
    'port 443 pages.example.org/…: RealServer default/names-pages:80',
  ]);
});

it('the example of users sends them all to the servers that are not drained', () => {
  assert.deepEqual(describeExample('users.yaml'), ['port 80 */…: RealServer default/albums-pages:80']);
});

it('the example of sessions has a policy that a switch can follow', () => {
  assert.deepEqual(describeExample('sessions.yaml'), ['port 80 */…: RealServer default/shop-pages:80']);
});
