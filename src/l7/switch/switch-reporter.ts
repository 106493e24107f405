import { X509Certificate } from 'node:crypto';
import { isEqualJson, isLvsError, formatErrorForUser, type Clock, type Logger } from '#base';
import type { Responses } from '#overview';
import { warnUnusable, retryFailedSaves } from '#runtime';
import { hasRequestLimits } from './configuration/request-limits.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';
import { findReachedConnectionLimit, readLimitRejections } from './haproxy/counters.ts';
import { isLargeState, type HaproxyReconciler, type SwitchChange } from './haproxy/haproxy-reconciler.ts';
import type { Watchdog } from './haproxy/watchdog.ts';
import { RecentResponses } from './recent-responses.ts';
import {
  describeReachedLimits,
  formatSwitchProblem,
  attachNamesToCounters,
  sumLimitedByRoute,
  readReport,
  writeReport,
  type FoundSwitchProblem,
  type SwitchReport,
} from './switch-report.ts';

export interface SwitchReporterOptions {
  readonly stateDirectory: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly reconciler: Pick<HaproxyReconciler, 'process' | 'readCounters' | 'countOldWorkers'>;
  readonly watchdog: Pick<Watchdog, 'isResponding' | 'failure'>;
}

/** `lvs-operator status` shows numbers of at most this age. */
const writeIntervalMs = 10_000;

/** Tracks the status of an L7 switch, logs each problem once, and writes the file that `lvs-operator status` reads. */
export class SwitchReporter {
  readonly #options: SwitchReporterOptions;
  /** How often HAProxy was changed by runtime commands (`Live`), reloaded or started. */
  readonly #changes = { Live: 0, Reload: 0, Start: 0 };
  readonly #recentResponses = new RecentResponses();
  #desired: DesiredSwitchState | undefined;
  /** Whether HAProxy has had all routes at least once. After that, it can lack only later changes. */
  #hasServed = false;
  #problems: readonly FoundSwitchProblem[] = [];
  /** The messages of the last `update` about reached connection limits and failed actions. */
  #runtimeProblems: readonly string[] = [];
  #loggedProblems = new Set<string>();
  #lastReport: SwitchReport | undefined;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #isWriteFailing = false;

  constructor(options: SwitchReporterOptions) {
    this.#options = options;
    // The file is read only so that a damaged or newer one is renamed, and not overwritten.
    const { problem } = readReport(options.stateDirectory, { renamesUnreadable: true });
    if (problem !== undefined) warnUnusable(options.logger, problem);
  }

  get isServing(): boolean {
    const { reconciler, watchdog } = this.#options;
    return this.#hasServed && watchdog.isResponding && reconciler.process.isRunning;
  }

  /** Writes the status now, because HAProxy has stopped or begun to serve. */
  refresh(): Promise<void> {
    this.#writtenMs = Number.NEGATIVE_INFINITY;
    return this.update();
  }

  /** Counts a change to HAProxy. `Nothing` and `Later` (postponed) mean that it has not changed. */
  noteChange(change: SwitchChange): void {
    if (change !== 'Nothing' && change !== 'Later') this.#changes[change]++;
    if (change === 'Reload' || change === 'Start')
      this.#recentResponses.reset(this.#options.clock.monotonicMs());
  }

