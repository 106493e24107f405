/** What a packet costs with a director's rules, beside plain NAT and kube-proxy: natively, and in the lab with IPVS. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { provideLabRoot } from '../../test/lab/root.ts';
import { buildProduct } from '../../tools/build.ts';
import { joinResults, type Comparison, type PartResult } from '../report.ts';
import {
  describeSetup,
  findingsFile,
  proxyModes,
  type Contender,
  type LabFindings,
  type LabJob,
  type Product,
  type ProxyRules,
  type Timed,
} from './recording.ts';
import { plainRules, withoutIpvs } from './stand-in.ts';

interface PacketsOptions {
  /** The aims apply to the first. */
  readonly products: readonly Product[];
  /** Absolute path of kube-proxy. Without it, plain NAT is the only reference. */
  readonly kubeProxy: string | undefined;
  readonly senderProgram: string;
  readonly isQuick: boolean;
}

const aims: Partial<Record<Timed['host'], Readonly<Record<'known' | 'new', number>>>> = {
  node: { known: 1.25, new: 1.4 },
  bare: { known: 1.25, new: 1.25 },
};

export async function benchmarkPackets({
  products,
  kubeProxy,
  senderProgram,
  isQuick,
}: PacketsOptions): Promise<PartResult> {
  const sizes = isQuick ? [10] : [1000, 10];
  await provideLabRoot();
  if (kubeProxy !== undefined) console.error('packets: recording the rules of kube-proxy');
  const proxyRules =
    kubeProxy === undefined
      ? []
      : runNatively<ProxyRules>('proxy-program.ts', [kubeProxy, ...sizes.map(String)]);
  const { recordings, timed } = await runLab({
    products,
    sizes,
    proxyRules,
    senderProgram,
    rounds: isQuick ? 2 : 7,
  });
  const contenders: readonly Contender[] = [
    ...sizes.flatMap((services) =>
      (['node', 'bare'] as const).map((host) => ({ services, host, ...plainRules(host === 'node') })),
    ),
    ...proxyRules.filter(({ ipMode }) => ipMode === 'VIP').map((rules) => ({ ...rules, host: rules.mode })),
    ...recordings.map((recording) => ({ ...recording, ...withoutIpvs(recording) })),
  ];
  const groups = [
    ['Kubernetes node', ['node']],
    ['bare host', ['bare']],
    ['native', proxyModes],
  ] as const;
  const results = groups.flatMap(([where, hosts]) =>
    sizes.flatMap((services) => {
      const group = hosts.flatMap((host) =>
        contenders.filter((one) => one.host === host && one.services === services),
      );
      if (group.length === 0) return [];
      console.error(`packets: ${where}, ${services} services`);
      return describe(where, runNatively<Timed>('program.ts', [isQuick ? '5' : '41'], JSON.stringify(group)));
    }),
  );
  const inLab = sizes.flatMap((services) =>
    describe(
      'lab with IPVS',
      timed.filter((one) => one.services === services),
    ),
  );
  return joinResults([...results, ...inLab]);
}

async function runLab(job: LabJob): Promise<LabFindings> {
  const { file } = await buildProduct({
    entry: 'bench/packets/record-program.ts',
    outfile: 'build/bench/record.mjs',
  });
  const jobFile = path.resolve('build/bench/packets-job.json');
  writeFileSync(jobFile, JSON.stringify(job));
  let text = '';
  const ended = await bootLab(
    { argv: [process.execPath, file, jobFile] },
    {
      hasOwnTime: true,
      longestSilenceMs: 20 * 60_000,
      onStdout: (chunk) => process.stderr.write(chunk),
      onScratch: (folder) => {
        const findings = path.join(folder, findingsFile);
        if (existsSync(findings)) text = readFileSync(findings, 'utf8');
      },
    },
  );
  if (ended.outcome !== 'exited' || ended.code !== 0)
    throw new Error(`The program in the lab ${describeLabResult(ended)}.`);
  return JSON.parse(text) as LabFindings;
}

/** Runs a program of this folder in namespaces of its own, and returns the list that it prints. */
function runNatively<Item>(program: string, words: readonly string[], input = ''): readonly Item[] {
  const argv = ['--net', '--mount', process.execPath, path.join(import.meta.dirname, program), ...words];
  return JSON.parse(
    execFileSync('unshare', argv, {
      input,
      stdio: ['pipe', 'pipe', 'inherit'],
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    }),
  ) as Item[];
}

/** Each director is compared with what forwards without one on the same kind of host. */
function describe(where: string, timed: readonly Timed[]): readonly PartResult[] {
  const aimed = timed.find(({ product }) => product !== undefined)?.product;
  return (['known', 'new'] as const).map((kind) => {
    const idOf = (one: Timed): string => `${where}, ${one.services} services, ${kind}: ${describeSetup(one)}`;
    const compare = (ours: Timed, reference: Timed): Comparison => {
      const atMost = ours.product === aimed ? aims[ours.host]?.[kind] : undefined;
      return {
        title: `${idOf(ours)} / ${describeSetup(reference).replace(/^kube-proxy \w+/, 'kube-proxy')}`,
        of: idOf(ours),
        to: idOf(reference),
        ...(atMost !== undefined && { aim: { statistic: 'median', atMost } }),
      };
    };
    return {
      measurements: timed.map((one) => ({ id: idOf(one), title: idOf(one), unit: 'µs', samples: one[kind] })),
      comparisons: timed
        .filter(({ product }) => product === undefined)
        .flatMap((reference) =>
          timed
            .filter((ours) => ours !== reference && ours.host === reference.host)
            .map((ours) => compare(ours, reference)),
        ),
    };
  });
}
