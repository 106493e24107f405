import { summarize } from '../statistics.ts';
import { clientKinds, type Situation } from './application.ts';
import { computeFigures, type Figures } from './figures.ts';
import { runOnModel } from './model.ts';
import { usualCpuMs } from './pod.ts';
import type { Row } from './report.ts';
import { listTrials, runAtRandom, type Labels, type Selection } from './trials.ts';

export type Measure = (
  situation: Situation,
  seed: number,
  selection: Selection,
  name: string,
) => Promise<readonly (Figures & Labels)[]>;

export const measureOnModel: Measure = async (situation, seed, selection) => {
  const results = [];
  for (const trial of listTrials(situation, seed, selection))
    results.push({ ...trial.labels, ...computeFigures(await runOnModel(trial)) });
  return results;
};

/** Measures one situation beside the random choice. Each figure is the median of the seeds. */
export async function measureRows(
  name: string,
  situation: Situation,
  { seeds, selection = {} }: { readonly seeds: readonly number[]; readonly selection?: Selection },
  measure: Measure,
): Promise<readonly Row[]> {
  const { perSecond, requestMs = usualCpuMs, pods } = situation;
  const load = (perSecond * requestMs) / pods.reduce((sum, { cost = 1 }) => sum + 1000 / cost, 0);
  const all: (Figures & Labels)[] = [];
  for (const seed of seeds) {
    const results = await measure(situation, seed, selection, name);
    for (const [connections, clients] of Object.entries(clientKinds))
      if (results.some((one) => one.connections === connections))
        all.push(
          { connections, contender: 'random', ...computeFigures(runAtRandom({ situation, clients, seed })) },
          ...results.filter((one) => one.connections === connections),
        );
  }
  const runs = Map.groupBy(all, ({ connections, contender }) => `${connections} ${contender}`);
  return [...runs.values()].map((same) => ({ name, load, ...takeMedians(same) }));
}

function takeMedians<Run extends object>(runs: readonly Run[]): Run {
  const entries = Object.entries(runs[0] ?? {}).map(([key, value]) => [
    key,
    typeof value === 'number'
      ? summarize(runs.map((one) => Number(one[key as keyof Run] ?? value))).median
      : value,
  ]);
  return Object.fromEntries(entries) as Run;
}
