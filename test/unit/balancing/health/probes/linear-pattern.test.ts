import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { healthCheckSchema } from '../../../../../src/objects/api/virtual-service/health-check.ts';
import type { StreamSearch } from '../../../../../src/balancing/health/probes/byte-search.ts';
import {
  patternProblem,
  preparePattern,
} from '../../../../../src/balancing/health/probes/http/linear-pattern.ts';

function isFound(pattern: string, pieces: readonly (string | Uint8Array)[]): boolean {
  assert.equal(patternProblem(pattern), undefined);
  return runSearch(preparePattern(pattern)(), pieces).isFound;
}

function runSearch(search: StreamSearch, pieces: readonly (string | Uint8Array)[]) {
  let isMatch = pieces.some((piece) => search.push(Buffer.from(piece))) || search.end();
  let turns = 1;
  for (; search.hasUnsearchedBytes === true; turns++) isMatch = search.resume?.() === true;
  return { isFound: isMatch, turns };
}

describe('a pattern', () => {
  const table: [pattern: string, text: string, isFound: boolean][] = [
    ['ok', 'it is ok.', true],
    ['^ok$', 'ok', true],
    ['^ok$', 'ok\n', false],
    ['^$', '', true],
    ['a.c', 'a\nc', false],
    ['(?s)a.c', 'a\nc', true],
    ['(?i)status: *up', 'STATUS:   Up', true],
    [String.raw`"ready"\s*:\s*true`, '{"ready" :  true}', true],
    [String.raw`\bup\b`, 'backup', false],
    [String.raw`\bup\b`, 'it is up', true],
    ['[]a]', ']', true],
    ['grün|süß', 'süß', true],
    [String.raw`^\p{Han}+$`, '漢字', true],
    ['^[^a]$', '😀', true],
    ['a|', 'zzz', true],
    ['db.{1,15}up', 'db is up', true],
    ['db.{1,15}up', 'dbup', false],
    ['db.{1,15}up', `db${'-'.repeat(16)}up`, false],
    ['status.{0,80}ok', '{"status": "ok"}', true],
    ['status.{0,80}ok', 'status\nok', false],
    ['(?i)<title>.{1,40}</title>$', '<TITLE>Grüße 😀</title>', true],
    [String.raw`(?m)^db.{1,15}\bup$`, 'x\ndb is up\ny', true],
    [String.raw`gr\ün`, 'grün', true],
    [String.raw`^\d{02}$`, '12', true],
    [String.raw`^[{02}]\Q{02}\E\x{041}$`, '0{02}A', true],
    ['[[:ok:]]', 'k]', true],
  ];
  for (const [pattern, text, expected] of table) {
    it(`${pattern} in ${JSON.stringify(text)}`, () => {
      assert.equal(isFound(pattern, [text]), expected);
      const bytes = [...Buffer.from(text)].map((byte) => Uint8Array.of(byte));
      assert.equal(isFound(pattern, bytes), expected, 'byte by byte');
    });
  }

  it('"uptime [[:digit:]]+" was accepted, and no answer passed', () => {
    assert.equal(isFound('uptime [[:digit:]]+', ['uptime 12345']), true);
  });

  const refused: [pattern: string, problem: RegExp][] = [
    ['(a', /^is not in the syntax of RE2: missing closing \): `\(a`$/],
    ['(?=a)', /unsupported/],
    [String.raw`(a)\1`, /invalid escape/],
    ['a{1001}', /invalid repeat count/],
    ['(a|b)*b(a|b){600}$', /too large/],
  ];
  for (const [pattern, problem] of refused)
    it(`refuses ${pattern}`, () => assert.match(patternProblem(pattern) ?? 'accepted', problem));

  it('finds what V8 finds', async () => {
    const atom = fc.constantFrom('a', 'b', '.', '[ab]', '[^b]', 'a|b', '', '^', '$', String.raw`\b`);
    const pattern = fc.letrec<{ node: string }>((tie) => ({
      node: fc.oneof(
        { maxDepth: 4 },
        atom,
        fc
          .tuple(tie('node'), fc.constantFrom('*', '+', '?', '*?', '{2}', '{1,3}'))
          .map(([node, suffix]) => `(?:${node})${suffix}`),
        fc.tuple(tie('node'), tie('node')).map(([a, b]) => a + b),
        fc.tuple(tie('node'), tie('node')).map(([a, b]) => `(${a}|${b})`),
      ),
    })).node;
    const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\n'), maxLength: 12 });
    await fc.assert(
      fc.property(pattern, text, (source, subject) => {
        if (patternProblem(source) !== undefined) return;
        const expected = new RegExp(source).test(subject);
        assert.equal(isFound(source, [subject]), expected);
        // This alternative never matches, and makes the automaton large.
        assert.equal(isFound(`${source}|x.{15}y`, [subject]), expected, 'as a program');
      }),
      { numRuns: 300 },
    );
  });

  it('never throws, whatever it is given', async () => {
    await fc.assert(
      fc.property(fc.string({ maxLength: 60 }), (source) => void patternProblem(source)),
      { numRuns: 1000 },
    );
  });

  it('may have 1,024 characters', () => {
    const pattern = `[${'a-c'.repeat(337)}]x.{1,15}up$`;
    assert.equal(pattern.length, 1024);
    assert.equal(healthCheckSchema.safeParse({ http: { body: { matches: pattern } } }).success, true);
    assert.equal(isFound(pattern, ['bx is up']), true);
  });

  it('takes one turn for an ordinary answer of 64 KiB, and a bounded number for the worst', () => {
    const run = (pattern: string, text: string) => runSearch(preparePattern(pattern)(), [text]);
    assert.deepEqual(run('db.{1,15}up', `${'x'.repeat(65_000)}db is up`), { isFound: true, turns: 1 });
    const worst = run('a.{0,250}Z$', `${'a'.repeat(65_535)}Z`);
    assert.equal(worst.isFound, true);
    assert.ok(worst.turns > 100 && worst.turns < 170, `${worst.turns} turns`);
  });
});
