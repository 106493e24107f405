/** `npm run bench`. README.md beside this file describes the parts and their flags. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { bootLab, describeLabResult } from '../test/lab/kernel.ts';
import { ensureHostPackages } from '../test/lab/host-packages.ts';
import { LabUnavailable } from '../test/lab/unavailable.ts';
import { buildProduct } from '../tools/build.ts';
import { findKubernetesProgram } from '../tools/kubernetes-programs.ts';
import { buildRival } from './against.ts';
import { benchmarkConnections } from './connections/benchmark.ts';
import { measureDirectorNatively } from './director-scale.ts';
import { benchmarkEveryday } from './everyday/benchmark.ts';
import { healthAspects, type HealthAspect } from './health/aspects.ts';
import { measureNativeCpu } from './health/cpu.ts';
import { benchmarkPackets } from './packets/benchmark.ts';
import { benchmarkPage } from './page.ts';
import { benchmarkRealWeights } from './real-weights.ts';
import { benchmarkBurst } from './scale/burst.ts';
import { benchmarkScale, scaleAspects } from './scale/scale.ts';
import { benchmarkScaleOut } from './scale-out/benchmark.ts';
import { benchmarkScrape } from './scrape.ts';
import { benchmarkSwitch } from './switch.ts';
import { benchmarkWeights, weightsAspects } from './weights/benchmark.ts';
import { parts, UsageError, type BenchmarkOptions } from './options.ts';
import { formatReport, formatReportAsJson, type PartResult, type Report } from './report.ts';
import { provideSquid } from '../test/lab/example-servers.ts';

const resultFile = 'bench-report.json';
const separateParts = [
  'burst',
  'cache',
  'scale',
  'scale-out',
  'connections',
  'everyday',
  'evidence',
  'weights',
  'real-weights',
  'scrape',
  'packets',
  'page',
  'switch',
];
const partsOnNode: ReadonlySet<string> = new Set(['director', 'cluster', 'forwarding']);

async function main(argv: readonly string[]): Promise<number> {
  process.env['LVS_IPTABLES'] ??= 'nft';
  const { values, positionals } = parseArgs({
    args: [...argv],
    options: {
      against: { type: 'string' },
      quick: { type: 'boolean' },
      bare: { type: 'boolean' },
      json: { type: 'boolean' },
      part: { type: 'string', multiple: true },
      aspect: { type: 'string', multiple: true },
      product: { type: 'string' },
      baseline: { type: 'string' },
      seeds: { type: 'string' },
      seed: { type: 'string' },
      through: { type: 'string', multiple: true },
      'own-time': { type: 'boolean' },
      plot: { type: 'string' },
      services: { type: 'string' },
      connections: { type: 'string' },
      directors: { type: 'string' },
    },
    allowPositionals: true,
  });
  const asked = chooseParts([...(values.part ?? []), ...positionals], values.against);
  const alone = asked.find((part) => separateParts.includes(part));
  if (alone !== undefined && asked.length > 1)
    throw new UsageError(`"${alone}" is a benchmark of its own: name no part beside it.`);
  if (asked.includes('everyday')) {
    console.log(await benchmarkEveryday(values));
    return 0;
  }
  if (asked.includes('weights')) {
    const report = benchmarkWeights({
      aspects: pickAspects('weights', weightsAspects, values.aspect),
      isQuick: values.quick === true,
      isJson: values.json === true,
      plotFile: values.plot,
      progress: (line) => process.stderr.write(`${line}\n`),
    });
    process.stdout.write(`${report}\n`);
    return 0;
  }
  if (asked.includes('scrape')) {
    const size = values.quick === true ? { services: 50, rounds: 1 } : { services: 1000, rounds: 5 };
    process.stdout.write(`${await benchmarkScrape({ ...size, realServers: 10 })}\n`);
    return 0;
  }
  if (asked.includes('page')) {
    const size = values.quick === true ? { services: 50, rounds: 1 } : { services: 1000, rounds: 5 };
    process.stdout.write(`${await benchmarkPage({ ...size, realServers: 10 })}\n`);
    return 0;
  }
  if (asked.includes('switch')) {
    const size =
      values.quick === true
        ? { routes: 100, requests: 1000, rounds: 1 }
        : { routes: 10_000, requests: 10_000, rounds: 7 };
    process.stdout.write(`${await benchmarkSwitch(size)}\n`);
    return 0;
  }
  if (asked.includes('real-weights')) {
    process.stdout.write(`${await benchmarkRealWeights(values.quick === true, console.error)}\n`);
    return 0;
  }
  if (asked.includes('evidence')) {
    const { file } = await buildProduct({
      entry: 'bench/evidence-program.ts',
      outfile: 'build/bench/evidence.mjs',
    });
    const ended = await bootLab(
      { argv: [process.execPath, file] },
      { onStdout: (text) => process.stdout.write(text), hasOwnTime: values['own-time'] === true },
    );
    return ended.outcome === 'exited' && ended.code === 0 ? 0 : 1;
  }
  if (asked.includes('scale-out')) {
    await benchmarkScaleOut(values.directors ?? (values.quick === true ? '2' : '2,4,8'), await buildSender());
    return 0;
  }
  if (asked.includes('cache')) {
    return measureHitRatio();
  }
  if (asked.includes('connections')) {
    print(await measureConnections(values), values.json);
    return 0;
  }
  if (asked.includes('packets')) {
    print(await measurePackets(values), values.json);
    return 0;
  }
  if (asked.includes('burst') || asked.includes('scale')) {
    print(await measureOnRealServer(asked.includes('scale'), values), values.json);
    return 0;
  }
  if (values.plot !== undefined) throw new UsageError('--plot belongs to "weights".');
  const unknown = asked.find((part) => !parts.some((known) => known === part));
  if (unknown !== undefined)
    throw new UsageError(`There is no part "${unknown}": ${[...parts, ...separateParts].join(', ')}.`);
  const progress = (line: string) => process.stderr.write(`${line}\n`);
  const inside = await buildProduct({ entry: 'bench/inside.ts', outfile: 'build/bench/inside.mjs' });

  const chosen = parts.filter((part) => asked.length === 0 || asked.includes(part));
  const needsProduct = chosen.some((part) => part !== 'programming' && part !== 'health');
  const isQuick = values.quick === true;
  const options: BenchmarkOptions = {
    ...(isQuick
      ? { services: 50, realServers: 4, rounds: 2, edits: 10, idleSeconds: 3 }
      : { services: 1000, realServers: 10, rounds: 5, edits: 120, idleSeconds: 20 }),
    parts: chosen,
    kubeProxy: chosen.some((part) => partsOnNode.has(part)) ? findKubeProxy(values) : undefined,
    product: needsProduct ? path.resolve(values.product ?? (await buildProduct()).file) : '',
    scaleProgram: chosen.includes('director') ? await buildScale() : '',
    against:
      values.against === undefined ? undefined : { name: values.against, ...buildRival(values.against) },
    checkerProgram: chosen.includes('health') ? await buildChecker() : '',
    serverProgram: chosen.includes('health') ? await buildServers() : '',
    senderProgram: chosen.includes('forwarding') ? await buildSender() : '',
    healthAspects: chooseAspects(values.aspect, isQuick),
    healthSize: isQuick ? 'quick' : 'whole',
  };
  // Of this machine, which the lab cannot see: on a busy one, nothing that follows is worth quoting.
  const load = `${(os.loadavg()[0] ?? 0).toFixed(2)} on ${os.cpus().length} CPUs before the start`;
  const native = chosen.includes('health') ? await measureNatively(options, progress) : undefined;
  if (native !== undefined && chosen.length === 1 && options.healthAspects.every((one) => one === 'native')) {
    print({ ...native, environment: { kernel: os.release(), node: process.version, load } }, values.json);
    return 0;
  }
  const scale = chosen.includes('director') ? await measureDirectorNatively(options, progress) : undefined;
  let report: Report | undefined;
  const result = await bootLab(
    {
      argv: [process.execPath, inside.file, JSON.stringify(options), resultFile],
      env: { LVS_BENCH_ONLY: process.env['LVS_BENCH_ONLY'] ?? '' },
    },
    {
      onStdout: (text) => process.stderr.write(text),
      onScratch: (folder) => {
        report = readReport(path.join(folder, resultFile));
      },
      hasOwnTime: values['own-time'] === true,
      longestSilenceMs: 45 * 60_000,
    },
  );
  if (result.outcome !== 'exited' || result.code !== 0 || report === undefined) {
    console.error(`The benchmarks did not end well: the program ${describeLabResult(result)}.`);
    return 1;
  }
  const found: Report = {
    ...report,
    measurements: [...report.measurements, ...(native?.measurements ?? []), ...(scale?.measurements ?? [])],
    comparisons: [...report.comparisons, ...(scale?.comparisons ?? [])],
    environment: {
      ...report.environment,
      load,
      clock: values['own-time'] === true ? "the lab's own" : "the host's",
    },
  };
  print(found, values.json);
  return 0;
}

function chooseParts(named: readonly string[], against: string | undefined): readonly string[] {
  if (against === undefined) return named;
  const comparable = ['director', 'cluster', 'forwarding'];
  if (named.some((part) => !comparable.includes(part) && part !== 'packets'))
    throw new UsageError(`--against belongs to the parts ${comparable.join(', ')} and packets.`);
  return named.length === 0 ? comparable : named;
}

function findKubeProxy({ bare }: { readonly bare?: boolean }): string | undefined {
  return bare === true ? undefined : findKubernetesProgram('kube-proxy');
}

async function measureHitRatio(): Promise<number> {
  await provideSquid(console.error);
  await buildProduct();
  const { file } = await buildProduct({ entry: 'bench/cache-program.ts', outfile: 'build/bench/cache.mjs' });
  console.log('| scheduler | hits | requests of each cache |\n|---|---|---|');
  // Each gets empty caches, because the pages of an earlier round lower the hit ratio for long.
  for (const scheduler of ['rr', 'dh', 'lblc', 'lblcr']) {
    const ended = await bootLab(
      { argv: [process.execPath, file, scheduler] },
      { onStdout: (text) => process.stdout.write(text), hasOwnTime: true },
    );
    if (ended.outcome !== 'exited' || ended.code !== 0) return 1;
  }
  return 0;
}

async function measureOnRealServer(
  isScale: boolean,
  values: {
    readonly bare?: boolean;
    readonly quick?: boolean;
    readonly services?: string;
    readonly aspect?: readonly string[];
    readonly product?: string;
  },
): Promise<Report> {
  const services = Number(values.services ?? (isScale ? 10_000 : 500) / (values.quick === true ? 50 : 1));
  if (!(services % 10 === 0 && services > 0 && services <= 30_000))
    throw new UsageError('--services must be a multiple of 10, up to 30,000.');
  const load = `${(os.loadavg()[0] ?? 0).toFixed(2)} on ${os.cpus().length} CPUs before the start`;
  if (isScale) ensureHostPackages(console.error, { slirp4netns: 'connects the lab to the API server' });
  const product = path.resolve(values.product ?? (await buildProduct()).file);
  const result = isScale
    ? await benchmarkScale(
        {
          product,
          kubeProxy: findKubeProxy(values),
          aspects: pickAspects('scale', scaleAspects, values.aspect),
        },
        [services / 10, services],
        console.error,
      )
    : await benchmarkBurst(product, services, console.error);
  return { ...result, environment: { kernel: os.release(), node: process.version, load } };
}

async function measureConnections(values: {
  readonly quick?: boolean;
  readonly connections?: string;
  readonly aspect?: readonly string[];
  readonly product?: string;
  readonly 'own-time'?: boolean;
}): Promise<Report> {
  const load = `${(os.loadavg()[0] ?? 0).toFixed(2)} on ${os.cpus().length} CPUs before the start`;
  const hasOwnTime = values['own-time'] === true;
  const result = await benchmarkConnections({
    sizes: values.connections ?? (values.quick === true ? '1000' : '1000,100000,1000000'),
    aspects: values.aspect,
    isQuick: values.quick === true,
    product: path.resolve(values.product ?? (await buildProduct()).file),
    hasOwnTime,
  });
  return {
    ...result,
    environment: { node: process.version, load, clock: hasOwnTime ? "the lab's own" : "the host's" },
  };
}

async function measurePackets(values: {
  readonly bare?: boolean;
  readonly quick?: boolean;
  readonly product?: string;
  readonly against?: string;
}): Promise<Report> {
  if (process.getuid?.() !== 0)
    throw new UsageError('"packets" needs root, because a user namespace cannot load so many rules at once.');
  const { against } = values;
  const load = `${(os.loadavg()[0] ?? 0).toFixed(2)} on ${os.cpus().length} CPUs before the start`;
  let kubeProxy: string | undefined;
  let skipped = 'the comparisons with kube-proxy, because of --bare';
  try {
    kubeProxy = findKubeProxy(values);
  } catch (error) {
    skipped = `the comparisons with kube-proxy, because ${(error as Error).message}`;
    console.error(`packets: skipping ${skipped}`);
  }
  const result = await benchmarkPackets({
    products: [
      { name: 'today', file: path.resolve(values.product ?? (await buildProduct()).file) },
      ...(against === undefined ? [] : [{ name: against, file: buildRival(against).product }]),
    ],
    kubeProxy,
    senderProgram: await buildSender(),
    isQuick: values.quick === true,
  });
  const environment = {
    kernel: `${os.release()}, with DNAT in the place of IPVS, except in the rows of the lab`,
    cpu: os.cpus()[0]?.model ?? os.arch(),
    load,
    ...(kubeProxy === undefined
      ? { skipped }
      : { 'kube-proxy': execFileSync(kubeProxy, ['--version'], { encoding: 'utf8' }).trim() }),
  };
  return { ...result, environment };
}

function print(report: Report, isJson: boolean | undefined): void {
  process.stdout.write(`${isJson === true ? formatReportAsJson(report) : formatReport(report)}\n`);
}

/** @throws Error when there is no such aspect */
function pickAspects<Aspect extends string>(
  part: string,
  known: readonly Aspect[],
  asked: readonly string[] = known,
): readonly Aspect[] {
  const unknown = asked.find((aspect) => !known.some((one) => one === aspect));
  if (unknown !== undefined)
    throw new UsageError(`There is no aspect "${unknown}" of ${part}: ${known.join(', ')}.`);
  return known.filter((aspect) => asked.includes(aspect));
}

