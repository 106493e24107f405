import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import {
  weightMetricsSources,
  weightPolicyTypes,
} from '../../src/objects/api/virtual-service/weight-policy.ts';

const root = path.resolve(import.meta.dirname, '../..');
const page = readFileSync(path.join(root, 'docs/reference/weights.md'), 'utf8');

describe('docs/reference/weights.md', () => {
  it('lists every type and every source', () => {
    for (const word of [...weightPolicyTypes, ...weightMetricsSources])
      assert.match(page, new RegExp(`^\\| \`${word}\` +\\|`, 'm'), word);
  });

  it('has no example without a source of metrics', () => {
    const examples = readFileSync(path.join(root, 'examples/cluster/weights.yaml'), 'utf8');
    for (const source of weightMetricsSources) assert.ok(examples.includes(`source: ${source}\n`), source);
  });
});
