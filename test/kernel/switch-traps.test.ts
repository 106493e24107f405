import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** What HAProxy does with the plain way to say something, beside what it does with ours. */

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(2);
});
after(() => rig.stop());

const all = { backendRefs: [serverRef(1)] };
const only = (match: object) => ({ matches: [match], backendRefs: [serverRef(2)] });

it('a path with ";" is a second command, unless it is in a payload', async () => {
  await rig.apply([route('r', [all])]);
  assert.equal(await rig.apply([route('r', [all, only({ path: { value: '/a;help' } })])]), 'Live');
  assert.equal((await rig.ask({ path: '/a;help' })).echo?.server, 2);
  assert.match(await sendCommand(rig.socket, 'add map routes.map /a;help'), /show info/);
});

it('a header with the value "}" makes HAProxy refuse all routes, unless it is in base64', async () => {
  await rig.apply([route('r', [all, only({ headers: [{ name: 'a', value: '}' }] })])]);
  assert.equal((await rig.ask({ path: '/', headers: { a: '}' } })).echo?.server, 2);
  const isTaken = (value: string) => {
    const rule = `http-request deny if { req.fhdr(a) -m str '${value}' }`;
    using folder = temporaryFolder({ cfg: `frontend f\n mode http\n bind 127.0.0.1:1\n ${rule}\n` });
    return spawnSync(findHaproxy(), ['-c', '-f', join(folder.path, 'cfg')]).status === 0;
  };
  assert.deepEqual([isTaken('a'), isTaken('}')], [true, false]);
});
