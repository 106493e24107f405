import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { listCheckout } from './fingerprints.ts';
import { repository } from './native.ts';
import { RecordKeeper } from './record-keeper.ts';
import { TestRecord } from './record.ts';

const checkout = {
  'package.json': '{ "scripts": { "demo": "node demo/main.ts" } }',
  'README.md': 'Hello',
  'docs/guide.md': 'Do this.',
  'src/plan.ts': '/** Why. */\nexport const weight: number = 1;',
  'charts/values.yaml': 'replicas: 1',
  'demo/main.ts': 'console.log(1);',
  'test/run.ts': "import './lab/kernel.ts';\nimport './runner/layers/lists.ts';",
  'test/runner/layers/lists.ts': "export const long = ['packets'];",
  'test/lab/kernel.ts': 'boot();',
  'test/lab/init.sh': 'mount',
  'test/lab/network.ts': "import './host.ts';\nstart('server.ts');",
  'test/lab/host.ts': 'spawn();',
  'test/lab/traffic/server.ts': 'listen();',
  'test/packets.test.ts': "import './lab/network.ts';",
  'test/guide.test.ts': "read('docs/guide.md');",
  'test/package.test.ts': "run('npm run demo');",
  'test/tidy.test.ts': 'readEverything();',
};

const fileOf = (name) => `test/${name}.test.ts`;
const nameOf = (file) => path.basename(file, '.test.ts');

/** Plays a run as test/run.ts does. @returns the names of the files that ran, and the lines that it printed */
function run(
  folder,
  { failing = [], error = 'It fails.', env = {}, namePattern, isInterrupted, meanwhile, ...options } = {},
) {
  const one = (name, place) => ({ files: [fileOf(name)], place, namePattern });
  const queues = [
    [{ name: 'long' }, [one('packets', 'lab'), one('guide', 'lab'), one('package', 'own process')]],
    [{ name: 'unit' }, [one('tidy', 'shared process')]],
  ];
  const [ran, lines] = [[], []];
  const record = new TestRecord(folder.path, env);
  const keeper = new RecordKeeper(record, { resume: true, isCi: false, ...options }, (line) =>
    lines.push(line),
  );
  for (const [layer, processes] of keeper.skipPassed(queues))
    for (const test of processes) {
      const [file] = test.files;
      const failed = failing.includes(nameOf(file)) ? [{ name: 'a test', error }] : [];
      meanwhile?.();
      keeper.add(layer, test, { file, passed: 1, failed, skipped: [], seconds: 7 }, isInterrupted);
      ran.push(nameOf(file));
    }
  keeper.printProgress(queues);
  return { ran, lines };
}

const all = ['packets', 'guide', 'package', 'tidy'];

