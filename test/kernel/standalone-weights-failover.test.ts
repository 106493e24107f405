import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabDirector } from '../lab/director-process.ts';
import { LabLoad } from '../lab/load.ts';
import type { LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, startPair } from './director-pair.ts';
import { isLastBelow, startWorkers, weightsIn, weightsStatusOf } from './standalone-weights-rig.ts';

/** InFlight, by IPv6 through a tunnel. The third server needs four times as long as the others. */
describe('a standby director and weights that follow the load', () => {
  let network: LabNetwork;
  let directors: readonly LabDirector[];
  let eyes: Eyes[];
  let watch: AddressWatch;
  let load: LabLoad;
  let vip: string;
  let master: number;
  let standby: number;

  const weightsOn = (index: number): number[] =>
    weightsIn(
      eyes[index] as Eyes,
      vip,
      network.realServers.map(({ rip6 }) => rip6),
    );
  const messageOn = (index: number): string =>
    weightsStatusOf(directors[index] as LabDirector)?.message ?? '';

  before(async () => {
    network = await layOutPair(3);
    vip = network.vip6(0);
    for (const host of network.realServers) await host.prepareForTunnel([vip]);
    await startWorkers(network, [50, 50, 200]);
    const spec = { scheduler: 'wrr', forwarding: { method: 'TUN' }, weightPolicy: { type: 'InFlight' } };
    const servers = realServer(
      'web',
      network.realServers.map(({ rip6 }) => rip6),
    );
    directors = await startPair(network, {
      'web.yaml': file(labPool, virtualService('web', vip, spec), servers),
    });
    eyes = network.directors.map((host) => new Eyes(host));
    watch = new AddressWatch(network);
    master = network.directors.indexOf(await watch.untilOwned(vip));
    standby = 1 - master;
    load = await LabLoad.start(network.client, { host: vip, port: 80, perSecond: 18 });
  });
  after(async () => {
    for (const director of directors) await director.stop();
    for (const one of eyes) one.close();
    watch.close();
    await network.remove();
  });

  it('the standby copies the weights of the master, and says so', async () => {
    assert.deepEqual(weightsOn(standby), [10, 10, 10]);
    await until('the slow server has less', () => isLastBelow(weightsOn(master), 0.5), {
      timeoutMs: 300_000,
    });
    await until('both have the same', () => weightsOn(standby).join() === weightsOn(master).join());
    await until('its status says so', () => /copied from the director 192\.0\.2\./.test(messageOn(standby)));
    console.log(`measured: InFlight: weights ${weightsOn(standby).join(' ')}`);
  });

  it('after a power cut it starts from them, and computes its own', async () => {
    const [from, to] = [network.directors[master], network.directors[standby]];
    assert.ok(from !== undefined);
    await directors[master]?.kill();
    await network.unplug(from);
    await until('the standby has the VIP', () => watch.owners(vip).some((host) => host === to));
    await until('it computes', () => /^Weights: computed from open connections\.$/.test(messageOn(standby)));
    await load.take();
    for (let second = 0; second < 15; second++) {
      assert.ok(isLastBelow(weightsOn(standby), 0.8), weightsOn(standby).join());
      await sleep(1000);
    }
    const { answered, byServer } = await load.take();
    assert.ok((byServer['server3'] ?? 0) < answered / 4, JSON.stringify(byServer));
  });
});
