import assert from 'node:assert/strict';
import { it } from 'node:test';
import { BackoffRepairGate } from '../../../../src/director/host/repairs.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';

it('repairs within a second count as one, repeated ones back off, and quiet ends that', () => {
  let nowMs = 0;
  const repairs = new BackoffRepairGate({ monotonicMs: () => nowMs }, new RecordingLogger());
  const runAt = (atMs: number, subject = 'routes'): boolean => {
    nowMs = atMs;
    return repairs.run(subject, () => ['a route']);
  };
  assert.ok([0, 100, 200, 300, 400].every((atMs) => runAt(atMs)));
  assert.deepEqual(repairs.log.contested, []);
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].filter((second) => runAt(1000 * second)),
    [1, 2, 3, 5, 9],
  );
  assert.ok(runAt(10_000, 'addresses'));
  assert.deepEqual(repairs.log.contested, ['routes']);
  nowMs += 120_000;
  assert.deepEqual(repairs.log.contested, []);
});