describe('a resumed run', () => {
  for (const [change, file, text, again] of [
    ['nothing', 'README.md', 'Hello', []],
    ['a result of a build', 'build/program.js', 'new', []],
    ['the output of the run', 'nohup.out', 'ok', []],
    ["an editor's state", '.idea/workspace.xml', 'open', []],
    ['the product', 'src/plan.ts', 'export const weight = 2;', all],
    ['a syntax error', 'src/plan.ts', 'export const', all],
    ['a new file of the product', 'src/more.ts', '', all],
    ['the chart', 'charts/values.yaml', 'replicas: 2', all],
    ['the lab', 'test/lab/kernel.ts', 'boot(2);', all],
    ['a script of the lab', 'test/lab/init.sh', 'umount', all],
    ['a rig that another rig imports', 'test/lab/host.ts', 'fork();', ['packets', 'tidy']],
    ['a program that a rig starts', 'test/lab/traffic/server.ts', 'close();', ['packets', 'tidy']],
    ['one test', 'test/guide.test.ts', 'check();', ['guide', 'tidy']],
    ['the code of an npm script', 'demo/main.ts', 'console.log(2);', ['package', 'tidy']],
    ['a page', 'README.md', 'Bye', ['package', 'tidy']],
    ['a page that a lab test reads', 'docs/guide.md', 'Do that.', ['guide', 'package', 'tidy']],
    ['a comment', 'src/plan.ts', '// Because.\nexport const weight: number = 1;', ['tidy']],
    ['a list of a layer', 'test/runner/layers/lists.ts', 'export const long = [];', ['tidy']],
  ])
    it(`after a change of ${change} repeats ${again.join(', ') || 'nothing'}`, () => {
      using folder = temporaryFolder(checkout);
      assert.deepEqual(run(folder).ran, all);
      folder.write(file, text);
      assert.deepEqual(run(folder).ran, again);
    });

  it('repeats a test that imports a changed one, and all after a script has become executable', () => {
    using folder = temporaryFolder({ ...checkout, 'test/guide.test.ts': "import './packets.test.ts';" });
    run(folder);
    folder.write('test/packets.test.ts', 'check();');
    assert.deepEqual(run(folder).ran, ['packets', 'guide', 'tidy']);
    chmodSync(path.join(folder.path, 'test/lab/init.sh'), 0o755);
    assert.deepEqual(run(folder).ran, all);
  });

  it('has no verdict for a file that never began', () => {
    using folder = temporaryFolder(checkout);
    run(folder, { failing: ['tidy'], error: 'It did not run: the process of another file ended.' });
    assert.deepEqual(run(folder).lines.slice(-1), ['0 of 4 files have yet to pass, 0 flaky']);
  });

  it('trusts no pass with other settings', () => {
    using folder = temporaryFolder(checkout);
    run(folder, { env: { LVS_SEEDS: '1', HOME: '/a' } });
    assert.deepEqual(run(folder, { env: { LVS_SEEDS: '1', HOME: '/b' } }).ran, []);
    assert.deepEqual(run(folder).ran, all);
    assert.deepEqual(run(folder, { env: { NODE_OPTIONS: '--test-skip-pattern=a' } }).ran, all);
  });

  it('repeats a failure, and lists it as flaky until it is changed', () => {
    using folder = temporaryFolder(checkout);
    assert.deepEqual(run(folder, { failing: ['packets'] }).lines.slice(-2), [
      'failed: test/packets.test.ts (long)',
      '1 of 4 files have yet to pass, 0 flaky',
    ]);
    assert.deepEqual(run(folder, { failing: ['packets'] }).ran, ['packets']);
    for (const ran of [['packets'], []]) {
      const later = run(folder);
      assert.deepEqual(later.ran, ran);
      assert.deepEqual(later.lines.slice(-2), [
        'flaky: test/packets.test.ts (long) failed and then passed unchanged',
        '0 of 4 files have yet to pass, 1 flaky',
      ]);
    }
    folder.write('test/lab/host.ts', 'mended();');
    assert.equal(run(folder).lines.at(-1), '0 of 4 files have yet to pass, 0 flaky');
  });

  it('repeats a file that has failed in a plain run since', () => {
    using folder = temporaryFolder(checkout);
    run(folder);
    assert.deepEqual(run(folder, { resume: false, failing: ['guide'] }), { ran: all, lines: [] });
    assert.deepEqual(run(folder).ran, ['guide']);
  });

  it('takes some tests of a file for no pass, and an interruption for no failure', () => {
    using folder = temporaryFolder(checkout);
    assert.equal(run(folder, { namePattern: 'one' }).lines.at(-1), '4 of 4 files have yet to pass, 0 flaky');
    run(folder, { failing: all, isInterrupted: true });
    assert.equal(run(folder).lines.at(-1), '0 of 4 files have yet to pass, 0 flaky');
  });

  it('records no file whose rig was edited during the run', () => {
    using folder = temporaryFolder(checkout);
    const { lines } = run(folder, { meanwhile: () => folder.write('test/lab/host.ts', 'edited();') });
    assert.match(lines.join(), /This is not recorded/);
    folder.write('test/lab/host.ts', checkout['test/lab/host.ts']);
    assert.deepEqual(run(folder).ran, ['packets', 'tidy']);
  });

  it('is a whole run in CI, which records nothing', () => {
    using folder = temporaryFolder(checkout);
    run(folder, { isCi: true });
    assert.ok(!existsSync(path.join(folder.path, 'test/record.json')));
    run(folder);
    assert.deepEqual(run(folder, { isCi: true, failing: all }).ran, all);
    assert.deepEqual(run(folder).ran, []);
  });

  it('says how to repair a damaged record, which a plain run ignores', () => {
    for (const text of ['{ "long', 'null', '{ "long test/guide.test.ts": 1 }']) {
      using folder = temporaryFolder({ ...checkout, 'test/record.json': text });
      assert.throws(() => run(folder), /test\/record\.json is damaged\. Restore it/);
      assert.deepEqual(run(folder, { resume: false, failing: all }).ran, all);
    }
  });

  it('knows every part of this checkout', () => {
    const tops = new Set(listCheckout(repository).map((file) => file.split('/')[0]));
    // Without Git, as in an archive of the sources, this lists nothing.
    const { stdout } = spawnSync('git', ['ls-tree', '--name-only', 'HEAD'], {
      cwd: repository,
      encoding: 'utf8',
    });
    assert.deepEqual(
      (stdout?.match(/.+/g) ?? []).filter((top) => !tops.has(top)),
      [],
    );
  });
});
