/** Today's build and a release take turns, and each figure gets a ratio. */
import type { BenchmarkOptions, Build } from './options.ts';
import { joinResults, type Measurement, type PartResult } from './report.ts';

/** Measures each build `turns` times. The one that went second goes first next time, so a drift favours neither. */
export async function takeTurns(
  options: Pick<BenchmarkOptions, keyof Build | 'against'>,
  turns: number,
  measure: (build: Build) => PartResult | Promise<PartResult>,
): Promise<PartResult> {
  const { against } = options;
  const [ours, theirs]: [PartResult[], PartResult[]] = [[], []];
  const builds = against === undefined ? [options] : [options, against];
  for (let turn = 0; turn < turns; turn++)
    for (const build of turn % 2 === 0 ? builds : builds.toReversed())
      (build === against ? theirs : ours).push(await measure(build));
  const today = joinResults(ours);
  if (against === undefined) return today;
  return joinResults([today, compareWith(against.name, joinResults(theirs).measurements)]);
}

/** @param measurements those of the release, with the same ids as today's */
export function compareWith(release: string, measurements: readonly Measurement[]): PartResult {
  return {
    measurements: measurements.map(({ id, title, unit, samples }) => ({
      id: `${release} ${id}`,
      title: `${title} (${release})`,
      unit,
      samples,
    })),
    comparisons: measurements.map(({ id, title, againstRelease: atMost }) => ({
      title: `today / ${release}: ${title}`,
      of: id,
      to: `${release} ${id}`,
      isUnpaired: true,
      ...(atMost !== undefined && { aim: { statistic: 'median', atMost } }),
    })),
  };
}
