import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { readConnectionTable, parseConnectionEntry, readTotalConnections } from '#ipvs';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

/** As Linux 6.1 prints them. */
const connections = `Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData
TCP 0A402EAB 0000 C0000296 0050 C633640B 0050 NONE           3598
TCP 0A400A61 27A1 C0000296 0050 C633640B 0050 SYN_RECV         56
TCP C00002C8 A1B2 C0000296 0050 C633640B 0050 ESTABLISHED     899
TCP 2001:0db8:000c:0000:0000:0000:0000:0001 A1B2 2001:0db8:000c:0000:0000:0000:0000:1000 0050 C633640B 0050 SYN_RECV         56
UDP C00002C8 A1B2 C0000296 0035 C633640B 0035 UDP             299
`;

describe('the table of connections', () => {
  it('has each entry once, also those whose line crosses the end of a step', async () => {
    using folder = temporaryFolder();
    writeFileSync(`${folder.path}/table`, connections.repeat(500));
    const steps = await Array.fromAsync(readConnectionTable(`${folder.path}/table`));
    const states = ['NONE', 'SYN_RECV', 'ESTABLISHED', 'SYN_RECV', 'UDP'];
    assert.ok(steps.length > 1);
    assert.deepEqual(
      steps.flat().map(({ state }) => state),
      Array(500).fill(states).flat(),
    );
  });

  it('leaves out the connections that came by sync, where the file tells them apart', () => {
    const read = (origin: string) =>
      parseConnectionEntry(`TCP C00002C8 A1B2 C0000296 0050 C633640B 0050 ESTABLISHED ${origin}     899`);
    assert.deepEqual([read('LOCAL ').expiresSeconds, read('SYNC  ')], [899, undefined]);
  });
});

describe('the number of all connections', () => {
  it('is the first total', () => {
    const text = `   Total Incoming Outgoing         Incoming         Outgoing
   Conns  Packets  Packets            Bytes            Bytes
    4E20   1C71FA      1A2          3039210A              A12

 Conns/s   Pkts/s   Pkts/s          Bytes/s          Bytes/s
      12       1F        0                0                0
`;
    assert.equal(readTotalConnections(text), 20_000);
    assert.equal(readTotalConnections(''), 0);
  });
});
