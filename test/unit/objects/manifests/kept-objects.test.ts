import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { keepLastGood } from '../../../../src/objects/manifests/last-good.ts';

describe('an object that a reading lacks', () => {
  const [old, edited] = [{ file: 'shop/web.yaml' }, { file: 'other.yaml' }];
  const partial = { objects: new Map(), brokenObjects: new Set(), files: [old.file], incompletePaths: [] };

  for (const [what, reading, expected] of [
    ['is gone if all files were read', { isComplete: true }, undefined],
    ['stays if it is invalid', { brokenObjects: new Set(['web']) }, old],
    ['stays if its file cannot be read', { incompletePaths: ['other.yaml', old.file] }, old],
    ['stays if its folder cannot be read', { incompletePaths: ['shop'] }, old],
    ['is gone if only another file cannot be read', { incompletePaths: ['shop/web'] }, undefined],
    ['stays if it may have moved to such a file', { incompletePaths: ['other.yaml'], files: [] }, old],
    ['is gone with its file if only another object is invalid', { files: [] }, undefined],
    [
      'yields to a newer version',
      { incompletePaths: [old.file], objects: new Map([['web', edited]]) },
      edited,
    ],
  ])
    it(what, () =>
      assert.equal(keepLastGood(new Map([['web', old]]), { ...partial, ...reading }).get('web'), expected),
    );
});
