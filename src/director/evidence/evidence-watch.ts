import { isEqualJson, isLvsError, isSameMap, type IpAddress, type Logger, type Timers } from '#base';
import { Checker, sharedNowMs, startProbeWorker } from '#health';
import type { DesiredState } from '#plan';
import { hasConntrackDropped, readConntrack, type ConntrackReading, type TransitionLog } from '#runtime';
import type { HealthState } from '../health/director-health.ts';
import type { HostState } from '../host/host-state.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import { CapacityWatch, type CapacityWatchOptions } from './capacity-watch.ts';
import { collectEvidence } from './collect-evidence.ts';
import { conntrackFullMessage, describeSamplingProblem, noEvidence, type Evidence } from './evidence.ts';
import { FullServers } from './full-servers.ts';
import { ServiceIndex } from './service-index.ts';
import { TrafficWatch, type TrafficWatchOptions } from './traffic-watch.ts';
import { VipProber } from './vip-prober.ts';

export interface EvidenceWatchOptions extends CapacityWatchOptions, TrafficWatchOptions {
  readonly traffic: CapacityWatchOptions['traffic'] &
    TrafficWatchOptions['traffic'] &
    Pick<HostTraffic, 'listUnresolvedNeighbours'>;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly transitionLog: TransitionLog;
  /** Returns the desired state with health applied and the host's state, or undefined before the first reconcile. */
  readonly readCurrentState: () =>
    | {
        readonly desired: DesiredState;
        readonly host: Pick<HostState, 'table' | 'addresses'>;
        readonly health?: Pick<HealthState, 'refusing'>;
      }
    | undefined;
  /** Called only when the evidence has changed. */
  readonly onEvidence: (evidence: Evidence) => void;
}

/** How often the counters of the kernel and conntrack are read. The kernel updates its counters every two seconds. */
const intervalMs = 5000;
/** conntrack counts as full until it has dropped nothing for this long. */
const conntrackFullMs = 20_000;

/**
 * Finds out whether clients are served. It runs on its own timer, and only the status reads its result, never the
 * reconcile loop.
 */
export class EvidenceWatch {
  readonly #options: EvidenceWatchOptions;
  readonly #trafficWatch: TrafficWatch;
  readonly #prober: VipProber;
  readonly #capacityWatch: CapacityWatch;
  /** The real servers that are at their `upperThreshold`. */
  readonly #fullServers = new FullServers();
  /** How full the kernel's tables are, and which resources are short. */
  #capacity = noEvidence.capacity;
  #serviceIndex: ServiceIndex | undefined;
  #evidence = noEvidence;
  #conntrack: ConntrackReading | undefined;
  #conntrackFullUntilMs = -Infinity;
  #cancelTimer = (): void => {};
  #lastReadMs = -Infinity;

