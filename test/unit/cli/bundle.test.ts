import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { listParts, plain } from '../../../tools/build.ts';
import { listBundledPackages } from '../../../tools/release/licences.ts';
import { productFile } from './run-product.ts';

async function listCode(): Promise<readonly string[]> {
  const file = await productFile();
  return [file, ...listParts(file).filter((part) => !part.endsWith('.map'))];
}

const readText = (file: string): string => readFileSync(file, 'latin1');

/** The source files whose code is loaded with a part of the bundle. */
function sourcesOf(part: string): readonly string[] {
  const loaded = new Set<string>();
  const load = (file: string): void => {
    if (loaded.has(file)) return;
    loaded.add(file);
    for (const [, name = ''] of readText(file).matchAll(/^import (?:[^;]* from )?"(\.\/.*)";$/gm))
      load(path.join(path.dirname(file), name));
  };
  load(part);
  return [
    ...new Set(
      [...loaded].flatMap((file) => readText(file).match(/(?<=^\/\/ )(?:src|node_modules)\/.*/gm) ?? []),
    ),
  ];
}

function packagesOf(part: string): readonly string[] {
  return [...new Set(sourcesOf(part).flatMap((file) => file.match(/^node_modules\/[^/]+/) ?? []))];
}

/** The part that each command starts from, by the name of its export. */
async function listCommandParts(): Promise<ReadonlyMap<string, string>> {
  const file = await productFile();
  const loads = readText(file).matchAll(/import\("(.*)"\)\)\.(\w+)Command\b/g);
  return new Map([...loads].map(([, part = '', name = '']) => [name, path.join(path.dirname(file), part)]));
}

describe('the bundle', () => {
  it('is ASCII as a whole, so that V8 keeps a byte for each letter', async () => {
    for (const file of await listCode()) {
      const position = readFileSync(file).findIndex((byte) => byte > 0x7f);
      assert.equal(position, -1, file);
    }
  });

  it('takes Node.js modules by require: an import of node:http would load fetch and WebSocket, too', async () => {
    const imports = (await listCode()).flatMap((file) =>
      [...readFileSync(file, 'latin1').matchAll(/^import (?:.* from )?"(.*)";$/gm)].map(
        ([, name = '']) => name,
      ),
    );
    assert.ok(imports.some((name) => name.startsWith('./')));
    assert.deepEqual(
      imports.filter((name) => !name.startsWith('./') && name !== 'koffi' && name !== 'node:module'),
      [],
    );
  });

  it('restores the table of a director before it loads schemas, YAML or a client of Kubernetes', async () => {
    for (const part of [await productFile(), (await listCommandParts()).get('director') ?? ''])
      assert.deepEqual(
        packagesOf(part).filter((name) => name !== 'node_modules/tinyqueue'),
        [],
      );
  });

  it('loads no command for the help, and no other one with a command', async () => {
    const commandsOf = (part: string) =>
      sourcesOf(part).filter((file) => file.includes('/commands/command-'));
    assert.deepEqual(commandsOf(await productFile()), []);
    const parts = await listCommandParts();
    assert.ok(parts.size > 20);
    for (const [name, part] of parts) assert.equal(commandsOf(part).length, 1, name);
  });

  it('has the libraries of the page in a part that no other part loads, and lists their licences', async () => {
    const parts = (await listCode()).filter((part) =>
      packagesOf(part).some((name) => /preact|uplot/.test(name)),
    );
    assert.deepEqual(
      parts.map((part) => path.basename(part)),
      ['lvs-operator-page.mjs'],
    );
    const names = listBundledPackages(await productFile()).map(({ name }) => name);
    assert.deepEqual(
      names.filter((name) => /preact|uplot|playwright/.test(name)),
      ['preact', 'uplot'],
    );
  });

  it('has a part for the thread of the prober, without schemas', async () => {
    const parts = (await listCode()).filter((file) => / = "lvs-operator prober"/.test(readText(file)));
    assert.equal(parts.length, 1);
    assert.deepEqual(parts.flatMap(packagesOf), [
      'node_modules/dns-packet',
      'node_modules/@leichtgewicht',
      'node_modules/tinyqueue',
    ]);
  });

  it('means the same with letters escaped, also those of two units in a regular expression', () => {
    // oxlint-disable-next-line typescript/no-implied-eval -- a text that is made plain has to be run
    const run = (text: string): unknown => new Function(`return ${text}`)();
    for (const text of ['/^[µ🐟]+$/u.test("µ🐟" /* ± */)', '"a" + "ü"', '/ü|é/.exec("café")[0]'])
      assert.equal(run(plain(text)), run(text), text);
  });
});
