export interface PodTraits {
  /** The CPU that it needs for a request, as a multiple of the usual. @default 1 */
  readonly cost?: number;
  /** It needs three times the CPU at first, and warms up within a minute. */
  readonly isCold?: boolean;
  /** The index of its RealServer. @default 0 */
  readonly group?: number;
}

export interface Work {
  readonly startMs: number;
  cpuMs: number;
  ioMs: number;
  finish(isServed: boolean): void;
}

export const usualCpuMs = 20;
export const timeoutMs = 5000;
export const windowSeconds = 15;
/** As in examples/quick-start. */
const readinessProbe = { periodSeconds: 5, timeoutMs: 3000, failureThreshold: 3 };

/**
 * | state | a client | the pod's checks |
 * |---|---|---|
 * | Failing | gets a 503 at once | pass |
 * | Sick | gets a 503 at once | fail |
 * | Closing | is accepted, and closed at once | fail |
 * | Crashed | is refused | fail |
 * | Hung | is accepted, and gets no response | time out |
 * | Silent | gets no packet, as from a dead node | time out |
 */
type PodState = 'Serving' | 'Failing' | 'Sick' | 'Closing' | 'Crashed' | 'Hung' | 'Silent';

/** A modelled pod with one core, which its requests share. After its CPU work, a request waits for I/O. */
export class Pod {
  readonly index: number;
  readonly group: number;
  readonly #traits: PodTraits;
  readonly #requestMs: number;
  state: PodState = 'Serving';
  isReady = true;
  isTerminating = false;
  startedMs: number;
  usedCpuMs = 0;
  #work: Work[] = [];
  #failedProbes = 0;
  readonly #usedBySecond: number[] = [];

  constructor(index: number, traits: PodTraits, nowMs: number, requestMs: number) {
    this.index = index;
    this.group = traits.group ?? 0;
    this.#requestMs = requestMs;
    this.#traits = traits;
    this.startedMs = nowMs;
  }

  get answerToSyn(): 'Accept' | 'Reset' | 'None' {
    if (this.state === 'Silent') return 'None';
    return this.state === 'Crashed' ? 'Reset' : 'Accept';
  }

  get passesChecks(): boolean {
    return this.state === 'Serving' || this.state === 'Failing';
  }

  get isStuck(): boolean {
    return this.state === 'Hung' || this.state === 'Silent';
  }

  accept(work: Work): void {
    this.#work.push(work);
  }

  /** Works for one millisecond. */
  tick(nowMs: number): void {
    if (this.#work.length === 0) return;
    const { isStuck } = this;
    const running = isStuck ? 0 : this.#countRunning();
    const keepsWork = isStuck || this.state === 'Serving';
    const progressMs = 1 / (running * this.#cost(nowMs));
    this.usedCpuMs += Math.min(1, running);
    // This runs for each pod and millisecond, so it makes no new list.
    let kept = 0;
    for (const work of this.#work) {
      if (!isStuck && work.cpuMs > 0) work.cpuMs -= progressMs;
      else if (!isStuck) work.ioMs--;
      const isDone = work.cpuMs <= 0 && work.ioMs <= 0;
      if (!isDone && keepsWork && nowMs - work.startMs < timeoutMs) this.#work[kept++] = work;
      else work.finish(isDone);
    }
    if (kept < this.#work.length) this.#work.length = kept;
  }

  /** A health check is a fifth of a request, and competes with the requests. */
  probeMs(nowMs: number): number {
    return (this.#requestMs / 5) * this.#cost(nowMs) * (this.#countRunning() + 1);
  }

  /** Call it once a second. As with metrics-server, there is one sample for each window, some seconds late. */
  measureCpu(second: number): { readonly cores: number; readonly ageSeconds: number } | undefined {
    const used = this.#usedBySecond;
    used.push(this.usedCpuMs);
    const ageSeconds = 1 + ((5 * this.index) % 12);
    const [first, last] = [used.at(-1 - ageSeconds - windowSeconds), used.at(-1 - ageSeconds)];
    if (second % windowSeconds !== 0 || first === undefined || last === undefined) return undefined;
    return { cores: (last - first) / (1000 * windowSeconds), ageSeconds };
  }

  probeReadiness(second: number): void {
    const { periodSeconds, timeoutMs, failureThreshold } = readinessProbe;
    // The event says when Kubernetes notices a crash or a dead node.
    if ((second + this.index) % periodSeconds !== 0 || this.isTerminating || this.answerToSyn !== 'Accept')
      return;
    const hasFailed = !this.passesChecks || this.probeMs(1000 * second) > timeoutMs;
    this.#failedProbes = hasFailed ? this.#failedProbes + 1 : 0;
    this.isReady = this.#failedProbes < failureThreshold;
  }

  /** Whether it is neither slow nor failed. */
  isSound(nowMs: number): boolean {
    return this.isReady && this.state === 'Serving' && this.#cost(nowMs) === 1;
  }

  #countRunning(): number {
    let count = 0;
    for (const { cpuMs } of this.#work) if (cpuMs > 0) count++;
    return count;
  }

  #cost(nowMs: number): number {
    const { cost = 1, isCold = false } = this.#traits;
    return isCold ? cost * Math.max(1, 3 - (nowMs - this.startedMs) / 30_000) : cost;
  }
}
