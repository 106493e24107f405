/** The rows of the benchmark `scale`. */
import { formatNumber } from '#base';
import type { ProxySetup } from '../kube-proxy.ts';
import type { Comparison, Measurement } from '../report.ts';

/** `growth` is how much a figure may grow with ten times the size. */
const figures = {
  podMs: { title: 'a pod changes, until the kernel has it', unit: 'ms', growth: 2 },
  podControllerMs: { title: 'a pod changes: controller CPU', unit: 'ms', growth: 2 },
  podDirectorMs: { title: 'a pod changes: director CPU', unit: 'ms', growth: 2 },
  serviceMs: { title: 'a new Service, until the kernel has it', unit: 'ms', growth: 2 },
  serviceControllerMs: { title: 'a new Service: controller CPU', unit: 'ms', growth: 10 },
  serviceDirectorMs: { title: 'a new Service: director CPU', unit: 'ms', growth: 10 },
  serviceIptablesMs: { title: 'a new Service: CPU of iptables', unit: 'ms', growth: 10 },
  startMs: { title: 'start until the kernel has all Services', unit: 'ms', growth: 10 },
  directorStartMs: { title: 'director: start until it reports the whole table', unit: 'ms', growth: 10 },
  controllerStartMs: { title: 'controller: start until a change is in the kernel', unit: 'ms', growth: 10 },
  controllerStartCpuMs: { title: 'controller: CPU from start to rest', unit: 'ms', growth: 10 },
  directorIdle: { title: 'director: idle CPU', unit: '%', growth: 10 },
  controllerMb: { title: 'controller: peak memory', unit: 'MB', growth: 10 },
  directorMb: { title: 'director: peak memory', unit: 'MB', growth: 10 },
} as const;

export type Figures = Readonly<Partial<Record<keyof typeof figures, readonly number[]>>>;

/** A director beside the rules of kube-proxy, one on a bare host, or kube-proxy in a mode. */
export type Contender = 'scale' | 'bare' | ProxySetup['mode'];

const labels: Readonly<Record<Contender, string>> = {
  scale: '',
  bare: ', bare host',
  iptables: ', kube-proxy (iptables)',
  ipvs: ', kube-proxy (ipvs)',
  nftables: ', kube-proxy (nftables)',
};

export function describeFigures(contender: Contender, size: number, found: Figures): readonly Measurement[] {
  return Object.entries(found).map(([id, samples]) => {
    const figure = figures[id as keyof Figures];
    return {
      id: `${contender}-${id}-${size}`,
      title: `${formatNumber(size)} Services${labels[contender]}: ${figure.title}`,
      unit: figure.unit,
      samples,
    };
  });
}

/** Leaves out the comparisons with a contender that has failed. */
export function compareFigures(
  measurements: readonly Measurement[],
  sizes: readonly number[],
): readonly Comparison[] {
  const comparisons: Comparison[] = [];
  const compare = (title: string, [of, to]: readonly [string, string], atMost: number): void => {
    if ([of, to].every((id) => measurements.some((one) => one.id === id)))
      comparisons.push({ title, of, to, isUnpaired: true, aim: { statistic: 'median', atMost } });
  };
  for (const ours of ['scale', 'bare'] as const)
    for (const size of sizes)
      for (const [id, { title, growth }] of Object.entries(figures)) {
        const of = `${ours}-${id}-${size}`;
        compare(`ten times the size${labels[ours]}: ${title}`, [of, `${ours}-${id}-${size / 10}`], growth);
        for (const mode of ['iptables', 'ipvs', 'nftables'])
          compare(
            `${formatNumber(size)} Services${labels[ours]} / kube-proxy (${mode}): ${title}`,
            [of, `${mode}-${id}-${size}`],
            1,
          );
      }
  return comparisons;
}
