import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { customResourceDefinitions, resourceKinds, type OpenApiSchema } from '#api';
import { kindDescriptions } from '../../../../src/objects/api/kinds.ts';
import { nodesOf, schemas } from './structural-schema.ts';

const crdFolder = path.join(import.meta.dirname, '../../../../crds');

/** The node at the end of `.spec.holders[0].name` or `.status.conditions[?(@.type=="Ready")].status`, if there is one. */
function nodeAt(schema: OpenApiSchema, jsonPath: string): OpenApiSchema | undefined {
  const node = jsonPath.replace(/\[(?:\d+|\?\(@\.\w+[=!]=".*"\))\]/, '[]');
  return nodesOf(schema).find(([found]) => found === node)?.[1];
}

describe('custom resource definitions', () => {
  it('exist for every kind, and the files in crds/ are read back as the same', () => {
    const definitions = customResourceDefinitions();
    assert.deepEqual(
      definitions.map(({ spec }) => spec.names.kind),
      resourceKinds,
    );
    for (const definition of definitions) {
      const { group, names } = definition.spec;
      const text = readFileSync(path.join(crdFolder, `${group}_${names.plural}.yaml`), 'utf8');
      assert.equal(definition.metadata.name, `${names.plural}.${group}`);
      assert.deepEqual(parse(text), definition);
      assert.deepEqual(
        parse(text, { version: '1.1' }),
        definition,
        'as YAML 1.1, which Kubernetes tools read',
      );
      // kubectl apply without --server-side stores the object as JSON in an annotation of at most 256 KiB.
      const bytes = Buffer.byteLength(JSON.stringify(definition));
      assert.ok(bytes < 128 * 1024, `${bytes} bytes`);
    }
  });

  for (const { spec } of customResourceDefinitions()) {
    const [version] = spec.versions;
    assert.ok(version);
    const root = version.schema.openAPIV3Schema;
    const kind = spec.names.kind;

    it(`${kind}: no node has empty properties, which the API server would not store`, () => {
      for (const [at, { properties }] of nodesOf(root)) assert.notDeepEqual(properties, {}, at);
    });

    it(`${kind}: every list says how server-side apply merges it`, () => {
      for (const [at, node] of nodesOf(root))
        if (node.type === 'array') assert.ok(node['x-kubernetes-list-type'], at);
    });

    it(`${kind}: no default stands inside a list, where Argo CD and kubectl apply would see a difference for ever`, () => {
      const inLists = nodesOf(root).filter(
        ([node, found]) => node.includes('[]') && found.default !== undefined,
      );
      assert.deepEqual(
        inLists.map(([node]) => node).filter((node) => node.startsWith('.spec')),
        [],
      );
    });

    it(`${kind}: every field is explained`, () => {
      const silent = nodesOf(root).filter(
        ([at, { description }]) => !/(?:\[\]|\.\*)$/.test(at) && !description,
      );
      assert.deepEqual(
        silent.map(([at]) => at),
        ['.metadata'],
      );
    });

    it(`${kind}: every text and list has a limit, so that the price of a rule is known`, () => {
      for (const [at, node] of nodesOf(root)) {
        if (!/^\.(?:spec|status)/.test(at)) continue;
        if (node.type === 'string') assert.ok(node.maxLength ?? node.enum, at);
        if (node.type === 'array') assert.ok(node.maxItems, at);
        if (node.additionalProperties !== undefined) assert.ok(node.maxProperties, at);
      }
    });

    it(`${kind}: columns have names of their own, and few are shown by default`, () => {
      const columns = version.additionalPrinterColumns;
      assert.equal(new Set(columns.map(({ name }) => name)).size, columns.length);
      assert.ok(columns.filter(({ priority = 0 }) => priority === 0).length <= 10);
    });

    it(`${kind}: columns and selectable fields are single values that exist`, () => {
      const columns = version.additionalPrinterColumns.filter(({ name }) => name !== 'Age');
      assert.ok(columns.length > 0);
      for (const { jsonPath, type } of columns) {
        const node = nodeAt(root, jsonPath);
        assert.equal(node?.format === 'date-time' ? 'date' : node?.type, type, jsonPath);
      }
      for (const { jsonPath } of version.selectableFields ?? []) {
        assert.equal(nodeAt(root, jsonPath)?.type, 'string', jsonPath);
      }
    });
  }
});

describe('the names of the kinds', () => {
  it('are different, short ones too, and none is that of others', () => {
    const names = customResourceDefinitions().flatMap(({ spec: { names: own } }) => [
      own.plural,
      own.singular,
      ...own.shortNames,
    ]);
    assert.equal(new Set(names).size, names.length);
    for (const { spec } of customResourceDefinitions())
      for (const name of spec.names.shortNames) assert.match(name, /^lvs/);
  });
});

describe('rules in CEL', () => {
  const nodes = [...schemas].flatMap(([kind, root]) =>
    nodesOf(root).flatMap(([at, node]) =>
      (node['x-kubernetes-validations'] ?? []).map((validation) => ({
        at: `${kind}${at}`,
        node,
        validation,
      })),
    ),
  );

  it('are there', () => assert.ok(nodes.length > 25, `${nodes.length} rules`));

  it('have messages on one line; those with values are texts of a known price', () => {
    for (const { at, node, validation } of nodes) {
      const { message, messageExpression, fieldPath } = validation;
      assert.match(message, /^\S.{4,}$/, at);
      assert.ok(message.length < 2048, at);
      if (fieldPath !== undefined) assert.ok(nodeAt(node, fieldPath), `${at} blames ${fieldPath}`);
      if (messageExpression === undefined) continue;
      // The size of string(number) is unknown to an API server, and what is added to it has no limit.
      assert.doesNotMatch(messageExpression, /string\(|' \+|\+ '(?!-')/, at);
    }
  });

  it('mirror every rule; what needs none is told by the type of a list', () => {
    for (const { kind, rules } of kindDescriptions) {
      for (const { name, cel } of rules) {
        if (cel.length === 0) assert.match(name, /^Duplicate/, `${kind} ${name}`);
      }
    }
  });
});
