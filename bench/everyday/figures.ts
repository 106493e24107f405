import { summarize } from '../statistics.ts';
import type { Application, PodRecord, Request } from './application.ts';
import { timeoutMs } from './pod.ts';

export interface Figures {
  /** Of the requests that were served or timed out. */
  readonly p99Ms: number;
  /** The fraction of all requests. */
  readonly failed: number;
  /** The most connections that a pod got in ten seconds, as a multiple of its share. */
  readonly peak: number;
  /** The same for new and recovered pods. */
  readonly peakOfNew: number | undefined;
  /** The largest ratio between the computed weights of two pods that were equal all the time. */
  readonly spread: number | undefined;
  /** The fraction of new connections that failed after the checks had. */
  readonly failedLate: number | undefined;
}

export function computeFigures(application: Application): Figures {
  const { requests, pods, history, situation } = application;
  const { checksFailAt } = situation;
  const connections = requests.filter(({ isFirstOfConnection }) => isFirstOfConnection);
  const bySecond = Map.groupBy(connections, ({ startMs }) => Math.floor(startMs / 1000));
  const peaks = pods.map(({ index }) => findPeak(application, index, bySecond));
  const peaksOfNew = peaks.filter((_, index) => {
    const { startedMs = 0, isReady } = pods[index] ?? {};
    return startedMs >= 0 || (isReady && history.some((records) => !records[index]?.isReady));
  });
  const timed = requests.filter(({ isServed, ms }) => isServed || ms >= timeoutMs);
  return {
    p99Ms: summarize(timed.map(({ ms }) => ms)).p99,
    failed: failedPart(requests),
    peak: Math.max(...peaks),
    peakOfNew: peaksOfNew.length === 0 ? undefined : Math.max(...peaksOfNew),
    spread: findSpread(application),
    failedLate:
      checksFailAt === undefined
        ? undefined
        : failedPart(connections.filter(({ startMs }) => startMs >= 1000 * checksFailAt)),
  };
}

function findPeak(
  { history, situation }: Application,
  pod: number,
  bySecond: ReadonlyMap<number, readonly Request[]>,
): number {
  const seconds = history.slice(0, situation.seconds).map((records, second) => {
    const all = bySecond.get(second) ?? [];
    // For a weight policy, the weight of a single pod is only where it starts.
    const isPrior = situation.weightOf === undefined && records[pod]?.advisedWeight !== undefined;
    const equal = records.map((one) => ({ ...one, weight: 1 }));
    const share = Math.max(shareOf(records, pod), isPrior ? shareOf(equal, pod) : 0);
    return { got: all.filter((one) => one.pod === pod).length, due: share * all.length };
  });
  const ratios = seconds.slice(9).map((_, first) => {
    const window = seconds.slice(first, first + 10);
    return sum(window.map(({ got }) => got)) / Math.max(1, sum(window.map(({ due }) => due)));
  });
  return Math.max(...ratios);
}

/** The share of a slow or failed pod goes to the sound ones. */
function shareOf(records: readonly PodRecord[], pod: number): number {
  const { weight = records[0]?.weight ?? 0, isSound = false } = records[pod] ?? {};
  const others = records.filter((one, index) => index !== pod && (isSound ? one.isSound : one.isReady));
  return weight / (weight + sum(others.map((one) => one.weight)));
}

function findSpread({ pods, history }: Application): number | undefined {
  const equal = pods.filter(
    ({ index, group }) => group === 0 && history.every((records) => records[index]?.isSound),
  );
  const ratios = history.flatMap((records) => {
    const weights = equal.flatMap(({ index }) => records[index]?.advisedWeight ?? []);
    return weights.length < 2 ? [] : Math.max(...weights) / Math.min(...weights);
  });
  return ratios.length === 0 ? undefined : Math.max(...ratios);
}

function sum(values: readonly number[]): number {
  return values.reduce((left, right) => left + right, 0);
}

function failedPart(requests: readonly Request[]): number {
  return requests.filter(({ isServed }) => !isServed).length / requests.length;
}