function chooseAspects(asked: readonly string[] | undefined, isQuick: boolean): readonly HealthAspect[] {
  const usual = isQuick ? healthAspects.filter((aspect) => aspect !== 'cpu-large') : healthAspects;
  return pickAspects('health', healthAspects, asked ?? usual);
}

async function buildChecker(): Promise<string> {
  const built = await buildProduct({
    entry: 'test/lab/farm/checker-program.ts',
    outfile: 'build/bench/checker.mjs',
  });
  return built.file;
}

async function buildSender(): Promise<string> {
  const built = await buildProduct({
    entry: 'bench/forwarding/sender-program.ts',
    outfile: 'build/bench/sender.mjs',
  });
  return built.file;
}

async function buildScale(): Promise<string> {
  const built = await buildProduct({
    entry: 'bench/director-scale-program.ts',
    outfile: 'build/bench/director-scale.mjs',
  });
  return built.file;
}

async function buildServers(): Promise<string> {
  const built = await buildProduct({
    entry: 'bench/health/server-program.ts',
    outfile: 'build/bench/servers.mjs',
  });
  return built.file;
}

/** Before the lab takes its share of the machine. */
async function measureNatively(
  { checkerProgram, healthAspects: chosen, healthSize }: BenchmarkOptions,
  progress: (line: string) => void,
): Promise<PartResult | undefined> {
  if (!chosen.includes('native')) return undefined;
  progress('probes natively, over loopback');
  return measureNativeCpu(checkerProgram, {
    type: 'tcp',
    port: 0,
    targets: healthSize === 'quick' ? 1000 : 10_000,
    intervalSeconds: healthSize === 'quick' ? 1 : 5,
    timeoutSeconds: 1,
    failureThreshold: 3,
  });
}

function readReport(file: string): Report | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Report;
  } catch {
    return undefined;
  }
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof LabUnavailable || error instanceof UsageError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
