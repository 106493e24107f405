import assert from 'node:assert/strict';
import { it } from 'node:test';
import { productFile } from '../lab/director-process.ts';
import { backendRef, gatewayRoute } from './switch-objects.ts';
import { request } from '../lab/http-client.ts';
import { startPassingSwitch, startSwitch } from '../upgrade/outcomes/switch-site.ts';

it('logs why a backend gets no more connections', async (test) => {
  const {
    processes: [proxy],
    greet,
  } = await startPassingSwitch(productFile, test);
  await Promise.all(Array(195).fill('app.org').map(greet));
  await proxy.waitForLog(/TooManyOpenRequests/);
  assert.doesNotMatch(proxy.log, /is full/);
});

it('says that it is full', async (test) => {
  const route = gatewayRoute('app', 'site', [{ backendRefs: [backendRef('app')] }]);
  const {
    processes: [proxy],
    connect,
  } = await startSwitch(productFile, test, [route], ['--max-connections=100']);
  for (let count = 0; count < 100; count++)
    (await connect()).write(request('POST /', 'app.org', 'Content-Length: 0'));
  await proxy.waitForLog(/The L7 switch is full: it has reached its limit of 100 connections/);
});
