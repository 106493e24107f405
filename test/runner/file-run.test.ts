import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { formatEvent, splitTestOutput } from './events.ts';
import { ProcessRun, type FileResult } from './file-run.ts';
import { runNatively } from './native.ts';
import { formatFailures, formatFile, formatSummary } from './report.ts';

const head =
  "import { test, suite, before } from 'node:test'; import assert from 'node:assert/strict'; const fail = () => assert.equal(1, 2);\n";

interface RunOptions {
  readonly namePattern?: string;
  readonly longestSilenceMs?: number;
  /** The process is stopped when a test of this name has begun. */
  readonly stopsIn?: string;
}

/** Runs files of these texts in one process. */
async function runTexts(texts: readonly string[], options: RunOptions = {}): Promise<FileResult[]> {
  const named = texts.map((text, index) => [`${'abc'[index]}.test.mjs`, head + text] as const);
  using folder = temporaryFolder(Object.fromEntries(named));
  const told: string[] = [];
  const files = named.map(([name]) => path.join(folder.path, name));
  const run = new ProcessRun(files, (_, { name }) => told.push(name));
  const stop = new AbortController();
  using _watch = setInterval(() => run.progress.includes(`in "${options.stopsIn}"`) && stop.abort(), 10);
  const end = await runNatively(run, {
    longestSilenceMs: options.longestSilenceMs ?? 300_000,
    signal: stop.signal,
    namePattern: options.namePattern,
  });
  const results = run.end(end);
  assert.deepEqual(
    told.toSorted(),
    results.flatMap(({ failed }) => failed.map(({ name }) => name)).toSorted(),
    'every failure is told at once',
  );
  return results;
}

async function runText(text: string, options: RunOptions = {}): Promise<FileResult> {
  const [result] = await runTexts([text], options);
  assert.ok(result);
  return result;
}

describe('the run of a test file', { concurrency: 2 }, () => {
  const scenarios: [scenario: string, text: string, passed: number, failed: readonly string[]][] = [
    ['tests that pass', "test('a', () => {}); suite('s', () => { test('b', () => {}); });", 2, []],
    [
      'tests that fail are named with their suites',
      "suite('s', () => { test('b', fail); test('c', () => {}); });",
      1,
      ['s > b'],
    ],
    [
      'a subtest fails once, not with its parents',
      "test('a', async (t) => { await t.test('b', fail); });",
      0,
      ['a > b'],
    ],
    ['output that looks like half a line', "test('a', () => process.stdout.write('half'));", 1, []],
    ['a set-up that fails', "suite('s', () => { before(fail); test('b', () => {}); });", 0, ['s > b', 's']],
    [
      'an exit with status 0 in the middle',
      "test('a', () => {}); test('b', () => process.exit(0));",
      0,
      ['the file itself'],
    ],
    ['an error before the first test', "throw new Error('broken');", 0, ['the file itself']],
    ['a file without a test', '', 0, ['the file itself']],
    ['a file that cannot be read', 'this is no script', 0, ['the file itself']],
    [
      'a process that is killed',
      "test('a', () => process.kill(process.pid, 'SIGKILL'));",
      0,
      ['the file itself'],
    ],
  ];
  for (const [scenario, text, passed, failed] of scenarios) {
    it(scenario, async () => {
      const result = await runText(text);
      assert.deepEqual(result.failed.map(({ name }) => name).toSorted(), failed.toSorted());
      assert.equal(result.passed, passed);
    });
  }

  const stuck = "test('stuck', () => new Promise((resolve) => setTimeout(resolve, 600_000)));";

  it('stops a process that is silent', async () => {
    const { failed, passed } = await runText(stuck, { longestSilenceMs: 300 });
    assert.equal(passed, 0);
    assert.match(failed[0]?.error ?? '', /was stopped after 0\.3 s without a word/);
  });

  it('names the test in which a process was stopped', async () => {
    const { failed } = await runText(stuck, { stopsIn: 'stuck' });
    assert.match(failed[0]?.error ?? '', /was stopped on request \(last begun: "stuck"\)/);
  });

  it('keeps what the file printed, on both streams, and the whole error', async () => {
    const { failed, printed } = await runText(
      "test('a', () => { console.log('seen'); console.error('too'); assert.equal(1, 2, 'mine'); });",
    );
    assert.deepEqual(printed.toSorted(), ['seen', 'too']);
    assert.match(failed[0]?.error ?? '', /mine[^]*a\.test\.mjs:2[^]*actual: +1\nexpected: +2/);
    assert.match(failed[0]?.at ?? '', /a\.test\.mjs:2$/);
  });

  it('says which tests did not run, and why', async () => {
    const { skipped, passed } = await runText(`test('a', { ${'sk'}ip: 'no kernel' }, fail);`);
    assert.deepEqual([skipped, passed], [['a: no kernel'], 0]);
  });

  it('tells the files of a process apart, with their hooks', async () => {
    const [one, two, three] = await runTexts([
      "test('a', () => { console.log('of a'); });",
      "before(() => console.log('of b')); suite('s', () => { test('b', fail); });",
      "test('c', () => {});",
    ]);
    assert.deepEqual([one?.passed, one?.failed, one?.printed], [1, [], ['of a']]);
    assert.deepEqual([two?.failed.map(({ name }) => name), two?.printed], [['s > b'], ['of b']]);
    assert.deepEqual([three?.passed, three?.failed, three?.printed], [1, [], []]);
  });

  it('says of the files behind one that ends the process that they did not run', async () => {
    const results = await runTexts(["test('a', () => process.exit(3));", "test('b', () => {});"]);
    const errors = results.map(({ failed }) => failed.map(({ error }) => error).join());
    assert.match(errors[0] ?? '', /^It exited with status 3/);
    assert.match(errors[1] ?? '', /^It did not run: the process of \S+a\.test\.mjs exited with status 3/);
  });

  it('tells an error that is thrown after its test has ended', async () => {
    const { failed } = await runText(`let end;
      test('early', () => void new Promise((resolve) => (end = resolve)).then(() => { throw new Error('late'); }));
      test('next', () => (end(), new Promise((resolve) => setImmediate(resolve))));`);
    assert.match(failed.map(({ error }) => error).join(), /"early".*"Error: late"/);
  });

  it('runs the tests of a name only', async () => {
    const { failed, passed } = await runText("test('one', () => {}); test('two', fail);", {
      namePattern: 'one',
    });
    assert.deepEqual([failed, passed], [[], 1]);
  });
});

