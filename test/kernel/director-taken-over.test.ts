import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { sendRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** A VIP moves from this director to keepalived while the director is off, as over a reboot. */

const isBound = (vip: string): boolean => eyes.addressLines().some((line) => line.startsWith(vip));

let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  await startServers(network.realServers, { http: [80] });
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'moved.yaml': file(virtualService('moved', network.vip4(0)), realServer('moved', '198.51.100.11')),
    'gone.yaml': file(virtualService('gone', network.vip4(1)), realServer('gone', '198.51.100.11')),
  });
  await director.start();
  eyes = new Eyes(network.director);
  await until('both addresses are bound', () => [0, 1].every((n) => isBound(network.vip4(n))));
});

after(async () => {
  await director.stop();
  eyes.close();
  await network.remove();
});

describe('entries that only the ledger calls ours', () => {
  it('go on serving for the program that has them now, while ours of the same start are removed', async () => {
    const [moved, gone] = [network.vip4(0), network.vip4(1)];
    await director.stop();
    director.remove('moved.yaml');
    director.remove('gone.yaml');
    const host = network.director;
    await host.check(['ipvsadm', '-D', '-t', `${moved}:80`]);
    await host.ip([`addr del ${moved}/32 dev eth0`, `addr add ${moved}/32 dev eth0`]);
    await host.check(['ipvsadm', '-A', '-t', `${moved}:80`, '-s', 'rr']);
    await host.check(['ipvsadm', '-a', '-t', `${moved}:80`, '-r', '198.51.100.11:80', '-m']);

    await director.start();
    await until('ours is removed', () => !eyes.table().has(`TCP ${gone}:80`));
    await until('our address is released', () => !isBound(gone));
    assert.equal(eyes.weight(`TCP ${moved}:80`, '198.51.100.11:80'), 1);
    const counts = await sendRequests(network.client, { host: moved, port: 80, count: 20 });
    assert.deepEqual([counts.failures, counts.byServer], [{}, { server1: 20 }]);
  });

  it('stay when the director cleans up', async () => {
    await director.stop();
    const result = await director.command(['cleanup', '--state-dir', director.stateDirectory]);
    assert.equal(result.code, 0, result.stdout);
    const counts = await sendRequests(network.client, { host: network.vip4(0), port: 80, count: 20 });
    assert.deepEqual([counts.failures, counts.byServer], [{}, { server1: 20 }]);
  });
});
