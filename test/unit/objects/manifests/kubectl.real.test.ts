import assert from 'node:assert/strict';
import { join } from 'node:path';
import { it } from 'node:test';
import { apiVersion, parseResource, readListItems, type Resource } from '#api';
import { compareText } from '#base';
import { readManifestPaths } from '#manifests';
import { onRealServer } from '../../../apiserver/environment.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { writtenForms } from './written-forms.ts';

/** What users wrote, with defaults, and without what the server adds. */
function essenceOf(resources: readonly Resource[]): unknown {
  const objects = resources.map(({ kind, metadata, spec }) => {
    const { name, labels = {}, annotations = {} } = metadata;
    const { 'kubectl.kubernetes.io/last-applied-configuration': _applied, ...own } = annotations;
    const namespace = 'namespace' in metadata ? metadata.namespace : undefined;
    return { id: `${kind} ${namespace}/${name}`, labels, annotations: own, spec };
  });
  return objects.toSorted((a, b) => compareText(a.id, b.id));
}

onRealServer(
  'kubectl and a director read the same files',
  (server) => {
    async function compare(
      path: string,
    ): Promise<{ readonly ours: unknown; readonly theirs: unknown; readonly stderr: string }> {
      const ours = essenceOf([...readManifestPaths([path]).objects.values()].map(({ resource }) => resource));
      const { status, stdout, stderr } = await server.kubectl()([
        'apply',
        '--dry-run=server',
        '--namespace=default',
        '-o=json',
        '-f',
        path,
      ]);
      if (status !== 0) return { ours, theirs: undefined, stderr };
      const printed: unknown = JSON.parse(stdout);
      const stored = (readListItems(printed) ?? [printed]).filter(
        (item) => (item as Resource).apiVersion === apiVersion,
      );
      const resources = stored.map((item) => {
        const parsed = parseResource(item, { unknownFields: 'ignore' });
        assert.ok(parsed.ok, JSON.stringify(parsed));
        return parsed.resource;
      });
      return { ours, theirs: essenceOf(resources), stderr };
    }

    for (const { what, content, kubectl } of writtenForms) {
      it(`${what}: ${kubectl}`, async () => {
        using folder = temporaryFolder({ 'a.yaml': content });
        const { ours, theirs, stderr } = await compare(join(folder.path, 'a.yaml'));
        assert.equal(theirs === undefined, kubectl === 'refuses', stderr);
        if (kubectl === 'same') assert.deepEqual(ours, theirs);
        else assert.notDeepEqual(ours, theirs);
      });
    }

    it('a folder with all spellings of file names', async () => {
      const names = ['a.yaml', 'b.yml', 'c.json', 'd.YAML', 'e.yaml.txt', 'f.yaml~', 'g', 'h ü.v2.yaml'];
      const content = (name: string) => JSON.stringify(virtualServiceObject(name.charAt(0)));
      using folder = temporaryFolder(Object.fromEntries(names.map((name) => [name, content(name)])));
      const { ours, theirs } = await compare(folder.path);
      assert.deepEqual(ours, theirs);
      assert.equal(readManifestPaths([folder.path]).notices.length, 4);
    });
  },
  { isShared: true },
);
