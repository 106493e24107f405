import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { stored } from '#runtime';
import { readSources } from '../source/source-text.ts';
import { findBreaks, readRecordedShapes, shapeOf, storedFormats } from './state-formats.ts';

describe('stored formats', () => {
  const recorded = readRecordedShapes();

  for (const [name, format] of Object.entries(storedFormats))
    it(`${name} has the shape that is recorded for its version`, () => {
      assert.deepEqual(findBreaks(format, recorded[name] ?? {}), []);
      const advice = 'The change is compatible. Record it: node test/upgrade/state-formats.ts';
      assert.deepEqual(shapeOf(format), recorded[name]?.[format.version], advice);
    });

  it('are all in the list, and none has left it', () => {
    const defined = readSources('src')
      .filter(({ file }) => !file.startsWith('src/lib/runtime/'))
      .flatMap(({ code }) => code.match(/: StoredFormat</g) ?? []);
    assert.equal(defined.length, Object.keys(storedFormats).length);
    assert.deepEqual(Object.keys(recorded).toSorted(), Object.keys(storedFormats).toSorted());
  });
});

describe('the guard of stored formats', () => {
  const { number, object, optional, text } = stored;
  const formatOf = (fields: object, version = 1, earlierVersions = [2]) => ({
    version,
    earlierVersions,
    schema: object(fields),
    fallback: '',
  });
  const fields = { name: text, drain: optional(object({ sinceMs: number })) };
  const recorded = { 1: shapeOf(formatOf(fields)) };

  for (const [scenario, format, expected] of [
    ['accepts a new optional field', formatOf({ ...fields, more: optional(object({ a: text })) }), /^$/],
    ['accepts any shape under an unused version', formatOf({}, 3, [1, 2]), /^$/],
    ['refuses a renamed field', formatOf({ title: text, drain: fields.drain }), /lost \$\.name/],
    ['refuses another type', formatOf({ ...fields, name: number }), /gained \$\.name: a number/],
    ['refuses a new required field', formatOf({ ...fields, more: text }), /gained \$\.more/],
    [
      'refuses a new required field in an optional one',
      formatOf({ ...fields, drain: optional(object({ sinceMs: number, more: text })) }),
      /gained \$\.drain\?\.more/,
    ],
    ['refuses a version that was used before', formatOf({}, 2, [1, 2]), /has to be above 2/],
    ['refuses to forget a version', formatOf({}, 3, [2]), /version 1 is not read/],
  ] as const)
    it(scenario, () => assert.match(findBreaks(format, recorded).join('\n'), expected));
});
