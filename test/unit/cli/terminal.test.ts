import assert from 'node:assert/strict';
import { it } from 'node:test';
import { adaptToTerminal } from '../../../src/cli/format/terminal.ts';

function print(text: string, terminal: object = {}, printsData = false): string {
  let printed = '';
  const out = (more: string) => (printed += more);
  adaptToTerminal({ out, err: out, env: {}, isTerminal: true, ...terminal }, { printsData }).out(text);
  return printed;
}

it('control characters from a file do not reach the terminal or a pipe', () => {
  for (const isTerminal of [true, false])
    assert.equal(print('a\u001B]0;x\u0007\u009B\r\nb\n', { isTerminal }), 'a\\u001b]0;x\\u0007\\u009b \nb\n');
});

it('states have colour only on a terminal that wants it', () => {
  const row = 'web  Degraded  2/3\n';
  assert.equal(print(row), 'web  \u001B[33mDegraded\u001B[39m  2/3\n');
  for (const terminal of [{ isTerminal: false }, { env: { NO_COLOR: '1' } }, { env: { TERM: 'dumb' } }])
    assert.equal(print(row, terminal), row);
});

it('lines fit a narrow terminal, except for a long word and for data', () => {
  assert.equal(
    print('  one two three four five six\n', { columns: 16 }),
    '  one two three\n      four five\n      six\n',
  );
  assert.equal(print('/a/very/long/path/of/a/file\n', { columns: 16 }), '/a/very/long/path/of/a/file\n');
  assert.equal(print('{ "a": "one two three" }\n', { columns: 16 }, true), '{ "a": "one two three" }\n');
});
