import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { sendRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes, configFlags } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** Settings of the kernel that other hands change while a director runs. */

let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  await startServers(network.realServers, { http: [80] });
  director = new LabDirector(
    network.director,
    {
      'pool.yaml': labPool,
      'web.yaml': file(virtualService('web', network.routedVip4(0)), realServer('web', '198.51.100.11')),
    },
    configFlags({ timeouts: { tcpSeconds: 1200 }, fullCheckSeconds: 5 }),
  );
  await network.director.check(['ipvsadm', '--set', '1000', '0', '0']);
  await director.start();
  eyes = new Eyes(network.director);
});

after(async () => {
  await director.stop();
  eyes.close();
  await network.remove();
});

const timeouts = (): Promise<string> => network.director.check(['ipvsadm', '-L', '--timeout']);

describe('the director watches and repairs', () => {
  it('the connection timeouts of its configuration, and says so', async () => {
    assert.match(await timeouts(), /: 1200 /);
    await network.director.check(['ipvsadm', '--set', '60', '0', '0']);
    assert.match(await timeouts(), /: 60 /);
    await until('the timeout is back', async () => / 1200 /.test(await timeouts()));
    await director.waitForLog(/another program changed the timeouts of IPVS/);
  });

  it("the host's own address as the first of its interface, which the kubelet takes for the node's", async () => {
    const { uplink } = network.director;
    const vip = network.vip4(1);
    const listed = async () =>
      (await network.director.check(['ip', '-4', '-br', 'address', 'show', uplink.device]))
        .split(/\s+/)
        .slice(2, 4)
        .join();
    const inOrder = async () => (await listed()) === `${uplink.ip4}/24,${vip}/32`;
    director.write('near.yaml', file(virtualService('near', vip), realServer('near', '198.51.100.11')));
    await until('the VIP is bound', inOrder);
    // A reconcile between the two changes would find no subnet for the VIP, and move it for that reason.
    process.kill(director.pid ?? Number.NaN, 'SIGSTOP');
    await network.director
      .ip(['del', 'add'].map((verb) => `address ${verb} ${uplink.ip4}/24 dev ${uplink.device}`))
      .finally(() => process.kill(director.pid ?? Number.NaN, 'SIGCONT'));
    await director.waitForLog(/came before the host's own/);
    await until('the VIP is the second address', inOrder);
    assert.equal(
      (await sendRequests(network.client, { host: vip, port: 80, count: 3, timeoutMs: 3000 })).answered,
      3,
    );
  });

  it('the device of routed addresses, when it was set down', async () => {
    const ask = () =>
      sendRequests(network.client, { host: network.routedVip4(0), port: 80, count: 3, timeoutMs: 1000 });
    assert.equal((await ask()).answered, 3);
    await network.director.ip(['link set lvs0 down']);
    await until('clients are served', async () => (await ask()).answered === 3);
  });

  it('the defences of IPVS, and leaves alone what the kernel switches on by itself', async () => {
    const path = 'net/ipv4/vs/drop_entry';
    const read = () => network.director.check(['cat', `/proc/sys/${path}`]);
    assert.equal((await read()).trim(), '1');
    await network.director.sysctl({ [path]: 0 });
    await until('it is back', async () => (await read()).trim() === '1');
  });
});

it('cleanup restores the timeouts from before the first start', async () => {
  await director.stop();
  await director.start();
  await director.stop();
  assert.equal((await director.command(['cleanup', '--state-dir', director.stateDirectory])).code, 0);
  assert.match(await timeouts(), /: 1000 120 300/);
});
