/** The time from a change to the first request by it, with the bundled product as a process. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectCluster } from '#cluster';
import { systemClock } from '../../src/cli/system-clock.ts';
import { systemTimers } from '#kube';
import { startApiServer } from '../../test/apiserver/start-api-server.ts';
import { ClusterObjects } from '../../test/unit/objects/cluster/cluster-objects.ts';
import { withGatewayApi } from '../../test/unit/controller/gateways/gateway-rig.ts';
import { backend, backendRef, httpRoute, switchedService } from '../../test/kernel/switch-objects.ts';
import { GatewayObjects } from '../../test/unit/l7/switch/gateway-objects.ts';
import type { ProductProcess } from '../product-process.ts';
import type { Measurement, PartResult } from '../report.ts';
import {
  addressOf,
  hostOf,
  indexes,
  Manifests,
  own,
  startSwitch,
  untilServed,
  vip,
  type SwitchBenchmarkOptions,
} from './site.ts';

/** Prepares one change. The function that it returns makes the change, and waits for the first request by it. */
type Change = (edit: number) => Promise<() => Promise<void>> | (() => Promise<void>);

/** Each route has a host and a RealServer of its own. */
export async function measureFolder(
  folder: string,
  { product, routes, rounds }: SwitchBenchmarkOptions,
): Promise<PartResult> {
  const port = 8080;
  const objectsOf = (index: number, generation = 0) => [
    backend(`s${index}`, [addressOf(index, generation)]),
    httpRoute(`r${index}`, 'web', [{ backendRefs: [backendRef(`s${index}`)] }], [hostOf(index)]),
  ];
  const manifests = new Manifests(folder, routes, (index) => objectsOf(index));
  manifests.write('service', [switchedService('web', [vip], [own], port)]);
  const running = () => startSwitch(product, folder, ['--manifests', manifests.path]);
  return measure(
    'from files',
    { running, port, edits: 3 * rounds },
    {
      'a new route': (edit) => () => {
        manifests.write(`added-${edit}`, objectsOf(routes + edit));
        return untilServed(port, hostOf(routes + edit), addressOf(routes + edit));
      },
      'a changed server': (edit) => {
        const objects = indexes(0, 100).flatMap((index) => objectsOf(index, index === 0 ? edit : 0));
        return () => {
          manifests.write('routes-0', objects);
          return untilServed(port, hostOf(0), addressOf(0, edit));
        };
      },
    },
  );
}

/** Ten routes share a Service. The time begins with the write to the in-process API server. */
export async function measureCluster(
  folder: string,
  { product, routes, rounds }: SwitchBenchmarkOptions,
): Promise<PartResult> {
  const port = 10_080;
  const server = await startApiServer(withGatewayApi);
  const file = join(folder, 'kubeconfig');
  mkdirSync(folder);
  writeFileSync(file, server.kubeconfig());
  const { client } = connectCluster({
    kubeconfig: { file },
    userAgent: 'lvs-bench',
    clock: systemClock,
    timers: systemTimers,
    random: Math.random,
  });
  const [objects, gateways] = [new ClusterObjects(client), new GatewayObjects(client, 'default')];
  const services = routes / 10;
  const addRoute = (index: number) =>
    gateways.route(
      `r${index}`,
      [hostOf(index)],
      [{ backendRefs: [{ name: `s${index % services}`, port: 80 }] }],
    );
  await gateways.gateway(port);
  for (const index of indexes(0, services)) {
    await gateways.service(`s${index}`);
    await objects.createPod(`p${index}`, addressOf(index), {});
    await gateways.slice(`s${index}`, `s${index}`, { [`p${index}`]: addressOf(index) });
    await Promise.all(indexes(10 * index, 10 * index + 10).map(addRoute));
  }
  const running = () =>
    startSwitch(product, folder, [
      '--kubeconfig',
      file,
      '--namespace',
      'default',
      '--listen',
      '127.0.0.1:9442',
    ]);
  return measure(
    'in a cluster',
    { running, port, edits: 3 * rounds },
    {
      'a new route': (edit) => async () => {
        await addRoute(routes + edit);
        await untilServed(port, hostOf(routes + edit), addressOf(edit % services));
      },
      'a changed server': async (edit) => {
        await objects.createPod(`new-${edit}`, addressOf(0, edit), {});
        return async () => {
          await gateways.slice('s0', 's0', { [`new-${edit}`]: addressOf(0, edit) });
          await untilServed(port, hostOf(0), addressOf(0, edit));
        };
      },
    },
  );
}

async function measure(
  place: string,
  {
    running,
    port,
    edits,
  }: { readonly running: () => ProductProcess; readonly port: number; readonly edits: number },
  changes: Readonly<Record<string, Change>>,
): Promise<PartResult> {
  const measurements: Measurement[] = [];
  const add = (what: string, unit: Measurement['unit'], samples: readonly number[]) =>
    measurements.push({ id: `${place}: ${what}`, title: `${place}: ${what}`, unit, samples });
  const startedMs = performance.now();
  const product = running();
  await untilServed(port, hostOf(0), addressOf(0)).catch((cause: unknown) => {
    throw new Error(`The L7 switch does not serve. Its log ends:\n${product.log}`, { cause });
  });
  add('start, until the first request', 'ms', [performance.now() - startedMs]);
  await sleep(2000);
  for (const [what, prepare] of Object.entries(changes)) {
    const samples: number[] = [];
    const cpuMs = product.cpuMs();
    for (const edit of indexes(1, edits + 1)) {
      const change = await prepare(edit);
      // Random pauses let some changes meet the periodic work.
      await sleep(150 + 200 * Math.random());
      const changedMs = performance.now();
      await change();
      samples.push(performance.now() - changedMs);
    }
    add(`${what}, until its first request`, 'ms', samples);
    add(`${what}, CPU with all periodic work`, 'ms', [(product.cpuMs() - cpuMs) / edits]);
  }
  add('peak memory without HAProxy', 'MB', [product.memory().peakMb]);
  await product.stop();
  return { measurements, comparisons: [] };
}
