/** It starts processes and waits for them, so it runs alone in its process. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { after, it } from 'node:test';
import { findScriptProblem, startScript, type ScriptResult } from '#runtime';
import { until } from '../../../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'lvs-script-'));
after(() => rmSync(folder, { recursive: true }));

const scriptOf = (...command: string[]) => ({ name: 'test', command, user: String(userInfo().uid) });
const run = (command: string[], variables = {}) =>
  new Promise<ScriptResult>((resolve) => startScript(scriptOf(...command), variables, resolve));

function write(name: string, body: string, mode = 0o755, interpreter = '/bin/sh'): string {
  const file = join(folder, name);
  writeFileSync(file, `#!${interpreter}\n${body}\n`);
  chmodSync(file, mode);
  return file;
}

it('passes arguments as text, with its variables and nothing of our environment', async () => {
  const out = join(folder, 'arguments');
  const file = write('print', `printf '%s\\n' "$@" "$LVS_RIP" "$NODE_TEST_CONTEXT" > ${out}; exit 7`);
  const words = ['a b', '; echo $HOME *', '$(date)', '$(LVS_OTHER)', ''];
  const result = await run([file, ...words, '@$(LVS_RIP):80'], { LVS_RIP: '192.0.2.1' });
  assert.deepEqual(result, { kind: 'exited', status: 7 });
  assert.deepEqual(readFileSync(out, 'utf8').split('\n'), [...words, '@192.0.2.1:80', '192.0.2.1', '', '']);
});

it('finds a program by name, and is not blocked by its output', async () => {
  assert.deepEqual(await run(['head', '-c', '10000000', '/dev/zero']), { kind: 'exited', status: 0 });
});

it('kills a script with its children', async () => {
  const pidFile = join(folder, 'pid');
  const { promise, resolve } = Promise.withResolvers<ScriptResult>();
  const body = `sleep 60 & echo $! > ${pidFile}.new; mv ${pidFile}.new ${pidFile}; wait`;
  const kill = startScript(scriptOf(write('hang', body)), {}, resolve);
  await until('the script runs', () => existsSync(pidFile));
  kill();
  assert.deepEqual(await promise, { kind: 'killed', signal: 'SIGKILL' });
  const isAlive = (): boolean => {
    try {
      return !readFileSync(`/proc/${readFileSync(pidFile, 'utf8').trim()}/stat`, 'utf8').includes(') Z');
    } catch {
      return false;
    }
  };
  await until('its child has ended', () => !isAlive(), { timeoutMs: 30_000 });
});

it('refuses what others can replace, and what cannot run', async () => {
  mkdirSync(join(folder, 'open'));
  chmodSync(join(folder, 'open'), 0o777);
  const [safe, writable, inOpen] = [write('safe', ''), write('writable', '', 0o757), write('open/one', '')];
  symlinkSync('open/one', join(folder, 'into-open'));
  symlinkSync(safe, join(folder, 'open/hop'));
  symlinkSync('open/hop', join(folder, 'through-open'));
  symlinkSync('loop', join(folder, 'loop'));
  const interpreted = write('interpreted', '', 0o755, ` ${writable} -e`);
  const refused: [string[], RegExp][] = [
    [[interpreted], /others can write .*writable$/],
    [['timeout', '5', interpreted], /others can write .*writable$/],
    [[write('nested', '', 0o755, interpreted)], /others can write .*writable$/],
    [[write('by-env', '', 0o755, `/usr/bin/env ${writable}`)], /others can write .*writable$/],
    [[writable], /others can write .*writable$/],
    [['/bin/sh', '-e', writable], /others can write .*writable$/],
    [['/bin/bash', '-o', 'pipefail', writable], /others can write .*writable$/],
    [['sh', writable.slice(1)], /others can write .*writable$/],
    [['sh', '-c', `${writable} now`], /others can write .*writable$/],
    [['env', 'A=1', 'sh', writable], /others can write .*writable$/],
    [['timeout', '5', writable], /others can write .*writable$/],
    [[inOpen], /others can write .*open$/],
    [[join(folder, 'into-open')], /others can write .*open$/],
    [[join(folder, 'through-open')], /others can write .*open$/],
    [[join(folder, 'loop')], /loop of links/],
    [[join(folder, 'missing')], /ENOENT/],
    [[write('text', '', 0o644)], /not executable/],
    [['no-such-program'], /not installed/],
  ];
  for (const [command, why] of refused) {
    const result = await run(command);
    assert.match(result.kind === 'refused' ? result.why : result.kind, why);
  }
  assert.equal(findScriptProblem(scriptOf(safe)), undefined);
  // These only read the file.
  for (const words of [
    ['sh', safe],
    ['sh', interpreted],
    ['sh', '-c', 'cat "$0"'],
    ['timeout', '5', 'cat'],
  ])
    assert.equal(findScriptProblem(scriptOf(...words, writable)), undefined);
  assert.match(findScriptProblem({ ...scriptOf(safe), user: 'no-such-user' }) ?? '', /not in \/etc\/passwd/);
});
