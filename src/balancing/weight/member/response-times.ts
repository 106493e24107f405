import type { ConnectionReading } from '../types.ts';

/** Moving averages of a server's health check response time and failure rate. They adapt within a minute. */
export class ResponseTimes {
  #lastCheckMs = -Infinity;
  #lastPassMs = -Infinity;
  #meanMs = 0;
  #passCount = 0;
  /** When a health check last took about as long as the mean, or longer. */
  #lastSlowCheckMs = -Infinity;
  #failureRate = 0;

  add({ atMs, probeMs }: Pick<ConnectionReading, 'atMs' | 'probeMs'>): void {
    if (!(atMs > this.#lastCheckMs)) return;
    const gain = 1 - Math.exp((this.#lastCheckMs - atMs) / timeConstantMs);
    const hasPassed = probeMs !== undefined && Number.isFinite(probeMs) && probeMs >= 0;
    // If no check has passed for a long time, the server is assumed to have none.
    if (!hasPassed && atMs - this.#lastPassMs > forgetAfterMs) return;
    this.#lastCheckMs = atMs;
    this.#failureRate += gain * ((hasPassed ? 0 : 1) - this.#failureRate);
    if (!hasPassed) return;
    this.#lastPassMs = atMs;
    // The average begins as a plain mean. Otherwise the first check would outweigh those of the next 20 seconds.
    this.#meanMs += Math.max(gain, 1 / ++this.#passCount) * (probeMs - this.#meanMs);
    // After a hang, the mean would show the server as slow for minutes, so it is reset.
    if (probeMs * recoveryRatio >= this.#meanMs) this.#lastSlowCheckMs = atMs;
    else if (atMs - this.#lastSlowCheckMs > recoveredAfterMs) this.#meanMs = probeMs;
  }

  /** Returns the mean response time, or undefined if no health check has measured it recently. */
  meanMs(nowMs: number): number | undefined {
    return nowMs - this.#lastPassMs < timeConstantMs ? this.#meanMs : undefined;
  }

  /** The fraction of the health checks that fail. */
  failureRate(nowMs: number): number {
    return nowMs - this.#lastPassMs < forgetAfterMs ? this.#failureRate : 0;
  }
}

const timeConstantMs = 30_000;
/**
 * A server has recovered from a hang if its checks are this many times faster than the mean. A smaller ratio can occur
 * by chance on a busy server.
 */
const recoveryRatio = 8;
/** Two health checks at the usual interval. */
const recoveredAfterMs = 6000;
const forgetAfterMs = 300_000;
