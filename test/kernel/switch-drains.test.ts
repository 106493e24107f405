import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { after, before, it } from 'node:test';
import { until } from '../support/until.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** Requests that run while their real server leaves. */

let rig: SwitchRig;
/** Answers that have begun, by the path that was asked for. */
const answers = new Map<string, http.ServerResponse>();
before(async () => {
  rig = await SwitchRig.start(3, (server) =>
    http.createServer((request, answer) => {
      answers.set(request.url ?? '', answer);
      answer.write(`server ${server}`);
    }),
  );
});
after(() => rig.stop());

interface Client {
  heard: string;
  isOpen: boolean;
}

/** A client who has the beginning of an answer that goes on. */
async function begin(path: string): Promise<Client> {
  const options = { host: '127.0.0.1', port: rig.port, path, agent: false, headers: { host: 'a.org' } };
  const [answer] = (await once(http.get(options), 'response')) as [http.IncomingMessage];
  const client = { heard: '', isOpen: true };
  answer.on('error', () => {}).on('close', () => (client.isOpen = false));
  answer.setEncoding('utf8').on('data', (text: string) => (client.heard += text));
  await until('the client hears something', () => client.heard !== '');
  return client;
}

it('go on until its drain is over, and then end, at old workers too and where another server has the slot', async () => {
  const filter = {
    type: 'ResponseHeaderModifier',
    responseHeaderModifier: { set: [{ name: 'a', value: 'b' }] },
  };
  const other = { matches: [{ path: { value: '/other' } }], filters: [filter], backendRefs: [serverRef(3)] };
  await rig.apply([route('r', [{ backendRefs: [serverRef(1)] }])]);
  const first = await begin('/first');
  assert.equal(await rig.apply([route('r', [other, { backendRefs: [serverRef(1)] }])]), 'Reload');
  const second = await begin('/second');
  assert.equal(await rig.apply([route('r', [other, { backendRefs: [serverRef(2)] }])]), 'Live');
  const third = await begin('/third');
  assert.equal(third.heard, 'server 2');
  for (const [path, client] of Object.entries({ '/first': first, '/second': second })) {
    answers.get(path)?.write(' goes on');
    await until('the stream goes on', () => client.heard === 'server 1 goes on');
  }
  assert.equal(await rig.endRequests(1), 2);
  await until('two streams have ended', () => !first.isOpen && !second.isOpen);
  assert.equal(await rig.endRequests(1), 0);
  answers.get('/third')?.end(' to the end');
  await until('the third has ended', () => !third.isOpen);
  assert.equal(third.heard, 'server 2 to the end');
});
