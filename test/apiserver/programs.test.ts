/** Who gets the programs of Kubernetes, and what a machine without them is told. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { unit } from '../runner/layers/unit.ts';
import { hiddenPrograms } from './hidden-programs.ts';

const tool = 'tools/kubernetes-programs.ts';

/** Asks a copy of the tool, in a checkout where nothing is installed. */
function find(name: string, env: Readonly<Record<string, string>>): string {
  using checkout = temporaryFolder({
    [tool]: readFileSync(tool),
    'bin/helm': '',
    'main.mjs': `import { findKubernetesProgram } from './${tool}'; console.log(findKubernetesProgram('${name}'));`,
  });
  const PATH = path.join(checkout.path, 'bin');
  const options = { cwd: checkout.path, env: { PATH, ...env }, encoding: 'utf8' } as const;
  const { stdout, stderr } = spawnSync(process.execPath, ['main.mjs'], options);
  return (stdout + stderr).replaceAll(checkout.path, '.');
}

/** The files, and all that they import. */
function withImports(entries: readonly string[]): string[] {
  const files = new Set(entries);
  for (const file of files) {
    for (const [, target = ''] of readFileSync(file, 'utf8').matchAll(/(?:from |import\()'(\.[^']+\.ts)'/g))
      files.add(path.join(path.dirname(file), target));
  }
  return [...files];
}

describe('on a machine without micromamba', () => {
  it('a program on the PATH is taken', () => assert.equal(find('helm', {}), './bin/helm\n'));

  it('a missing program fails with the command that installs it', () => {
    assert.match(find('etcd', {}), /etcd is not installed.*^ {2}micromamba create .* etcd=3\.4$/ms);
  });
});

describe('kubectl, helm and micromamba', () => {
  it('are not given to npm test', () => {
    assert.match(find('helm', { LVS_TEST_LAYER: 'kernel' }), /Error: "npm test" must not need helm/);
  });

  it('fail in a unit test, even if this machine has them', async () => {
    const env = { ...(await unit.prepare?.({ files: [], progress: () => {} })) };
    for (const name of hiddenPrograms) {
      const { status, stderr } = spawnSync(name, ['--help'], { env, encoding: 'utf8' });
      assert.equal(status, 127);
      assert.match(stderr, /must not need/);
    }
  });

  it('are not used by the demo, and not started by a lab test', () => {
    const demo = withImports(globSync('demo/**/*.ts'));
    assert.ok(demo.includes('tools/build.ts'));
    assert.ok(!demo.includes(tool));
    const start = new RegExp(`[(\\[]\\s*['"\`](?:${hiddenPrograms.join('|')})['"\` ]`);
    const files = [...demo, ...globSync('test/{kernel,lab,lab-host}/**/*.ts')];
    assert.deepEqual(
      files.filter((file) => !file.startsWith('src/') && start.test(readFileSync(file, 'utf8'))),
      [],
    );
  });
});
