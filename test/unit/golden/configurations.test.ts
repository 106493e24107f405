import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { goldenFolder, listGoldenTexts } from './configurations.ts';

const texts = listGoldenTexts();

for (const [name, text] of texts)
  it(`${name} is as recorded; after an intended change, run node test/unit/golden/configurations.ts`, () => {
    assert.equal(text, readFileSync(path.join(goldenFolder, name), 'utf8'));
  });

it('no recorded configuration is left over', () => {
  assert.deepEqual(new Set(readdirSync(goldenFolder)), new Set(texts.keys()));
});
