import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { LastGoodStore } from '../../../../src/director/state/last-good.ts';
import { groupResources, openManifestFolder, type ManifestReading } from '#manifests';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

const repository = path.resolve(import.meta.dirname, '../../../..');

const store = (state: string): LastGoodStore => new LastGoodStore(state, new RecordingLogger());

function read(manifests: string, state: string): ManifestReading {
  return openManifestFolder(manifests, undefined, () => store(state).readParseCache()).read();
}

async function save(reading: ManifestReading, state: string): Promise<void> {
  const resources = groupResources(reading.objects.values());
  const saving = store(state);
  saving.saveSoon({ accepted: resources, view: resources, cluster: undefined, fileOf: () => 'all.yaml' });
  await saving.flush();
}

const resourcesOf = ({ objects }: ManifestReading) =>
  [...objects].map(([name, { resource }]) => [name, resource]);

function service(scheduler: string): string {
  return `apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: {name: web}
spec:
  addresses: [{ip: 192.0.2.10}]
  ports: [{port: 80}]
  scheduler: ${scheduler}
`;
}

describe('manifests that an earlier process has read', () => {
  it('give the same objects as their text, for every example', async () => {
    using state = temporaryFolder();
    const files = globSync('examples/standalone/*.yaml', { cwd: repository });
    assert.ok(files.length > 3);
    for (const file of files) {
      using manifests = temporaryFolder();
      writeFileSync(path.join(manifests.path, 'all.yaml'), readFileSync(path.join(repository, file)));
      const first = read(manifests.path, state.path);
      await save(first, state.path);
      assert.deepEqual(store(state.path).listNames(), new Set(first.objects.keys()), file);
      const known = store(state.path).readParseCache();
      assert.equal(known.size, first.objects.size, `${file}: each object is known by its text`);
      const second = read(manifests.path, state.path);
      assert.deepEqual(resourcesOf(second), resourcesOf(first), file);
      await save(second, state.path);
      assert.deepEqual(store(state.path).readParseCache(), known, `${file}: and stays known`);
    }
  });

  it('are not parsed as YAML again, unless their text has changed', async () => {
    using state = temporaryFolder();
    using manifests = temporaryFolder();
    const file = path.join(manifests.path, 'web.yaml');
    const schedulerOf = () => {
      const [object] = read(manifests.path, state.path).objects.values();
      return object?.resource.kind === 'VirtualService' ? object.resource.spec.scheduler : undefined;
    };
    writeFileSync(file, service('rr'));
    await save(read(manifests.path, state.path), state.path);
    // Another value under the same text shows where an object comes from.
    const saved = path.join(state.path, 'last-good.json');
    writeFileSync(saved, readFileSync(saved, 'utf8').replace('"scheduler":"rr"', '"scheduler":"lc"'));
    assert.equal(schedulerOf(), 'lc');
    writeFileSync(file, service('wrr'));
    assert.equal(schedulerOf(), 'wrr');
  });

  it('are parsed again if a rule refuses them now, so that the mistake has a place', async () => {
    using state = temporaryFolder();
    using manifests = temporaryFolder();
    writeFileSync(path.join(manifests.path, 'web.yaml'), service('rr'));
    await save(read(manifests.path, state.path), state.path);
    const saved = path.join(state.path, 'last-good.json');
    writeFileSync(saved, readFileSync(saved, 'utf8').replace('"scheduler":"rr"', '"scheduler":"none"'));
    const { objects, problems } = read(manifests.path, state.path);
    assert.deepEqual([objects.size, problems], [1, []]);
  });
});
