/** Generated Ingresses under 0.3.0, 0.4.0 and today's build, each asked by its own `routes explain`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { it } from 'node:test';
import { generateHosts } from '../ingress-nginx/generated-hosts.ts';
import { generateOverlaps, oddPaths, usualPaths } from '../ingress-nginx/overlapping-hosts.ts';
import { ownObject } from '../support/objects.ts';
import { ingressBasics } from '../unit/l7/switch/ingress-objects.ts';
import { buildRelease } from '../upgrade/releases.ts';

const ports = [
  { name: 'http', port: 80 },
  { name: 'https', port: 443 },
];
const basics = [
  ...ingressBasics,
  ownObject('AddressPool', 'all', {
    addresses: ['192.0.2.0/24'],
    namespaces: ['*'],
    realServerCIDRs: ['198.51.100.0/24'],
  }),
  ownObject('VirtualService', 'web', { addresses: [{ ip: '192.0.2.10' }], ports }),
  ownObject('RealServer', 'switch', {
    virtualServiceRef: { name: 'web' },
    addresses: ['198.51.100.1'],
    ports,
  }),
];

async function load(objects: string, l7 = objects) {
  const { parseResource } = await import(`${objects}/api/index.ts`);
  const { groupResources } = await import(`${objects}/manifests/index.ts`);
  const { translateFolder } = await import(`${l7}/switch/folder/translate-folder.ts`);
  const { explainRequest } = await import(`${l7}/switch/desired/explain-request.ts`);
  return (ingresses: readonly object[], host: string) => {
    const desired = translateFolder(
      groupResources([...basics, ...ingresses].map((one) => parseResource(one))),
    );
    const question = { scheme: 'http', port: 80, host, method: 'GET', query: '', headers: [['host', host]] };
    /** Returns the name of the Ingress that gets a path, or why none does. */
    const ask = (path: string): string => {
      const [{ match, refusal }] = explainRequest(desired, { ...question, path });
      return refusal?.replace(/^404.*/, '404') ?? match.route.split('/')[1];
    };
    // The old releases have another name for this field.
    return { ask, events: desired.rejections ?? desired.refusals };
  };
}

const source = join(import.meta.dirname, '../../src');
const builds = [
  await load(join(buildRelease('084eba8').folder, 'src')),
  await load(join(buildRelease('4448d51').folder, 'src')),
  await load(join(source, 'objects'), join(source, 'l7')),
];
const seed = Number(process.env['LVS_FUZZ_SEED'] ?? 1);

for (const generate of [generateOverlaps, generateHosts])
  it(`protects what either release protected, and routes the rest as 0.4.0 (${generate.name})`, async (test) => {
    const counts = { requests: 0, protectedAgain: 0 };
    const ingresses = await generate(seed, 1500);
    for (const [host, own] of Map.groupBy(ingresses, ({ spec }) => spec.rules[0].host)) {
      const guarded = own.filter(({ metadata }) =>
        /auth-|source-range|deny all/.test(JSON.stringify(metadata)),
      );
      // 0.3.0 also calls a path protected that it closes for an annotation which it lacks.
      const isProtected = (answer: string) =>
        (generate === generateOverlaps && answer.endsWith('protected')) ||
        guarded.some(({ metadata }) => metadata.name === answer);
      const isOpen = (answer: string) => answer.startsWith('h') && !isProtected(answer);
      const all = builds.map((translate) => translate(own, host.replace('*', 'any')));
      const input = JSON.stringify(own);
      for (const path of [...usualPaths, ...oddPaths]) {
        const [v030, v040, today] = all.map(({ ask }) => ask(path));
        const line = `${path}: ${v030}, ${v040}, ${today} with ${input}`;
        counts.requests++;
        // For this unsupported pattern, 0.3.0 also closed the paths that it cannot match.
        const wasMeant = !input.includes('/admin/(?!') || /^\/admin\//i.test(path);
        // The redirect of `app-root` reaches no server.
        const isRedirected = path === '/' && input.includes('app-root');
        if (isProtected(v040) || (isProtected(v030) && wasMeant && !isRedirected))
          assert.ok(!isOpen(today), `opens ${line}`);
        if (today === v040 || (oddPaths.includes(path) && !isProtected(v040))) continue;
        // Both releases closed an Ingress with a denylist, and so left out its `app-root`, which nginx applies.
        const { annotations = {} } = own.find(({ metadata }) => metadata.name === today)?.metadata ?? {};
        if (
          path === '/' &&
          ['app-root', 'denylist'].every((name) => Object.keys(annotations).join().includes(name))
        )
          continue;
        const wasClosed = all[0].events.some(
          ({ object, reason }) => object.name === v030 && reason.endsWith('Closed'),
        );
        assert.ok(
          (isProtected(v030) || wasClosed) && isProtected(today) && !isProtected(v040),
          `moves ${line}`,
        );
        const isTold = all[2].events.some(
          ({ object, message }) => object.name === v040 && message.includes('protected path'),
        );
        assert.ok(isTold || !isOpen(v040), `no event for ${line}`);
        counts.protectedAgain++;
      }
    }
    test.diagnostic(JSON.stringify(counts));
    assert.ok(counts.protectedAgain > 0, 'negative control: 0.4.0 opened some');
  });
