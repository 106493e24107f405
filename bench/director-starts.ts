/** How soon a director is of use: on a new host, after a reboot, and after a restart of its process alone. */
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatRealServerKey, IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';
import type { LabHost } from '../test/lab/host.ts';
import { asKeepalived, serviceKey, serviceManifest, type ContentService } from './content.ts';
import { onFreshHost, waitForAddresses, waitForTable } from './fresh-host.ts';
import type { BenchmarkOptions } from './options.ts';
import { ProductProcess } from './product-process.ts';
import type { Measurement } from './report.ts';
import { startKeepalived } from './rivals.ts';

export interface DirectorBench {
  readonly options: BenchmarkOptions;
  readonly content: readonly ContentService[];
  /** Its sub-folders hold manifests, state and configurations. */
  readonly folder: string;
  readonly progress: (line: string) => void;
}

const patienceMs = 120_000;

export function describeTime(id: string, title: string, ms: number): Measurement {
  return { id, title, unit: 'ms', samples: [ms] };
}

/** After a reboot, the table is restored before kube-proxy runs. */
export async function measureReboots(
  bench: DirectorBench,
  stateDirectory: string,
): Promise<readonly Measurement[]> {
  const ours = await onFreshHost(async (host) => {
    const startedMs = performance.now();
    const { director, startMs } = await startDirector(bench, host, stateDirectory);
    const servedMs = (await waitForAddresses(host, bench.content, () => director.checkAlive())) - startedMs;
    await director.stop();
    return [
      describeTime('director-reboot', 'director: start after a reboot, until the table is complete', startMs),
      describeTime('director-served', 'director: the same, with iptables rules and VIPs', servedMs),
    ];
  });
  const file = path.join(bench.folder, 'keepalived.conf');
  writeFileSync(file, asKeepalived(bench.content));
  const keepalivedMs = await onFreshHost((host) => startKeepalived(host, file, bench.content));
  return [
    ...ours,
    describeTime('keepalived-start', 'keepalived: any start, until the table is complete', keepalivedMs),
  ];
}

/** While no director runs, a manifest is edited, and another program removes a real server. */
export async function measureRestart(
  bench: DirectorBench,
  host: LabHost,
  stateDirectory: string,
): Promise<readonly Measurement[]> {
  const { content, folder } = bench;
  const [damaged, edited] = content;
  const [lostRip] = damaged?.rips ?? [];
  const editedRip = edited?.rips.at(-1);
  if (damaged === undefined || edited === undefined || lostRip === undefined || editedRip === undefined)
    throw new Error('a restart needs two services');
  const weight = 99;
  const manifest = serviceManifest(edited, 1, weight);
  writeFileSync(`${folder}/edited`, manifest.text);
  renameSync(`${folder}/edited`, path.join(folder, 'manifests', manifest.name));
  await host.check(['ipvsadm', '-d', '-t', `${damaged.vip}:80`, '-r', `${lostRip}:80`]);

  const client = IpvsClient.open({ libc: loadLibc(), netns: host.netnsPath });
  const startedMs = performance.now();
  const director = ProductProcess.start(host, {
    product: bench.options.product,
    manifests: path.join(folder, 'manifests'),
    stateDirectory,
  });
  const weightOf = ({ vip }: ContentService, rip: typeof lostRip): number | undefined =>
    client.observeRealServers(serviceKey(vip)).get(formatRealServerKey({ rip, port: 80 }))?.config.weight;
  let repairMs: number | undefined;
  let editMs: number | undefined;
  try {
    while (repairMs === undefined || editMs === undefined) {
      director.checkAlive();
      const passedMs = performance.now() - startedMs;
      if (passedMs > patienceMs) throw new Error(`no repair in ${patienceMs} ms:\n${director.log}`);
      if (repairMs === undefined && weightOf(damaged, lostRip) !== undefined) repairMs = passedMs;
      if (editMs === undefined && weightOf(edited, editedRip) === weight) editMs = passedMs;
      await sleep(20);
    }
    return [
      describeTime('restart-repair', 'director: restart of its process to the first repair', repairMs),
      describeTime('restart-edit', 'director: restart of its process to the first edit', editMs),
    ];
  } finally {
    client.close();
    await director.stop();
  }
}

/** Returns when its table is complete. */
export async function startDirector(
  bench: DirectorBench,
  host: LabHost,
  stateDirectory: string,
): Promise<{ director: ProductProcess; startMs: number }> {
  const startedMs = performance.now();
  const director = ProductProcess.start(host, {
    product: bench.options.product,
    manifests: path.join(bench.folder, 'manifests'),
    stateDirectory,
  });
  const completeMs = await waitForTable(host, bench.content, () => director.checkAlive());
  return { director, startMs: completeMs - startedMs };
}
