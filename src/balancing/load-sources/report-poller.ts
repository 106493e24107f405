import { Agent } from 'node:http';
import { formatErrorForUser, type Clock, type Logger, type IpAddress } from '#base';
import { isForbiddenTarget } from '#health/pure';
import { askReport, type ReportQuestion } from './ask-report.ts';
import type { AgentReport } from './counters.ts';
import type { ServerReport } from './server-report.ts';

/** A real server that reports its own load, and one virtual service that uses the report. */
export interface ReportTarget extends ReportQuestion {
  /** `namespace/name` */
  readonly virtualService: string;
  readonly address: IpAddress;
  readonly intervalMs: number;
}

export interface ReportPollerOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
  /** @default askReport */
  readonly ask?: (question: ReportQuestion, agent: Agent) => Promise<ServerReport>;
}

interface Conversation {
  question: ReportQuestion;
  intervalMs: number;
  dueMs: number;
  isAsking: boolean;
  last: { readonly report: ServerReport; readonly atMs: number } | undefined;
  failure: string | undefined;
}

/** The limit of concurrent requests from one director to all servers. A slow server delays only its own polls. */
const mostInFlight = 64;

/**
 * Polls real servers for their load at the interval of their policy. It polls only while `turn` is being called, which
 * a director does while a controller reads its counters. Virtual services with the same query for the same server share
 * one request. A server gets one request at a time. Addresses that are forbidden for health checks are not polled.
 */
export class ReportPoller {
  readonly #options: ReportPollerOptions;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1, maxTotalSockets: mostInFlight });
  readonly #conversations = new Map<string, Conversation>();
  /** The list that `turn` got last, and those of it that may be polled. */
  #offered: readonly ReportTarget[] = [];
  #targets: readonly ReportTarget[] = [];
  #inFlight = 0;
  /** When the reports were last read. */
  #turnMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReportPollerOptions) {
    this.#options = options;
  }

  /**
   * Starts the requests that are due.
   * @param targets the complete list of targets
   */
  turn(targets: readonly ReportTarget[]): void {
    if (targets !== this.#offered) this.#setTargets(targets);
    this.#turnMs = this.#options.clock.monotonicMs();
    this.#askDue();
  }

  /** The latest report of each server, valid for two intervals. `atMs` is on the monotonic clock. */
  get reports(): readonly AgentReport[] {
    const nowMs = this.#options.clock.monotonicMs();
    return this.#targets.flatMap((target) => {
      const { last } = this.#conversations.get(keyOf(target)) ?? {};
      if (last === undefined || nowMs - last.atMs > 2 * target.intervalMs) return [];
      const { virtualService, address } = target;
      return [{ virtualService, address, atMs: last.atMs, ...last.report }];
    });
  }

  /** Why the last request failed, for each VirtualService of which no server reports. */
  get failures(): ReadonlyMap<string, string> {
    const failures = new Map<string, string>();
    for (const [name, targets] of Map.groupBy(this.#targets, ({ virtualService }) => virtualService)) {
      const [first, ...others] = targets.map((target) => this.#conversations.get(keyOf(target))?.failure);
      if (first !== undefined && !others.includes(undefined)) failures.set(name, first);
    }
    return failures;
  }

  close(): void {
    this.#offered = this.#targets = [];
    this.#conversations.clear();
    this.#agent.destroy();
  }

  #setTargets(targets: readonly ReportTarget[]): void {
    this.#offered = targets;
    this.#targets = targets.filter(({ address }) => !isForbiddenTarget(address));
    const nowMs = this.#options.clock.monotonicMs();
    const desired = new Set<string>();
    for (const [index, target] of this.#targets.entries()) {
      const key = keyOf(target);
      const known = this.#conversations.get(key);
      // If two targets share a request, the shorter interval wins.
      const intervalMs =
        desired.has(key) && known !== undefined
          ? Math.min(known.intervalMs, target.intervalMs)
          : target.intervalMs;
      desired.add(key);
      if (known !== undefined) known.intervalMs = intervalMs;
      else
        this.#conversations.set(key, {
          question: target,
          intervalMs,
          // Staggered, so that a thousand servers are not polled at the same moment.
          dueMs: nowMs + (intervalMs * (index % spreadSteps)) / spreadSteps,
          isAsking: false,
          last: undefined,
          failure: undefined,
        });
    }
    for (const key of this.#conversations.keys()) if (!desired.has(key)) this.#conversations.delete(key);
  }

  /** Starts requests that were due at the last turn, up to the limit. The one that has waited longest comes first. */
  #askDue(): void {
    for (const [key, conversation] of this.#conversations) {
      if (this.#inFlight >= mostInFlight) break;
      if (!conversation.isAsking && this.#turnMs >= conversation.dueMs) void this.#ask(key, conversation);
    }
  }

  /** Never rejects. */
  async #ask(key: string, conversation: Conversation): Promise<void> {
    const { ask = askReport, clock } = this.#options;
    // Moves the entry to the end of the queue.
    this.#conversations.delete(key);
    this.#conversations.set(key, conversation);
    conversation.isAsking = true;
    conversation.dueMs = clock.monotonicMs() + conversation.intervalMs;
    this.#inFlight++;
    try {
      const report = await ask(conversation.question, this.#agent);
      conversation.last = { report, atMs: clock.monotonicMs() };
      this.#note(conversation, undefined);
    } catch (error) {
      // If the target was removed meanwhile, its failure is ignored.
      if (this.#conversations.get(key) === conversation) this.#note(conversation, formatErrorForUser(error));
    } finally {
      this.#inFlight--;
      conversation.isAsking = false;
      this.#askDue();
    }
  }

  #note(conversation: Conversation, failure: string | undefined): void {
    if (conversation.failure === failure) return;
    const { logger } = this.#options;
    const { address, port } = conversation.question;
    if (failure === undefined) logger.info('a real server reports its load again', { address, port });
    else logger.warn('a real server does not report its load', { address, port, reason: failure });
    conversation.failure = failure;
  }
}

const spreadSteps = 10;

function keyOf({ protocol, address, port, path }: ReportQuestion): string {
  return `${protocol} ${address} ${port} ${path}`;
}
