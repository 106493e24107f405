import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Logger } from '#base';
import { parseConnectionEntry } from '#ipvs';
import { FloodMonitor } from '../../../../src/director/host/flood-monitor.ts';
import { settle } from '../../lib/kube/fake-time.ts';

function watch() {
  const now = { total: 0, halfOpen: 0, open: 0, samples: 0 };
  const entry = (state: string) =>
    parseConnectionEntry(`TCP 0A402EAB 27A1 C0000296 0050 C633640B 0050 ${state} 56`);
  const logged: string[] = [];
  const log = (message: string) => void logged.push(message);
  const logger: Logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
  const floods = new FloodMonitor(
    {
      readStats: () => `heading\nheading\n ${now.total.toString(16)} 0 0 0 0\n`,
      async *readTable() {
        now.samples++;
        const template = { ...entry('NONE'), clientPort: 0 };
        yield [
          template,
          ...Array(now.halfOpen).fill(entry('SYN_RECV')),
          ...Array(now.open).fill(entry('ESTABLISHED')),
        ];
      },
    },
    logger,
  );
  return { now, floods, logged };
}

describe('a flood of half-open connections', () => {
  it('is seen when most of a sample are half-open, and over three minutes after the last sign', async () => {
    const { now, floods, logged } = watch();
    floods.check(0);
    Object.assign(now, { total: 5000, halfOpen: 900, open: 300 });
    floods.check(1000);
    await settle();
    floods.check(2000);
    assert.equal(floods.isFlooded, true);
    floods.check(180_000);
    assert.equal(floods.isFlooded, true);
    floods.check(181_000);
    assert.equal(floods.isFlooded, false);
    assert.equal(logged.length, 2);
  });

  const harmless: readonly (readonly [string, { total: number; halfOpen: number; open: number }])[] = [
    ['a busy service', { total: 100_000, halfOpen: 600, open: 900 }],
    ['a few clients of a dead server', { total: 5000, halfOpen: 400, open: 0 }],
    ['few new connections', { total: 1500, halfOpen: 1000, open: 0 }],
  ];
  for (const [name, state] of harmless) {
    it(`is not ${name}`, async () => {
      const { now, floods } = watch();
      Object.assign(now, state);
      floods.check(0);
      await settle();
      floods.check(1000);
      assert.equal(floods.isFlooded, false);
    });
  }

  it('is looked for only after many new connections, also when they come slowly', async () => {
    const { now, floods } = watch();
    for (let second = 1; second <= 100; second++) {
      now.total = second * 100;
      floods.check(second * 1000);
      await settle();
    }
    assert.equal(now.samples, 5);
  });
});
