/** How soon a director is of use: on a new host, after a reboot, and after a restart of its process alone. */
import { mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatRealServerKey, IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';
import type { LabHost } from '../test/lab/host.ts';
import { asKeepalived, serviceKey, serviceManifest, type ContentService } from './content.ts';
import { onFreshNode } from './real-node.ts';
import { onFreshHost, waitForAddresses, waitForTable } from './fresh-host.ts';
import type { BenchmarkOptions } from './options.ts';
import { ProductProcess } from './product-process.ts';
import type { PartResult } from './report.ts';
import { startKeepalived } from './rivals.ts';

export interface DirectorBench {
  readonly options: BenchmarkOptions;
  readonly content: readonly ContentService[];
  /** Its sub-folders hold manifests, state and configurations. */
  readonly folder: string;
  readonly progress: (line: string) => void;
}

interface StartOptions {
  readonly stateDirectory: string;
  readonly configuration?: string;
}

interface RestartTimes {
  readonly repairMs: number;
  readonly editMs: number;
}

const patienceMs = 120_000;
/** A state that is new is on the disk after this time. */
const savedMs = 7000;

export async function measureStarts(bench: DirectorBench): Promise<PartResult> {
  const file = path.join(bench.folder, 'keepalived.conf');
  writeFileSync(file, asKeepalived(bench.content));
  const samples: Record<'first' | 'reboot' | 'served' | 'repair' | 'edit' | 'keepalived', number[]> = {
    first: [],
    reboot: [],
    served: [],
    repair: [],
    edit: [],
    keepalived: [],
  };
  // A round starts four programs, and takes half a minute.
  const rounds = Math.min(bench.options.rounds, 3);
  for (let round = 0; round < rounds; round++) {
    const stateDirectory = mkdtempSync(path.join(bench.folder, 'state-'));
    const restart = await onFreshNode(bench.options, async (host) => {
      const { director, startMs } = await startDirector(bench, host, { stateDirectory });
      samples.first.push(startMs);
      await sleep(savedMs);
      await director.stop();
      return measureRestart(bench, host, stateDirectory, round);
    });
    samples.repair.push(restart.repairMs);
    samples.edit.push(restart.editMs);
    // After a reboot, the table is restored before kube-proxy runs.
    await onFreshHost(async (host) => {
      const startedMs = performance.now();
      const { director, startMs } = await startDirector(bench, host, { stateDirectory });
      samples.reboot.push(startMs);
      samples.served.push(
        (await waitForAddresses(host, bench.content, () => director.checkAlive())) - startedMs,
      );
      await director.stop();
    });
    samples.keepalived.push(await onFreshHost((host) => startKeepalived(host, file, bench.content)));
    bench.progress(
      `start ${round + 1}/${rounds}: ${Object.entries(samples)
        .map(([name, values]) => `${name} ${values.at(-1)?.toFixed(0)} ms`)
        .join(', ')}`,
    );
  }
  const table = `${bench.options.services} × ${bench.options.realServers}`;
  const measurement = (id: string, title: string, values: readonly number[]) =>
    ({ id, title, unit: 'ms', samples: values }) as const;
  return {
    measurements: [
      measurement('director-start', `director: first start to ${table} programmed`, samples.first),
      measurement('director-reboot', `director: start after a reboot to ${table} programmed`, samples.reboot),
      measurement(
        'director-served',
        'director: the same, until packet rules and addresses are there',
        samples.served,
      ),
      measurement('keepalived-start', `keepalived: any start to ${table} programmed`, samples.keepalived),
      measurement('restart-repair', 'director: restart of its process to the first repair', samples.repair),
      measurement('restart-edit', 'director: restart of its process to the first edit', samples.edit),
    ],
    comparisons: [
      {
        title: "keepalived's start / director's start after a reboot",
        of: 'keepalived-start',
        to: 'director-reboot',
        aim: { statistic: 'median', atLeast: 1 },
      },
      {
        title: "director's first start / keepalived's start",
        of: 'director-start',
        to: 'keepalived-start',
        aim: { statistic: 'median', atMost: 2 },
      },
    ],
  };
}

/** While no director runs, a manifest is edited, and another program removes a real server. */
async function measureRestart(
  bench: DirectorBench,
  host: LabHost,
  stateDirectory: string,
  round: number,
): Promise<RestartTimes> {
  const { content, folder } = bench;
  const [damaged, edited] = content;
  const [lostRip] = damaged?.rips ?? [];
  const editedRip = edited?.rips.at(-1);
  if (damaged === undefined || edited === undefined || lostRip === undefined || editedRip === undefined)
    throw new Error('a restart needs two services');
  const weight = 2 + round;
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
    return { repairMs, editMs };
  } finally {
    client.close();
    await director.stop();
  }
}

/** Returns when its table is complete. */
export async function startDirector(
  bench: DirectorBench,
  host: LabHost,
  options: StartOptions,
): Promise<{ director: ProductProcess; startMs: number }> {
  const startedMs = performance.now();
  const director = ProductProcess.start(host, {
    product: bench.options.product,
    manifests: path.join(bench.folder, 'manifests'),
    ...options,
  });
  const completeMs = await waitForTable(host, bench.content, () => director.checkAlive());
  return { director, startMs: completeMs - startedMs };
}
