import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { formatManifestProblem, openManifestFolder, readManifestPaths } from '#manifests';
import { keepLastGood } from '../../../../src/objects/manifests/last-good.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { serviceYaml, temporaryFolder } from './temporary-folder.ts';

const web = serviceYaml('web');
const foreign = (apiVersion: string, kind: string, rest = '') =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: { name: x }\n${rest}`;
const policy = (target: string) =>
  foreign('gateway.envoyproxy.io/v1alpha1', 'SecurityPolicy', `spec:\n  ${target}\n`);
const route =
  'apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: { name: admin }\nspec:\n  parentRefs: [{ name: g }]\n';

describe('what is skipped is reported, and keeps no deleted object alive', () => {
  const table: readonly [name: string, content: string, line: RegExp][] = [
    [
      'kustomization.yaml',
      'apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n',
      /^note .*Kustomization \(kustomize/,
    ],
    ['kustomization.yml', 'resources: [web.yaml]\n', /^note .*Kustomization is skipped/],
    [
      'app.yaml',
      foreign('apps/v1', 'Deployment', 'spec: { paused: no, paused: yes }\n'),
      /^note .*Deployment x \(apps\/v1\) is skipped/,
    ],
    ['istio.yaml', foreign('networking.istio.io/v1', 'VirtualService'), /^note .*for another program/],
    ['metallb.yaml', foreign('metallb.io/v1beta1', 'AddressPool'), /^note .*for another program/],
    ['tcp.yaml', foreign('gateway.networking.k8s.io/v1', 'TCPRoute'), /^warning .*only in a cluster/],
    [
      'elsewhere.yaml',
      policy('targetRef: { group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop }'),
      /^note /,
    ],
    [
      'login.yaml',
      policy('targetRef: { group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin }'),
      /^error .*:5:3: .*HTTPRoute default\/admin is served without it/,
    ],
    [
      'logins.yaml',
      policy('targetRefs: [{ kind: Gateway, name: g }, { kind: HTTPRoute, name: admin }]'),
      /^error .*admin is served without it/,
    ],
    [
      'istio-target.yaml',
      policy('targetRef: { apiVersion: networking.istio.io/v1, kind: VirtualService, name: web }'),
      /^note /,
    ],
    [
      'our-target.yaml',
      policy('targetRef: { apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, name: admin }'),
      /^error /,
    ],
    ['README.md', 'text', /^note .*does not end in .yaml/],
    ['old.yaml.disabled', serviceYaml('old'), /^note /],
    ['NEW.YAML', serviceYaml('new'), /^warning .*rename it/],
    ['new.yaml.txt', serviceYaml('new'), /^warning .*rename it/],
    ['.new.yaml', serviceYaml('new'), /^warning .*begins with a dot/],
    ['..new.yaml', serviceYaml('new'), /^warning .*begins with a dot/],
  ];
  for (const [name, content, line] of table) {
    it(name, () => {
      using folder = temporaryFolder({
        'web.yaml': `${web}---\n${route}`,
        'other.yaml': serviceYaml('other'),
        [name]: content,
      });
      const manifests = openManifestFolder(folder.path);
      const before = manifests.read();
      rmSync(join(folder.path, 'other.yaml'));
      const after = manifests.read();
      assert.deepEqual(
        [...keepLastGood(before.objects, after).keys()],
        ['VirtualService default/web', 'HTTPRoute default/admin'],
      );
      const lines = [...after.problems, ...after.notices].map(
        (one) => `${one.severity} ${formatManifestProblem(one)}`,
      );
      assert.equal(lines.length, 1, lines.join('\n'));
      assert.match(lines[0] ?? '', line);
    });
  }
});

describe('a typo in what identifies an object keeps its last good version, and harms no other', () => {
  const shop = web.replace('name: web', 'name: web\n  namespace: shop');
  const typos: readonly [from: string, to: string][] = [
    ['  namespace:', '  namspace:'],
    ['  namespace:', '  ns:'],
    ['  namespace:', 'namespace:'],
    ['namespace: shop', 'namespace: Shop'],
    ['namespace: shop', 'namespace: [shop]'],
    ['  name:', '  nmae:'],
    ['name: web', 'name: Web'],
    ['metadata:', 'metdata:'],
    ['lvs-operator.io', 'lvs-opertor.io'],
    ['networking.lvs-operator.io', 'networking.k8s.io'],
    ['networking.lvs-operator.io/', ''],
    ['kind: VirtualService', 'kind: VirtualServer'],
  ];
  for (const [from, to] of typos) {
    it(`${to.trim()} for ${from.trim()}`, () => {
      using folder = temporaryFolder({ 'shop.yaml': shop, 'default.yaml': web });
      const manifests = openManifestFolder(folder.path);
      const before = manifests.read();
      writeFileSync(join(folder.path, 'shop.yaml'), shop.replace(from, to));
      const after = manifests.read();
      assert.notEqual(after.problems.length, 0);
      assert.deepEqual([...after.objects.keys()], ['VirtualService default/web']);
      const key = 'VirtualService shop/web';
      assert.equal(keepLastGood(before.objects, after).get(key), before.objects.get(key));
    });
  }
});

describe('limits', () => {
  it('lists the first errors of a file, counts the others, and stops where nothing is an object', () => {
    using folder = temporaryFolder({ 'a.yaml': '---\na: 1\n'.repeat(100_000), 'b.yaml': web });
    const { problems, omittedCounts, objects } = readManifestPaths([folder.path]);
    assert.deepEqual([problems.length, omittedCounts.error, objects.size], [20, 982, 1]);
    assert.match(problems.at(-1)?.message ?? '', /reading stops here, before 98999 more documents/);
  });

  it('names a list that is too long before the mistakes in it', () => {
    using folder = temporaryFolder({ 'a.yaml': `${web}  sourceRanges: [${'1,'.repeat(300)}]\n` });
    assert.match(
      readManifestPaths([folder.path]).problems[0]?.message ?? '',
      /must have 0 to 256 entries, not 300/,
    );
  });

  it('refuses too many documents in all files together', () => {
    const many = '---\n'.repeat(70_000);
    using folder = temporaryFolder({ 'a.yaml': many, 'b.yaml': many, 'c.yaml': many });
    assert.throws(
      () => openManifestFolder(folder.path).read(),
      /c.yaml, the manifests have more than 200,000 documents/,
    );
  });

  const item = (name: string, port: unknown) =>
    virtualServiceObject(name, { ports: [{ port }] }, { annotations: { note: 'x'.repeat(150_000) } });
  const items = [item('a', 80), item('b', 'wrong'), item('c', 80)];
  const lists = {
    'one line of JSON': JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    YAML: `apiVersion: v1\nitems:\n${items.map((one) => `  # next\n  - ${JSON.stringify(one)}\n`).join('')}kind: List\n`,
  };
  for (const [what, text] of Object.entries(lists)) {
    it(`locates a mistake in a long List in ${what}`, () => {
      using folder = temporaryFolder({ 'a.yaml': text });
      const { problems, objects } = readManifestPaths([folder.path]);
      const places = problems.map(({ line, column }) =>
        text.split('\n')[line - 1]?.slice(column - 1, column + 13),
      );
      assert.deepEqual([places, objects.size], [['"port":"wrong"'], 2]);
    });
  }
});
