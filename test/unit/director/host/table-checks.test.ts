import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { KernelTable } from '../../../../src/director/host/kernel-table.ts';
import { TableChecks } from '../../../../src/director/host/table-checks.ts';
import { ownerFlag } from '#plan';

const services = 1000;

/** A kernel with 1,000 services, which counts what is read of it. */
function open(servers: number, driftCheckSeconds = 1) {
  const config = { forwarding: 'NAT', weight: 1 };
  const realServers = new Map(Array.from({ length: servers / services }, (_, n) => [`${n}`, { config }]));
  const table = new Map(
    Array.from({ length: services }, (_, port) => [
      `${port}`,
      { key: { kind: 'address', vip: '192.0.2.1', port }, config: { flags: ownerFlag }, realServers },
    ]),
  );
  const kernel = { table, fingerprints: 0, inBackground: 0, swept: 0 };
  const client = {
    observeTable: () => table,
    observeServices: () => table,
    hasVirtualService: () => table.size > 0,
    observeRealServers: () => (kernel.swept++, realServers),
  };
  const cache = new KernelTable(
    client as never,
    () => (kernel.fingerprints++, `${table.size}`),
    () => (kernel.inBackground++, Promise.resolve(`${table.size}`)),
  );
  cache.load();
  kernel.fingerprints = 0;
  return { kernel, cache, checks: new TableChecks(cache, { driftCheckSeconds, fullCheckSeconds: 30 }) };
}

describe('the checks of the table', () => {
  for (const [servers, interval, fingerprints, sweeps] of [
    [1000, 1, 300, 10],
    [19_000, 1, 300, 10],
    [100_000, 1, 11, 2],
    [100_000, 10, 10, 1],
  ] as const) {
    it(`compare ${servers} servers ${fingerprints} times in five minutes, with drift checks every ${interval} s`, () => {
      const { kernel, checks } = open(servers, interval);
      for (let second = 0; second < 300; second += interval)
        assert.equal(checks.check(second % 30 === 0), false);
      assert.equal(kernel.fingerprints, fingerprints);
      assert.equal(Math.ceil(kernel.swept / services), sweeps);
    });
  }

  it('read a large table as often in the background, and never block for it', async () => {
    const { kernel, cache, checks } = open(100_000);
    for (let second = 0; second < 300; second++) {
      if (second === 280) kernel.table.delete('7');
      const isFull = second % 30 === 0;
      if (checks.isReadingDue(isFull)) await cache.withPrefetchedFingerprint(() => checks.check(isFull));
      else checks.check(isFull);
    }
    assert.deepEqual([kernel.inBackground, kernel.fingerprints], [11, 0]);
    assert.equal(await cache.withPrefetchedFingerprint(() => cache.loadIfDrifted()), true);
    assert.deepEqual([cache.table.size, kernel.fingerprints], [services - 1, 0]);
  });

  it('find a flush of a large table at once, and one missing service within 30 seconds', () => {
    const { kernel, cache, checks } = open(100_000);
    kernel.table.delete('7');
    assert.equal(Array.from({ length: 30 }, () => checks.check(false)).indexOf(true), 29);
    kernel.table.clear();
    assert.equal(checks.check(false), true);
    assert.equal(cache.table.size, 0);
  });
});
