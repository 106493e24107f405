import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { countHalfOpen, readTotalConnections } from '#ipvs/pure';

/** As Linux 6.1 prints them. */
const connections = `Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData
TCP 0A402EAB 0000 C0000296 0050 C633640B 0050 NONE           3598
TCP 0A400A61 27A1 C0000296 0050 C633640B 0050 SYN_RECV         56
TCP C00002C8 A1B2 C0000296 0050 C633640B 0050 ESTABLISHED     899
TCP 20010db8000c00000000000000000001 A1B2 20010db8000c00000000000000001000 0050 20010db8000500000000000000000011 0050 SYN_RECV         56
UDP C00002C8 A1B2 C0000296 0035 C633640B 0035 UDP             299
TCP C00002C8 A1B3 C0000296 0050 C633640B 0050 SYN_R`;

describe('half-open connections', () => {
  it('are counted among connections, without persistence entries and the line that is cut off', () => {
    assert.deepEqual(countHalfOpen(Buffer.from(connections)), { connections: 4, halfOpen: 2 });
    assert.deepEqual(countHalfOpen(Buffer.from('')), { connections: 0, halfOpen: 0 });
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
