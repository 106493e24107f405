import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findNewerVersion } from '../../tools/check-node.ts';

test('only a later release of the same line of Node.js is newer', () => {
  const published = [
    '2.99.0',
    '24.30.0',
    '26.9.0',
    '26.15.1',
    '26.10.0',
    '26.16.0-rc.1',
    '27.0.0',
    '260.0.0',
  ];
  assert.deepEqual(
    ['26.9.0', '26.15.0', '26.15.1', '24.30.0'].map((shipped) => findNewerVersion(shipped, published)),
    ['26.15.1', '26.15.1', undefined, undefined],
  );
});