describe('the output of a test process', () => {
  it('comes apart wherever the chunks end', () => {
    const event = { kind: 'passed', name: 'a ü', ms: 1 } as const;
    const text = `first\n\nsecond${formatEvent(3, event)}third\nlast`;
    for (let at = 0; at < text.length; at += 1) {
      const events: unknown[] = [];
      const printed: string[] = [];
      const split = splitTestOutput(
        (file, found) => events.push([file, found]),
        (line) => printed.push(line),
      );
      split.push(text.slice(0, at));
      split.push(text.slice(at));
      split.end();
      assert.deepEqual([events, printed], [[[3, event]], ['first', '', 'second', 'third', 'last']]);
    }
  });
});

describe('the report', () => {
  const good: FileResult = {
    file: 'test/a.test.ts',
    passed: 3,
    failed: [],
    skipped: [],
    seconds: 1,
    printed: ['x'],
  };
  const bad: FileResult = {
    ...good,
    file: 'test/b.test.ts',
    failed: [{ name: 's > t', at: 'test/b.test.ts:7', error: 'Error: no\n    at x' }],
  };
  const lastLine = (text: string) => text.split('\n').at(-1);

  it('ends with the sum alone', () => {
    const layer = { layer: 'unit', files: [good, bad], seconds: 2 } as const;
    assert.equal(lastLine(formatSummary([layer])), '6 passed, 1 failed');
    assert.equal(lastLine(formatSummary([])), '0 passed, 0 failed');
    const skipping = { ...layer, files: [{ ...good, skipped: ['t: because'] }] };
    assert.equal(lastLine(formatSummary([skipping])), '3 passed, 0 failed, 1 skipped');
    assert.match(formatSummary([skipping]), /^skipped: test\/a\.test\.ts: t: because$/m);
  });

  it('lists the ten slowest files, slowest first', () => {
    const files = Array.from({ length: 12 }, (_, seconds) => ({ ...good, file: `f${seconds}`, seconds }));
    const listed = formatSummary([{ layer: 'unit', files, seconds: 66 }]).match(/(?<= s {2})f\d+$/gm);
    assert.equal(listed?.join(' '), 'f11 f10 f9 f8 f7 f6 f5 f4 f3 f2');
  });

  it('shows a failure with place, error and what was printed, and nothing of files that passed', () => {
    const text = formatFailures([good, bad]);
    assert.match(text, /^test\/b\.test\.ts: s > t\n {2}at test\/b\.test\.ts:7\n {4}Error: no\n/);
    assert.match(text, /printed, at the end:\n {4}x$/);
    assert.equal(formatFailures([good]), '');
  });

  it('shows what a file measured, also where it passed', () => {
    const measuring = { ...good, printed: ['x', 'measured: p99 7 ms', 'not measured: 8'] };
    assert.deepEqual(formatFile(measuring).split('\n').slice(1), ['        measured: p99 7 ms']);
  });
});
