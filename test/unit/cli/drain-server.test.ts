import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { drainServerOnHost, parseServerAddress } from '../../../src/cli/commands/drain-server.ts';
import { readDrainedServers, writeDrainedServers } from '#manifests';

describe('the list of drained servers on a host', () => {
  const io = { out: () => {}, err: () => {} };
  const addresses = [11, 12, 13].map((host) => parseServerAddress(`198.51.100.${host}`));
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'lvs-drain-server-'));
    writeFileSync(join(folder, 'status.json'), '{}');
  });
  afterEach(() => rmSync(folder, { recursive: true }));
  const undrain = (ip) => drainServerOnHost({ ip, isDrain: false, io }, folder, undefined);

  it('keeps the changes of commands that run at once', async () => {
    writeDrainedServers(folder, addresses);
    assert.deepEqual(await Promise.all(addresses.slice(0, 2).map(undrain)), [0, 0]);
    assert.deepEqual(readDrainedServers(folder).value?.addresses, ['198.51.100.13']);
  });

  it('reports a file of a later version, and keeps it', async () => {
    const [file, text] = [join(folder, 'drained-servers.json'), '{"schemaVersion":99}'];
    writeFileSync(file, text);
    await assert.rejects(undrain(addresses[0]), /drained-servers\.json/);
    assert.equal(readFileSync(file, 'utf8'), text);
  });
});
