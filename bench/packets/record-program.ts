/**
 * `record.mjs JOB_FILE` runs VRRP masters in the lab and records their rules. Those beside kube-proxy's rules are also
 * timed here, with real IPVS. It leaves its findings in the scratch folder.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from '../../test/lab/host.ts';
import { until } from '../../test/support/until.ts';
import { startSender, timeSenders } from '../forwarding/packet-cost.ts';
import { layOutSite, programByDirector, runInSysfs, type Site } from '../forwarding/site.ts';
import { checkCount, checkPath, countArrivals, loadRules } from './path.ts';
import {
  findingsFile,
  foreignNatRules,
  type Contender,
  type LabFindings,
  type LabJob,
  type Product,
  type ProxyRules,
  type Rules,
  type Setup,
  type Timed,
} from './recording.ts';

const job = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as LabJob;
const recordings: Contender[] = [];

async function readRules(host: LabHost): Promise<Rules> {
  // The director writes its table of nftables in a later step.
  await sleep(3000);
  return {
    iptables: await host.check(['iptables-save']),
    nftables: await host.check('nft list table ip lvs-operator'.split(' ')),
    policy: await host.check(['ip', 'rule']),
  };
}

async function recordWithoutProxy(services: number, { name, file }: Product): Promise<void> {
  const site = await layOutSite(services, true);
  const host = site.network.director;
  const director = await programByDirector(site, 'sourceNAT', file);
  recordings.push({ services, host: 'bare', product: name, ...(await readRules(host)) });
  await host.check(['iptables-restore', '--noflush', '--wait'], {
    input: ['*nat', ...foreignNatRules, 'COMMIT\n'].join('\n'),
  });
  await until(
    'the director has noticed the foreign rule',
    async () => (await host.run('iptables -t nat -S LVS-KEEP'.split(' '))).code === 0,
    { timeoutMs: 180_000 },
  );
  recordings.push({ services, host: 'node', product: name, ...(await readRules(host)) });
  await director.kill();
  await site.network.remove();
}

/** The director and keepalived would take the lab's one CPU. The host stays master without them. */
async function killPrograms(host: LabHost): Promise<void> {
  // keepalived would give up the VIPs if it saw the director end.
  host.killAll('SIGSTOP');
  host.killAll();
  // Nobody renews the lifetimes of the VIPs any more.
  const expiring = await host.check('ip -oneline -4 address show dynamic'.split(' '));
  await host.ip(
    Array.from(
      expiring.matchAll(/^\d+: (\S+) +inet (\S+)/gm),
      ([, device, address]) =>
        `address change ${address} dev ${device} valid_lft forever preferred_lft forever`,
    ),
  );
}

/** The director starts after kube-proxy's rules are in place, because its own depend on what it finds. */
async function layOutNode(proxy: ProxyRules, product?: Product): Promise<Site & { readonly setup: Setup }> {
  const { services, mode } = proxy;
  const setup = { services, host: mode, ...(product !== undefined && { product: product.name }) };
  const site = await layOutSite(services, true);
  const host = site.network.director;
  await loadRules(host, proxy);
  if (product !== undefined) {
    await programByDirector(site, 'sourceNAT', product.file);
    const rules = await readRules(host);
    recordings.push({ ...setup, ...rules, nftables: rules.nftables + proxy.nftables });
    await killPrograms(host);
  }
  return { ...site, setup };
}

async function timeWithIpvs(services: number): Promise<readonly Timed[]> {
  const nodes = [];
  for (const proxy of job.proxyRules.filter((one) => one.services === services))
    for (const product of proxy.ipMode === 'VIP' ? [undefined] : job.products)
      nodes.push(await layOutNode(proxy, product));
  const senders = [];
  for (const node of nodes) {
    senders.push(await startSender(node, 'sourceNAT', job));
    await countArrivals(node.server, node.network.director.inside.ip4);
  }
  const beforeKnown = await Promise.all(nodes.map(countSent));
  const known = await timeSenders(senders, 'known', job);
  const beforeNew = await Promise.all(nodes.map(countSent));
  const opening = await timeSenders(senders, 'new', job);
  for (const [at, node] of nodes.entries()) {
    const { setup, network, server } = node;
    const total = await countSent(node);
    const [sent, opened] = [total - (beforeKnown[at] ?? 0), total - (beforeNew[at] ?? 0)];
    await checkPath(setup, { director: network.director, server }, { sent, opened });
    if (setup.product !== undefined)
      checkCount(setup, sent, 'passed IPVS', await countBalanced(network.director));
    await network.remove();
  }
  return nodes.map(({ setup }, at) => ({ ...setup, known: known[at] ?? [], new: opening[at] ?? [] }));
}

async function countSent({ network }: Site): Promise<number> {
  return Number(await runInSysfs(network.client, 'cat eth0/statistics/tx_packets'));
}

async function countBalanced(director: LabHost): Promise<number> {
  // The kernel adds up its counters every two seconds.
  await sleep(3000);
  const totals = (await director.check(['cat', '/proc/net/ip_vs_stats'])).split('\n')[2] ?? '';
  return Number.parseInt(totals.trim().split(/\s+/)[1] ?? '', 16);
}

// All hosts share these tables. With the default sizes, a contender would search the connections of the others.
execFileSync('modprobe', ['nf_conntrack', `hashsize=${2 ** 18}`]);
execFileSync('modprobe', ['ip_vs', 'conn_tab_bits=18']);
const timed: Timed[] = [];
for (const services of job.sizes) {
  console.log(`packets: ${services} services in the lab`);
  timed.push(...(await timeWithIpvs(services)));
  for (const product of job.products) await recordWithoutProxy(services, product);
}
const findings: LabFindings = { recordings, timed };
writeFileSync(`${process.env['LAB_SCRATCH']}/${findingsFile}`, JSON.stringify(findings));
