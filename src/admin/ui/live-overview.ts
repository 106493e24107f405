import { formatErrorForUser, pause, type Clock, type Timers } from '#base';
import type { Overview, OverviewSource } from '#overview';
import { History } from './history.ts';
import { indexOverview, takeSamples, type IndexedOverview } from './reading.ts';

export interface LiveOverviewOptions {
  readonly source: Pick<OverviewSource, 'read' | 'follow'>;
  readonly namespace: string | undefined;
  /** @default chosen by the number of real servers */
  readonly intervalMs?: number | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
}

export interface LiveState {
  /** The newest overview, indexed for the requests of the page. */
  readonly indexedOverview: IndexedOverview;
  readonly history: History;
  readonly intervalMs: number;
  /** The current time by the clock of the source. A cluster's clock may differ from ours. */
  readonly nowMs: number;
  /** Why the overview is out of date, if it is. */
  readonly staleness: string | undefined;
}

const retryMs = 2000;

/** The newest overview of a source, and the history of those before it. */
export class LiveOverview {
  readonly #options: LiveOverviewOptions;
  #intervalMs: number;
  #history: History;
  #indexedOverview: IndexedOverview;
  #failure: string | undefined;
  /** When the newest overview was read, by the clock of the source, and when it arrived, by ours. */
  #newest = { readAtMs: NaN, arrivedMs: NaN };

  /** @throws LvsError if the source cannot be read at all */
  static async open(options: LiveOverviewOptions): Promise<LiveOverview> {
    const first = await options.source.read({ namespace: options.namespace, detail: 'RealServers' });
    return new LiveOverview(options, first);
  }

  private constructor(options: LiveOverviewOptions, first: Overview) {
    this.#options = options;
    this.#intervalMs = options.intervalMs ?? chooseIntervalMs(first);
    this.#history = new History(this.#intervalMs);
    this.#indexedOverview = this.#record(first);
  }

  get state(): LiveState {
    const ageMs = this.#options.clock.wallMs() - this.#newest.arrivedMs;
    const isLate = ageMs > 3 * this.#intervalMs + 2000;
    return {
      indexedOverview: this.#indexedOverview,
      history: this.#history,
      intervalMs: this.#intervalMs,
      nowMs: this.#newest.readAtMs + ageMs,
      staleness:
        this.#failure ??
        (isLate ? 'The source does not respond.' : findOutage(this.#indexedOverview.overview)),
    };
  }

  /** Follows the source until the signal aborts, and starts again after each failure. Never rejects. */
  async follow(signal: AbortSignal): Promise<void> {
    const { source, namespace, timers } = this.#options;
    while (!signal.aborted) {
      try {
        const followOptions = { intervalMs: this.#intervalMs, signal };
        for await (const overview of source.follow({ namespace, detail: 'RealServers' }, followOptions)) {
          const isIntervalChanged = this.#lengthenInterval(overview);
          this.#indexedOverview = this.#record(overview);
          this.#failure = undefined;
          if (isIntervalChanged) break;
        }
      } catch (error) {
        this.#failure = formatErrorForUser(error);
      }
      await pause(timers, retryMs, signal);
    }
  }

  /**
   * Lengthens the interval if the overview has grown, and returns whether it has done so. The interval never shrinks,
   * because each change empties the history.
   */
  #lengthenInterval(overview: Overview): boolean {
    const intervalMs = this.#options.intervalMs ?? chooseIntervalMs(overview);
    if (intervalMs <= this.#intervalMs) return false;
    this.#intervalMs = intervalMs;
    this.#history = new History(intervalMs);
    return true;
  }

  #record(overview: Overview): IndexedOverview {
    const indexedOverview = indexOverview(overview);
    const readAtMs = Date.parse(overview.readAt);
    // A source that fails repeats its last overview.
    if (readAtMs !== this.#newest.readAtMs)
      this.#newest = { readAtMs, arrivedMs: this.#options.clock.wallMs() };
    this.#history.add(readAtMs, takeSamples(indexedOverview));
    return indexedOverview;
  }
}

/**
 * Says why the overview is out of date. A source that has lost contact may still deliver overviews, made of its last
 * data. Their `gaps` note what could not be read.
 */
function findOutage({ gaps, directors }: Overview): string | undefined {
  if (gaps.some(({ subject, reason }) => subject === 'VirtualServices' && reason === 'Unreadable'))
    return 'The API server cannot be read.';
  const isSilent = directors.length > 0 && directors.every(({ isResponding }) => !isResponding);
  return isSilent ? 'No director responds.' : undefined;
}

/**
 * The kernel updates its rates every 2 seconds. A large table is read less often, because each reading costs a director
 * about as much as a Prometheus scrape.
 */
function chooseIntervalMs({ services }: Overview): number {
  const rows = services.reduce((sum, { realServers = [] }) => sum + realServers.length, 0);
  return rows > 5000 ? 10_000 : rows > 1000 ? 5000 : 2000;
}
