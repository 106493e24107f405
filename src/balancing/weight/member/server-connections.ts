import { ConnectionHistory, type HistoryPoint } from './connection-history.ts';
import type { ConnectionReading } from '../types.ts';

/** The connections of a real server in a span of time. Totals are interpolated, so there are fractions. */
export interface ConnectionFlow {
  readonly spanMs: number;
  readonly arrivals: number;
  readonly completions: number;
  /** Mean of the active connections over the span. */
  readonly meanActive: number;
}

/**
 * The connections of one real server, over all directors and virtual services. Counters are added up; a connection
 * that a sync daemon copied counts once.
 */
export class ServerConnections {
  readonly #sources = new Map<string, CounterSource>();

  /**
   * @param isOfThisService whether the reading is for the virtual service whose weights are computed
   * @returns whether the reading is plausible
   */
  add(reading: ConnectionReading, isOfThisService: boolean): boolean {
    const key = `${reading.director} ${reading.virtualService ?? ''}`;
    const copies = reading.synchronisedConnections ?? 0;
    const syncGroup =
      reading.syncGroup === undefined ? key : `${reading.syncGroup} ${reading.virtualService ?? ''} sync`;
    let source = this.#sources.get(key);
    if (source === undefined) {
      source = {
        history: new ConnectionHistory(),
        isOfThisService,
        syncGroup,
        from: emptyPoint(),
        to: emptyPoint(),
      };
      this.#sources.set(key, source);
    }
    source.syncGroup = syncGroup;
    const active = reading.activeConnections - copies;
    return copies >= 0 && source.history.add(reading.atMs, reading.totalConnections, active);
  }

  /** The time of the last reading from any director for this virtual service. */
  get lastReadingMs(): number {
    let last = -Infinity;
    for (const { history, isOfThisService } of this.#sources.values())
      if (isOfThisService) last = Math.max(last, history.lastReadingMs);
    return last;
  }

  /** Forgets directors that have not reported for minutes. */
  forgetSilent(nowMs: number): void {
    for (const [key, { history }] of this.#sources)
      if (nowMs - history.lastReadingMs > forgetAfterMs) this.#sources.delete(key);
  }

  /** The time span that is covered by every director that still reports. */
  knownSpan(nowMs: number, scope: Scope): { readonly sinceMs: number; readonly untilMs: number } {
    let sinceMs = -Infinity;
    let untilMs = Infinity;
    for (const { history, isOfThisService } of this.#sources.values()) {
      if (!isOfThisService && scope === 'VirtualService') continue;
      if (nowMs - history.lastReadingMs >= directorGoneAfterMs) continue;
      sinceMs = Math.max(sinceMs, history.knownSinceMs, history.interruptedAtMs);
      untilMs = Math.min(untilMs, history.knownUntilMs);
    }
    return { sinceMs, untilMs: untilMs === Infinity ? -Infinity : untilMs };
  }

  /** Connections that are active now. */
  activeNow(nowMs: number): number {
    return sumOverGroups(this.#sources.values(), 'VirtualService', ({ history }) =>
      nowMs - history.lastReadingMs < directorGoneAfterMs ? history.active : 0,
    );
  }

  /** The active connections of the last readings, the newest first. */
  recentActive(nowMs: number): readonly number[] {
    const sources = [...this.#sources.values()].filter(
      ({ isOfThisService, history }) =>
        isOfThisService && nowMs - history.lastReadingMs < directorGoneAfterMs,
    );
    if (sources.length <= 1) return sources[0]?.history.recentActive ?? [];
    const length = Math.min(...sources.map(({ history }) => history.recentActive.length));
    return Array.from({ length }, (_, age) =>
      sumOverGroups(sources, 'VirtualService', ({ history }) => history.recentActive[age] ?? 0),
    );
  }

  /**
   * @returns undefined if a director did not cover the whole span, or its counter restarted in it, because the counts
   * of the other directors would be mistaken for the total
   */
  flowBetween(fromMs: number, toMs: number, scope: Scope): ConnectionFlow | undefined {
    let arrivals = 0;
    const usedSources: CounterSource[] = [];
    for (const source of this.#sources.values()) {
      if (!source.isOfThisService && scope === 'VirtualService') continue;
      const { history } = source;
      const isSilent = toMs > history.lastReadingMs + directorGoneAfterMs;
      if (isSilent && fromMs > history.lastReadingMs + directorGoneAfterMs) continue;
      if (isSilent || history.knownSinceMs > fromMs) return undefined;
      if (history.interruptedAtMs > fromMs && history.interruptedAtMs - restartUncertaintyMs < toMs)
        return undefined;
      history.read(fromMs, source.from);
      history.read(toMs, source.to);
      arrivals += source.to.total - source.from.total;
      usedSources.push(source);
    }
    if (usedSources.length === 0 || toMs <= fromMs) return undefined;
    const activeAtEnd = sumOverGroups(usedSources, scope, ({ to }) => to.active);
    const activeGrowth = activeAtEnd - sumOverGroups(usedSources, scope, ({ from }) => from.active);
    // `area` is the integral of the active connections over time, in connection milliseconds.
    const area = sumOverGroups(usedSources, scope, ({ from, to }) => to.connectionMs - from.connectionMs);
    const spanMs = toMs - fromMs;
    return { spanMs, arrivals, completions: Math.max(0, arrivals - activeGrowth), meanActive: area / spanMs };
  }
}

/** The connections of this virtual service, or all connections that use the CPU of the pod. */
export type Scope = 'VirtualService' | 'Pod';

/** The counters of one director for one virtual service. */
interface CounterSource {
  readonly history: ConnectionHistory;
  readonly isOfThisService: boolean;
  // Sources of one group have copies of each other's connections, made by the sync daemon.
  syncGroup: string;
  /**
   * The counters at the start (`from`) and the end (`to`) of a span. The objects are reused, so that a pass over
   * thousands of servers allocates nothing.
   */
  readonly from: HistoryPoint;
  readonly to: HistoryPoint;
}

/** A director that has not reported for this long probably forwards no more connections. */
const directorGoneAfterMs = 10_000;
const forgetAfterMs = 300_000;
/** The uncertainty of a counter restart, which happens at some time between two readings. */
const restartUncertaintyMs = 10_000;

/** Adds up a value over the sources. Within a sync group only the highest counts, because the others are copies. */
function sumOverGroups(
  sources: Iterable<CounterSource>,
  scope: Scope,
  value: (source: CounterSource) => number,
): number {
  let sum = 0;
  let groups: Map<string, number> | undefined;
  let first: CounterSource | undefined;
  for (const source of sources) {
    if (!source.isOfThisService && scope === 'VirtualService') continue;
    const amount = value(source);
    // Nearly always there is one director; then a map would cost more than the rest of this function.
    if (first === undefined) [first, sum] = [source, amount];
    else {
      groups ??= new Map([[first.syncGroup, sum]]);
      groups.set(source.syncGroup, Math.max(groups.get(source.syncGroup) ?? 0, amount));
    }
  }
  return groups === undefined ? sum : [...groups.values()].reduce((left, right) => left + right, 0);
}

function emptyPoint(): HistoryPoint {
  return { atMs: 0, total: 0, active: 0, connectionMs: 0 };
}
