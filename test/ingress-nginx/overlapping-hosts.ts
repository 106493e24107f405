/** Hosts on which open and protected paths compete, and requests that several of them match. */
import * as fc from 'fast-check';
import { ingress, pathTo, ruleFor } from '../unit/l7/switch/ingress-objects.ts';

const literals =
  '/ / /a /a/ /a/b /api /api/v1 /admin /admin/pub /shop /shop/admin /Staff /staff /login.php'.split(' ');
const patterns =
  String.raw`/(.*) /(.+) /?(.*) /.* /a/(.*) /api(/|$)(.*) /api/?(.*) /api/v1(/|$)(.*) /(api/.*) /api/(.+) /Staff(/|$)(.*)
  /(admin|metrics) /admin$ /admin(.*) /api/v[0-9]+/(.*) /(.*)\.php /metrics|/pub /admin / /shop(/|$)(.*) /shop/(.*)
  /.*/admin /[^/]+/pub /.*/v1 /shop/a.*`.split(/\s+/);

export const usualPaths = [
  '',
  '/a',
  '/api',
  '/API',
  '/apix',
  '/admin',
  '/Admin',
  '/shop',
  '/Staff',
  '/staff',
].flatMap((start) =>
  ['', '/', '/b', '/v1/admin', '/admin', '/pub', '/PUB', '/login.php'].map((rest) => start + rest || '/'),
);
export const oddPaths = [
  '//shop/admin',
  '/shop%2Fadmin',
  '/shop/./admin',
  '/./API',
  '//admin/PUB',
  '/api;x/v1',
  '/a//b',
  '/%41pi',
];

const anyPath = fc.oneof(
  fc.tuple(
    fc.constantFrom(...literals),
    fc.constantFrom('Prefix', 'Exact', 'ImplementationSpecific'),
    fc.constant({}),
  ),
  fc.tuple(
    fc.constantFrom(...patterns),
    fc.constantFrom('Prefix', 'ImplementationSpecific'),
    fc.constant({ 'use-regex': 'true' }),
  ),
);

/** The nth Ingress of a host has the backend `server-N`. Those whose names end with `guarded` refuse the tests' client. */
export async function generateOverlaps(
  seed: number,
  count: number,
): Promise<readonly ReturnType<typeof ingress>[]> {
  const anyHost = fc.array(fc.tuple(anyPath, fc.boolean()), { minLength: 2, maxLength: 5 });
  const hosts = await fc.sample(anyHost, { seed, numRuns: count, plugins: [fc.unbiased()] });
  return hosts.flatMap((own, number) =>
    own.map(([[path, type, notes], isGuarded], nth) =>
      ingress(
        `h${number}-${nth + 1}-${isGuarded ? 'guarded' : 'open'}`,
        { rules: [ruleFor(`h${number}.example.org`, pathTo(path, `server-${nth + 1}`, type))] },
        { nginx: { ...notes, ...(isGuarded && { 'whitelist-source-range': '192.0.2.0/24' }) } },
      ),
    ),
  );
}
