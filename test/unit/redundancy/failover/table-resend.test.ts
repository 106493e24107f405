import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { describe, it } from 'node:test';
import { readConnectionTable, parseConnectionEntry } from '#ipvs';
import { ConnectionTableReader } from '../../../../src/redundancy/failover/connections/table-resend.ts';

const line = 'TCP C00002C8 A1B2 C0000296 0050 C633640B 0050 ESTABLISHED     899\n';

describe('the connections for a director that has appeared', () => {
  /** @param eachMs how long the kernel takes for each of 100 connections */
  async function read(
    eachMs: number,
    open = () => Readable.from([Array(100).fill(parseConnectionEntry(line))]),
    sizes: number[] = [],
  ) {
    const seen = { nowMs: 0, connections: 0 };
    const resend = new ConnectionTableReader(
      { monotonicMs: () => seen.nowMs },
      open,
      () => sizes.shift() ?? 4096,
    );
    await resend.read(() => {
      seen.nowMs += eachMs;
      seen.connections++;
      return true;
    }, 900);
    return { seen, resend };
  }

  it('are read again if the kernel has resized its table meanwhile', async () => {
    const { seen, resend } = await read(1, undefined, [256]);
    assert.deepEqual([seen.connections, resend.problem], [200, undefined]);
  });

  it('are all read if the kernel lists them within a minute', async () => {
    const { seen, resend } = await read(500);
    assert.deepEqual([seen.connections, resend.problem], [100, undefined]);
  });

  it('are read for no longer, with a warning until the missed ones have expired', async () => {
    const { seen, resend } = await read(1000);
    assert.equal(seen.connections, 61);
    seen.nowMs = 899_000;
    assert.match(resend.problem?.message ?? '', /did not list all connections within 60 s/);
    seen.nowMs = 900_000;
    assert.equal(resend.problem, undefined);
  });

  it('are a problem if the file cannot be read', async () => {
    const { resend } = await read(0, () => readConnectionTable(`${import.meta.dirname}/no-such-file`));
    assert.match(resend.problem?.message ?? '', /could not be read/);
  });
});
