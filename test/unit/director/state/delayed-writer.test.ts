// It replaces the timers, so it runs alone in its process.
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { DelayedWriter } from '../../../../src/director/state/delayed-writer.ts';

function open({ mock: { timers } }: TestContext) {
  timers.enable({ apis: ['setTimeout'] });
  const disk = { isFull: false, tried: [] as number[] };
  const writer = new DelayedWriter<number>({
    write: (state) => {
      disk.tried.push(state);
      return !disk.isFull;
    },
    delays: () => ({ quietMs: 100, maxDelayMs: 300 }),
  });
  return { disk, writer, timers };
}

it('steady changes do not postpone the write for ever', (context) => {
  const { disk, writer, timers } = open(context);
  for (let state = 1; state <= 10; state++) {
    writer.writeSoon(state);
    timers.tick(60);
  }
  assert.deepEqual(disk.tried, [5, 10]);
});

it('a failed write is repeated without a new change, until the disk has room', (context) => {
  const { disk, writer, timers } = open(context);
  writer.writeSoon(1);
  for (const isFull of [true, true, false, false]) {
    disk.isFull = isFull;
    timers.tick(5000);
  }
  assert.deepEqual(disk.tried, [1, 1, 1]);
});

it('nothing is written after a flush, even if that has failed', async (context) => {
  const { disk, writer, timers } = open(context);
  disk.isFull = true;
  writer.writeSoon(1);
  await writer.flush();
  timers.tick(60_000);
  assert.deepEqual(disk.tried, [1]);
});
