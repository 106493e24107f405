import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LvsError } from '#base';
import { SourceNatSync } from '../../../../src/redundancy/failover/connections/source-nat-sync.ts';

const vip = '192.0.2.150';
const own = {
  client: '203.0.113.7',
  clientPort: 40_000,
  vip,
  port: 80,
  rip: '198.51.100.11',
  serverPort: 8080,
  sourcePort: 3001,
  isReplica: false,
  state: 'Established',
};
const nothing = { newlyEstablished: [], others: [] };
const many = (length: number) => Array.from({ length }, (_, at) => ({ ...own, sourcePort: 1024 + at }));

/** @param allEntries the size of the conntrack table, with the entries of other programs */
function setUp(allEntries = 0) {
  const world = { nowMs: 0, table: [], largestBatch: 0, beforeRead: (): unknown => undefined };
  async function* list() {
    await world.beforeRead();
    for (let at = 0; at < world.table.length; at += 100) yield world.table.slice(at, at + 100);
  }
  const sync = new SourceNatSync(
    { list, replicate: () => {} },
    { monotonicMs: () => world.nowMs, wallMs: () => 0 },
    () => allEntries,
  );
  /** @returns undefined if the table was not read */
  const collect = async (...held: string[]) => {
    world.nowMs += 1000;
    let news;
    await sync.collect(new Set(held), ({ newlyEstablished, others }) => {
      world.largestBatch = Math.max(world.largestBatch, newlyEstablished.length + others.length);
      news = {
        newlyEstablished: [...(news?.newlyEstablished ?? []), ...newlyEstablished],
        others: [...(news?.others ?? []), ...others],
      };
    });
    return news;
  };
  return { world, sync, collect };
}

describe('SNAT state', () => {
  it('is sent three times if it is new and its VIP has moved away', async () => {
    const { world, collect } = setUp();
    await collect();
    world.table = [own, { ...own, clientPort: 1, isReplica: true }];
    assert.deepEqual(await collect(), { newlyEstablished: [own], others: [] });
    for (let round = 0; round < 2; round++)
      assert.deepEqual(await collect(), { newlyEstablished: [], others: [own] });
    for (let round = 0; round < 30; round++) assert.deepEqual(await collect(), nothing);
  });

  it('is sent at the start if its VIP has moved away, because the last process may have missed it', async () => {
    const { world, collect } = setUp();
    world.table = [own, { ...own, sourcePort: 3002, isReplica: true }];
    for (let round = 0; round < 2; round++)
      assert.deepEqual(await collect(), { newlyEstablished: [], others: [own] });
    assert.deepEqual(await collect(), nothing);
  });

  it('is new if another connection has got its source port, or if the port is used for another server', async () => {
    const { world, collect } = setUp();
    world.table = [own];
    await collect();
    world.table = [
      { ...own, clientPort: 65_535 },
      { ...own, rip: '198.51.100.12' },
    ];
    assert.deepEqual((await collect()).newlyEstablished, world.table);
  });

  it('is repeated by the master at its start and every 30 reads, replicas included', async () => {
    const { world, collect } = setUp();
    world.table = [own, { ...own, sourcePort: 3002, isReplica: true }];
    const rounds = [];
    while (rounds.length < 31) rounds.push(await collect(vip));
    assert.deepEqual(
      rounds.flatMap(({ newlyEstablished: young }) => young),
      [],
    );
    assert.deepEqual(
      rounds.flatMap(({ others }) => others),
      [...world.table, ...world.table],
    );
  });

  it('is repeated within six minutes even if the table is read once a minute', async () => {
    const { world, collect } = setUp(30_000_000);
    world.table = many(300);
    await collect(vip);
    const repeated = new Set();
    while (world.nowMs < 360_000) for (const entry of (await collect(vip))?.others ?? []) repeated.add(entry);
    assert.equal(repeated.size, 300);
  });

  it('is sent in small batches, and with its connections if IPVS could not list them', async () => {
    const { world, sync, collect } = setUp();
    world.table = many(1000);
    await collect(vip);
    sync.resendAllEntries(true);
    sync.resendAllEntries();
    assert.deepEqual(await collect(vip), { newlyEstablished: world.table, others: [] });
    assert.equal(world.largestBatch, 300);
    assert.deepEqual((await collect(vip)).newlyEstablished, []);
  });

  it('is read less often if the table is large', async () => {
    const { world, collect } = setUp(1_200_000);
    world.table = many(200);
    const reads = [];
    while (reads.length < 4) reads.push((await collect(vip)) !== undefined);
    assert.deepEqual(reads, [true, false, false, true]);
  });

  it('is read again at once after a read that had to wait for a busy process', async () => {
    const { world, collect } = setUp();
    world.beforeRead = () => (world.nowMs += 3000);
    await collect(vip);
    assert.deepEqual(await collect(vip), nothing);
  });

  it('is handed over by a read that begins after the VIP has moved, without the pause', async () => {
    const { world, sync, collect } = setUp(30_000_000);
    const slow = Promise.withResolvers<void>();
    world.beforeRead = () => slow.promise;
    const running = collect(vip);
    assert.equal(await collect(), undefined, 'only one read runs');
    slow.resolve();
    await running;
    assert.equal(sync.isHandingOver(vip), true);
    world.table = [own];
    assert.deepEqual(await collect(), { newlyEstablished: [own], others: [] });
    assert.equal(sync.isHandingOver(vip), false);
  });

  it('is a problem for as long as it cannot be read', async () => {
    const { world, sync, collect } = setUp();
    const error = new LvsError('LVS_KERNEL_REFUSED', 'The kernel refused.');
    world.beforeRead = () => Promise.reject(error);
    await collect(vip);
    assert.equal(sync.problem, error);
    world.beforeRead = () => undefined;
    await collect(vip);
    assert.equal(sync.problem, undefined);
  });
});
