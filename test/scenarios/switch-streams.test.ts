/** It runs on the lab's own clock, which a busy host cannot make late. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { test } from 'node:test';
import { SwitchRig, route, serverRef } from '../kernel/switch-rig.ts';

test('server-sent events do not wait for more', { timeout: 120_000 }, async (context) => {
  let stream: http.ServerResponse;
  const rig = await SwitchRig.start(1, () =>
    http.createServer(({ url }, response) => {
      if (url !== '/events') return void response.end();
      stream = response.writeHead(200, { 'content-type': 'text/event-stream' });
      stream.write('data: first\n\n');
    }),
  );
  context.after(() => rig.stop());
  await rig.apply([route('r', [{ backendRefs: [serverRef(1)] }])]);
  const request = http.get({ host: '127.0.0.1', port: rig.port, path: '/events', agent: false });
  const [response] = await once(request, 'response');
  assert.equal(response.statusCode, 200);
  await once(response, 'data');
  const startMs = performance.now();
  for (let piece = 0; piece < 20; piece++) {
    stream.write('data: next\n\n');
    await once(response, 'data');
  }
  const tookMs = performance.now() - startMs;
  stream.end();
  await once(response, 'end');
  // The kernel holds each event back for 200 ms if HAProxy says that more will follow.
  assert.ok(tookMs < 2000, `20 events took ${tookMs} ms`);
});
