import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import {
  ConnectionSync,
  type SyncDaemons,
} from '../../../../src/redundancy/failover/connections/connection-sync.ts';
import type { SyncDaemon } from '#ipvs';

const ip = parseIpAddress;
const vrrpInterface = {
  device: 'eth0',
  ip: ip('192.0.2.3'),
  network: '192.0.2.0/24',
  others: [ip('192.0.2.2')],
};
let running: SyncDaemon[];
const kernel: SyncDaemons = {
  listSyncDaemons: () => running,
  startSyncDaemon: (daemon) => void running.push(daemon),
  stopSyncDaemon: (state) => {
    running = running.filter((daemon) => daemon.state !== state);
  },
};
let folder: string;

beforeEach(() => {
  running = [];
  folder = mkdtempSync(join(tmpdir(), 'sync-'));
});

describe('the sync daemons of the kernel', () => {
  it('run in both roles, with a number that all directors of a network share', () => {
    new ConnectionSync(kernel, folder).ensure(vrrpInterface, 2);
    assert.deepEqual(
      running.map(({ state }) => state),
      ['master', 'backup'],
    );
    const [mine] = running;
    running = [];
    new ConnectionSync(kernel, folder).ensure(
      {
        ...vrrpInterface,
        ip: ip('192.0.2.2'),
        others: [ip('192.0.2.3')],
      },
      2,
    );
    assert.deepEqual(running[0], mine);
  });

  it('are replaced when they speak on another interface', () => {
    const sync = new ConnectionSync(kernel, folder);
    sync.ensure(vrrpInterface, 2);
    sync.ensure({ ...vrrpInterface, device: 'eth1' }, 3);
    assert.deepEqual(
      running.map((daemon) => daemon.interface),
      ['eth1', 'eth1'],
    );
  });

  it('are replaced when their interface has a new index, also by a later process, and stay otherwise', () => {
    const sync = new ConnectionSync(kernel, folder);
    const survivors = (by: ConnectionSync, index: number) => {
      const before = [...running];
      return [by.ensure(vrrpInterface, index), running.filter((one) => before.includes(one)).length];
    };
    assert.deepEqual(
      [2, 2, 7].map((index) => survivors(sync, index)),
      [
        [false, 0],
        [false, 2],
        [true, 0],
      ],
    );
    assert.deepEqual(
      [7, 8].map((index) => survivors(new ConnectionSync(kernel, folder), index)),
      [
        [false, 2],
        [true, 0],
      ],
    );
  });

  it('are ended by a later process, and those of other programs are left alone', () => {
    new ConnectionSync(kernel, folder).ensure(vrrpInterface, 2);
    new ConnectionSync(kernel, folder).end();
    assert.deepEqual(running, []);
    running = [{ state: 'master', interface: 'eth0', syncId: 7 }];
    new ConnectionSync(kernel, folder).end();
    assert.equal(running.length, 1);
  });
});
