import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { Peers } from '#peers';
import { ProvenPeers } from '../../../../src/redundancy/peers/proven-peers.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';

for (const [secretId, isKept] of [
  ['old', true],
  ['new', false],
] as const)
  it(`proofs are ${isKept ? 'kept' : 'forgotten'} if the ${secretId} Secret is read before the first beat`, (t) => {
    const stateDirectory = mkdtempSync(join(tmpdir(), 'key-origin-'));
    t.after(() => rmSync(stateDirectory, { recursive: true }));
    new ProvenPeers(stateDirectory).add('192.0.2.2');
    const keys = ['1'.repeat(32)];
    let reading = { keys, secretId: 'old' };
    const peers = new Peers({
      directors: undefined,
      readKeys: () => reading,
      stateDirectory,
      timers: { after: () => () => {} },
      logger: new RecordingLogger(),
    });
    reading = { keys, secretId };
    peers.start(() => {});
    peers.close();
    assert.equal(new ProvenPeers(stateDirectory).has('192.0.2.2'), isKept);
  });