  constructor(options: EvidenceWatchOptions) {
    this.#options = options;
    const { timers, logger } = options;
    this.#trafficWatch = new TrafficWatch(options);
    this.#capacityWatch = new CapacityWatch(options);
    const onCheckStatesChanged = (): void => this.#logErrors(() => this.#publish());
    this.#prober = new VipProber(
      new Checker({
        timers,
        logger,
        onCheckStatesChanged,
        nowMs: sharedNowMs,
        startWorker: startProbeWorker,
      }),
    );
  }

  /** The first reading waits, so that it does not slow the start. */
  start(): void {
    this.#schedule(1000);
  }

  async stop(): Promise<void> {
    this.#trafficWatch.close();
    this.#cancelTimer();
    await this.#prober.close();
  }

  #schedule(delayMs: number): void {
    this.#cancelTimer = this.#options.timers.after(delayMs, () =>
      this.#schedule(this.#logErrors(() => this.#read()) ?? 1000),
    );
  }

  /**
   * Logs errors instead of throwing them, because mere reporting must never end the director. If the kernel cannot be
   * read, the reconcile loop reports that.
   */
  #logErrors<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.#options.logger[isLvsError(error) ? 'debug' : 'error']('the traffic was not read', { error });
      return undefined;
    }
  }

  /** @returns the time until the next call */
  #read(): number | undefined {
    const current = this.#options.readCurrentState();
    if (current === undefined) return undefined;
    const { desired, host } = current;
    const nowMs = this.#options.clock.monotonicMs();
    const isDue = nowMs - this.#lastReadMs >= intervalMs;
    // The index is rebuilt at once only if the number of services has changed. Other changes, such as the frequent ones
    // of weights, wait for the next interval.
    if (
      this.#serviceIndex?.desired.services.size !== desired.services.size ||
      (isDue && this.#serviceIndex.desired !== desired)
    )
      this.#serviceIndex = new ServiceIndex(
        desired,
        host.addresses.map(({ ip }) => ip),
      );
    const { pauseMs, mayHaveChanged } = this.#trafficWatch.sample(this.#serviceIndex, nowMs);
    if (isDue) {
      this.#lastReadMs = nowMs;
      const conntrack = readConntrack();
      if (hasConntrackDropped(this.#conntrack, conntrack))
        this.#conntrackFullUntilMs = nowMs + conntrackFullMs;
      this.#conntrack = conntrack;
      this.#capacity = this.#capacityWatch.read(this.#serviceIndex, conntrack, nowMs);
      this.#trafficWatch.readCounters(this.#serviceIndex, nowMs);
      this.#fullServers.read(this.#serviceIndex, this.#options.traffic);
    }
    if (isDue || mayHaveChanged) {
      this.#publish();
      this.#prober.update(desired, host.table, this.#evidence.servers);
    }
    return pauseMs;
  }

  #publish(): void {
    if (this.#serviceIndex === undefined) return;
    const nowMs = this.#options.clock.monotonicMs();
    const before = this.#evidence;
    let unresolved: ReadonlySet<IpAddress> | undefined;
    let neighbours: ReturnType<HostTraffic['observeNeighbours']> | undefined;
    const collected = collectEvidence(
      {
        index: this.#serviceIndex,
        traffic: this.#trafficWatch,
        prober: this.#prober,
        isUnresolved: (rip) =>
          (unresolved ??= new Set(this.#options.traffic.listUnresolvedNeighbours())).has(rip),
        listNeighbours: () => (neighbours ??= this.#options.traffic.observeNeighbours()),
        servicesWithRefusals: this.#options.readCurrentState()?.health?.refusing,
        reportedFaults: Map.groupBy(before.servers, ({ service }) => service),
      },
      nowMs,
    );
    const services = new Map([
      ...collected.services,
      ...[...this.#fullServers.faults].filter(([key]) => !collected.services.has(key)),
    ]);
    const after = {
      ...collected,
      services,
      fullServers: this.#fullServers.serverKeys,
      capacity: this.#capacity,
      isConntrackFull: nowMs < this.#conntrackFullUntilMs,
    };
    if (isSameEvidence(before, after)) return;
    this.#evidence = after;
    logEvidence(before, after, this.#options);
    this.#options.onEvidence(after);
  }
}

/** `proofs` says for each VirtualService what has shown that it works: client traffic, or a probe through the VIP. */
function isSameEvidence(a: Evidence, b: Evidence): boolean {
  const toJson = (evidence: Evidence) => ({
    ...evidence,
    services: [...evidence.services],
    proofs: undefined,
  });
  return isSameMap(a.proofs, b.proofs) && isEqualJson(toJson(a), toJson(b));
}

function logEvidence(
  before: Evidence,
  after: Evidence,
  { logger, transitionLog }: EvidenceWatchOptions,
): void {
  if (after.samplingProblem !== undefined && after.samplingProblem !== before.samplingProblem)
    logger.warn(describeSamplingProblem(after.samplingProblem));
  if (after.isConntrackFull && !before.isConntrackFull) logger.warn(conntrackFullMessage);
  if (before.isConntrackFull && !after.isConntrackFull) logger.info('conntrack drops no more connections');
  for (const { reason, message } of after.capacity.shortages)
    if (!before.capacity.shortages.some((shortage) => shortage.reason === reason)) logger.warn(message);
  for (const [object, { service, reason, message }] of after.services)
    if (before.services.get(object)?.message !== message)
      transitionLog.write('warn', 'clients are not served', {
        object,
        service,
        cause: reason,
        detail: message,
      });
  for (const [object, { service }] of before.services)
    if (!after.services.has(object))
      transitionLog.write('info', 'no more clients are seen to fail', { object, service });
}