  /**
   * @param desired undefined if the reconcile failed before computing it
   * @param isDone whether HAProxy has the desired state
   */
  noteReconcile(
    desired: DesiredSwitchState | undefined,
    isDone: boolean,
    problems: readonly FoundSwitchProblem[],
  ): void {
    const hasStatusChanged = (isDone && !this.#hasServed) || !isEqualJson(problems, this.#problems);
    // Resetting the time makes the next `update` write the status. A large configuration skips that unless the status
    // has changed, because the counters of thousands of backends take long to read, and the next change would wait for
    // them.
    if (hasStatusChanged || desired === undefined || !isLargeState(desired))
      this.#writtenMs = Number.NEGATIVE_INFINITY;
    this.#desired = desired ?? this.#desired;
    this.#hasServed ||= isDone;
    this.#problems = problems;
    this.#log();
  }

  /** Returns undefined before the first reconcile. */
  async read(): Promise<SwitchReport | undefined> {
    const desired = this.#desired;
    if (desired === undefined) return undefined;
    const { clock, reconciler, watchdog } = this.#options;
    const queryHaproxy = <Value>(read: () => Promise<Value>) =>
      watchdog.isResponding ? ignoreUnavailable(read) : undefined;
    const counters = await queryHaproxy(() => reconciler.readCounters());
    // These are the requests that rate limits and body size limits have rejected.
    const rejections = hasRequestLimits(desired.allocations)
      ? await queryHaproxy(() => readLimitRejections(reconciler.process.socket))
      : undefined;
    const oldWorkers = (await queryHaproxy(() => reconciler.countOldWorkers())) ?? 0;
    return {
      pid: process.pid,
      updatedAt: new Date(clock.wallMs()).toISOString(),
      isServing: this.isServing,
      haproxyPid: reconciler.process.pid,
      ...(counters === undefined
        ? { listeners: [], backends: [] }
        : attachNamesToCounters(desired, counters)),
      ...(rejections && { limited: sumLimitedByRoute(desired, rejections) }),
      changes: { ...this.#changes },
      oldWorkers,
      certificates: [...desired.certificates].map(([secret, pem]) => {
        const { validFrom, validTo } = new X509Certificate(pem);
        const format = (time: string) => new Date(time).toISOString();
        return { secret, startsAt: format(validFrom), expiresAt: format(validTo) };
      }),
      ...this.#listProblems(),
    };
  }

  /** Returns the recent responses by the name of the listener or backend. */
  async readResponses(): Promise<ReadonlyMap<string, Responses>> {
    const report = await this.read();
    return report === undefined
      ? new Map()
      : this.#recentResponses.countRecent(report, this.#options.clock.monotonicMs());
  }

  /** Called once a second. */
  async update(): Promise<void> {
    const { clock, stateDirectory, logger, watchdog } = this.#options;
    if (clock.monotonicMs() - this.#writtenMs < writeIntervalMs) return;
    const switchLimitMessages = await this.#describeFullSwitch();
    const report = await this.read();
    if (report === undefined) return;
    this.#writtenMs = clock.monotonicMs();
    const limits = new Map(
      this.#desired?.configuration.listeners.map(({ name, maxConnections }) => [name, maxConnections]),
    );
    this.#runtimeProblems = [
      ...describeReachedLimits(report, this.#lastReport, limits),
      ...switchLimitMessages,
      ...retryFailedSaves(stateDirectory),
      ...(watchdog.failure === undefined ? [] : [formatErrorForUser(watchdog.failure)]),
    ];
    this.#lastReport = report;
    this.#recentResponses.add(report, this.#writtenMs);
    this.#log();
    try {
      writeReport(stateDirectory, { ...report, ...this.#listProblems() });
      this.#isWriteFailing = false;
    } catch (error) {
      if (!this.#isWriteFailing) logger.warn('the status was not saved', { error });
      this.#isWriteFailing = true;
    }
  }

  /**
   * Returns a message if HAProxy has reached its global connection limit. The L7 switch stays ready then, because its
   * clients would otherwise overload the other switches too.
   */
  async #describeFullSwitch(): Promise<readonly string[]> {
    if (!this.isServing) return [];
    const limit = await ignoreUnavailable(() =>
      findReachedConnectionLimit(this.#options.reconciler.process.socket),
    );
    if (limit === undefined) return [];
    return [
      `The L7 switch is full: it has reached its limit of ${limit} connections, so new clients wait. ` +
        'Look for a backend with many open requests, or raise --max-connections (the chart value switch.maxConnections).',
    ];
  }

  #allProblems(): readonly FoundSwitchProblem[] {
    return [...this.#problems, ...this.#runtimeProblems.map((message) => ({ message }))];
  }

  #listProblems(): Pick<SwitchReport, 'problems' | 'causes'> {
    const causes = this.#allProblems().map(({ severity: _severity, ...stored }) => stored);
    return { problems: causes.map(formatSwitchProblem), causes };
  }

  #log(): void {
    const severities = new Map(
      this.#allProblems().map((problem) => [formatSwitchProblem(problem), problem.severity]),
    );
    for (const [text, severity] of severities)
      if (!this.#loggedProblems.has(text))
        this.#options.logger[severity === 'warning' ? 'warn' : 'error'](text);
    this.#loggedProblems = new Set(severities.keys());
  }
}

/** Returns undefined if HAProxy does not respond, because it may be stopped or still starting. */
export async function ignoreUnavailable<Value>(read: () => Promise<Value>): Promise<Value | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!isLvsError(error, 'LVS_SWITCH_UNAVAILABLE')) throw error;
    return undefined;
  }
}
