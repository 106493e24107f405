/** It runs on the lab's own clock, which a busy host cannot make late. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { after, test } from 'node:test';
import { SwitchRig, route, serverRef } from '../kernel/switch-rig.ts';

test('the pieces of a streamed request and response do not wait for more', async () => {
  const rig = await SwitchRig.start(1, () =>
    http.createServer((request, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
      request.pipe(response);
    }),
  );
  after(() => rig.stop());
  await rig.apply([route('r', [{ backendRefs: [serverRef(1)] }])]);
  const request = http.request({ host: '127.0.0.1', port: rig.port, method: 'POST', agent: false });
  request.write('first');
  const [response] = await once(request, 'response');
  await once(response, 'data');
  const startMs = performance.now();
  for (let piece = 0; piece < 20; piece++) {
    request.write('data: next\n\n');
    await once(response, 'data');
  }
  // The kernel holds a piece back for 200 ms in each direction if HAProxy says that more will follow.
  assert.ok(performance.now() - startMs < 2000, `20 pieces took ${performance.now() - startMs} ms`);
  await once(request.end(), 'close');
});
