/** The fast parser must return what the library returns, or nothing. `LVS_FUZZ_RUNS` searches further. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { parseSimpleYaml } from '../../../../src/objects/manifests/simple-yaml.ts';
import { splitDocuments } from '../../../../src/objects/manifests/split-documents.ts';
import { parseAnyYaml } from '../../../../src/objects/manifests/yaml.ts';
import { fuzz, pick, type Random } from '../../fuzz/fuzz.ts';

/** @returns whether the fast parser has accepted the text */
function compare(text: string): boolean {
  const value = parseSimpleYaml(text);
  if (value === undefined) return false;
  const full = parseAnyYaml(text);
  assert.deepEqual(full, [{ value, warnings: [], ambiguous: [], problem: undefined }]);
  assert.equal(JSON.stringify(full[0]?.value), JSON.stringify(value), 'the keys have another order');
  return true;
}

const simple = [
  'a: 1\nb:\n  c: [x, {d: 192.0.2.1}, "y", []]\n  e: {}\n',
  "--- # web\n# why\n\na:\n- b: true # so\n  c:\n  - 0.5\n-   d: null\n    e:\nf: 'it # is'",
  '  a: http://example.com:80/x?y=[1], and more  \n  "b c":\n      - 2001:db8::1\n      - [2001:db8::2/64,]\n',
  '{\n  "a": [1, "b"],\n"c":{"constructor":false}\n}\n',
  'size: größer # “so”\n',
];

const scalars = String.raw`a|web-1|x y|0|7|80|0.50|true|false|null|10.0.0.1|1::2|/a/b|_|1s|"q"|'q'|""|"a#b"|"a: b"|a:b|x.y/z`;
const oddScalars = String.raw`010|0o7|0x1F|0b1|1_0|1e3|1.|.5|-1|+1|1e999|12345678901234567890|1:30|2024-01-01|Infinity|yes|N|oN|Off|True|NULL|~|.inf|"a\n"|'a''b'|*a|&a b|!!str 1|a#b|a:|::1|<<|"<<"|"__proto__"|__proto__|a,b|a]|é|-|?|%a|@a|>`;
const words = scalars.split('|');
const oddWords = [...oddScalars.split('|'), '', '|', 'k'.repeat(1030), `"${'k'.repeat(1030)}"`];
const keys = [...'abcdefghijklm'.split(''), 'kind', 'a.b/c', '"a"', "'b c'", '"1"', 'toString'];
const insertions = [
  ...' \n\t\r:-#,[]{}"\'\\&*!|>?%.0_\u00a0\u0085\u2028\ufeff\ufffd\u0000'.split(''),
  ...'  |: |- | #|\n  |\n- |\n#\n|\n   # c\n|\n---\n|\n...\n|--- '.split('|'),
];

const scalar = (random: Random, usual: readonly string[]) =>
  pick(random, random(25) === 0 ? oddWords : usual);
const some = (random: Random, make: () => string) => Array.from({ length: 1 + random(3) }, make);

function writeInline(random: Random, depth: number, gaps = ['', ' ', ' ', '  ']): string {
  if (depth <= 0 || random(2) === 0) return scalar(random, words);
  if (random(2) === 0) return writeBraces(random, depth, gaps);
  const items = some(random, () => pick(random, gaps) + writeInline(random, depth - 1, gaps));
  return `[${items.join(',')}${pick(random, gaps)}]`;
}

function writeBraces(random: Random, depth: number, gaps: string[]): string {
  const entry = () => `${pick(random, gaps)}${scalar(random, keys)}: ${writeInline(random, depth - 1, gaps)}`;
  return `{${some(random, entry).join(',')}${pick(random, gaps)}}`;
}

function writeBlock(random: Random, indent: number, depth: number, isList = false): string {
  const end = () =>
    pick(random, ['\n', '\n', '\n', ' \n', ' # c\n', '\n\n', `\n${' '.repeat(random(8))}# c\n`]);
  const item = () => {
    const dash = `${' '.repeat(indent)}-${' '.repeat(1 + random(2))}`;
    if (random(2) === 0) return dash + writeInline(random, 2) + end();
    return dash + writeBlock(random, dash.length, depth - 1).trimStart();
  };
  const field = () => {
    const key = `${' '.repeat(indent)}${scalar(random, keys)}:`;
    if (depth <= 0 || random(2) === 0) return `${key} ${writeInline(random, 2)}${end()}`;
    return key + end() + writeBlock(random, indent + random(4), depth - 1, random(2) === 0);
  };
  return some(random, isList ? item : field).join('');
}

function writeDocument(random: Random): string {
  const head = pick(random, ['', '', '---\n', '--- # c\n', '# c\n', '\n']);
  const isJson = random(5) === 0;
  return head + (isJson ? writeBraces(random, 3, ['', ' ', '\n', '\n  ']) : writeBlock(random, random(2), 2));
}

function mutate(text: string, random: Random): string {
  const at = random(text.length + 1);
  const inserted = pick(random, [
    '',
    pick(random, insertions),
    pick(random, insertions),
    pick(random, oddWords),
  ]);
  return text.slice(0, at) + inserted + text.slice(at + pick(random, [0, 0, 1, 2]));
}

suite('the fast parser for simple YAML', () => {
  const examples = globSync('examples/**/*.yaml').flatMap((file) =>
    (splitDocuments(readFileSync(file, 'utf8')) ?? []).map(({ text }) => text),
  );

  test('accepts the usual forms, and most documents of the examples', () => {
    for (const text of simple) assert.ok(compare(text), text);
    const accepted = examples.filter(compare).length;
    assert.ok(accepted > examples.length * 0.7, `${accepted} of ${examples.length}`);
  });

  test('agrees with the library on each odd scalar, wherever it stands', () => {
    for (const word of [...words, ...oddWords])
      for (const form of [
        'a: §',
        '§: a',
        'a:\n- §',
        'a:\n- §: b',
        'a: [§]',
        'a: {b: §}',
        '{§: b}',
        'a: b\n §',
      ])
        compare(form.replace('§', word));
  });

  test('leaves deep nesting to the library', () => {
    const indented = Array.from({ length: 101 }, (_, depth) => `${' '.repeat(depth)}a:\n`).join('');
    for (const text of [indented, `a: ${'['.repeat(100_000)}`, '{a: '.repeat(50_000)])
      assert.equal(parseSimpleYaml(text), undefined);
  });

  test('agrees with the library on random documents and their mutations', () => {
    let accepted = 0;
    const parse = (_: string, random: Random) => {
      const text = writeDocument(random);
      const texts = [text, ...Array.from({ length: 10 }, () => mutate(text, random))];
      for (const each of texts)
        assert.doesNotThrow(() => (accepted += Number(compare(each))), JSON.stringify(each));
    };
    fuzz({ samples: [''], mutate: (text) => text, parse });
    assert.ok(accepted > 100, `only ${accepted} were accepted`);
  });

  test('agrees with the library on mutations of the examples', () => {
    fuzz({ samples: [...simple, ...examples], mutate, parse: compare });
  });
});
