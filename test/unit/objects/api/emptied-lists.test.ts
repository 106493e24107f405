import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { it } from 'node:test';
import { parse } from 'yaml';
import type { Raw } from '../../controller/cluster-rig.ts';

const folder = new URL('../../../../crds/', import.meta.url);

function requiredMergedLists(schema, path: string): string[] {
  return Object.entries<Raw>((schema.items ?? schema).properties ?? {}).flatMap(([name, field]) => {
    const isRequired = (schema.items ?? schema).required?.includes(name) && field.default === undefined;
    const canBeEmptied = ['set', 'map'].includes(field['x-kubernetes-list-type']) && !field.minItems;
    return [
      ...(isRequired && canBeEmptied ? [`${path}.${name}`] : []),
      ...requiredMergedLists(field, `${path}.${name}`),
    ];
  });
}

// Server-side apply removes such a list with its last entry, and the API server then rejects the whole write.
it('requires no merged list that may become empty', () => {
  const definitions = readdirSync(folder).map(
    (file) => parse(readFileSync(new URL(file, folder), 'utf8')).spec,
  );
  assert.notEqual(definitions.length, 0);
  assert.deepEqual(
    definitions.flatMap(({ names, versions }) =>
      requiredMergedLists(versions[0].schema.openAPIV3Schema, names.kind),
    ),
    [],
  );
});
