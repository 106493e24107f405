import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { kindReferences, parseDirectorConfiguration, parseResource } from '#api';
import { nodesOf } from './structural-schema.ts';

const text = readFileSync(path.join(import.meta.dirname, '../../../../docs/reference/api.md'), 'utf8');
const chapters = new Map(
  text
    .split(/^## /m)
    .slice(1)
    .map((chapter) => [chapter.slice(0, chapter.indexOf('\n')), chapter] as const),
);

const types = (chapters.get('Shared types') ?? '').split(/^### /m).slice(1);

/** The fields of a table, with those of the shared types that it links to. */
function listFields(table: string, prefix = ''): string[] {
  return [...table.matchAll(/^\| `([^`]+)` \| (array of )?(?:\[(\w+)\])?.*\| \S.* \|$/gm)].flatMap(
    ([, field, list, name]) => {
      const type = types.find((one) => one.startsWith(`${name}\n`)) ?? '';
      return [`${prefix}${field}`, ...listFields(type, `${prefix}${field}${list ? '[]' : ''}.`)];
    },
  );
}

describe('docs/reference/api.md', () => {
  it('has a chapter for every kind', () => {
    assert.deepEqual(
      new Set(chapters.keys()),
      new Set([...kindReferences().map(({ kind }) => kind), 'Shared types']),
    );
  });

  it('prints a shared type once, under a name of its own', () => {
    assert.equal(text.match(/^\| `[\w.]*failureThreshold`.*marked down/gm)?.length, 1);
    const headings = text.match(/(?<=^###? ).+/gm) ?? [];
    assert.deepEqual(headings, [...new Set(headings)]);
  });

  it('begins with the everyday fields', () => {
    const fields = listFields(chapters.get('VirtualService') ?? '').filter((field) =>
      /^spec\.\w+$/.test(field),
    );
    assert.deepEqual(fields.slice(0, 4), [
      'spec.ports',
      'spec.addresses',
      'spec.scheduler',
      'spec.healthCheck',
    ]);
  });

  for (const { kind, resource, schema, status, rules } of kindReferences()) {
    const chapter = chapters.get(kind) ?? '';

    it(`${kind}: every field has one row, with its meaning`, () => {
      const nodes = nodesOf(schema, resource === undefined ? '' : '.spec');
      if (status !== undefined) {
        // What a condition is made of is told once, for all kinds.
        nodes.push(...nodesOf(status, '.status').filter(([at]) => !at.startsWith('.status.conditions[]')));
      }
      const fields = nodes
        .map(([at]) => at.slice(1))
        .filter((at) => !/^(?:|spec|status|apiVersion|kind)$|(?:\[\]|\.\*)$/.test(at));
      assert.deepEqual(listFields(chapter).toSorted(), fields.toSorted());
    });

    it(`${kind}: every rule is told`, () => {
      const told = [...chapter.matchAll(/^- `(\w+)`: (.+)$/gm)].map((line) => line[1]);
      assert.deepEqual(
        told,
        rules.map(({ name }) => name),
      );
    });

    it(`${kind}: the examples are valid`, () => {
      const examples = [...chapter.matchAll(/```yaml\n(.*?)```/gs)].map(([, yaml = '']): unknown =>
        parse(yaml),
      );
      assert.ok(examples.length > 0);
      for (const value of examples) {
        const result = resource === undefined ? parseDirectorConfiguration(value) : parseResource(value);
        assert.ok(result.ok, JSON.stringify(result));
      }
    });
  }
});
