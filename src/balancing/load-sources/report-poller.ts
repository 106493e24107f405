import { Agent } from 'node:http';
import { formatErrorForUser, type Clock, type Logger, type IpAddress } from '#base';
import { isForbiddenTarget } from '#health/pure';
import { fetchReport, type ReportRequest } from './fetch-report.ts';
import type { PolledServerReport } from './counters.ts';
import type { ServerReport } from './server-report.ts';

/** A real server that reports its own load, and one virtual service that uses the report. */
export interface ReportTarget extends ReportRequest {
  /** `namespace/name` */
  readonly virtualService: string;
  readonly address: IpAddress;
  readonly intervalMs: number;
}

export interface ReportPollerOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
  /** @default fetchReport */
  readonly fetch?: (request: ReportRequest, agent: Agent) => Promise<ServerReport>;
}

interface PollState {
  request: ReportRequest;
  intervalMs: number;
  dueMs: number;
  isPending: boolean;
  last: { readonly report: ServerReport; readonly atMs: number } | undefined;
  failure: string | undefined;
}

/** The limit of concurrent requests from one director to all servers. A slow server delays only its own polls. */
const maxInFlight = 64;

/**
 * Polls real servers for their load at the interval of their weight policy. It polls only while `poll` is being called,
 * which a director does while a controller reads its counters. Virtual services with the same query for the same server
 * share one request. A server gets one request at a time. Addresses that are forbidden for health checks are not
 * polled.
 */
export class ReportPoller {
  readonly #options: ReportPollerOptions;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1, maxTotalSockets: maxInFlight });
  readonly #states = new Map<string, PollState>();
  /** The list that `poll` got last. `#targets` has those of its entries that may be polled. */
  #lastTargetList: readonly ReportTarget[] = [];
  #targets: readonly ReportTarget[] = [];
  #inFlight = 0;
  /** When `poll` was last called. */
  #lastPollMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReportPollerOptions) {
    this.#options = options;
  }

  /**
   * Starts the requests that are due.
   * @param targets the complete list of targets
   */
  poll(targets: readonly ReportTarget[]): void {
    if (targets !== this.#lastTargetList) this.#setTargets(targets);
    this.#lastPollMs = this.#options.clock.monotonicMs();
    this.#startDueRequests();
  }

  /** The latest report of each server, valid for two intervals. `atMs` is on the monotonic clock. */
  get reports(): readonly PolledServerReport[] {
    const nowMs = this.#options.clock.monotonicMs();
    return this.#targets.flatMap((target) => {
      const { last } = this.#states.get(keyOf(target)) ?? {};
      if (last === undefined || nowMs - last.atMs > 2 * target.intervalMs) return [];
      const { virtualService, address } = target;
      return [{ virtualService, address, atMs: last.atMs, ...last.report }];
    });
  }

  /** Why the last request failed, for each VirtualService of which no server reports. */
  get failures(): ReadonlyMap<string, string> {
    const failures = new Map<string, string>();
    for (const [name, targets] of Map.groupBy(this.#targets, ({ virtualService }) => virtualService)) {
      const [first, ...others] = targets.map((target) => this.#states.get(keyOf(target))?.failure);
      if (first !== undefined && !others.includes(undefined)) failures.set(name, first);
    }
    return failures;
  }

  close(): void {
    this.#lastTargetList = this.#targets = [];
    this.#states.clear();
    this.#agent.destroy();
  }

  #setTargets(targets: readonly ReportTarget[]): void {
    this.#lastTargetList = targets;
    this.#targets = targets.filter(({ address }) => !isForbiddenTarget(address));
    const nowMs = this.#options.clock.monotonicMs();
    const desired = new Set<string>();
    for (const [index, target] of this.#targets.entries()) {
      const key = keyOf(target);
      const existingState = this.#states.get(key);
      // If two targets share a request, the shorter interval wins.
      const intervalMs =
        desired.has(key) && existingState !== undefined
          ? Math.min(existingState.intervalMs, target.intervalMs)
          : target.intervalMs;
      desired.add(key);
      if (existingState !== undefined) existingState.intervalMs = intervalMs;
      else
        this.#states.set(key, {
          request: target,
          intervalMs,
          // Staggered, so that a thousand servers are not polled at the same moment.
          dueMs: nowMs + (intervalMs * (index % spreadSteps)) / spreadSteps,
          isPending: false,
          last: undefined,
          failure: undefined,
        });
    }
    for (const key of this.#states.keys()) if (!desired.has(key)) this.#states.delete(key);
  }

  /**
   * Starts requests that were due at the last call of `poll`, up to the limit. The one that has waited longest comes
   * first.
   */
  #startDueRequests(): void {
    for (const [key, state] of this.#states) {
      if (this.#inFlight >= maxInFlight) break;
      if (!state.isPending && this.#lastPollMs >= state.dueMs) void this.#request(key, state);
    }
  }

  /** Never rejects. */
  async #request(key: string, state: PollState): Promise<void> {
    const { fetch: fetchLoad = fetchReport, clock } = this.#options;
    // Moves the entry to the end of the queue.
    this.#states.delete(key);
    this.#states.set(key, state);
    state.isPending = true;
    state.dueMs = clock.monotonicMs() + state.intervalMs;
    this.#inFlight++;
    try {
      const report = await fetchLoad(state.request, this.#agent);
      state.last = { report, atMs: clock.monotonicMs() };
      this.#logStateChange(state, undefined);
    } catch (error) {
      // If the target was removed meanwhile, its failure is ignored.
      if (this.#states.get(key) === state) this.#logStateChange(state, formatErrorForUser(error));
    } finally {
      this.#inFlight--;
      state.isPending = false;
      this.#startDueRequests();
    }
  }

  #logStateChange(state: PollState, failure: string | undefined): void {
    if (state.failure === failure) return;
    const { logger } = this.#options;
    const { address, port } = state.request;
    if (failure === undefined) logger.info('a real server reports its load again', { address, port });
    else logger.warn('a real server does not report its load', { address, port, reason: failure });
    state.failure = failure;
  }
}

/** The first polls are spread over this many steps of one interval. */
const spreadSteps = 10;

function keyOf({ protocol, address, port, path }: ReportRequest): string {
  return `${protocol} ${address} ${port} ${path}`;
}
