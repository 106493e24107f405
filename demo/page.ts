/** `npm run demo -- --ui`: the live page of two directors in the lab, for the browser of the user. */
import { setTimeout as sleep } from 'node:timers/promises';
import { bootPageLab, type PageLab } from '../test/browser/page-lab.ts';

const rounds = 8;

/** Under load, a real server fails and returns. Then one drains while another fails, which is how it ends. */
async function playTroubles({ call, ended }: PageLab, say: (text: string) => void): Promise<void> {
  const step = async (text: string, action: Promise<unknown>, seconds: number): Promise<void> => {
    await action;
    say(text);
    await sleep(seconds * 1000, undefined, { signal: ended });
  };
  await Promise.all([call('setFailing', 2, false), call('setDrained', 3, false)]);
  await step('All real servers are serving.', call('holdConnections', 42), 25);
  await step('198.51.100.14 of shop refuses new connections.', call('setFailing', 4, true), 12);
  await step('It is back.', call('setFailing', 4, false), 12);
  await step('198.51.100.13 is drained; its connections stay.', call('setDrained', 3, true), 10);
  await step('198.51.100.12 refuses new connections.', call('setFailing', 2, true), 18);
}

/** The page is that of the first director, which gives the VIPs away and gets them back. */
async function playFailover({ call, ended }: PageLab, say: (text: string) => void): Promise<void> {
  await call('setFailing', 2, false);
  await call('handOver');
  say('This director was drained, so the other one is master now.');
  await sleep(12_000, undefined, { signal: ended });
  await call('setPeerPlugged', false);
  say('The other director loses its power, and this one takes over.');
  await sleep(15_000, undefined, { signal: ended });
  await call('setPeerPlugged', true);
  say('The other director is back, as the backup.');
}

export async function showPage(): Promise<number> {
  console.log(
    'Booting a Linux kernel with two directors, an L7 switch, four real servers and "lvs-operator ui" …',
  );
  const lab = await bootPageLab({ isWhole: true });
  console.log(`\nOpen ${lab.url}\nThe story repeats for about a quarter of an hour. Ctrl-C ends it.\n`);
  try {
    await lab.call('startClients');
    for (let round = 0; round < rounds; round++)
      for (const play of [playTroubles, playFailover]) await play(lab, (text) => console.log(`  ${text}`));
  } catch (error) {
    if (!lab.ended.aborted) throw error;
  } finally {
    await lab.stop();
  }
  return 0;
}
