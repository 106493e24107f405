import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ReconcileTimer } from '#runtime';
import { until } from '../../../support/until.ts';

/** Passes that end when the test says so. */
class Passes {
  readonly ends: ((isWell: boolean) => void)[] = [];
  nextInMs = 60_000;
  readonly timer = new ReconcileTimer({
    run: () => new Promise((resolve) => this.ends.push(resolve)),
    nextInMs: () => this.nextInMs,
  });

  async end(isWell: boolean): Promise<void> {
    this.ends.at(-1)?.(isWell);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

describe('passes', () => {
  it('run one at a time, and all wake-ups during one are served by one more', async () => {
    const passes = new Passes();
    passes.timer.wake();
    for (let call = 0; call < 3; call++) passes.timer.wake();
    assert.equal(passes.ends.length, 1);
    await passes.end(true);
    assert.equal(passes.ends.length, 2);
    await passes.end(true);
    assert.equal(passes.ends.length, 2);
    await passes.timer.stop();
  });

  it('that fail are not repeated for a wake-up before the next one is due', async () => {
    const passes = new Passes();
    passes.timer.wake();
    passes.timer.wake();
    passes.nextInMs = 500;
    await passes.end(false);
    assert.equal(passes.ends.length, 1);
    await until('the next pass begins', () => passes.ends.length !== 1);
    await passes.end(true);
    await passes.timer.stop();
  });

  it('begin by themselves after the first one, whose failure is the end of the start', async () => {
    const passes = new Passes();
    await assert.rejects(
      passes.timer.start(() => Promise.reject(new Error('no kernel'))),
      /no kernel/,
    );
    passes.nextInMs = 0;
    await passes.timer.start(async () => {});
    await until('a pass begins', () => passes.ends.length > 0);
    const stopped = passes.timer.stop();
    await passes.end(true);
    await stopped;
    assert.equal(passes.ends.length, 1);
  });
});
