/** Runs in the lab: the hit ratio of examples/cache with the scheduler that its argument names. */
import { untilServing } from '../test/kernel/intercept-rig.ts';
import { destination4, layOutCacheSite } from '../test/lab/cache-site.ts';
import { LabDirector } from '../test/lab/director-process.ts';
import { layOutNetwork } from '../test/lab/network.ts';
import { LabSockets } from '../test/lab/sockets.ts';
import { exampleManifest, fetchPage, startSquids } from '../test/lab/squid.ts';
import { createRandom } from './weights/random.ts';

const [scheduler] = process.argv.slice(2);
const [sites, pagesOfSite, warmUp, counted] = [60, 5, 500, 1000];

/** The popularity of sites follows Zipf's law. */
function drawRequests(): readonly { readonly ip: string; readonly page: number }[] {
  const random = createRandom(1);
  let total = 0;
  const bounds = Array.from({ length: sites }, (_, rank) => (total += 1 / (rank + 1)));
  return Array.from({ length: warmUp + counted }, () => {
    const drawn = random() * total;
    return {
      ip: destination4(bounds.findIndex((bound) => drawn < bound)),
      page: Math.floor(random() * pagesOfSite),
    };
  });
}

const site = await layOutCacheSite(await layOutNetwork({ realServers: 4 }));
const sockets = new LabSockets();
try {
  await startSquids(site, sockets);
  const manifest = exampleManifest().replace('scheduler: lblc', `scheduler: ${scheduler}`);
  const director = new LabDirector(site.director, { 'cache.yaml': manifest });
  await director.start();
  await untilServing(director, 6);
  const results: string[] = [];
  for (const { ip, page } of drawRequests()) results.push(await fetchPage(site, sockets, ip, `/${page}`));
  const count = (word: string): number =>
    results.slice(warmUp).filter((result) => result.includes(word)).length;
  console.log(
    `| \`${scheduler}\` | ${count('HIT')} of ${counted} | ${site.caches.map(({ name }) => count(name)).join(', ')} |`,
  );
} finally {
  sockets.close();
  await site.remove();
}
