import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { previousRelease } from './releases.ts';
import { covers, findBreaks } from './surface/compare.ts';
import { readMetrics, readSourceFiles } from './surface/read-sources.ts';
import { schemaEntries, type Schema } from './surface/schema-entries.ts';
import { readRecordedSurface, type Surface } from './surface/surface.ts';

const idsOf = (release: Surface, today: Surface) => findBreaks(release, today).map(({ id }) => id);
const surfaceOf = (name: string, schema: Schema): Surface => Object.fromEntries(schemaEntries(name, schema));
const cel = (...rules: string[]) => ({
  'x-kubernetes-validations': rules.map((rule) => ({ rule, message: rule })),
});

describe('a field that users write', () => {
  const breaks = (before: Schema, now: Schema) => idsOf(surfaceOf('crd A', before), surfaceOf('crd A', now));

  const narrowings: [fact: string, wide: Schema, narrow: Schema][] = [
    ['type', { type: 'number' }, { type: 'integer' }],
    ['type', { anyOf: [{ type: 'string' }, { type: 'integer' }] }, { type: 'string' }],
    ['enum', { enum: ['a', 'b'] }, { enum: ['a'] }],
    ['enum', {}, { enum: ['a'] }],
    ['minimum', { minimum: 0 }, { minimum: 1 }],
    ['maxLength', { maxLength: 1024 }, { maxLength: 256 }],
    ['maxItems', {}, { maxItems: 64 }],
    ['pattern', {}, { pattern: '^a' }],
    ['required', { required: ['a'] }, { required: ['a', 'b'] }],
    ['closed', {}, { additionalProperties: false }],
    ['rules', cel('self > 1'), cel('self > 1', 'self < 9')],
    ['default', { default: 'TCP' }, {}],
  ];
  for (const [fact, wide, narrow] of narrowings) {
    it(`may go from ${JSON.stringify(narrow)} to ${JSON.stringify(wide)}, and not back`, () => {
      assert.deepEqual(breaks(narrow, wide), []);
      assert.deepEqual(breaks(wide, narrow), [`crd A: ${fact}`]);
    });
  }

  it('keeps its default, its list type and every other keyword', () => {
    assert.deepEqual(
      breaks(
        { default: 1, 'x-kubernetes-list-type': 'map' },
        { default: 2, 'x-kubernetes-list-type': 'atomic', multipleOf: 2 },
      ),
      ['crd A: default', 'crd A: list-type', 'crd A: multipleOf'],
    );
  });

  it('may get other prose, but a field named description is no prose', () => {
    const before = { description: 'Old.', ...cel('self > 1'), properties: { description: {} } };
    const now = {
      description: 'New.',
      'x-kubernetes-validations': [{ rule: 'self  >\n1', message: 'New.' }],
    };
    assert.deepEqual(breaks(before, now), ['crd A.description']);
  });

  it('is reported once when it is gone with all that it contained', () => {
    const before = { properties: { list: { items: { properties: { a: {}, b: {} } } } } };
    assert.deepEqual(breaks(before, {}), ['crd A.list']);
  });

  it('may get a new neighbour with a rule of its own', () => {
    const now = (rule: string) => ({ properties: { old: {}, added: {} }, ...cel(rule) });
    assert.deepEqual(breaks({ properties: { old: {} } }, now('!has(self.added) || has(self.old)')), []);
    assert.deepEqual(breaks({ properties: { old: {} } }, now('has(self.old)')), ['crd A: rules']);
  });
});

it('a field that users read may get more values, but no other type', () => {
  const breaks = (before: Schema, now: Schema) =>
    idsOf(surfaceOf('output a', before), surfaceOf('output a', now));
  assert.deepEqual(breaks({ enum: ['A'] }, { enum: ['A', 'B'] }), []);
  assert.deepEqual(breaks({ enum: ['A', 'B'] }, { enum: ['A'] }), ['output a: enum']);
  assert.deepEqual(breaks({ type: 'number' }, { type: ['number', 'null'] }), ['output a: type']);
});

describe('a metric in a source file of any name', () => {
  const name = 'metric lvs_director_drains';
  const release = { [name]: readRecordedSurface(previousRelease)[name] ?? {} };
  const breaks = async (row: string) => {
    using folder = temporaryFolder();
    mkdirSync(path.join(folder.path, 'src/moved'), { recursive: true });
    writeFileSync(path.join(folder.path, 'src/moved/table.ts'), `export const table = {\n  ${row},\n};\n`);
    return idsOf(release, Object.fromEntries(await readMetrics(readSourceFiles(folder.path))));
  };

  const rows: [scenario: string, row: string, breaks: string[]][] = [
    ['is kept', "lvs_director_drains: { type: 'gauge', labels: ['reason'] }", []],
    ['is renamed', "lvs_director_new: { type: 'gauge', labels: ['reason'] }", [name]],
    [
      'keeps its old name',
      "lvs_director_new: { type: 'gauge', labels: ['reason'], deprecatedName: 'lvs_director_drains' }",
      [],
    ],
    ['loses a label', "lvs_director_drains: { type: 'gauge' }", [`${name}: labels`]],
    ['changes its type', "lvs_director_drains: { type: 'counter', labels: ['reason'] }", [`${name}: type`]],
  ];
  for (const [scenario, row, expected] of rows)
    it(scenario, async () => assert.deepEqual(await breaks(row), expected));
});

it('an exception covers the entries and facts that it names, and no others', () => {
  const isCovered = (id: string) => ['crd A.ports[]: list-*', 'word Old'].some((one) => covers(one, { id }));
  assert.ok(isCovered('crd A.ports[]: list-type') && isCovered('word Old'));
  for (const id of ['crd A.ports[]', 'crd A.ports[]: maxItems', 'word Older']) assert.ok(!isCovered(id), id);
});
