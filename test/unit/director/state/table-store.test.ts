import assert from 'node:assert/strict';
import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { defaultDirectorConfiguration } from '#api';
import { parseIpAddress } from '#base';
import { TableStore } from '../../../../src/director/state/table-store.ts';
import { formatVirtualServiceKey, type ObservedVirtualService } from '#ipvs';
import { ownerFlag } from '#plan';
import { readSavedTable, savedTableFile } from '../../../../src/kernel/restart/saved-table.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

const origin = 'manifests/';
const vips = [] as const;

function serviceOn(port: number, scheduler = 'rr'): ObservedVirtualService {
  return {
    key: { kind: 'address', protocol: 'TCP', vip: parseIpAddress('192.0.2.10'), port },
    config: {
      scheduler,
      flags: ownerFlag,
      persistenceTimeoutSeconds: 0,
      persistencePrefixLength: 32,
      persistenceEngine: undefined,
    },
    stats: undefined,
    realServers: new Map(),
  };
}

/** @returns what saves a table of one service, after the quiet moment or at the end of the process */
function openStore(stateDirectory: string, { mock }: TestContext) {
  mock.timers.enable({ apis: ['setTimeout'] });
  const configuration = defaultDirectorConfiguration();
  const store = new TableStore(
    { stateDirectory, configuration, logger: new RecordingLogger() },
    origin,
    'auto',
  );
  return (service: ObservedVirtualService, when: 'soon' | 'at the end' = 'soon'): Promise<void> => {
    const table = new Map([[formatVirtualServiceKey(service.key), service]]);
    store.saveSoon({ table, addresses: [], packetRules: undefined, sysctls: new Map() }, vips);
    if (when === 'soon') mock.timers.tick(1000);
    return store.flush();
  };
}

describe('the store of the table', () => {
  it('saves a service of which only the port has changed', async (context) => {
    using folder = temporaryFolder();
    const save = openStore(folder.path, context);
    await save(serviceOn(80));
    await save(serviceOn(81));
    const read = readSavedTable(folder.path, origin);
    assert.ok(read.kind === 'Table');
    assert.deepEqual(read.service, serviceOn(81).key);
  });

  // The failed write removes the link to /dev/full, so the disk has room for the next one.
  for (const [name, when, left] of [
    ['leaves no old table and no half one on a disk that is full', 'at the end', []],
    ['repeats a write that has met a full disk', 'soon', [savedTableFile]],
  ] as const)
    it(name, async (context) => {
      using folder = temporaryFolder();
      const save = openStore(folder.path, context);
      await save(serviceOn(80));
      symlinkSync('/dev/full', join(folder.path, `${savedTableFile}.soon`));
      await save(serviceOn(80, 'lc'), when);
      assert.deepEqual(readdirSync(folder.path), left);
      await save(serviceOn(80));
      assert.deepEqual(readdirSync(folder.path), [savedTableFile]);
    });
});
