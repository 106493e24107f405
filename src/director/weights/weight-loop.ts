import { formatErrorForUser, type Caches, type IpAddress, type Timers, type Problem } from '#base';
import type { Failover } from '#failover';
import type { Peers } from '#peers';
import { applyAdvisedWeights, type DesiredState } from '#plan';
import type { WeightsExplanation } from '#weight-pools';
import { LoadReader, thisDirector, type LoadReaderOptions } from './load-reader.ts';
import { decodeCounters, decodeWeights, encodeCounters, encodeWeights } from './peer-messages.ts';
import { ServiceWeights } from './service-weights.ts';
import { listWeightedServices } from './weighted-services.ts';

export interface WeightLoopOptions extends LoadReaderOptions {
  readonly host: LoadReaderOptions['host'] & {
    readonly failover: Pick<Failover, 'isMaster' | 'mustKeepRoutedVips'> | undefined;
  };
  /** Undefined in a preview, which measures nothing and leaves computed weights as they are in the kernel. */
  readonly running:
    | {
        readonly timers: Timers;
        /** Undefined if there are no other directors. */
        readonly peers: Pick<Peers, 'lastMessagesOf' | 'listen' | 'send'> | undefined;
        /** Called when the kernel needs other weights. */
        readonly onWeights: () => void;
        /** Called when the reason for the weights of a VirtualService has changed. */
        readonly onReasonChange: () => void;
      }
    | undefined;
}

/** The load is read at this interval. The kernel updates its counters every two seconds. */
const intervalMs = 1000;
/** If the master has not repeated its weights for this long, this director stops copying them and computes its own. */
const copyLifetimeMs = 5000;
/** After a larger step of the wall clock, earlier measurements do not fit later ones. */
const clockJumpMs = 2000;

/**
 * Weights that follow the load, on a standalone director.
 *
 *   counters of the kernel and of other directors ─┐
 *   servers' reports, Prometheus ──────────────────┤► ServiceWeights ─► desired state, and the other directors
 *   servers and their health ──────────────────────┘
 *
 * The VRRP master computes the weights, and the others copy them: a standby sees no load, and directors that share
 * routed VIPs would drift apart. A director that hears no master computes them itself. A reconcile never waits for a
 * source.
 */
export class WeightLoop {
  readonly #options: WeightLoopOptions;
  readonly #reader: LoadReader;
  #services = new Map<string, ServiceWeights>();
  #declared: DesiredState | undefined;
  /** The declared state with the present weights; undefined after either has changed. */
  #stateWithWeights: DesiredState | undefined;
  #nowMs = Number.NEGATIVE_INFINITY;
  #clockOffsetMs: number | undefined;
  /** The reasons for the weights of all services at the last tick, as one text that reveals a change. */
  #summaries = '';
  /** Why the last reading of the load has failed, if it has. */
  #loadReadFailure: string | undefined;
  #cancel: (() => void) | undefined;

