export interface PodTraits {
  /** The CPU that it needs for a request, as a multiple of the usual. @default 1 */
  readonly cost?: number;
  /** It needs three times the CPU at first, and warms up within a minute. */
  readonly isCold?: boolean;
}

export interface Work {
  readonly startMs: number;
  cpuMs: number;
  ioMs: number;
  finish(isServed: boolean): void;
}

export const usualCpuMs = 20;
export const timeoutMs = 5000;

/** A modelled pod with one core, which its requests share. After its CPU work, a request waits for I/O. */
export class Pod {
  readonly index: number;
  readonly #traits: PodTraits;
  /** `Failing` responds with errors at once but passes its check, and `Sick` fails the check too. */
  state: 'Serving' | 'Failing' | 'Sick' | 'Crashed' = 'Serving';
  isReady = true;
  isTerminating = false;
  startedMs: number;
  usedCpuMs = 0;
  #work: Work[] = [];

  constructor(index: number, traits: PodTraits, nowMs: number) {
    this.index = index;
    this.#traits = traits;
    this.startedMs = nowMs;
  }

  accept(work: Work): void {
    this.#work.push(work);
  }

  /** Works for one millisecond. */
  tick(nowMs: number): void {
    if (this.#work.length === 0) return;
    const running = this.#countRunning();
    const progressMs = 1 / (running * this.#cost(nowMs));
    this.usedCpuMs += Math.min(1, running);
    this.#work = this.#work.filter((work) => {
      if (work.cpuMs > 0) work.cpuMs -= progressMs;
      else work.ioMs--;
      const isDone = work.cpuMs <= 0 && work.ioMs <= 0;
      if (!isDone && this.state === 'Serving' && nowMs - work.startMs < timeoutMs) return true;
      work.finish(isDone);
      return false;
    });
  }

  /** A health check is a fifth of a request, and competes with the requests. */
  probeMs(nowMs: number): number {
    return (usualCpuMs / 5) * this.#cost(nowMs) * (this.#countRunning() + 1);
  }

  #countRunning(): number {
    return this.#work.reduce((count, { cpuMs }) => count + Number(cpuMs > 0), 0);
  }

  #cost(nowMs: number): number {
    const { cost = 1, isCold = false } = this.#traits;
    return isCold ? cost * Math.max(1, 3 - (nowMs - this.startedMs) / 30_000) : cost;
  }
}
