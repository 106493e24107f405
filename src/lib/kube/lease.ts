import { formatErrorForUser, isRecord, pause, type Clock, type Logger, type Timers } from '#base';
import type { CallOptions, KubeClient } from './client.ts';
import { isKubeError, KubeError } from './kube-error.ts';
import { apiVersionOf, type KubeObject, type ResourceType } from './kube-object.ts';
import type { KubeTransport } from './transport.ts';

export const leaseType: ResourceType = {
  group: 'coordination.k8s.io',
  version: 'v1',
  plural: 'leases',
  kind: 'Lease',
  isNamespaced: true,
};

export interface LeaderElectionOptions {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly name: string;
  /** Unique for this process. Two processes with the same identity would both believe that they lead. */
  readonly identity: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly logger: Logger;
  /** After this long without a renewal another process may take the lease. @default 15 000 */
  readonly leaseDurationMs?: number;
  /** After this long without a renewal the leader stops by itself. @default 10 000 */
  readonly renewDeadlineMs?: number;
  /** @default 2 000 */
  readonly retryPeriodMs?: number;
  /** Called when this process begins to lead. The signal aborts when it stops. */
  readonly onLeading: (term: AbortSignal) => void;
}

/**
 * The state of this process. A leader has a timer, the fence, which ends its term at the renew deadline by its own
 * clock, whatever happens.
 */
type ElectionState =
  | { readonly kind: 'following' }
  | {
      readonly kind: 'leading';
      readonly term: AbortController;
      /** When the last successful renewal was sent, not when its response arrived. */
      readonly renewedMs: number;
      readonly cancelFence: () => void;
    };

/** A version of the lease, and when this process saw it first. */
interface ObservedLease {
  readonly object: KubeObject;
  readonly holder: string;
  readonly durationMs: number;
  readonly sinceMs: number;
}

/**
 * Elects one leader by a Lease object, as client-go does, with a fence.
 *
 * Flow: a process that finds the lease without a holder, or unchanged for its duration by its own monotonic clock,
 * writes its name into it. The resource version lets only one writer win. The leader renews the lease every retry
 * period. It stops when it has not renewed it for the renew deadline, or when it sees another holder.
 * Guarantees: if all clocks run at about the same speed, two processes never lead at once, even after one of them was
 * paused: it checks the clock before it does anything else. The times in the lease are only for users.
 * Caveat: a write that was sent in time may arrive late. So writes carry resource versions or uids, and
 * `fencedTransport` limits their time to that of the lease.
 */
