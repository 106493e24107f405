import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from './until.ts';

const refuse = () => Promise.reject(new Error('refused'));

it('a wait returns the first truthy result', async () => {
  const results = [false, undefined, '', 'found'];
  assert.equal(await until('it is found', () => results.shift(), { intervalMs: 0 }), 'found');
});

it('a failed wait says what was awaited and what was last seen', async () => {
  const wait = until('it serves', () => false, { timeoutMs: 0, seen: () => ({ weight: 0 }) });
  await assert.rejects(wait, /until it serves\. Last seen: \{ weight: 0 \}/);
});

it('an error ends a wait, unless errors are retried', async () => {
  await assert.rejects(until('it serves', refuse), { message: 'refused' });
  const wait = until('it serves', refuse, { timeoutMs: 0, retriesErrors: true });
  await assert.rejects(wait, /Last seen: Error: refused/);
});
