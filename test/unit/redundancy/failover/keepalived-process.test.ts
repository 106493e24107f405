import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { KeepalivedProcess } from '../../../../src/redundancy/failover/keepalived/keepalived-process.ts';
import { FakeTime } from '../../lib/kube/fake-time.ts';

const heartbeat = { canServe: true, mayPreempt: false, hasHealthyServers: true };

it('the sign of life is the time of a file, and a disk that refuses it is an error with a code', () => {
  const state = mkdtempSync(join(tmpdir(), 'failover-'));
  const time = new FakeTime();
  const keepalived = new KeepalivedProcess(state, time, 'Start');
  keepalived.writeHeartbeat(heartbeat);
  const until = statSync(keepalived.heartbeatFiles.alive).mtimeMs;
  assert.ok(until > time.wallMs() && until < time.wallMs() + 15_000);
  // A file in the place of the folder refuses every write, to root as well.
  const other = new KeepalivedProcess(join(keepalived.heartbeatFiles.alive, 'x'), time, 'Start');
  assert.throws(() => other.writeHeartbeat(heartbeat), { code: 'LVS_FAILOVER_UNAVAILABLE' });
});

it('the log of keepalived does not fill the disk', () => {
  const keepalived = new KeepalivedProcess(mkdtempSync(join(tmpdir(), 'failover-')), new FakeTime(), 'Start');
  keepalived.writeHeartbeat(heartbeat);
  const log = join(keepalived.heartbeatFiles.alive, '../keepalived.log');
  for (const [bytes, left] of [
    [1000, 1000],
    [2_000_000, 0],
  ] as const) {
    writeFileSync(log, 'x'.repeat(bytes));
    keepalived.writeHeartbeat(heartbeat);
    assert.equal(statSync(log).size, left);
  }
});

for (const [what, tend] of [
  ['with', (keepalived) => keepalived.ensure('')],
  ['without', (keepalived) => keepalived.stop()],
])
  it(`a pid file from before a reboot is removed when keepalived does not come up, ${what} shared addresses`, () => {
    const state = mkdtempSync(join(tmpdir(), 'failover-'));
    const files = ['keepalived.pid', 'keepalived-vrrp.pid'].map((name) => join(state, name));
    for (const file of files) writeFileSync(file, `${process.pid}\n`);
    mkdirSync(join(state, 'failover'));
    writeFileSync(join(state, 'failover/keepalived.conf'), '');
    const time = new FakeTime();
    const keepalived = new KeepalivedProcess(state, time, 'Wait');
    tend(keepalived);
    assert.deepEqual(files.map(existsSync), [true, true], 'it may be starting');
    time.advance(5000);
    tend(keepalived);
    assert.deepEqual(files.map(existsSync), [false, false]);
  });
