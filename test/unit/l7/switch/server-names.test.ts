import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { BackendResolver } from '../../../../src/l7/switch/server-names.ts';
import { startNameServer } from './name-server.ts';

it('resolves a name again after its TTL, and keeps its addresses while DNS fails', async (test) => {
  const { state, nameServers, close } = await startNameServer();
  let next = Promise.withResolvers<{ delayMs: number; fire: () => void }>();
  const timers = {
    after: (delayMs: number, fire: () => void) => {
      next.resolve({ delayMs, fire });
      return () => {};
    },
  };
  const warnings: string[] = [];
  using folder = mkdtempDisposableSync(join(tmpdir(), 'names-'));
  const names = new BackendResolver({
    file: join(folder.path, 'names.json'),
    timers,
    nameServers,
    logger: { warn: (text) => warnings.push(text) },
    onChange: () => {},
  });
  test.after(() => {
    names.close();
    close();
  });
  const name = 'nas.example.org';
  /** Returns the addresses and the delay of the next lookup. */
  const expire = async (change: Partial<typeof state>) => {
    const { fire } = await next.promise;
    Object.assign(state, change);
    next = Promise.withResolvers();
    fire();
    const { delayMs } = await next.promise;
    return [names.addressesOf(name), delayMs];
  };
  const records = (...addresses: string[]) => new Map([[name, addresses]]);
  state.records = records('198.51.100.2', '198.51.100.1', '2001:db8::1', '::ffff:169.254.169.254');
  await names.setNames([name, '198.51.100.7']);
  const all = ['198.51.100.1', '198.51.100.2', '2001:db8::1'];
  assert.deepEqual([names.addressesOf(name), names.addressesOf('198.51.100.7')], [all, ['198.51.100.7']]);

  const { version } = names;
  assert.deepEqual(await expire({ records: records(...all.toReversed()), ttl: 30 }), [all, 30_000]);
  assert.deepEqual(await expire({ isFailing: true }), [all, 5000]);
  assert.deepEqual(await expire({}), [all, 5000]);
  assert.deepEqual([names.version, warnings.length], [version, 1]);
  const moved = { isFailing: false, records: records('198.51.100.3'), ttl: 86_400 };
  assert.deepEqual(await expire(moved), [['198.51.100.3'], 300_000]);
  assert.deepEqual(await expire({ records: new Map() }), [[], 5000]);
});
