import { summarize } from '../statistics.ts';
import type { Application, Request } from './application.ts';
import { timeoutMs, type Pod } from './pod.ts';

export interface Figures {
  /** Of the requests that were served or timed out. */
  readonly p99Ms: number;
  /** The fraction of all requests. */
  readonly failed: number;
  /** The most connections that a new or recovered pod got in ten seconds, as a multiple of its share. */
  readonly peak: number | undefined;
  /** The fraction of new connections that failed after the checks had. */
  readonly failedLate: number | undefined;
}

export function computeFigures({ requests, pods, situation }: Application): Figures {
  const { checksFailAt, seconds } = situation;
  const connections = requests.filter(({ isFirstOfConnection }) => isFirstOfConnection);
  const between = (from: number, to: number): readonly Request[] =>
    connections.filter(({ startMs }) => startMs >= from * 1000 && startMs < to * 1000);
  const newcomers = pods.filter(
    (pod) => pod.startedMs >= 0 || (!pod.isTerminating && requests.some(({ ready }) => !ready.includes(pod))),
  );
  const peaks = Array.from({ length: seconds - 9 }, (_, second) => between(second, second + 10)).flatMap(
    (window) => newcomers.map((pod) => compareWithShare(pod, window)),
  );
  const timed = requests.filter(({ isServed, ms }) => isServed || ms >= timeoutMs);
  return {
    p99Ms: summarize(timed.map(({ ms }) => ms)).p99,
    failed: failedPart(requests),
    peak: peaks.length === 0 ? undefined : Math.max(...peaks),
    failedLate: checksFailAt === undefined ? undefined : failedPart(between(checksFailAt, seconds)),
  };
}

function compareWithShare(pod: Pod, window: readonly Request[]): number {
  const share = window.reduce((sum, { ready }) => sum + 1 / (ready.length + Number(!ready.includes(pod))), 0);
  return window.filter((request) => request.pod === pod.index).length / Math.max(1, share);
}

function failedPart(requests: readonly Request[]): number {
  return requests.filter(({ isServed }) => !isServed).length / requests.length;
}
