import { objectKey } from '#base';
import { directorPodSelector, podType, type ClusterConnection } from '#cluster';
import {
  findService,
  formatStatsArguments,
  parseConnectionList,
  parseDirectorStats,
  withStats,
  type ConnectionList,
  type ConnectionQuery,
  type DirectorStats,
  type StatsQuery,
  type MissingData,
  type Overview,
  type OverviewQuery,
} from '#overview';
import { isForbidden } from './read-cluster.ts';
import { readDirectorPod } from './records.ts';
import { StatsFeed, type FeedResult, type StatsSource } from './stats-feed.ts';
import { listMissingData, withNamespaceHint, type Watches } from './watches.ts';

export interface LiveFiguresOptions {
  readonly connection: ClusterConnection;
  /** If undefined, the pods of the directors are searched for. */
  readonly directorNamespace: string | undefined;
  /** How long a director may take to respond. With 0, no director is asked. */
  readonly liveTimeoutMs: number;
  /** Set for repeated readings. Each director then streams its figures at this interval. */
  readonly intervalMs?: number;
}

/** The subject of a gap. A gap (`MissingData`) is the overview's note on something that could not be read. */
const gapSubject = 'live figures';

/** The chart's default namespace of the directors. It is tried if the user may not list pods in all namespaces. */
const usualNamespace = 'lvs-directors';

/**
 * Reads the live figures (the kernel's current counters and weights) of all directors at once, by running `lvs-operator
 * stats` in their pods. It serves one reading or a series of them.
 */
export class LiveFigures {
  readonly #options: LiveFiguresOptions;
  readonly #watches: Watches;
  readonly #signal: AbortSignal;
  #feeds = new Map<string, StatsFeed<DirectorStats>>();

  constructor(options: LiveFiguresOptions, watches: Watches, signal: AbortSignal) {
    this.#options = options;
    this.#watches = watches;
    this.#signal = signal;
  }

  /**
   * Adds the figures, and a gap for each director that sends none. `focus` is the object that the user inspects, and
   * `detail` says how much is wanted of all other services. Never rejects.
   */
  async addTo(overview: Overview, { detail, focus }: OverviewQuery): Promise<Overview> {
    const { connection, liveTimeoutMs: timeoutMs, intervalMs } = this.#options;
    const service = focus && findService(overview, focus);
    // A VirtualService that is not in the overview is asked for anyway, because a deleted one may still drain.
    const fallbackFocus = focus?.kind === 'VirtualService' ? [objectKey(focus)] : [];
    const needsFigures =
      detail !== 'Statuses' ||
      service !== undefined ||
      fallbackFocus.length > 0 ||
      focus?.kind === 'Director';
    if (!needsFigures || timeoutMs === 0) return overview;
    const { running, gaps } = await this.#findRunningPods();
    if (running === undefined) return { ...overview, gaps: [...overview.gaps, ...gaps] };
    const query = {
      detail,
      focus:
        service?.virtualServices.map((name) => objectKey({ namespace: service.object.namespace, name })) ??
        fallbackFocus,
    };
    const [oldFeeds, newFeeds] = [this.#feeds, new Map<string, StatsFeed<DirectorStats>>()];
    const readings = overview.directors.map(
      async ({ name: director, reason }): Promise<FeedResult<DirectorStats>> => {
        const pod = running.find(({ nodeName }) => nodeName === director);
        // The pod of a dead node still counts as running.
        if (pod === undefined || reason === 'NodeNotReady') return { gap: notRunningGap(director) };
        const key = JSON.stringify([pod.name, query]);
        const feed =
          oldFeeds.get(key) ??
          new StatsFeed({
            connection,
            source: directorStatsSource(director, pod, query),
            timeoutMs,
            intervalMs,
            signal: this.#signal,
          });
        newFeeds.set(key, feed);
        return feed.read();
      },
    );
    this.#feeds = newFeeds;
    await Promise.all([...oldFeeds].filter(([key]) => !newFeeds.has(key)).map(([, feed]) => feed.close()));
    return withResults(overview, await Promise.all(readings));
  }

  /** Searches the connections of all directors. Returns the response of each, or why there is none. Never rejects. */
  async search(
    { directors }: Overview,
    query: ConnectionQuery,
  ): Promise<readonly (ConnectionList | MissingData)[]> {
    const { connection, liveTimeoutMs } = this.#options;
    const subject = 'connections';
    if (liveTimeoutMs === 0)
      return [{ subject, reason: 'Unreadable', message: 'With --live-timeout=0, no director is asked.' }];
    const { running, gaps } = await this.#findRunningPods();
    if (running === undefined) return gaps;
    if (directors.length === 0)
      return [{ subject, reason: 'NotRunning', message: 'There is no Director that you may list.' }];
    const responses = directors.map(async ({ name: director, reason }) => {
      const pod = running.find(({ nodeName }) => nodeName === director);
      if (pod === undefined || reason === 'NodeNotReady') return notRunningGap(director);
      const args = ['stats', `--connections=${JSON.stringify(query)}`];
      const feed = new StatsFeed({
        connection,
        source: {
          title: `Director ${director}`,
          gapFields: { subject, director },
          pod,
          container: 'director',
          args,
          parse: parseConnectionList,
        },
        timeoutMs: liveTimeoutMs + 1000 * query.seconds,
        intervalMs: undefined,
        signal: this.#signal,
      });
      const result = await feed.read();
      await feed.close();
      return 'stats' in result ? result.stats : result.gap;
    });
    return Promise.all(responses);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#feeds.values()].map((feed) => feed.close()));
  }

  async #findRunningPods() {
    const pods = await this.#readPods();
    if (!pods.isListed)
      return { gaps: listMissingData(pods, gapSubject).map((gap) => withNamespaceHint(gap, 'director')) };
    // A tenant can give its own pods the labels of a director, but not the host's network.
    const running = pods.items.filter(({ isRunning, hasHostNetwork }) => isRunning && hasHostNetwork);
    const namespaces = [...new Set(running.map(({ namespace }) => namespace))];
    return namespaces.length > 1 ? { gaps: [ambiguousGap(namespaces)] } : { running, gaps: [] };
  }

