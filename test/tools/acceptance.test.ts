/** test/real-cluster runs the steps themselves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseOptions } from '../acceptance/options.ts';
import { formatRow, NotRun, runSteps } from '../acceptance/report.ts';

test('the acceptance run guesses no context and no pool, and disturbs nothing by default', () => {
  assert.throws(() => parseOptions(['--pool=a']), /--context is missing/);
  assert.throws(() => parseOptions(['--pool=a', '--context=']), /--context is missing/);
  assert.throws(() => parseOptions(['--context=a']), /--pool is missing/);
  assert.throws(() => parseOptions(['--context=a', '--pool=a', '--timeout=5m']), /--timeout is "5m"/);
  assert.equal(parseOptions(['--context=a', '--pool=a']).mayDisturb, false);
});

test('its table has a row for each step, and says why one did not run', async () => {
  const steps = [
    { name: 'a', run: () => Promise.reject(new NotRun('One node.')), isNeeded: true },
    { name: 'b', run: () => Promise.reject(new Error('x |\ny')) },
    { name: 'c', run: () => Promise.resolve('Fine.') },
    { name: 'd', run: () => Promise.reject(new Error('No.')), isNeeded: true },
    { name: 'e', run: () => Promise.resolve('Fine.') },
  ];
  assert.deepEqual(await Array.fromAsync(runSteps(steps, {}, new AbortController().signal), formatRow), [
    '| a | not run | One node. |',
    String.raw`| b | failed | x \| y |`,
    '| c | passed | Fine. |',
    '| d | failed | No. |',
    '| e | not run | It needs the step "d". |',
  ]);
  const rows = await Array.fromAsync(runSteps(steps, {}, AbortSignal.abort()));
  assert.deepEqual(new Set(rows.map(([, , details]) => details)), new Set(['The run was interrupted.']));
});
