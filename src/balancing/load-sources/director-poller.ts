import { formatErrorForUser, type Clock, type Logger } from '#base';
import type { Agent } from 'node:https';
import { boundedGet } from './bounded-get.ts';
import { parseCounters, type CountersDocument } from './counters.ts';
import { DirectorClock } from './director-clock.ts';
import { pinnedAgent } from './pinned-agent.ts';

/** Where a director serves its counters, according to its Director object and its Node. */
export interface PolledDirector {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly certificateSHA256: string;
}

export interface CountersReport {
  readonly director: string;
  readonly document: CountersDocument;
  /** When the counters were read, by the wall clock of this process. */
  readonly takenAtMs: number;
  /** Add this to the document's `monotonicMs` to get the wall-clock time of this process. */
  readonly offsetMs: number;
}

export interface DirectorPollerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the Authorization header, or undefined if there is none, in which case directors reject the request. */
  readonly authorization: () => Promise<string | undefined>;
  readonly onReport: (report: CountersReport) => void;
  /** Called when a director gave no usable response, for metrics. */
  readonly onFailure?: () => void;
}

interface Conversation {
  readonly director: PolledDirector;
  readonly agent: Agent;
  readonly clock: DirectorClock;
  readonly end: AbortController;
  isAsking: boolean;
  takenAtMs?: number;
  failure: string | undefined;
}

const timeoutMs = 3000;
/** Sixty bytes for each of half a million real servers. */
const mostBytes = 32 * 1024 * 1024;

/**
 * Polls directors for their counters, with one request in flight for each. A slow or unreachable director does not
 * delay the others, and its failure is logged once.
 */
export class DirectorPoller {
  readonly #options: DirectorPollerOptions;
  readonly #conversations = new Map<string, Conversation>();

  constructor(options: DirectorPollerOptions) {
    this.#options = options;
  }

  /** The names of all polled directors. */
  get directors(): readonly string[] {
    return [...this.#conversations.keys()];
  }

  /** The directors that do not respond, with the reason. */
  get failures(): ReadonlyMap<string, string> {
    const failing = new Map<string, string>();
    for (const [name, { failure }] of this.#conversations)
      if (failure !== undefined) failing.set(name, failure);
    return failing;
  }

  /** Polls each director, unless its last request is still pending. Directors that are not listed are forgotten. */
  ask(directors: readonly PolledDirector[]): void {
    const named = new Map(directors.map((director) => [director.name, director]));
    for (const [name, conversation] of this.#conversations)
      if (!isSame(conversation.director, named.get(name))) this.#forget(name, conversation);
    for (const director of directors) {
      const conversation = this.#conversations.get(director.name) ?? this.#begin(director);
      if (!conversation.isAsking) void this.#askOne(conversation);
    }
  }

  close(): void {
    for (const [name, conversation] of this.#conversations) this.#forget(name, conversation);
  }

  #begin(director: PolledDirector): Conversation {
    const conversation: Conversation = {
      director,
      agent: pinnedAgent(director.certificateSHA256),
      clock: new DirectorClock(),
      end: new AbortController(),
      isAsking: false,
      failure: undefined,
    };
    this.#conversations.set(director.name, conversation);
    return conversation;
  }

  #forget(name: string, { agent, end }: Conversation): void {
    this.#conversations.delete(name);
    end.abort();
    agent.destroy();
  }

  /** Never rejects. */
  async #askOne(conversation: Conversation): Promise<void> {
    const { director, agent, clock, end } = conversation;
    const source = `director ${director.name}`;
    conversation.isAsking = true;
    let advice = '';
    try {
      const authorization = await this.#options.authorization();
      if (authorization === undefined)
        advice = ' The controller has no token for directors: set --director-token-file.';
      const host = director.address.includes(':') ? `[${director.address}]` : director.address;
      const text = await boundedGet({
        source,
        url: new URL(`https://${host}:${director.port}/v1/counters`),
        headers: authorization === undefined ? {} : { authorization },
        agent,
        timeoutMs,
        mostBytes,
        signal: end.signal,
      });
      const document = parseCounters(source, text);
      const offsetMs = clock.offset(document, this.#options.clock.wallMs());
      this.#note(conversation, undefined);
      if (end.signal.aborted) return;
      const takenAtMs = document.monotonicMs + offsetMs;
      const { takenAtMs: lastMs = Number.NEGATIVE_INFINITY } = conversation;
      conversation.takenAtMs = Math.max(lastMs, takenAtMs);
      // A fast response after slow ones lowers the offset, and would look like a reading from the past.
      if (takenAtMs <= lastMs && lastMs - takenAtMs < timeoutMs) return;
      this.#options.onReport({ director: director.name, document, takenAtMs, offsetMs });
    } catch (error) {
      if (end.signal.aborted) return;
      this.#note(conversation, formatErrorForUser(error) + advice);
      this.#options.onFailure?.();
    } finally {
      conversation.isAsking = false;
    }
  }

  #note(conversation: Conversation, failure: string | undefined): void {
    if (conversation.failure === failure) return;
    const { logger } = this.#options;
    const director = conversation.director.name;
    if (failure === undefined) logger.info('a director reports its counters again', { director });
    else
      logger.warn('a director does not report its counters; weights are computed without them', {
        director,
        reason: failure,
      });
    conversation.failure = failure;
  }
}

function isSame(a: PolledDirector, b: PolledDirector | undefined): boolean {
  return (
    b !== undefined &&
    a.address === b.address &&
    a.port === b.port &&
    a.certificateSHA256 === b.certificateSHA256
  );
}
