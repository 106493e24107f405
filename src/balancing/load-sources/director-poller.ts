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

interface PollState {
  readonly director: PolledDirector;
  readonly agent: Agent;
  /** Maps the director's monotonic clock to the wall clock of this process. */
  readonly clock: DirectorClock;
  readonly abort: AbortController;
  isPending: boolean;
  takenAtMs?: number;
  failure: string | undefined;
}

const timeoutMs = 3000;
/** Enough for half a million real servers at sixty bytes each. */
const maxBytes = 32 * 1024 * 1024;

/**
 * Polls directors for their counters, with one request in flight for each. A slow or unreachable director does not
 * delay the others, and its failure is logged once.
 */
export class DirectorPoller {
  readonly #options: DirectorPollerOptions;
  readonly #states = new Map<string, PollState>();

  constructor(options: DirectorPollerOptions) {
    this.#options = options;
  }

  /** The names of all polled directors. */
  get directors(): readonly string[] {
    return [...this.#states.keys()];
  }

  /** The directors that do not respond, with the reason. */
  get failures(): ReadonlyMap<string, string> {
    const failing = new Map<string, string>();
    for (const [name, { failure }] of this.#states) if (failure !== undefined) failing.set(name, failure);
    return failing;
  }

  /** Polls each director, unless its last request is still pending. Directors that are not listed are forgotten. */
  poll(directors: readonly PolledDirector[]): void {
    const directorsByName = new Map(directors.map((director) => [director.name, director]));
    for (const [name, state] of this.#states)
      if (!hasSameEndpoint(state.director, directorsByName.get(name))) this.#forget(name, state);
    for (const director of directors) {
      const state = this.#states.get(director.name) ?? this.#createState(director);
      if (!state.isPending) void this.#pollDirector(state);
    }
  }

  close(): void {
    for (const [name, state] of this.#states) this.#forget(name, state);
  }

  #createState(director: PolledDirector): PollState {
    const state: PollState = {
      director,
      agent: pinnedAgent(director.certificateSHA256),
      clock: new DirectorClock(),
      abort: new AbortController(),
      isPending: false,
      failure: undefined,
    };
    this.#states.set(director.name, state);
    return state;
  }

  #forget(name: string, { agent, abort }: PollState): void {
    this.#states.delete(name);
    abort.abort();
    agent.destroy();
  }

  /** Never rejects. */
  async #pollDirector(state: PollState): Promise<void> {
    const { director, agent, clock, abort } = state;
    const source = `director ${director.name}`;
    state.isPending = true;
    let hint = '';
    try {
      const authorization = await this.#options.authorization();
      if (authorization === undefined)
        hint = ' The controller has no token for directors: set --director-token-file.';
      const host = director.address.includes(':') ? `[${director.address}]` : director.address;
      const text = await boundedGet({
        source,
        url: new URL(`https://${host}:${director.port}/v1/counters`),
        headers: authorization === undefined ? {} : { authorization },
        agent,
        timeoutMs,
        maxBytes,
        signal: abort.signal,
      });
      const document = parseCounters(source, text);
      const offsetMs = clock.offset(document, this.#options.clock.wallMs());
      this.#logStateChange(state, undefined);
      if (abort.signal.aborted) return;
      const takenAtMs = document.monotonicMs + offsetMs;
      const { takenAtMs: lastMs = Number.NEGATIVE_INFINITY } = state;
      state.takenAtMs = Math.max(lastMs, takenAtMs);
      // The clock offset is estimated from the responses, and a fast response after slow ones lowers it. That reading
      // would seem older than the last one, so it is dropped.
      if (takenAtMs <= lastMs && lastMs - takenAtMs < timeoutMs) return;
      this.#options.onReport({ director: director.name, document, takenAtMs, offsetMs });
    } catch (error) {
      if (abort.signal.aborted) return;
      this.#logStateChange(state, formatErrorForUser(error) + hint);
      this.#options.onFailure?.();
    } finally {
      state.isPending = false;
    }
  }

  #logStateChange(state: PollState, failure: string | undefined): void {
    if (state.failure === failure) return;
    const { logger } = this.#options;
    const director = state.director.name;
    if (failure === undefined) logger.info('a director reports its counters again', { director });
    else
      logger.warn('a director does not report its counters; weights are computed without them', {
        director,
        reason: failure,
      });
    state.failure = failure;
  }
}

function hasSameEndpoint(a: PolledDirector, b: PolledDirector | undefined): boolean {
  return (
    b !== undefined &&
    a.address === b.address &&
    a.port === b.port &&
    a.certificateSHA256 === b.certificateSHA256
  );
}
