import assert from 'node:assert/strict';
import { it } from 'node:test';
import { PriorityExchange } from '../../../../src/redundancy/failover/election/priority-exchange.ts';

const backup = (priority: number, virtualRouterId = 205) => ({ virtualRouterId, priority, isMaster: false });
const master = (priority: number, id?: number) => ({ ...backup(priority, id), isMaster: true });

for (const [what, own, others, isWinning] of [
  ['a backup that outbids the master wins at once', backup(100), [master(90)], true],
  ['a master that is outbid loses at once', master(90), [backup(100)], false],
  ['a master keeps a tie', master(100), [backup(100)], true],
  ['a backup loses a tie', backup(100), [master(100)], false],
  ['only the best backup wins', backup(100), [master(90), backup(110)], false],
  ['a silent master keeps its place', backup(100), [backup(50)], false],
  ['the last message of a dead master does not count', master(100), [master(150)], true],
  ['another instance does not count', backup(100), [master(90, 206)], false],
] as const)
  it(what, () => {
    const heard = new Map<unknown, Buffer>([['truncated', Buffer.from('LP\u0001x')]]);
    const peers = { lastMessagesOf: () => heard, send: (bytes: Buffer) => void heard.set(heard.size, bytes) };
    for (const other of others) new PriorityExchange(peers).announce([other], 0);
    assert.equal(new PriorityExchange(peers).isWinning(own), isWinning);
  });
