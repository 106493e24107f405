import assert from 'node:assert/strict';
import { it } from 'node:test';
import { apiVersion } from '#api';
import { directorType } from '#cluster';
import { StatusWriter, systemTimers } from '#kube';
import { onRealServer } from '../../../apiserver/environment.ts';

const signal = new AbortController().signal;
const fieldManager = 'lvs-director-n1';

onRealServer('an object that becomes empty', (environment) => {
  it('is left out of a status, where a plain apply is refused: the control', async () => {
    const client = environment.connect();
    const head = { apiVersion, kind: 'Director', metadata: { name: 'n1' } };
    await client.apply(directorType, { ...head, spec: {} }, { fieldManager });
    const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
    const write = async (status: object) => {
      // Each by a new process.
      const writer = new StatusWriter({ client, fieldManager, clock, timers: systemTimers, random: () => 0 });
      await writer.write(
        { type: directorType, ...(await client.get(directorType, head.metadata)) },
        status,
        signal,
      );
      return (await client.get(directorType, head.metadata)).status;
    };
    const full = {
      programmedThrough: { virtualServices: '7' },
      schedulers: ['rr'],
      releasing: ['192.0.2.1'],
    };
    assert.deepEqual(await write(full), full);
    const empty = { nodeName: 'n1', programmedThrough: {}, schedulers: [], releasing: [], conditions: [] };
    await assert.rejects(
      client.apply(directorType, { ...head, status: empty }, { fieldManager, subresource: 'status' }),
      /programmedThrough.*null/,
    );
    const stored = await write(empty);
    assert.deepEqual(
      [stored.nodeName, stored.programmedThrough, stored.releasing ?? []],
      ['n1', undefined, []],
    );
    assert.deepEqual((await write({})) ?? {}, {});
  });
});
