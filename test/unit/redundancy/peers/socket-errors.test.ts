import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Peers } from '#peers';
import { RecordingLogger } from '../../lib/kube/objects.ts';

it('a director reports that its port is taken, until it is free', async (t) => {
  const squatter = createSocket('udp4').bind(8847, '127.0.0.1');
  await once(squatter, 'listening');
  let beat = () => {};
  const timers = { after: (_ms: number, callback: () => void) => ((beat = callback), () => {}) };
  const peers = new Peers({
    directors: ['127.0.0.1', '127.0.0.2'],
    readKeys: () => ({ keys: [] }),
    stateDirectory: '/nonexistent',
    timers,
    logger: new RecordingLogger(),
  });
  t.after(() => peers.close());
  peers.start(() => {});
  const beatUntil = async (count: number) => {
    for (let round = 0; round < 1000 && peers.problems.length !== count; round++)
      await sleep(1).then(() => beat());
  };
  await beatUntil(1);
  squatter.close();
  assert.match(peers.problems[0].message, /UDP port 8847: .*EADDRINUSE/);
  await beatUntil(0);
  assert.deepEqual(peers.problems, []);
});
