import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { errorCodes } from '#base';
import { renderErrorReference } from '../tools/generate-error-reference.ts';
import { entryNameOf, locate } from './source/parts.ts';
import { parseSource, projectRoot, readSources } from './source/source-text.ts';
import { findEntryViolations, findSourceViolations, findTextViolations } from './source/tidy.ts';

const withoutEntry = new Set(['src/cli']);

describe('tidy', () => {
  const sources = readSources('src');

  it('text files hold no registry, machine path or unfinished merge', () => {
    const files = globSync('**/*', {
      cwd: projectRoot,
      withFileTypes: true,
      exclude: (entry) => /^(?:node_modules|\.git|dist|build)$/.test(entry.name),
    }).filter((entry) => entry.isFile() && /\.(?:ts|mjs|json|ya?ml|md|sh|hex|conf)$|^run$/.test(entry.name));
    assert.ok(files.length > 20);
    const violations = files.flatMap((entry) => {
      const file = path.join(entry.parentPath, entry.name);
      return findTextViolations(path.relative(projectRoot, file), readFileSync(file, 'utf8'));
    });
    assert.deepEqual(violations, []);
  });

  it('TypeScript files have no skipped tests or muted rules', () => {
    const all = [...sources, ...readSources('test', 'tools', 'demo', 'bench')];
    assert.deepEqual(all.flatMap(findSourceViolations), []);
  });

  it('every folder has an entry file that says what it owns', () => {
    const files = new Set(sources.map((source) => source.file));
    const folders = new Set([...files].map((file) => locate(file).root));
    const missing = [...folders].filter(
      (folder) => !withoutEntry.has(folder) && !files.has(`${folder}/index.ts`),
    );
    assert.deepEqual(missing, []);
    const entries = sources.filter((source) => entryNameOf(source.file) !== undefined);
    assert.deepEqual(entries.flatMap(findEntryViolations), []);
  });

  it('every error code is raised somewhere', () => {
    const text = sources
      .filter((source) => source.file !== 'src/lib/base/errors.ts')
      .map((source) => source.text)
      .join('\n');
    const unused = Object.keys(errorCodes).filter((code) => !text.includes(`'${code}'`));
    assert.deepEqual(unused, []);
  });

  it('the error reference names every code once', () => {
    const text = renderErrorReference();
    const listed = [...text.matchAll(/^\| `(LVS_\w+)` \|/gm)].map((match) => match[1]);
    assert.deepEqual(listed, Object.keys(errorCodes));
  });

  // npm 10 ignores allowScripts. It would run these scripts with our Node.js, before that has its libatomic.
  it('the lock file marks only the allowed install scripts', () => {
    const read = (file) => JSON.parse(readFileSync(path.join(projectRoot, file), 'utf8'));
    const { allowScripts } = read('package.json');
    for (const [folder, { hasInstallScript }] of Object.entries(read('package-lock.json').packages))
      assert.ok(
        !hasInstallScript || allowScripts[path.basename(folder)],
        `Remove hasInstallScript of ${folder}.`,
      );
  });

  it('dependencies are exact versions and the lock file names no host', () => {
    const manifest: unknown = JSON.parse(readFileSync(path.join(projectRoot, 'package.json'), 'utf8'));
    assert.ok(typeof manifest === 'object' && manifest !== null);
    const groups = ['dependencies', 'devDependencies', 'overrides'] as const;
    const wanted = new Map(Object.entries(manifest));
    const loose = groups.flatMap((group) =>
      Object.entries(wanted.get(group) ?? {}).filter(
        ([, version]) => !/^(?:npm:[\w@/-]+@)?\d+\.\d+\.\d+$/.test(String(version)),
      ),
    );
    assert.deepEqual(loose, []);
    assert.doesNotMatch(
      readFileSync(path.join(projectRoot, 'package-lock.json'), 'utf8'),
      /"resolved": "http/,
    );
  });
});

describe('the tidy rules catch', () => {
  const texts: [scenario: string, text: string, violation: RegExp | undefined][] = [
    ['clean text is fine', 'nothing here\n', undefined],
    ['a registry', `see https://${'registry'}.example.org/pkg\n`, /names a registry/],
    ['a machine path', `cd ${'/ro'}ot/project\n`, /somebody's machine/],
    ['a path of a container is fine', '/var/lib/lvs-operator/ledger.json and src/work/a.ts\n', undefined],
    ['an unfinished merge', `a\n${'<'.repeat(7)} HEAD\n`, /x\.md:2: a merge/],
  ];
  for (const [scenario, text, violation] of texts) {
    it(scenario, () => expectViolation(findTextViolations('x.md', text), violation));
  }

  const code: [scenario: string, file: string, text: string, violation: RegExp | undefined][] = [
    ['a clean file is fine', 'src/a/b.ts', 'function f() {}', undefined],
    ['a lonely test', 'test/a.test.ts', `it${'.on'}ly('x', () => {});`, /does not run/],
    ['a skipped test', 'test/a.test.ts', `it('x', { ${'sk'}ip: true }, () => {});`, /does not run/],
    ['a test that skips itself', 'test/a.test.ts', `t${'.sk'}ip('no kernel');`, /does not run/],
    ['a muted compiler', 'src/a/b.ts', `// @ts-${'ignore'}`, /switched off/],
    [
      'a linter muted for a reason is fine',
      'src/a/b.ts',
      `// oxlint-${'disable'}-next-line x -- because`,
      undefined,
    ],
    ['a muted linter', 'src/a/b.ts', `// oxlint-${'disable'}-next-line`, /switched off/],
  ];
  for (const [scenario, file, text, violation] of code) {
    it(scenario, () => expectViolation(findSourceViolations(parseSource(file, text)), violation));
  }

  const header = '/**\n * link: what it owns.\n * What it promises.\n * What it refuses.\n */\n';
  const entries: [scenario: string, text: string, violation: RegExp | undefined][] = [
    [
      'a good entry file is fine',
      `${header}export { a } from './a.ts';\nexport type { B } from './b.ts';\n`,
      undefined,
    ],
    ['an entry file without a header', "export { a } from './a.ts';\n", /begins with a comment/],
    [
      'an entry file that opens that of pure code is fine',
      `${header}export * from './pure.ts';\n`,
      undefined,
    ],
    ['an entry file that is left open', `${header}export * from './a.ts';\n`, /names what it exports/],
    ['an entry file with code in it', `${header}export const a = 1;\n`, /only exports/],
  ];
  for (const [scenario, text, violation] of entries) {
    it(scenario, () =>
      expectViolation(findEntryViolations(parseSource('src/kernel/host-network/index.ts', text)), violation),
    );
  }
});

function expectViolation(found: readonly string[], violation: RegExp | undefined): void {
  if (violation === undefined) assert.deepEqual(found, []);
  else {
    assert.match(found[0] ?? 'no violation', violation);
    assert.equal(found.length, 1, found.join('\n'));
  }
}
