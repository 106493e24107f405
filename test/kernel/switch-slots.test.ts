import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { readCounters } from '../../src/l7/switch/haproxy/counters.ts';
import { realServerObject } from '../support/objects.ts';
import { toParsed } from '../support/parsed.ts';
import { GrpcClient, frame, grpcServer } from './grpc.ts';
import { SwitchRig, echo, route, serverRef } from './switch-rig.ts';

/** Connections that are older than a change of servers. */

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(5, (server) => (server <= 3 ? echo(server) : grpcServer(server)));
});
after(() => rig.stop());

const group = 'networking.lvs-operator.io';
const toPods = { backendRefs: [serverRef(1, { name: 'pods' })] };
const pods = (...servers: readonly number[]) =>
  toParsed(
    realServerObject('pods', {
      addresses: servers.map((server) => `198.51.100.${server}`),
      ports: [{ port: 80 }],
    }),
  );
const keepsClients = true;

it('the sections of many backends that have gone leave HAProxy, and the others keep serving', async (test) => {
  const own = await SwitchRig.start(3);
  test.after(() => own.stop());
  const many = Array.from({ length: 300 }, (_, index) =>
    route(
      `r${index}`,
      [{ timeouts: { request: `${index + 1}s` }, backendRefs: [serverRef(1)] }],
      [`h${index}.org`],
    ),
  );
  const last = route('z', [{ backendRefs: [serverRef(2)] }]);
  await own.apply(many);
  await own.apply([...many, last]);
  assert.equal(await own.apply([last]), 'Reload');
  assert.equal((await readCounters(own.socket)).backends.size, 17);
  assert.equal((await own.ask({ path: '/' })).echo?.server, 2);
  assert.equal(await own.apply([route('z', [{ backendRefs: [serverRef(3)] }])]), 'Live');
  assert.equal((await own.ask({ path: '/' })).echo?.server, 3);
});

describe('a connection that was busy while its slot got another server', () => {
  it('gets no requests of the backend that has the slot now', async () => {
    const apply = (server: number) =>
      rig.apply([route('r', [{ backendRefs: [serverRef(server)] }])], { keepsClients });
    await apply(1);
    const busy = Promise.all([1, 2, 3].map(() => rig.ask({ path: '/?delay=3000' })));
    await sleep(500);
    assert.deepEqual([await apply(3), await apply(2)], ['Live', 'Live']);
    assert.equal(rig.desired?.allocations[0]?.slots[0], '198.51.100.2:80');
    for (const answer of await busy) assert.equal(answer.echo?.server, 1);
    for (let sent = 0; sent < 9; sent++) assert.equal((await rig.ask({ path: '/' })).echo?.server, 2);
  });

  it('gets no calls of gRPC beside its stream', async (test) => {
    const calls = toParsed({
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'GRPCRoute',
      metadata: { name: 'calls' },
      spec: {
        parentRefs: [{ group, kind: 'VirtualService', name: 'web', sectionName: 'http' }],
        rules: [toPods],
      },
    });
    await rig.apply([pods(4), calls]);
    const client = new GrpcClient(rig.port);
    test.after(() => client.close());
    const stream = client.open({ method: 'echo.Echo/Chat' }).on('error', () => {});
    stream.write(frame('hello'));
    await once(stream, 'data');
    for (const server of [1, 5]) assert.equal(await rig.apply([pods(server), calls]), 'Live');
    assert.equal((await client.call({ method: 'echo.Echo/Echo' })).echo?.server, 5);
  });
});