  async #readPods() {
    const { directorNamespace: configuredNamespace } = this.#options;
    const read = (namespace: string | undefined) =>
      this.#watches.read(podType, readDirectorPod, { ...directorPodSelector(''), namespace });
    const pods = await read(configuredNamespace);
    if (!isForbidden(pods) || configuredNamespace !== undefined) return pods;
    const usualPods = await read(usualNamespace);
    return usualPods.items.length > 0 ? usualPods : pods;
  }
}

function directorStatsSource(
  director: string,
  pod: StatsSource<DirectorStats>['pod'],
  query: StatsQuery,
): StatsSource<DirectorStats> {
  return {
    title: `Director ${director}`,
    gapFields: { subject: gapSubject, director },
    pod,
    container: 'director',
    args: formatStatsArguments(query),
    parse: (line) => {
      const stats = parseDirectorStats(line);
      return stats?.director.name === director ? stats : undefined;
    },
  };
}

function withResults(overview: Overview, results: readonly FeedResult<DirectorStats>[]): Overview {
  const stats = results.flatMap((result) => ('stats' in result ? result.stats : []));
  // A missing permission is the same gap for all directors.
  const gaps = new Map(
    results.flatMap((result) => ('gap' in result ? [[result.gap.message, result.gap] as const] : [])),
  );
  const notResponding = new Map(
    [...gaps.values()].filter(({ reason }) => reason === 'NotResponding').map((gap) => [gap.director, gap]),
  );
  const directors = overview.directors.map((director) => {
    const gap = director.state === 'NotReady' ? undefined : notResponding.get(director.name);
    return gap === undefined
      ? director
      : { ...director, state: 'Unknown' as const, reason: gap.reason, message: gap.message };
  });
  // Live figures list all real servers, so the gaps about truncated statuses no longer apply.
  const remainingGaps = overview.gaps.filter(({ reason }) => reason !== 'Truncated' || stats.length === 0);
  return withStats({ ...overview, directors, gaps: [...remainingGaps, ...gaps.values()] }, stats);
}

function notRunningGap(director: string): MissingData {
  return {
    subject: gapSubject,
    director,
    reason: 'NotRunning',
    message: `Director ${director} has no running pod.`,
  };
}

function ambiguousGap(namespaces: readonly string[]): MissingData {
  const message = `The namespaces ${namespaces.join(' and ')} have pods of directors. Choose one with --director-namespace.`;
  return { subject: gapSubject, reason: 'Unreadable', message };
}
