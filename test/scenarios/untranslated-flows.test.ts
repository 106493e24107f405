import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { layOutHosts, startAll } from '../upgrade/outcomes/hosts.ts';
import { locateRelease } from '../upgrade/releases.ts';

for (const [name, program, isServed] of [
  ['is served afterwards', productFile, true],
  ['was lost under 0.5.0', locateRelease('553a870').program, false],
] as const)
  test(`a steady UDP sender that begins while its SNAT service is missing ${name}`, async (context) => {
    const { network, sockets } = await layOutHosts(context);
    const [[server], vips] = [network.realServers, [network.vip4(0), network.vip6(0)]];
    await sockets.serve(server, 'UDP', 53);
    // Like a pod on another node, it responds only to the director.
    for (const family of ['-4', '-6']) await server.ip(['route del default'], family);
    const service = virtualService('dns', '', {
      addresses: vips.map((ip) => ({ ip })),
      ports: [{ port: 53, protocol: 'UDP' }],
      forwarding: { sourceNAT: true },
    });
    const files = { 'all.yaml': file(labPool, service, realServer('dns', [server.rip4, server.rip6])) };
    const [director] = await startAll(program, new LabDirector(network.director, files));
    await sleep(5000);
    const open = () =>
      Promise.all(vips.map((vip) => sockets.openDatagramClient(network.client, vip, { timeoutMs: 1000 })));
    const ask = (senders) =>
      Promise.all(senders.map(async (one) => (await one.ask(53)).outcome === 'answered'));
    assert.deepEqual(await ask(await open()), [true, true]);
    const senders = await open();
    process.kill(director.pid, 'SIGSTOP');
    await network.director.check(['ipvsadm', '-C']);
    await ask(senders);
    process.kill(director.pid, 'SIGCONT');
    for (let second = 0; second < 8; second++) await Promise.all([ask(senders), sleep(1000)]);
    assert.deepEqual(await ask(senders), [isServed, isServed]);
  });
