/**
 * Power cuts: how long a client hears nothing. Beside it keepalived alone, which balances and elects with the same settings on
 * a network of its own. Both take turns. Then the README's objects in a cluster, with TCP and SNAT.
 */
import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { AddressWatch, layOutPair, pairGateway, startPair } from '../test/kernel/director-pair.ts';
import type { DirectorHost, LabNetwork } from '../test/lab/network.ts';
import { LabSockets } from '../test/lab/sockets.ts';
import { file, labPool, realServer, virtualService } from '../test/kernel/director-objects.ts';
import { QuickStartSite } from '../test/site/quick-start-site.ts';
import type { BenchmarkOptions } from './options.ts';
import type { PartResult } from './report.ts';

const port = 53;
/** Between two questions of the client, each from a port of its own. */
const everyMs = 20;
/** Both send an advert so often. */
const advertSeconds = 0.25;
/** Until both directors have heard of each other again, and of all connections. */
const settlingMs = 4000;
const cutsPerRound = 4;

export async function benchmarkFailover(
  { rounds }: BenchmarkOptions,
  folder: string,
  progress: (line: string) => void,
): Promise<PartResult> {
  const sockets = new LabSockets();
  const rivals = [
    { name: 'lvs-operator', network: await layOutPair(), silencesMs: [] as number[] },
    { name: 'keepalived', network: await layOutPair(), silencesMs: [] as number[] },
  ] as const;
  const [ours, theirs] = rivals;
  for (const { network } of rivals)
    for (const server of network.realServers)
      await sockets.serve(server, 'UDP', port, { address: server.rip4 });
  await startPair(ours.network, { 'dns.yaml': manifest(ours.network) });
  const service = {
    protocol: 'UDP',
    port,
    method: 'NAT',
    rips: theirs.network.realServers.map(({ rip4 }) => rip4),
  };
  for (const host of theirs.network.directors) startKeepalived(theirs.network, host, folder, [service]);
  for (let cut = 1; cut <= rounds * cutsPerRound; cut++) {
    for (const { name, network, silencesMs } of rivals) {
      const silenceMs = await cutPower(network, sockets);
      silencesMs.push(silenceMs);
      progress(`power cut ${cut}, ${name}: ${silenceMs.toFixed(0)} ms`);
    }
  }
  sockets.close();
  for (const { network } of rivals) await network.remove();
  return {
    measurements: [
      ...rivals.map(({ name, silencesMs }) => ({
        id: `silence-${name}`,
        title: `power cut of the owner: silence at a client, ${name}`,
        unit: 'ms',
        samples: silencesMs,
        ...(name === 'lvs-operator' ? { aim: { statistic: 'max', atMost: 1000 } as const } : {}),
      })),
      ...(await measureQuickStart(rounds * cutsPerRound, progress)),
    ],
    comparisons: [
      { title: 'lvs-operator / keepalived', of: 'silence-lvs-operator', to: 'silence-keepalived' },
    ],
  };
}

async function measureQuickStart(
  count: number,
  progress: (line: string) => void,
): Promise<PartResult['measurements']> {
  const site = new QuickStartSite();
  await site.start(2);
  const cuts: Awaited<ReturnType<QuickStartSite['cutPower']>>[] = [];
  while (cuts.length < count) {
    cuts.push(await site.cutPower());
    progress(`power cut ${cuts.length}, the README's objects`);
  }
  await site.remove();
  return (['new', 'open'] as const).map((kind) => ({
    id: `readme-${kind}`,
    title: `power cut under the README's objects: until the clients of ${kind} TCP connections work again`,
    unit: 'ms',
    samples: cuts.map((cut) => cut[`${kind}Ms`]),
    aim: { statistic: 'max', atMost: 3000 },
  }));
}

/** @returns the longest time between two questions that were answered */
async function cutPower(network: LabNetwork, sockets: LabSockets): Promise<number> {
  const vip = network.vip4(0);
  const watch = new AddressWatch(network);
  const owner = await watch.untilOwned(vip);
  watch.close();
  const answeredMs: number[] = [];
  const asking = setInterval(() => {
    const askedMs = performance.now();
    void sockets
      .ask(network.client, vip, port, { protocol: 'UDP', timeoutMs: 1000 })
      .then(({ outcome }) => outcome === 'answered' && answeredMs.push(askedMs));
  }, everyMs);
  await sleep(1000);
  await network.unplug(owner);
  await sleep(settlingMs);
  clearInterval(asking);
  await sleep(1000);
  await network.plugIn(owner);
  await sleep(settlingMs);
  const times = answeredMs.toSorted((a, b) => a - b);
  if ((times.at(-1) ?? 0) < performance.now() - 2 * settlingMs - 1000)
    throw new Error(`no answer came after the power cut of ${owner.name}`);
  return Math.max(...times.map((timeMs, index) => timeMs - (times[index - 1] ?? timeMs)));
}

function manifest(network: LabNetwork): string {
  return file(
    labPool,
    virtualService('dns', network.vip4(0), { ports: [{ port, protocol: 'UDP' }] }),
    ...network.realServers.map(({ rip4 }) => realServer('dns', rip4)),
  );
}

interface KeepalivedService {
  readonly protocol: string;
  readonly port: number;
  readonly method: string;
  readonly rips: readonly string[];
}

/** Services on the first VIP, and the same election as ours, as its manual has it. */
export function startKeepalived(
  network: LabNetwork,
  host: DirectorHost,
  folder: string,
  services: readonly KeepalivedService[],
): ChildProcess {
  const others = network.directors.filter((other) => other !== host).map(({ uplink }) => uplink.ip4);
  const name = path.join(folder, host.namespace);
  const virtualServers = services.map(
    (service) => `virtual_server ${network.vip4(0)} ${service.port} {
  lvs_sched rr
  lvs_method ${service.method}
  protocol ${service.protocol}
${service.rips.map((rip) => `  real_server ${rip} ${service.port} {\n    weight 100\n  }`).join('\n')}
}`,
  );
  writeFileSync(
    `${name}.conf`,
    `global_defs {
  vrrp_version 3
  lvs_sync_daemon ${host.uplink.device} lvs id 78
}
vrrp_instance lvs {
  state BACKUP
  interface ${host.uplink.device}
  virtual_router_id 78
  priority 100
  advert_int ${advertSeconds}
  unicast_src_ip ${host.uplink.ip4}
  unicast_peer {
    ${others.join('\n    ')}
  }
  virtual_ipaddress {
    ${network.vip4(0)}/32 dev ${host.uplink.device}
    ${pairGateway}/32 dev ${host.inside.device}
  }
}
${virtualServers.join('\n')}
`,
  );
  const pids = ['pid', 'vrrp_pid', 'checkers_pid'].map((flag) => `--${flag}=${name}.${flag}`);
  const child = host.spawn([
    'keepalived',
    '--dont-fork',
    '--log-console',
    `--use-file=${name}.conf`,
    ...pids,
  ]);
  child.stdout?.resume();
  child.stderr?.resume();
  return child;
}
