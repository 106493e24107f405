import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { openManifestFolder } from '#manifests';
import { describeRoutes } from '../../../../src/l7/switch/desired/describe-routes.ts';
import { FolderStateSource } from '../../../../src/l7/switch/folder-state-source.ts';
import { file, objectText, realServer, virtualService } from '../../../kernel/director-objects.ts';
import { backend, backendRef, httpRoute } from '../../../kernel/switch-objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { formatSwitchProblem } from '../../../../src/l7/switch/switch-report.ts';

const to = (name: string) => ({ backendRefs: [backendRef(name)] });
const at = (value: string, more: object) => ({ matches: [{ path: { value } }], ...more });
const base = file(
  objectText('AddressPool', 'lab', {
    addresses: ['192.0.2.128/25'],
    namespaces: ['*'],
    realServerCIDRs: ['198.51.100.0/24'],
  }),
  virtualService('web', '192.0.2.150'),
  realServer('web', '198.51.100.1', { ports: [{ name: 'http', port: 8080 }] }),
  backend('one', ['198.51.100.11']),
  backend('two', ['198.51.100.12']),
  httpRoute('site', 'web', [to('one'), at('/two', to('two'))]),
);

/** Writes the versions of one file in turn, and returns how the routes differ from those of `base` after the last. */
function changesAfter(...versions: readonly string[]) {
  using folder = temporaryFolder({ 'files/base.yaml': base });
  const source = new FolderStateSource({
    folder: openManifestFolder(join(folder.path, 'files')),
    lastGoodFile: join(folder.path, 'last-good.json'),
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    timers: { after: () => () => {} },
    logger: { info() {}, warn() {} },
  });
  const compute = () => {
    source.refresh();
    return source.compute({ ownAddresses: ['198.51.100.1'] });
  };
  const before = describeRoutes(compute());
  for (const text of versions) {
    folder.write('files/edited.yaml', text);
    source.refresh();
  }
  const desired = compute();
  return {
    routes: describeRoutes(desired)
      .filter((line) => !before.includes(line))
      .map((line) => line.replace('port 80 ', '')),
    problems: source.problems(desired).map(formatSwitchProblem),
  };
}

const login = {
  filters: [{ type: 'ExtensionRef', extensionRef: { group: 'example.org', kind: 'Login', name: 'a' } }],
};
const mirror = { filters: [{ type: 'RequestMirror', requestMirror: {} }] };
const route = (...rules: readonly object[]) => httpRoute('team', 'web', rules);
const guarded = route(at('/admin', { ...to('two'), ...login }));
const closed = ['*/admin/…: status 500'];
const two = 'RealServer default/two:80';

it('a rejected route with new source ranges closes the rules of its last good version', () => {
  const open = route(at('/admin', to('two')));
  const edited = JSON.parse(route(at('/admin', { ...to('two'), ...mirror })));
  edited.metadata.annotations = { 'networking.lvs-operator.io/source-ranges': '192.0.2.0/24' };
  assert.deepEqual(changesAfter(open, JSON.stringify(edited)).routes, closed);
});

const policy = (targets: readonly string[], more: object = {}, version = 'v1') =>
  JSON.stringify({
    apiVersion: `gateway.networking.k8s.io/${version}`,
    kind: 'BackendTLSPolicy',
    metadata: { name: 'secure' },
    spec: {
      targetRefs: targets.map((name) => backendRef(name)),
      validation: { hostname: 'app.example.org', wellKnownCACertificates: 'System' },
      ...more,
    },
  }) + '\n';
const withoutTwo = ['*/two/…: status 500'];

describe('a rejected object of a folder fails closed', () => {
  for (const [what, versions, expected] of [
    ['a new route with a login filter', [guarded], closed],
    [
      'a new route serves its other rules',
      [route(at('/admin', mirror), at('/new', to('two')))],
      [...closed, `*/new/…: ${two}`],
    ],
    [
      'a mistake in a backend',
      [route(at('/admin', { backendRefs: [backendRef('two', { prot: 80 })] }))],
      closed,
    ],
    ['a login filter that is added to a served rule', [route(at('/admin', to('two'))), guarded], closed],
    [
      'any other mistake in an edit keeps the last good version',
      [route(at('/admin', to('two'))), route(at('/admin', { ...to('one'), ...mirror }))],
      [`*/admin/…: ${two}`],
    ],
    ['a misspelt list of matches closes nothing', [route({ match: [{ path: { value: '/a' } }] })], []],
    ['a login filter beside another mistake', [guarded.replace('"hostnames"', '"hostname"')], closed],
    ['a login filter in an unknown version', [guarded.replace('k8s.io/v1', 'k8s.io/v2')], closed],
    [
      'a login filter in a route that is written twice',
      [file(guarded, route(at('/new', to('two'))))],
      closed,
    ],
    ['a login filter in a file that is no longer YAML', [guarded, '{ broken'], closed],
    [
      'a login filter of a GRPCRoute',
      [route({ matches: [{ method: { service: 'Admin' } }], ...login }).replace('HTTPRoute', 'GRPCRoute')],
      ['*/Admin/… with gRPC: status 503', '*/Admin/…: RealServer default/one:80'],
    ],
    ['a new BackendTLSPolicy', [policy(['two'], { options: { a: 'b' } })], withoutTwo],
    [
      'a new BackendTLSPolicy leaves the targets of a valid one alone',
      [file(policy(['one']).replace('secure', 'valid'), policy(['one', 'two'], { options: {} }))],
      withoutTwo,
    ],
    ['a BackendTLSPolicy of an old version', [policy(['two'], {}, 'v1alpha2')], withoutTwo],
    ['a BackendTLSPolicy that is written twice', [file(policy(['two']), policy(['two']))], withoutTwo],
    [
      'a new target of a BackendTLSPolicy, while the old one keeps its TLS',
      [policy(['one']), policy(['one', 'two'], { options: {} })],
      withoutTwo,
    ],
  ] as const)
    it(what, () => {
      const { routes, problems } = changesAfter(...versions);
      assert.deepEqual(routes, expected);
      assert.match(problems[0] ?? '', /edited\.yaml:\d+/);
    });

  it('until it is corrected', () => {
    assert.deepEqual(changesAfter(guarded, route(at('/admin', to('two')))), {
      routes: [`*/admin/…: ${two}`],
      problems: [],
    });
  });
});
