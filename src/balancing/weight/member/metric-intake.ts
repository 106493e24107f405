import type { MetricRejection, MetricSample } from '../types.ts';

export const rejectionTexts: Readonly<Record<MetricRejection, string>> = {
  NotANumber: 'a value is missing or not a number',
  Negative: 'a value is negative',
  Huge: 'more CPU than the server can have; check the unit of the source',
  ClockAhead: 'its timestamp is in the future: the clocks differ by more than 5 s; synchronize them',
  SeenBefore: 'it was seen before, or is older than one that was',
  TooOld: 'it is older than the history of the connections: the source lags, or the clocks differ',
  WindowOutOfRange: 'its window is not between 5 s and 10 min',
  NothingToCompareWith: 'it is in cores, and not every server has a CPU limit, request or weight',
  NotWatched: 'connection counts are missing for a part of its window, or a counter restarted in it',
  TooYoung: 'the server had just been added',
};

/**
 * Whether a rejection means that the metric source is faulty. `NotWatched` and `TooYoung` do not: they reject a valid
 * sample, because the connections of its window are not all known, or because its server is new.
 */
export function isFaultOfSource(rejection: MetricRejection | undefined): boolean {
  return rejection !== undefined && rejection !== 'NotWatched' && rejection !== 'TooYoung';
}

/**
 * Buffers the newest samples of one server until the next computation takes them. A sample must be newer than the last
 * one taken, because metrics-server serves the same sample until the kubelet has a new one.
 */
export class MetricIntake {
  #waiting: MetricSample[] = [];
  #lastTakenTimestampMs = -Infinity;

  offer(sample: MetricSample): void {
    const isDuplicate = this.#waiting.some(({ timestampMs }) => timestampMs === sample.timestampMs);
    if (isDuplicate) return;
    this.#waiting.push(shortenWindow(sample));
    if (this.#waiting.length > maxWaiting) this.#waiting.shift();
  }

  /**
   * Calls `use` for each sample whose window the history of connections covers by now, and for each unusable one with
   * the reason. The other samples go on waiting.
   * @param knownUntilMs the time up to which the server's connection counts are known
   */
  take(
    nowMs: number,
    knownUntilMs: number,
    use: (sample: MetricSample, fault: MetricRejection | undefined) => void,
  ): void {
    if (this.#waiting.length === 0) return;
    const stillWaiting: MetricSample[] = [];
    for (const sample of this.#waiting) {
      const isOld = sample.timestampMs <= this.#lastTakenTimestampMs;
      const fault = isOld ? 'SeenBefore' : validateSample(sample, nowMs);
      if (fault === undefined && sample.timestampMs > knownUntilMs) {
        stillWaiting.push(sample);
        continue;
      }
      if (fault === undefined) this.#lastTakenTimestampMs = sample.timestampMs;
      use(sample, fault);
    }
    this.#waiting = stillWaiting;
  }
}

/** Timestamps have whole seconds, and clocks in a cluster differ a little. A later timestamp cannot be used yet. */
const clockToleranceMs = 5000;
/** The time that the history of connections covers, less a reserve. A sample whose window begins earlier is too old. */
const maxAgeMs = 180_000;
const minWindowMs = 5000;
const maxWindowMs = 120_000;
/** A longer window than `maxWindowMs` is shortened if it is at most this long, and rejected otherwise. */
const maxStatedWindowMs = 600_000;
/** More than any machine has. The capacity of the server is checked later. */
const maxCores = 10_000;
const maxWaiting = 8;

/**
 * prometheus-adapter puts a configured window on every sample, usually 5 minutes, even if its query takes the last two
 * scrapes. The history of connections is shorter, so such a sample counts for the end of its window.
 */
function shortenWindow(sample: MetricSample): MetricSample {
  const isLong = sample.windowMs > maxWindowMs && sample.windowMs <= maxStatedWindowMs;
  return isLong ? { ...sample, windowMs: maxWindowMs } : sample;
}

function validateSample(sample: MetricSample, nowMs: number): MetricRejection | undefined {
  const { timestampMs, windowMs, cpuCores, utilisation, memory, disk, processes, responseMs, failing } =
    sample;
  const cpuUsage = utilisation ?? cpuCores;
  const values = [cpuUsage, memory, disk, processes, responseMs, failing].filter(
    (value) => value !== undefined,
  );
  if (values.length === 0 || !Number.isFinite(timestampMs) || !Number.isFinite(windowMs)) return 'NotANumber';
  if (!values.every((value) => Number.isFinite(value))) return 'NotANumber';
  if (values.some((value) => value < 0)) return 'Negative';
  if (cpuCores !== undefined && utilisation === undefined && cpuCores > maxCores) return 'Huge';
  if (timestampMs > nowMs + clockToleranceMs) return 'ClockAhead';
  if (windowMs < minWindowMs || windowMs > maxWindowMs) return 'WindowOutOfRange';
  return nowMs - timestampMs + windowMs > maxAgeMs ? 'TooOld' : undefined;
}
