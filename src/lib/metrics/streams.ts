/**
 * Writes large families in the text format of Prometheus, version 0.0.4.
 *
 * prom-client keeps an object for each series and formats all of them without a pause: with 10,000 real servers it
 * blocks the event loop for seconds and needs 190 MB. This keeps nothing, and pauses every few milliseconds.
 */
import type { MetricDefinitions } from './definition.ts';
import { labels, type LabelText } from './labels.ts';

/** The series of one family, with formatted labels. */
export type Series<Name extends string> = Iterable<
  readonly [labels: LabelText<Name>, value: number | bigint]
>;
export type AnySeries = Iterable<readonly [labels: string, value: number | bigint]>;

/** After about this many characters, the writer yields to the event loop. */
const partLength = 32 * 1024;

export async function* writeStreams(
  definitions: MetricDefinitions,
  streams: ReadonlyMap<string, () => AnySeries>,
): AsyncGenerator<string> {
  let part = '';
  for (const [name, read] of streams) {
    part += `# HELP ${name} ${definitions[name]?.help}\n# TYPE ${name} ${definitions[name]?.type}\n`;
    for (const [labelText, value] of read()) {
      part += `${name}${labelText} ${value}\n`;
      if (part.length < partLength) continue;
      yield part;
      part = '';
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
  yield part;
}

/**
 * Returns the series of a histogram that the caller has counted. Each label text begins with the suffix of its series,
 * such as `_bucket`.
 * @param counts for each upper bound, how many values are not above it. The last bound is Infinity.
 */
export function* histogramSeries<Name extends string>(
  labelValues: Readonly<Record<Name, string>>,
  counts: Iterable<readonly [bound: number, count: number]>,
  sum: number,
): Series<Name> {
  let total = 0;
  for (const [bound, count] of counts) {
    const le = bound === Infinity ? '+Inf' : String(bound);
    yield [`_bucket${labels({ ...labelValues, le })}` as LabelText<Name>, count];
    total = count;
  }
  yield [`_sum${labels(labelValues)}` as LabelText<Name>, sum];
  yield [`_count${labels(labelValues)}` as LabelText<Name>, total];
}
