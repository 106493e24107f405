import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { parseManifestDocument } from '../../../../src/objects/manifests/manifest-document.ts';
import type { ManifestFile } from '../../../../src/objects/manifests/manifest-file.ts';
import {
  combineFiles,
  groupResources,
  regroupResources,
  type ManifestReading,
} from '../../../../src/objects/manifests/reading.ts';
import { serviceYaml } from './temporary-folder.ts';

function fileOf(path: string, texts: readonly string[]): ManifestFile {
  const documents = texts.map((text, index) => ({
    document: parseManifestDocument(text),
    firstLine: 1 + 20 * index,
    firstColumn: 1,
  }));
  const keys = new Set(documents.flatMap(({ document }) => document.entries.flatMap(({ key }) => key ?? [])));
  return { path, scanned: undefined, readAtMs: undefined, documents, keys, failure: undefined };
}

function describeReading({ objects, ...rest }: ManifestReading): unknown {
  return [rest, [...objects].map(([key, one]) => [key, one.file, one.resource, one.locate(['kind'])])];
}

describe('a reading that is made from the last one', () => {
  const contents: Readonly<Record<string, (name: string, scheduler: string) => readonly string[]>> = {
    one: (name, scheduler) => [serviceYaml(name, scheduler)],
    two: (name, scheduler) => [serviceYaml(name, scheduler), serviceYaml(`${name}2`)],
    swapped: (name, scheduler) => [serviceYaml(`${name}2`), serviceYaml(name, scheduler)],
    twice: (name) => [serviceYaml(name), serviceYaml(name)],
    taken: () => [serviceYaml('b')],
    rejected: (name) => [serviceYaml(name, 'none')],
    broken: () => ['a: ['],
    foreign: () => ['apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n'],
    gone: () => [],
  };
  const step = fc.record({
    name: fc.constantFrom('a', 'b', 'c'),
    form: fc.oneof(
      { weight: 8, arbitrary: fc.constantFrom('one', 'one', 'one', 'two', 'gone') },
      fc.constantFrom(...Object.keys(contents)),
    ),
    scheduler: fc.constantFrom('rr', 'lc'),
  });

  it('equals one that is made from all files, and so do its lists of resources', async () => {
    const history = fc.array(fc.array(step, { maxLength: 2 }), { minLength: 15, maxLength: 20 });
    let regrouped = 0;
    await fc.assert(
      fc.property(history, (bursts) => {
        const files = new Map([['z', fileOf('z', [serviceYaml('z')])]]);
        let last: Parameters<typeof combineFiles>[1];
        for (const burst of bursts) {
          for (const { name, form, scheduler } of burst) {
            if (form === 'gone') files.delete(name);
            else files.set(name, fileOf(name, contents[form]?.(name, scheduler) ?? []));
          }
          const sorted = [...files.keys()].toSorted().flatMap((path) => files.get(path) ?? []);
          const input = { files: sorted, unreadable: [], skipped: [], changingPaths: [] };
          const reading = combineFiles(input, last);
          assert.deepEqual(describeReading(reading), describeReading(combineFiles(input)));
          const before = last?.reading.objects ?? new Map();
          const grouped = regroupResources(groupResources(before.values()), before, reading.objects);
          if (grouped !== undefined) assert.deepEqual(grouped, groupResources(reading.objects.values()));
          regrouped += Number(grouped !== undefined && before !== reading.objects);
          last = { input, reading };
        }
      }),
      { numRuns: 60 },
    );
    assert.ok(regrouped > 0);
  });
});
