import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ConflictingWriterMonitor } from '../../../../src/director/host/conflicting-writer-monitor.ts';

it('a director delays the fourth repair within a minute, and warns once', () => {
  const warnings = [];
  const logger = { info: () => {}, warn: (message: string) => warnings.push(message) };
  const monitor = new ConflictingWriterMonitor({ repairLog: { contested: [] } }, logger);
  // It would list the processes of this machine.
  monitor.describe = () => '';
  const [repair, edit] = [true, false].map((isRepair) => ({ type: 'setSysctl', path: 'a', isRepair }));
  const countAfter = (change, nowMs: number) => {
    monitor.record([change, change], nowMs);
    return monitor.select([repair], nowMs).changes.length;
  };
  assert.deepEqual(
    [edit, edit, repair, repair, repair, repair].map((change, second) => countAfter(change, 1000 * second)),
    [1, 1, 1, 1, 0, 0],
  );
  assert.equal(warnings.length, 1);
});
