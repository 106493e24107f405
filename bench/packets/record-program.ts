/** `record.mjs PRODUCT SERVICES…` runs a VRRP master in the lab, and leaves its rules in the scratch folder. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from '../../test/lab/host.ts';
import { until } from '../../test/support/until.ts';
import { layOutSite, programByDirector } from '../forwarding/site.ts';
import { foreignNatRules, recordingsFile, type Recording } from './recording.ts';

async function read(host: LabHost): Promise<Pick<Recording, 'iptables' | 'nftables' | 'policy'>> {
  // The director writes its table of nftables in a later step.
  await sleep(3000);
  return {
    iptables: await host.check(['iptables-save']),
    nftables: await host.check('nft list table ip lvs-operator'.split(' ')),
    policy: await host.check(['ip', 'rule']),
  };
}

const [product = '', ...sizes] = process.argv.slice(2);
const recordings: Recording[] = [];
for (const services of sizes.map(Number)) {
  const site = await layOutSite(services, true);
  const host = site.network.director;
  const director = await programByDirector(site, 'sourceNAT', product);
  recordings.push({ services, isNode: false, ...(await read(host)) });
  await host.check(['iptables-restore', '--noflush', '--wait'], {
    input: ['*nat', ...foreignNatRules, 'COMMIT\n'].join('\n'),
  });
  await until(
    'the director has noticed the foreign rule',
    async () => (await host.run('iptables -t nat -S LVS-KEEP'.split(' '))).code === 0,
    { timeoutMs: 180_000 },
  );
  recordings.push({ services, isNode: true, ...(await read(host)) });
  await director.kill();
  await site.network.remove();
}
writeFileSync(`${process.env['LAB_SCRATCH']}/${recordingsFile}`, JSON.stringify(recordings));
