import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { parseService } from '#cluster';
import { translateService } from '../../src/controller/services/service-objects.ts';
import type { KubeObject } from '#kube';

const root = path.resolve(import.meta.dirname, '../..');
const files = globSync('examples/services/*.yaml', { cwd: root });

/** Services in the examples, and in the pages for people. */
const services = [
  ...files.map((file) => readFileSync(path.join(root, file), 'utf8')),
  ...[
    ...readFileSync(path.join(root, 'docs/guides/expose-a-service.md'), 'utf8').matchAll(
      /```yaml\n([\s\S]*?)```/g,
    ),
  ].map(([, text = '']) => text),
]
  .flatMap((text) => parseAllDocuments(text).map((document) => document.toJS() as KubeObject))
  .filter(({ kind }) => kind === 'Service');

it('every Service that people copy is served', () => {
  assert.ok(services.length > 4);
  for (const service of services) {
    const goal = translateService({ ...parseService(service), namespace: 'default' });
    assert.equal(goal.kind, 'served', `${service.metadata.name}: ${JSON.stringify(goal)}`);
  }
});
