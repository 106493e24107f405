/**
 * `node metrics-api.ts CLUSTER_FOLDER PORT`: serves the pods of metrics.k8s.io from the kubelets' resource metrics.
 * It follows metrics-server, which no package has: a scrape every 15 s, and rates between the last two samples.
 * The API server has authorized each request before it passes it on.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer, get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pki } from './pki.ts';
import { controlPlaneAddress, nodeAddress, nodeNumbers } from './topology.ts';

interface Sample {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly timestampMs: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

interface Usage extends Sample {
  readonly windowMs: number;
  readonly cores: number;
}

const groupVersion = 'metrics.k8s.io/v1beta1';
const resolutionMs = 15_000;
/** A container without a newer sample has ended. */
const goneMs = 120_000;

const [folder = '', port] = process.argv.slice(2);
const pki = new Pki(folder);
const read = (name: string): Buffer => readFileSync(pki.file(name));

/** By the labels of the container. */
const samples = new Map<string, Sample>();
const usages = new Map<string, Usage>();

function parseSamples(exposition: string): Map<string, Sample> {
  const series = (name: string) => [
    ...exposition.matchAll(new RegExp(`^${name}\\{(.*)\\} (\\S+) (\\d+)$`, 'gm')),
  ];
  const memory = new Map(
    series('container_memory_working_set_bytes').map(([, labels, value]) => [labels, value]),
  );
  return new Map(
    series('container_cpu_usage_seconds_total').map(([, labels = '', value, timestamp]) => {
      const label = (name: string): string => new RegExp(`\\b${name}="([^"]*)"`).exec(labels)?.[1] ?? '';
      const sample = {
        namespace: label('namespace'),
        pod: label('pod'),
        container: label('container'),
        timestampMs: Number(timestamp),
        cpuSeconds: Number(value),
        memoryBytes: Number(memory.get(labels) ?? 0),
      };
      return [labels, sample];
    }),
  );
}

async function scrape(node: number): Promise<void> {
  const tls = { ca: read('ca.crt'), cert: read('root.crt'), key: read('root.key') };
  const request = get(`https://${nodeAddress(node)}:10250/metrics/resource`, tls);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  for (const [labels, sample] of parseSamples(await text(response))) {
    const last = samples.get(labels);
    samples.set(labels, sample);
    // The kubelet repeats a sample until cAdvisor has taken a new one.
    if (last === undefined || sample.timestampMs <= last.timestampMs) continue;
    const windowMs = sample.timestampMs - last.timestampMs;
    const cores = (1000 * (sample.cpuSeconds - last.cpuSeconds)) / windowMs;
    if (cores >= 0) usages.set(labels, { ...sample, windowMs, cores });
  }
}

/** @param namespace undefined for all */
function listPods(namespace: string | undefined): object {
  const current = [...samples].filter(
    ([, sample]) =>
      sample.namespace === (namespace ?? sample.namespace) && Date.now() - sample.timestampMs < goneMs,
  );
  const pods = Map.groupBy(current, ([, sample]) => `${sample.namespace}/${sample.pod}`);
  const items = [...pods.values()].flatMap((sampled) => {
    const containers = sampled.flatMap(([labels]) => usages.get(labels) ?? []);
    // A pod is listed once all of its containers have a rate.
    if (containers.length < sampled.length) return [];
    // Containers are sampled at different times. A pod has the window of the earliest.
    const first = containers.reduce((a, b) => (a.timestampMs <= b.timestampMs ? a : b));
    return {
      metadata: { namespace: first.namespace, name: first.pod },
      timestamp: new Date(first.timestampMs).toISOString().replace(/\.\d+/, ''),
      window: `${first.windowMs / 1000}s`,
      containers: containers.map(({ container, cores, memoryBytes }) => ({
        name: container,
        usage: { cpu: `${Math.round(cores * 1e9)}n`, memory: `${Math.round(memoryBytes / 1024)}Ki` },
      })),
    };
  });
  return { kind: 'PodMetricsList', apiVersion: groupVersion, metadata: {}, items };
}

function answer(path: string): object | undefined {
  const resources = [
    { name: 'pods', singularName: '', namespaced: true, kind: 'PodMetrics', verbs: ['list'] },
  ];
  if (path === `/apis/${groupVersion}`)
    return { kind: 'APIResourceList', apiVersion: 'v1', groupVersion, resources };
  const list = new RegExp(`^/apis/${groupVersion}(?:/namespaces/([^/]+))?/pods$`).exec(path);
  return list === null ? undefined : listPods(list[1]);
}

createServer({ cert: read('metrics-api.crt'), key: read('metrics-api.key') }, (request, response) => {
  const body = answer(request.url?.split('?')[0] ?? '');
  response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body ?? {}));
}).listen(Number(port), controlPlaneAddress);

for (;;)
  await Promise.all([sleep(resolutionMs), ...nodeNumbers.map((node) => scrape(node).catch(console.error))]);
