import { setTimeout as sleep } from 'node:timers/promises';
import { holdConnections, startRequests } from '../../test/lab/traffic.ts';
import { chapter, observe, say } from '../screen.ts';
import { restartDirectors, type Stage } from '../stage.ts';
import type { Web } from '../web.ts';

const connections = 12;
const perSecond = 10;

export async function failOver(stage: Stage, web: Web): Promise<void> {
  chapter('The master fails');
  say(`It carries ${connections} long connections to the pods, and ${perSecond} new ones a second.`);
  say('By default, only the master knows the SNAT ports of the long ones.');
  await pullCables(stage, web, connections);
  say('\nThe directors restart with synchronizeSourceNAT, so the backup knows them too.');
  await restartDirectors(stage, { synchronizeSourceNAT: true });
  await sleep(5000);
  await web.untilServing(stage.pods);
  await pullCables(stage, web, 0);
}

async function pullCables({ network }: Stage, web: Web, expectedLosses: number): Promise<void> {
  const target = { host: web.vip, port: 80 };
  const held = await holdConnections(network.client, { ...target, http: true, connections, everyMs: 250 });
  const requests = await startRequests(network.client, { ...target, perSecond });
  await sleep(4000);
  const master = await web.findMaster();
  await network.unplug(master);
  say("The master's cables are pulled.");
  await sleep(8000);
  const { sent, failed } = await requests.stop();
  const { opened, broken, longestGapMs } = await held.stop();
  observe(
    'The backup has taken the VIP.',
    web.watch.owners(web.vip).some((host) => host !== master),
  );
  observe(
    `${broken} of ${opened} long connections broke.${broken > 0 ? '' : ` The longest pause was ${(longestGapMs / 1000).toFixed(1)} s.`}`,
    opened === connections && broken === expectedLosses,
  );
  // On a busy machine, everything takes longer here.
  observe(`${failed} of ${sent} new requests failed.`, failed <= sent / 4);
  await network.plugIn(master);
}
