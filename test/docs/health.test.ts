import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { healthCheckTypes, parseResource } from '#api';
import { healthCheckSchema } from '../../src/objects/api/virtual-service/health-check.ts';
import { blocksOf } from './pages.ts';

const root = path.resolve(import.meta.dirname, '../..');
const page = readFileSync(path.join(root, 'docs/reference/health-checks.md'), 'utf8');
const firstCells = new Set(
  [...page.matchAll(/^\| (.+?) \|/gm)].flatMap(([, cell = '']) =>
    [...cell.matchAll(/`([^`]+)`/g)].map(([, word]) => word),
  ),
);

function exampleBelow(heading: string): { spec: { healthCheck: object } } {
  const block = blocksOf('docs/guides/health-checks.md').find((each) => each.heading === heading);
  assert.ok(block, heading);
  return parse(block.text) as { spec: { healthCheck: object } };
}

describe('the pages about health checks', () => {
  it('lists every type of check', () => {
    for (const type of healthCheckTypes) assert.ok(firstCells.has(type), type);
  });

  it('shows checks that are valid, with the defaults that it says', () => {
    const { spec } = exampleBelow('For a VirtualService');
    const { http, ...rest } = healthCheckSchema.parse(spec.healthCheck);
    assert.ok(http);
    const defaults = healthCheckSchema.parse({ tcp: {} });
    for (const field of Object.keys(spec.healthCheck).filter((name) => name !== 'http'))
      assert.equal(Reflect.get(rest, field), Reflect.get(defaults, field), field);
  });

  it('gives a Service the same check as a VirtualService', () => {
    const checkBelow = (heading: string) => healthCheckSchema.parse(exampleBelow(heading).spec.healthCheck);
    assert.deepEqual(checkBelow('For a VirtualService'), checkBelow('For a Service or Gateway'));
  });

  it('gives the sorry server a check that a status of 503 passes', () => {
    const parsed = parseResource(exampleBelow('Show a maintenance page'));
    assert.ok(parsed.ok);
    assert.ok(parsed.resource.spec.backup);
    assert.ok(parsed.resource.spec.healthCheck.tcp);
  });
});
