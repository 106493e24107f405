import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  findLastingWarnings,
  RepeatedWarnings,
} from '../../../../src/controller/services/repeated-warnings.ts';

const regarding = { apiVersion: 'v1', kind: 'Ingress', namespace: 'shop', name: 'web', uid: 'a' };
const minuteMs = 60_000;

function start() {
  let nowMs = 0;
  const events: { type: string; reason: string; message: string; at: string }[] = [];
  const record = ({ type, reason, note }) =>
    events.push({ type, reason, message: note.slice(0, 1024), at: new Date(nowMs).toISOString() });
  const warnings = new RepeatedWarnings({ record }, { monotonicMs: () => nowMs }, { recordsEnds: true });
  /** Lets time pass, and returns the reasons that a reader of the events then finds. */
  const after = (passedMs: number, problems?: readonly object[]) => {
    nowMs += passedMs;
    if (problems !== undefined) warnings.update(regarding, problems);
    return findLastingWarnings(events, nowMs).map(({ reason }) => reason);
  };
  return { events, after };
}

const [short, long] = [
  { reason: 'Short', message: 'It is missing.' },
  { reason: 'Long', message: 'a'.repeat(2000) },
];

it('events tell which problems last, also if one ends and returns', () => {
  const { after } = start();
  assert.deepEqual(after(1, [short, long]), ['Short', 'Long']);
  assert.deepEqual(after(1, [short]), ['Short']);
  assert.deepEqual(after(1, []), []);
  assert.deepEqual(after(1, [long]), ['Long']);
  assert.deepEqual(after(30 * minuteMs, [long]), ['Long']);
  assert.deepEqual(after(30 * minuteMs), ['Long']);
});

it('a problem that a stopped controller could not resolve ends when its repetition is overdue', () => {
  const { after } = start();
  after(1, [short]);
  assert.deepEqual(after(32 * minuteMs), []);
});

it('a problem that ends before its first event leaves none', () => {
  const { events, after } = start();
  after(1, [{ ...short, after: minuteMs }]);
  after(1, []);
  assert.deepEqual(events, []);
});
