/** With many VIPs, releases may name their chains differently. Each must replace those of the other without a gap. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { LabDirector, productFile } from '../../lab/director-process.ts';
import { layOutHosts, startAll } from '../outcomes/hosts.ts';
import { locateRelease } from '../releases.ts';
import { testedReleases } from '../tested-releases.ts';

const vips = Array.from({ length: 12 }, (_, index) => `192.0.2.${150 + index}`);
const [admitted, excluded] = ['192.0.2.201', '192.0.2.220'];
const spec = { sourceRanges: [`${admitted}/32`], forwarding: { sourceNAT: true } };
const services = vips.flatMap((vip, index) => [
  virtualService(`web${index}`, vip, spec),
  realServer(`web${index}`, '198.51.100.11'),
]);

const withNumberedChains = new Set(['0579a42', 'ca8c528', '084eba8']);

for (const release of testedReleases('0579a42')) {
  it(`the chains of ${release} are replaced, and return after a rollback`, async (context) => {
    const { network, isServed } = await layOutHosts(context);
    await network.client.ip([admitted, excluded].map((ip) => `addr add ${ip}/24 dev eth0`));
    for (const chain of ['INPUT', 'FORWARD']) await iptables(network.director, `-P ${chain} DROP`);
    const old = locateRelease(release).program;
    const [director] = await startAll(
      old,
      new LabDirector(network.director, { 'all.yaml': file(labPool, ...services) }),
    );
    const readChains = async () =>
      (await network.director.check(['iptables-save'])).match(/^(?:-A |:)LVS-.*/gm).join('\n');
    await director.waitUntil('it has noticed the firewall', async () =>
      (await readChains()).includes('LVS-OPEN'),
    );
    // The rules are written while the VIPs are still being probed.
    for (const vip of vips)
      await director.waitUntil(`${vip} is served`, () => isServed(vip, { from: admitted }));
    const before = await readChains();

    const replaceWith = async (program: string): Promise<string> => {
      await director.stop();
      director.program = program;
      const start = { isOver: false };
      const started = director
        .start()
        .then(() => sleep(2000))
        .finally(() => (start.isOver = true));
      for (let turn = 0; !start.isOver || turn < vips.length; turn++) {
        const vip = vips[turn % vips.length];
        assert.deepEqual(
          [await isServed(vip, { from: admitted }), await isServed(vip, { from: excluded })],
          [true, false],
          vip,
        );
        await sleep(50);
      }
      await started;
      return readChains();
    };
    const upgraded = await replaceWith(productFile);
    assert.match(upgraded, /LVS-SNAT-\d{16} /);
    assert.equal(/LVS-SNAT-12 /.test(before), withNumberedChains.has(release));
    assert.doesNotMatch(upgraded, /LVS-SNAT-12 /);
    assert.equal(await replaceWith(old), before);

    await director.stop();
    await iptables(network.director, '-F LVS-ANSWER');
    await iptables(network.director, '-F LVS-OPEN');
    assert.equal(await isServed(vips[0], { from: admitted }), false, 'negative control');
  });
}
