import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { directorLabel } from '#cluster';
import {
  labelChanges,
  parseNodeSelector,
  bySelectorLabel,
} from '../../../../src/controller/directors/director-labels.ts';

describe('the director labels of a node', () => {
  const added = { [directorLabel]: '', [bySelectorLabel]: '' };
  const removed = { [directorLabel]: null, [bySelectorLabel]: null };
  const table: [selector: string, labels: Record<string, string>, changes: object | undefined][] = [
    ['role', { role: '' }, added],
    ['role=edge', { role: 'edge' }, added],
    ['role==edge, zone!=a', { role: 'edge' }, added],
    ['role=', { role: 'edge' }, undefined],
    ['role,zone!=a', { role: 'edge', zone: 'a' }, undefined],
    ['!spot', {}, added],
    ['!spot', { spot: 'true' }, undefined],
    ['constructor', {}, undefined],
    ['role', { role: '', ...added }, undefined],
    ['role', added, removed],
    // A user has set the label, or has removed it.
    ['role', { [directorLabel]: '' }, undefined],
    ['role', { role: '', [directorLabel]: '' }, undefined],
    ['role', { role: '', [bySelectorLabel]: '' }, added],
  ];
  for (const [text, labels, changes] of table) {
    it(`with "${text}" and ${JSON.stringify(labels)}`, () =>
      assert.deepEqual(labelChanges({ labels }, parseNodeSelector(text) ?? assert.fail(text)), changes));
  }

  it('need a valid selector that does not name them', () => {
    for (const text of ['', 'a,', '!a=b', 'a in (b)', '=b', `!${directorLabel}`, bySelectorLabel])
      assert.equal(parseNodeSelector(text), undefined, text);
  });
});
