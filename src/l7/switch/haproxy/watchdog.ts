/** HAProxy is killed only if it neither responds nor is runnable, so overload causes no restart. */
import { isLvsError, attempt, type Logger, type Timers, type LvsError } from '#base';
import { sendCommand } from './command-socket.ts';
import type { HaproxyProcess } from './haproxy-process.ts';
import { readProcessState, type ProcessState } from './processes.ts';
import { listWorkers, type Worker } from './workers.ts';

export interface WatchdogOptions {
  readonly haproxy: HaproxyProcess;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Called when the pid of HAProxy's master process or `isResponding` has changed. */
  readonly onChange: () => void;
}

const tickMs = 1000;
/** A process counts as hung once it has neither responded nor been runnable at this many ticks. */
const hangTicks = 6;
/** HAProxy is not ready after this many ticks without a response, whatever the cause. */
const unreadyTicks = 7;

/**
 * Logs the exits of HAProxy, and kills it when it hangs, so that it is started again. It has its own timer, because a
 * reconcile waits for HAProxy.
 */
export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #masterProbe: Probe;
  readonly #workerProbe: Probe;
  #master: number | undefined;
  #workers: readonly Worker[] = [];
  /** For each process that does not respond, by pid: the number of ticks at which it was also not runnable. */
  #idleTicks: ReadonlyMap<number, number> = new Map();
  #ticksWithoutResponse = 0;
  /** The last exit that was logged, until HAProxy responds again. A crash loop would log it every second. */
  #loggedExit: string | undefined;
  #cancel = (): void => {};
  /** Why a hung process could not be killed at the last tick. */
  failure: LvsError | undefined;

  constructor(options: WatchdogOptions) {
    const { haproxy } = options;
    this.#options = options;
    this.#masterProbe = new Probe(async () => (this.#workers = await listWorkers(haproxy.masterSocket)));
    this.#workerProbe = new Probe(() => sendCommand(haproxy.socket, 'show version'));
  }

  get isResponding(): boolean {
    return this.#ticksWithoutResponse < unreadyTicks;
  }

  /** Whether the worker's socket is missing or dead, which a reload repairs. */
  get isUnreachable(): boolean {
    return this.#ticksWithoutResponse > 1 && this.#workerProbe.state === 'Unreachable';
  }

  start(): void {
    this.#cancel = this.#options.timers.after(tickMs, () => {
      this.start();
      this.#tick();
    });
  }

  stop(): void {
    this.#cancel();
  }

  #tick(): void {
    const { haproxy, onChange } = this.#options;
    const { pid } = haproxy;
    const [wasResponding, isNewMaster] = [this.isResponding, pid !== this.#master];
    this.#master = pid;
    this.failure = undefined;
    this.logExit();
    // An HAProxy that is shutting down gracefully has closed its sockets, so it is not probed.
    const isWatched = pid !== undefined && !haproxy.isShuttingDown;
    if (isWatched && !isNewMaster) this.#checkProcess(pid);
    else [this.#ticksWithoutResponse, this.#idleTicks, this.#workers] = [0, new Map(), []];
    if (isWatched) for (const probe of [this.#masterProbe, this.#workerProbe]) probe.send();
    if (isNewMaster || wasResponding !== this.isResponding) onChange();
  }

  #checkProcess(master: number): void {
    const { haproxy, logger } = this.#options;
    const hasResponded = this.#workerProbe.state === 'Responded';
    this.#ticksWithoutResponse = hasResponded ? 0 : this.#ticksWithoutResponse + 1;
    if (hasResponded) this.#loggedExit = undefined;
    const isIdle = (state: ProcessState) => state === 'Sleeping' || state === 'Stopped';
    this.#idleTicks = new Map(
      this.#findUnresponsive(master).map((pid) => [
        pid,
        (this.#idleTicks.get(pid) ?? 0) + Number(isIdle(readProcessState(pid))),
      ]),
    );
    for (const [pid, idleTicks] of this.#idleTicks) {
      if (idleTicks < hangTicks) continue;
      const isOld = this.#workers.some((worker) => worker.pid === pid && worker.isOld);
      const outcome = attempt(() => haproxy.kill(isOld ? [pid] : undefined));
      if (isLvsError(outcome)) this.failure = outcome;
      else
        logger.error('HAProxy hangs and is killed', {
          pid,
          process: pid === master ? 'master' : isOld ? 'old worker' : 'worker',
        });
    }
  }

  #findUnresponsive(master: number): readonly number[] {
    // If the master does not respond, only the master counts, because a worker also seems silent while the master loads
    // its configuration.
    if (this.#masterProbe.state === 'Waiting') return [master];
    const stoppedOldWorkers = this.#workers.filter(
      ({ pid, isOld }) => isOld && readProcessState(pid) === 'Stopped',
    );
    const current = this.#workers.find(({ isOld }) => !isOld)?.pid ?? master;
    return [
      ...(this.#workerProbe.state === 'Waiting' ? [current] : []),
      ...stoppedOldWorkers.map(({ pid }) => pid),
    ];
  }

  /** Logs an exit that has not been logged yet. */
  logExit(): void {
    const exit = this.#options.haproxy.takeExit();
    if (exit === undefined || exit.cause === this.#loggedExit) return;
    this.#loggedExit = exit.cause;
    this.#options.logger.error('HAProxy has exited', { ...exit });
  }
}

/** A repeated query of one socket. At most one is in flight, so that queries do not fill the socket's backlog. */
class Probe {
  state: 'Responded' | 'Waiting' | 'Unreachable' = 'Responded';
  readonly #query: () => Promise<unknown>;
  #isInFlight = false;

  constructor(query: () => Promise<unknown>) {
    this.#query = query;
  }

  send(): void {
    if (!this.#isInFlight) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isInFlight = true;
    this.state = 'Waiting';
    try {
      await this.#query();
      this.state = 'Responded';
    } catch (error) {
      if (!isLvsError(error, 'LVS_SWITCH_UNAVAILABLE')) throw error;
      // The state stays `Waiting` after a timeout, whose error has no `cause`, and after EAGAIN, which means that the
      // socket's backlog is full.
      const { code = 'EAGAIN' } = (error.cause ?? {}) as NodeJS.ErrnoException;
      if (code !== 'EAGAIN') this.state = 'Unreachable';
    } finally {
      this.#isInFlight = false;
    }
  }
}
