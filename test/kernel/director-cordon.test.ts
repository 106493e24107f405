import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { nodeType } from '#cluster';
import { ClusterSite } from '../site/cluster-site.ts';
import type { SiteDirector } from '../site/site.ts';
import { countLost, echoPort, Stream } from '../site/streams.ts';
import { addressPoolObject, realServerObject, virtualServiceObject } from '../support/objects.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { clusterPool } from './director-objects.ts';

/** Three VIPs belong on the first director: by its priority, by `preferredNodes` and by `allowedNodes`. */

let site: ClusterSite;
let first: SiteDirector;
let second: SiteDirector;
let vips: readonly string[];

const failover = { gatewayAddresses: [], preemptDelaySeconds: 5 };
const cordon = ({ host }: SiteDirector, unschedulable = true) =>
  site.cluster.objects.patch(nodeType, host.name, { spec: { unschedulable } });
const holders = () =>
  vips.map((vip) => site.watch.owners(vip).map((host) => site.network.directors.indexOf(host) + 1)).join(' ');
const untilHeld = (wanted: string) =>
  until(`the holders are ${wanted}`, () => holders() === wanted, { seen: holders });

describe('a cordon of the master', () => {
  before(async () => {
    site = await ClusterSite.layOut({ directors: 2, realServers: 1 });
    [first, second] = site.directors;
    vips = [0, 1, 2].map((index) => site.network.vip4(index));
    await site.serveEcho();
    const matchLabels = { role: 'edge' };
    await site.cluster.objects.patch(nodeType, first.host.name, { metadata: { labels: matchLabels } });
    for (const [index, l2] of [
      {},
      { preferredNodes: { matchLabels } },
      { allowedNodes: { matchLabels } },
    ].entries()) {
      const [name, ip] = [`web${index}`, vips[index]];
      await site.apply(name, [
        addressPoolObject(name, { ...clusterPool, addresses: [`${ip}/32`], announce: { l2 } }),
        virtualServiceObject(name, {
          addresses: [{ ip }],
          ports: [{ port: echoPort }],
          forwarding: { sourceNAT: true },
          healthCheck: { tcp: {} },
        }),
        realServerObject(name, {
          virtualServiceRef: { name },
          addresses: [site.network.realServers[0].rip4],
        }),
      ]);
    }
    await Promise.all([
      site.startOne(first, { ...failover, priority: 200 }),
      site.startOne(second, { ...failover, priority: 100 }),
    ]);
    await sleep(20_000);
    await untilHeld('1 1 1');
  });

  after(() => site.remove());

  it('moves the VIPs that may move, and loses no old or new connection', async () => {
    const openAll = async () => (await Promise.all(vips.map((vip) => site.open(vip, 1)))).flat();
    const streams = await openAll();
    await cordon(first);
    for (let turn = 0; turn < 16; turn++, await sleep(500)) streams.push(...(await openAll()));
    assert.equal(holders(), '2 2 1');
    assert.match(first.log, /this node is cordoned/);
    assert.equal(await countLost(streams), 0);
    const ofOwnHost = new Stream('host', site.sockets.connect(first.host, vips[0], echoPort));
    assert.equal(await countLost([ofOwnHost]), 0, 'unlike a drained director, it serves its own host');
    ofOwnHost.socket.destroy();
    assert.match((await first.status()).stdout, /Master: cordoned/);
  });

  it('yields to health', async () => {
    await cordon(first);
    const rule = [
      'OUTPUT',
      '-p',
      'tcp',
      '--dport',
      String(echoPort),
      '-j',
      'REJECT',
      '--reject-with',
      'tcp-reset',
    ];
    await untilHeld('2 2 1');
    await second.host.check(['iptables', '--wait', '-I', ...rule]);
    await untilHeld('1 1 1');
    await second.host.check(['iptables', '--wait', '-D', ...rule]);
    await untilHeld('2 2 1');
  });

  it('does not count while all directors are cordoned', async () => {
    for (const director of [first, second]) await cordon(director);
    await untilHeld('1 1 1');
    await cordon(second, false);
    await untilHeld('2 2 1');
  });

  it('does not count with moveOnCordon: false', async () => {
    await cordon(first);
    await site.startOne(first, { ...failover, priority: 200, moveOnCordon: false });
    await untilHeld('1 1 1');
  });
});
