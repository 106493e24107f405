import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { secretType } from '#cluster';
import { PeerSecret } from '../../../../src/director/source/peer-secret.ts';
import { systemTimers } from '#kube';
import { Environment } from '../../../apiserver/environment.ts';
import { until } from '../../../support/until.ts';

const root = mkdtempSync(join(tmpdir(), 'peer-secret-'));
const opened: PeerSecret[] = [];
after(() => rmSync(root, { recursive: true }));

// test/chart/rights.test.ts writes the key on a real API server.
describe('the key of the directors in a cluster', () => {
  const server = new Environment('in-process');
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const timers = { after: (_ms: number, callback: () => void) => systemTimers.after(50, callback) };
  const nameOf = (name: string) => ({ namespace: server.namespace, name });
  const open = (name: string, stateDirectory = mkdtempSync(join(root, 'state-'))) => {
    const connection = { client: server.connect(), clock, timers };
    opened.push(new PeerSecret({ connection, secret: nameOf(name), stateDirectory }));
    return opened[opened.length - 1];
  };
  const untilEqual = (all: readonly PeerSecret[], count: number) =>
    until(`all have the same ${count} keys`, async () =>
      all.every((one) => one.read().keys?.length === count && one.read().keys[0] === all[0].read().keys?.[0]),
    );
  before(() => server.open());
  after(async () => {
    for (const one of opened) one.close();
    await server.close();
  });

  it('is written once, kept for a restart, and rotated with an overlap when it is removed', async () => {
    const admin = server.connect();
    await admin.create(secretType, { metadata: nameOf('key') });
    const folder = mkdtempSync(join(root, 'state-'));
    const all = [open('key', folder), open('key'), open('key')];
    for (const one of all) one.start();
    await untilEqual(all, 1);
    const [first] = all[0].read().keys;
    assert.deepEqual(open('key', folder).read(), all[0].read());
    assert.equal(statSync(join(folder, 'peers/key')).mode & 0o777, 0o600);

    await admin.mergePatch(secretType, nameOf('key'), { data: null });
    await untilEqual(all, 2);
    for (const one of all) assert.equal(one.read().keys[1], first);
    clock.nowMs += 120_000;
    await untilEqual(all, 1);
    assert.notEqual(all[0].read().keys[0], first);
  });

  it('is reported while its Secret is missing or unusable, and a wrong entry is not overwritten', async () => {
    const secret = open('other');
    secret.start();
    await until('it is missed', async () => /cannot be used/.test(secret.read().problem ?? ''));
    await server.connect().create(secretType, { metadata: nameOf('other'), data: { key: btoa('short') } });
    await until('it is too short', async () => /at least 32/.test(secret.read().problem ?? ''));
    assert.equal(secret.read().keys, undefined);
  });
});
