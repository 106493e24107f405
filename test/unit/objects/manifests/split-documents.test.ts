import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { positionOfOffset } from '../../../../src/objects/manifests/position.ts';
import { splitDocuments } from '../../../../src/objects/manifests/split-documents.ts';
import { parseYaml } from '../../../../src/objects/manifests/yaml.ts';

/** Lines of which some look like document marks and are none, and some begin text that could swallow one. */
const line = fc.constantFrom(
  '---',
  '--- ',
  '--- # x',
  '---x',
  ' ---',
  '...',
  '# ---',
  'a: 1',
  '- b',
  'note: |',
  '  text',
  '',
  '- "c"',
);
const text = fc.array(line, { maxLength: 20 }).map((lines) => lines.join('\n'));

const split = (whole: string) => splitDocuments(whole) ?? [];

describe('splitDocuments', () => {
  it('loses nothing and counts lines right', async () => {
    await fc.assert(
      fc.property(text, (whole) => {
        const pieces = split(whole);
        assert.equal(pieces.map((piece) => piece.text).join(''), whole);
        let offset = 0;
        for (const piece of pieces) {
          assert.equal(piece.firstLine, positionOfOffset(whole, offset, 1).line);
          offset += piece.text.length;
        }
      }),
    );
  });

  it('gives the same values, piece by piece, as the parser gives for the whole', async () => {
    let valid = 0;
    await fc.assert(
      fc.property(text, (whole) => {
        const documents = parseYaml(whole);
        if (documents.some(({ problem }) => problem !== undefined)) return;
        valid++;
        const pieces = split(whole).flatMap((piece) => parseYaml(piece.text));
        assert.deepEqual(
          pieces.map(({ value }) => value),
          documents.map(({ value }) => value),
        );
      }),
      { numRuns: 1000 },
    );
    assert.ok(valid > 50, `only ${valid} of the texts were valid`);
  });

  const table: readonly [what: string, whole: string, firstLines: readonly number[]][] = [
    ['one document', 'a: 1\n', [1]],
    ['a mark at the end', 'a: 1\n---', [1, 2]],
    ['a mark at the beginning', '---\na: 1\n---\nb: 2\n', [1, 3]],
    ['Windows line ends', 'a: 1\r\n---\r\nb: 2\r\n', [1, 2]],
    ['a word that begins with three dashes', 'a: 1\n---b\n', [1]],
    ['a directive keeps the file whole', '%YAML 1.2\n---\na: 1\n---\nb: 2\n', [1]],
  ];
  for (const [what, whole, firstLines] of table) {
    it(what, () =>
      assert.deepEqual(
        split(whole).map((piece) => piece.firstLine),
        firstLines,
      ),
    );
  }
});