export class LeaderElection {
  readonly leaseDurationMs: number;
  readonly #options: LeaderElectionOptions;
  readonly #renewDeadlineMs: number;
  readonly #retryPeriodMs: number;
  #state: ElectionState = { kind: 'following' };
  #observed: ObservedLease | undefined;
  #activeRun: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  #lastFailure = '';
  #lastAttemptAtMs: number;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.leaseDurationMs = options.leaseDurationMs ?? 15_000;
    this.#renewDeadlineMs = options.renewDeadlineMs ?? 10_000;
    this.#retryPeriodMs = options.retryPeriodMs ?? 2000;
    this.#lastAttemptAtMs = options.clock.monotonicMs();
  }

  /** Whether this process leads now. It is true only while no other process can have taken the lease. */
  get isLeading(): boolean {
    return this.msSinceRenewal < this.#renewDeadlineMs;
  }

  /** Time since the last successful renewal; Infinity if this process does not lead. */
  get msSinceRenewal(): number {
    return this.#state.kind === 'leading'
      ? this.#options.clock.monotonicMs() - this.#state.renewedMs
      : Number.POSITIVE_INFINITY;
  }

  /**
   * When the last attempt ended, with or without success. An attempt without a response times out by this process's
   * clock.
   */
  get lastAttemptAtMs(): number {
    return this.#lastAttemptAtMs;
  }

  /** The known leader, or an empty string if there is none. */
  get holder(): string {
    return this.#observed?.holder ?? '';
  }

  start(): void {
    if (this.#activeRun !== undefined) return;
    const stop = new AbortController();
    this.#activeRun = { stop, ended: this.#run(stop.signal) };
  }

  /**
   * Stops leading and releases the lease, so that another replica leads within a retry period. Must be called after
   * the work of the leader has ended, because others may begin theirs at once.
   */
  async stop(): Promise<void> {
    const run = this.#activeRun;
    if (run === undefined) return;
    run.stop.abort();
    // A running request may still take the lease.
    await run.ended;
    this.#activeRun = undefined;
    const wasLeading = this.isLeading;
    this.#endTerm('stopped');
    if (wasLeading) await this.#release();
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#attempt();
        this.#lastFailure = '';
      } catch (error) {
        this.#reportFailure(error);
      }
      this.#lastAttemptAtMs = this.#options.clock.monotonicMs();
      // Only a process that does not lead adds jitter, because a leader must not renew late.
      const jitterFactor = this.#state.kind === 'leading' ? 1 : 1 + this.#options.random() * 0.2;
      await pause(this.#options.timers, this.#retryPeriodMs * jitterFactor, signal);
    }
  }

  async #attempt(): Promise<void> {
    // A process that was paused notices here that its term has expired.
    if (this.#state.kind === 'leading' && !this.isLeading) this.#endTerm('not renewed in time');
    if (this.#state.kind === 'leading' && this.#observed !== undefined) {
      await this.#renew(this.#observed);
      return;
    }
    const observed = await this.#observe();
    if (observed === undefined) await this.#create();
    else if (this.#isFree(observed)) await this.#take(observed);
  }

  async #renew(observed: ObservedLease): Promise<void> {
    try {
      await this.#write(observed.object, 'keep');
    } catch (error) {
      if (!isKubeError(error, 'LVS_KUBE_CONFLICT') && !isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
      // Another process or a user wrote the lease, or this process did and the response was lost.
      const current = await this.#observe();
      if (current?.holder === this.#options.identity) await this.#write(current.object, 'keep');
      else
        this.#endTerm(current === undefined ? 'the lease was deleted' : `${current.holder} holds the lease`);
    }
  }

  /** Reads the lease. A new version restarts the wait for its holder. */
  async #observe(): Promise<ObservedLease | undefined> {
    const { client, namespace, name, clock } = this.#options;
    let object: KubeObject;
    try {
      object = await client.get(leaseType, { namespace, name }, this.#callOptions);
    } catch (error) {
      if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
      this.#observed = undefined;
      return undefined;
    }
    const isKnown = this.#observed?.object.metadata.resourceVersion === object.metadata.resourceVersion;
    if (!isKnown) this.#observed = this.#asObserved(object, clock.monotonicMs());
    return this.#observed;
  }

  #asObserved(object: KubeObject, sinceMs: number): ObservedLease {
    const spec = isRecord(object['spec']) ? object['spec'] : {};
    const { holderIdentity, leaseDurationSeconds } = spec;
    return {
      object,
      holder: typeof holderIdentity === 'string' ? holderIdentity : '',
      durationMs:
        typeof leaseDurationSeconds === 'number' ? leaseDurationSeconds * 1000 : this.leaseDurationMs,
      sinceMs,
    };
  }

  #isFree({ holder, durationMs, sinceMs }: ObservedLease): boolean {
    if (holder === '' || holder === this.#options.identity) return true;
    const silentMs = this.#options.clock.monotonicMs() - sinceMs;
    return silentMs >= Math.max(durationMs, this.leaseDurationMs);
  }

  async #create(): Promise<void> {
    const { namespace, name } = this.#options;
    const empty = {
      apiVersion: apiVersionOf(leaseType),
      kind: leaseType.kind,
      metadata: { namespace, name },
    };
    await this.#write(empty, 'take').catch(ignoreConflict);
  }

  async #take(observed: ObservedLease): Promise<void> {
    await this.#write(observed.object, 'take').catch(ignoreConflict);
  }

  /** Writes this process's name and the time. If it succeeds, the lease counts from the moment before the write. */
  async #write(last: KubeObject, purpose: 'take' | 'keep'): Promise<void> {
    const { client, identity, clock } = this.#options;
    const spec = isRecord(last['spec']) ? last['spec'] : {};
    const now = formatMicroTime(clock.wallMs());
    const transitions = typeof spec['leaseTransitions'] === 'number' ? spec['leaseTransitions'] : -1;
    const isTakenOver = purpose === 'take' && spec['holderIdentity'] !== identity;
    const next: KubeObject = {
      ...last,
      spec: {
        ...spec,
        holderIdentity: identity,
        leaseDurationSeconds: Math.ceil(this.leaseDurationMs / 1000),
        renewTime: now,
        ...(isTakenOver ? { acquireTime: now, leaseTransitions: transitions + 1 } : {}),
      },
    };
    const sentMs = clock.monotonicMs();
    const isNew = last.metadata.resourceVersion === undefined;
    const written = isNew
      ? await client.create(leaseType, next, this.#callOptions)
      : await client.update(leaseType, next, this.#callOptions);
    this.#observed = this.#asObserved(written, sentMs);
    this.#lead(sentMs);
  }

  /**
   * The timeout leaves a leader time for two attempts before the renew deadline. `usesLeaseConnection` uses a connection that is
   * kept free, so that a renewal never waits behind other requests.
   */
  get #callOptions(): CallOptions {
    return { timeoutMs: Math.ceil(this.#renewDeadlineMs / 2), usesLeaseConnection: true };
  }

  #lead(renewedMs: number): void {
    const { clock, timers, logger, onLeading } = this.#options;
    const last = this.#state;
    const leftMs = renewedMs + this.#renewDeadlineMs - clock.monotonicMs();
    // The response arrived after the renew deadline of this write.
    if (leftMs <= 0) return this.#endTerm('renewed too late');
    if (last.kind === 'leading') last.cancelFence();
    const term = last.kind === 'leading' ? last.term : new AbortController();
    const cancelFence = timers.after(leftMs, () => this.#endTerm('not renewed in time'));
    this.#state = { kind: 'leading', term, renewedMs, cancelFence };
    if (last.kind === 'leading') return;
    logger.info('leading', { lease: this.#options.name, identity: this.#options.identity });
    onLeading(term.signal);
  }

  #endTerm(reason: string): void {
    if (this.#state.kind !== 'leading') return;
    const { term, cancelFence } = this.#state;
    cancelFence();
    this.#state = { kind: 'following' };
    this.#options.logger.info('not leading any more', { lease: this.#options.name, reason });
    term.abort(notLeader('the term', reason));
  }

  async #release(): Promise<void> {
    const { client, clock } = this.#options;
    const last = this.#observed?.object;
    if (last === undefined) return;
    const spec = isRecord(last['spec']) ? last['spec'] : {};
    const renewTime = formatMicroTime(clock.wallMs());
    const released = { ...last, spec: { ...spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime } };
    try {
      await client.update(leaseType, released, this.#callOptions);
    } catch (error) {
      // The other processes wait until the lease expires, as after a crash.
      this.#reportFailure(error);
    }
  }

  #reportFailure(error: unknown): void {
    const reason = formatErrorForUser(error);
    if (reason === this.#lastFailure) return;
    this.#lastFailure = reason;
    this.#options.logger.warn('lease request failed', { lease: this.#options.name, reason });
  }
}

/**
 * The transport of a leader. It rejects writes while this process does not lead, and limits their timeout to the rest
 * of the lease. Reads are not limited.
 */
export function fencedTransport(transport: KubeTransport, election: LeaderElection): KubeTransport {
  return {
    async request(request) {
      if (request.method === 'GET') return transport.request(request);
      if (!election.isLeading)
        throw notLeader(`${request.method} ${request.path}`, 'another replica may lead');
      const leaseLeftMs = Math.ceil(election.leaseDurationMs - election.msSinceRenewal);
      return transport.request({
        ...request,
        timeoutMs: Math.min(request.timeoutMs ?? leaseLeftMs, leaseLeftMs),
      });
    },
    stream: (request) => transport.stream(request),
    close: () => transport.close(),
  };
}

function notLeader(operation: string, reason: string): KubeError {
  return new KubeError('LVS_KUBE_NOT_LEADER', `${operation}: ${reason}`, { operation });
}

function ignoreConflict(error: unknown): void {
  // Another process was faster.
  if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
}

/** metav1.MicroTime. */
export function formatMicroTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace('Z', '000Z');
}