  constructor(options: WeightLoopOptions) {
    this.#options = options;
    this.#reader = new LoadReader(options);
    options.running?.peers?.listen('weights', (bytes, from) => this.#receiveWeights(bytes, from));
    options.running?.peers?.listen('counters', (bytes, from) => this.#receiveCounters(bytes, from));
    this.#schedule();
  }

  /** Returns the same object while the declared state and the weights are the same. */
  apply(declared: DesiredState, caches?: Caches): DesiredState {
    if (declared !== this.#declared) this.#setDeclared(declared);
    if (this.#services.size === 0) return declared;
    this.#stateWithWeights ??= applyAdvisedWeights(
      declared,
      new Map(
        [...this.#services.values()].flatMap(({ service, kernelWeights }) =>
          [...service.services.keys()].map((name) => [name, kernelWeights] as const),
        ),
      ),
      caches,
    );
    return this.#stateWithWeights;
  }

  /**
   * Explains the weights of a VirtualService.
   * @param key its `namespace/name`
   * @returns undefined if the configured weights apply
   */
  explain(key: string): WeightsExplanation | undefined {
    const weights = this.#services.get(key);
    if (weights === undefined) return undefined;
    const countingPeers = this.#options.running?.peers?.lastMessagesOf('counters').keys() ?? [];
    const peers = weights.service.reach === 'OnLink' ? [] : [...countingPeers];
    return weights.explain([
      { name: thisDirector, failure: this.#loadReadFailure },
      ...peers.map((name) => ({ name, failure: undefined })),
    ]);
  }

  get faults(): ReadonlyMap<string, Problem> {
    return new Map(
      [...this.#services].flatMap(([key, { pool }]) => (pool?.fault ? [[key, pool.fault]] : [])),
    );
  }

  close(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#services.clear();
    this.#reader.close();
  }

  #setDeclared(declared: DesiredState): void {
    const { host, health, running } = this.#options;
    const { memory } = health.readStats();
    const previousServices = this.#services;
    this.#declared = declared;
    this.#stateWithWeights = undefined;
    this.#services = new Map();
    const addresses = new Set<string>();
    for (const service of listWeightedServices(declared)) {
      previousServices.get(service.key)?.update(service, memory);
      const weights = previousServices.get(service.key) ?? new ServiceWeights(service, host.state.table);
      this.#services.set(service.key, weights);
      if (running === undefined ? !weights.hasWeights : !this.#isCopying(weights))
        weights.compute(this.#nextTimeMs());
      weights.updateKernelWeights();
      for (const { spec } of service.realServers)
        for (const address of spec.addresses ?? []) addresses.add(address);
    }
    this.#reader.setDesired(declared, addresses);
  }

  #schedule(): void {
    this.#cancel = this.#options.running?.timers.after(intervalMs, () => {
      this.#schedule();
      this.#tick().then(
        () => (this.#loadReadFailure = undefined),
        (error: unknown) => this.#noteFailure(error),
      );
    });
  }

  async #tick(): Promise<void> {
    const { health, running } = this.#options;
    const allWeights = [...this.#services.values()];
    const nowMs = this.#nextTimeMs();
    const { memory } = health.readStats();
    for (const weights of allWeights) {
      weights.update(weights.service, memory);
      weights.pool?.setCountersFailure(this.#loadReadFailure);
      if (!this.#isCopying(weights)) weights.compute(nowMs);
      this.#publish(weights);
      const message = this.#isMaster(weights) ? weights.toMessage() : undefined;
      if (message !== undefined) this.#send(() => encodeWeights(message));
    }
    const summaries = allWeights.map(({ reasonFingerprint }) => reasonFingerprint).join();
    if (summaries !== this.#summaries) running?.onReasonChange();
    this.#summaries = summaries;
    if (allWeights.length === 0) return;
    const counters = await this.#reader.read(allWeights.flatMap(({ pool }) => pool ?? []));
    // Counters are sent only for VIPs that several directors serve. The clients of an on-link VIP all reach its master,
    // so the others have nothing to add.
    const services = counters.services.filter(({ virtualService }) => {
      const weights = this.#services.get(virtualService);
      return weights !== undefined && weights.service.reach !== 'OnLink' && !this.#isMaster(weights);
    });
    this.#send(() => encodeCounters({ ...counters, services }));
  }

  #publish(weights: ServiceWeights): void {
    if (!weights.updateKernelWeights()) return;
    this.#stateWithWeights = undefined;
    this.#options.running?.onWeights();
  }

  #send(encode: () => readonly Buffer[]): void {
    const peers = this.#options.running?.peers;
    if (peers !== undefined) for (const datagram of encode()) peers.send(datagram);
  }

  #receiveWeights(bytes: Buffer, from: IpAddress): void {
    const message = decodeWeights(bytes);
    const weights = message && this.#services.get(message.virtualService);
    if (message === undefined || weights === undefined || this.#isMaster(weights)) return;
    weights.copyFromPeer(message, from, this.#options.clock.monotonicMs());
  }

  #receiveCounters(bytes: Buffer, from: IpAddress): void {
    const document = decodeCounters(bytes);
    if (document !== undefined) this.#reader.receiveCounters(from, document);
  }

  /** For routed VIPs, the master is the one director that VRRP elects never to withdraw them. */
  #isMaster({ service: { reach } }: ServiceWeights): boolean {
    const { failover } = this.#options.host;
    return (reach === 'Routed' ? failover?.mustKeepRoutedVips : failover?.isMaster) === true;
  }

  #isCopying(weights: ServiceWeights): boolean {
    const ageMs = this.#options.clock.monotonicMs() - weights.copiedAtMs;
    return !this.#isMaster(weights) && ageMs < copyLifetimeMs;
  }

  /**
   * Returns the wall-clock time, and never the same value twice, because a `WeightPool` gives a new server its weight
   * only when the time has advanced.
   */
  #nextTimeMs(): number {
    const { clock } = this.#options;
    const wallMs = clock.wallMs();
    const offsetMs = wallMs - clock.monotonicMs();
    const isJump = Math.abs(offsetMs - (this.#clockOffsetMs ?? offsetMs)) >= clockJumpMs;
    this.#clockOffsetMs = offsetMs;
    if (isJump) for (const weights of this.#services.values()) weights.forgetLoad();
    this.#nowMs = isJump ? wallMs : Math.max(wallMs, this.#nowMs + 0.01);
    return this.#nowMs;
  }

  #noteFailure(error: unknown): void {
    const failure = formatErrorForUser(error);
    if (failure !== this.#loadReadFailure)
      this.#options.logger.warn('the load cannot be read; weights stay as they are', { error });
    this.#loadReadFailure = failure;
  }
}
