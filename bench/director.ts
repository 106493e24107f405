/** The whole product at size: how soon it is ready, what it costs when nothing happens, how fast an edit arrives. */
import { mkdirSync, mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatRealServerKey, IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';
import type { LabHost } from '../test/lab/host.ts';
import { asManifests, createContent, serviceManifest, serviceKey } from './content.ts';
import {
  describeTime,
  measureReboots,
  measureRestart,
  startDirector,
  type DirectorBench,
} from './director-starts.ts';
import { waitForAddresses } from './fresh-host.ts';
import type { ProductProcess } from './product-process.ts';
import { onFreshNode } from './real-node.ts';
import type { BenchmarkOptions } from './options.ts';
import type { Measurement, PartResult } from './report.ts';
import { takeTurns } from './turns.ts';

export function benchmarkDirector(
  options: BenchmarkOptions,
  folder: string,
  progress: (line: string) => void,
): Promise<PartResult> {
  return takeTurns(options, Math.min(options.rounds, 3), ({ product }) =>
    measureOnce({
      options: { ...options, product },
      content: createContent(options),
      folder: mkdtempSync(path.join(folder, 'turn-')),
      progress,
    }),
  );
}

async function measureOnce(bench: DirectorBench): Promise<PartResult> {
  writeManifests(bench);
  const stateDirectory = path.join(bench.folder, 'state');
  const onNode = await onFreshNode(bench.options, async (host) => {
    const { director, startMs } = await startDirector(bench, host, stateDirectory);
    const running = await measureRunning(bench, host, director);
    await director.stop();
    return [
      describeTime('director-start', 'director: first start, until the table is complete', startMs),
      ...running,
      ...(await measureRestart(bench, host, stateDirectory)),
    ];
  });
  return {
    measurements: [...onNode, ...(await measureReboots(bench, stateDirectory))],
    comparisons: [
      { title: "director's first start / keepalived's start", of: 'director-start', to: 'keepalived-start' },
      {
        title: "director's start after a reboot / keepalived's start",
        of: 'director-reboot',
        to: 'keepalived-start',
      },
      {
        title: "director's restart to the first edit / keepalived's start",
        of: 'restart-edit',
        to: 'keepalived-start',
        aim: { statistic: 'median', atMost: 3 },
      },
      {
        title: 'one weight from file to kernel / its median',
        of: 'edit',
        to: 'edit',
        isUnpaired: true,
        aim: { statistic: 'p99', atMost: 3 },
      },
    ],
  };
}

function writeManifests({ content, folder }: DirectorBench): void {
  const manifests = path.join(folder, 'manifests');
  mkdirSync(manifests);
  for (const file of asManifests(content)) writeFileSync(path.join(manifests, file.name), file.text);
}

async function measureRunning(
  bench: DirectorBench,
  host: LabHost,
  director: ProductProcess,
): Promise<readonly Measurement[]> {
  const { idleSeconds } = bench.options;
  // The start ends only with the iptables rules, the VIPs, their announcements and the state files.
  await waitForAddresses(host, bench.content, () => director.checkAlive());
  await sleep(10_000);
  const beforeMs = director.cpuMs();
  await sleep(idleSeconds * 1000);
  const idle = (director.cpuMs() - beforeMs) / idleSeconds / 10;
  const edits = await measureEdits(bench, host);
  return [
    { id: 'idle', title: 'director: idle CPU', unit: '%', samples: [idle] },
    { id: 'edit', title: 'director: one weight from file to kernel', unit: 'ms', samples: edits },
    { id: 'peak', title: 'director: peak memory', unit: 'MB', samples: [director.memory().peakMb] },
  ];
}

/** Milliseconds from the rename of an edited file into place until the kernel has its weight, for each edit. */
async function measureEdits(
  { options, content, folder, progress }: DirectorBench,
  host: LabHost,
): Promise<number[]> {
  const client = IpvsClient.open({ libc: loadLibc(), netns: host.netnsPath });
  const samples: number[] = [];
  const warmUp = 5;
  for (let edit = 0; edit < warmUp + options.edits; edit++) {
    const index = (edit * 37) % content.length;
    const service = content[index];
    const rip = service?.rips.at(-1);
    if (service === undefined || rip === undefined) throw new Error('there is nothing to edit');
    const weight = 1 + (edit % 90);
    const file = serviceManifest(service, index, weight);
    const target = path.join(folder, 'manifests', file.name);
    writeFileSync(`${folder}/edited`, file.text);
    // Out of step with the passes of every second.
    await sleep(150 + ((edit * 61) % 200));
    const start = performance.now();
    renameSync(`${folder}/edited`, target);
    for (;;) {
      const servers = client.observeRealServers(serviceKey(service.vip));
      if (servers.get(formatRealServerKey({ rip, port: 80 }))?.config.weight === weight) break;
      if (performance.now() - start > 15_000) throw new Error(`edit ${edit} of ${file.name} never arrived`);
      await sleep(1);
    }
    if (edit >= warmUp) samples.push(performance.now() - start);
  }
  client.close();
  progress(`edits: ${samples.map((ms) => ms.toFixed(0)).join(' ')} ms`);
  return samples;
}
