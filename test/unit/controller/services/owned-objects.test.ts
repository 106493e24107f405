import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { realServerType, serviceType } from '#cluster';
import { OwnedObjects } from '../../../../src/controller/services/owned-objects.ts';

it('a write is sent once while the store lags, and forgotten when it has arrived', async () => {
  const owner = { namespace: 'shop', name: 'web', uid: 'owner' };
  const store = { observedVersion: '1', entry: (): unknown => undefined, malformed: new Set() };
  let writes = 0;
  const answer = { metadata: { resourceVersion: '2' } };
  const client = { apply: async () => (writes++, answer), update: async () => answer };
  const objects = new OwnedObjects({ kinds: { realServers: { store } }, client, ownerType: serviceType });
  const write = async () => {
    const spec = { weight: 1 };
    await objects.writeAll(owner, [{ type: realServerType, name: 'web', specWithoutDefaults: {}, spec }], []);
    return new WeakRef(spec);
  };
  const first = await write();
  await write();
  store.observedVersion = '2';
  store.entry = () => ({ object: { metadata: { controller: owner }, spec: { weight: 1 } } });
  await write();
  assert.equal(writes, 1);

  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  assert.equal(first.deref(), undefined);
  await write();
  assert.equal(writes, 1);
});
