import type { IpAddress } from '#base';
import type { Flow } from '#capture';
import { minFailureShare, listFailed } from './failing-run.ts';
import { ignoreScansAndLoneSyns, updateFindings, type Attempt, type Findings } from './findings.ts';
import {
  endTimeMsOf,
  hasResponse,
  isFault,
  classifyDelivery,
  classifyHandshake,
  classifyResponse,
  type Outcome,
} from './outcome.ts';

/** A sampled connection, and its real server once that is known. */
export interface Sample {
  readonly flow: Flow;
  server: string | undefined;
  isNat: boolean;
}

/** How long a sampled connection counts. */
const windowMs = 30_000;
/** How long a sampled connection counts while its client still waits for a response, as from a server that hangs. */
const waitingWindowMs = 90_000;
/** A SYN may wait this long for the server's MAC address. */
const maxForwardingDelayMs = 3000;
const maxRememberedClients = 64;
/**
 * A service has lost its clients if enough of the clients that it has served before fail now: this many, or three
 * quarters of them.
 */
const minLostClients = 8;
/**
 * An unusual share of failures within `recentMs` makes a service suspect for `suspicionMs`. More of its connections are
 * then sampled, for long enough to confirm a fault.
 */
const recentMs = 12_000;
const suspicionMs = 30_000;

const stages = ['delivery', 'response', 'handshake'] as const;
type Stage = (typeof stages)[number];

/**
 * What the sample of connections shows about one IPVS service. Each stage of a connection is evaluated on its own: the
 * handshake, the server's response, and the delivery of that response to the client. A finding is a fault of one server
 * that is certain enough to report. Times are monotonic.
 */
export class ServiceRecord {
  samples: Sample[] = [];
  findings: Findings = new Map();
  servedAtMs: number | undefined;
  /** Whether clients that the service has served before fail now. */
  hasLostClients = false;
  /** The destinations (hashes of VIP and port) with failures, of which the sampler should capture more connections. */
  suspectDestinations: readonly number[] = [];
  readonly #findingsByStage = new Map<Stage, Findings>();
  /** When the last fault of each server ended. Connections that began before then cannot count towards a new fault. */
  readonly #recoveredMs = new Map<string | undefined, number>();
  readonly #servedClients = new Set<IpAddress>();
  /** The size of the shortest request that has got a response. */
  #minRequestBytes: number | undefined;
  #evaluatedMs = -Infinity;
  #suspectUntilMs = -Infinity;
  /**
   * The share of failures that is normal for this service. When a suspicion ends without a finding, the share at that
   * time becomes the normal one.
   */
  #usualFailureShare = 0;

  /**
   * Updates the findings from the samples.
   * @param service `responds` says whether its port or its health check shows that requests get responses
   */
  evaluate(service: { readonly serverCount: number; readonly responds: boolean }, nowMs: number): void {
    this.#evaluatedMs = nowMs;
    for (const sample of this.samples) this.#recordServed(sample);
    // The size from which a request counts as one that should get a response.
    const minBytes = this.#minRequestBytes ?? (service.responds ? 1 : Infinity);
    let failed: readonly Attempt[] = [];
    for (const stage of stages) {
      if (
        !this.#findingsByStage.has(stage) &&
        !this.samples.some((sample) => isFault(classifyStage(stage, sample, minBytes, nowMs)))
      )
        continue;
      const attempts = this.samples
        .filter(({ flow, server }) => flow.startMs >= (this.#recoveredMs.get(server) ?? -Infinity))
        .map((sample) => ({
          flow: sample.flow,
          server: sample.server,
          outcome: classifyStage(stage, sample, minBytes, nowMs),
          atMs: stage === 'handshake' ? sample.flow.startMs : endTimeMsOf(sample.flow),
        }));
      this.#evaluateStage(stage, attempts, nowMs);
      failed = failed.concat(listFailed(attempts));
    }
    const hasEarlierFailures =
      this.findings.size > 0 || this.suspectDestinations.length > 0 || this.#usualFailureShare > 0;
    if (failed.length === 0 && !hasEarlierFailures) return;
    this.findings = new Map(stages.flatMap((stage) => [...(this.#findingsByStage.get(stage) ?? [])]));
    const lostClients = new Set(
      failed
        .filter(({ atMs, server }) => server !== undefined && atMs > (this.servedAtMs ?? Infinity))
        .map(({ flow }) => flow.client),
    );
    const hasLostEnough =
      [...lostClients].filter((client) => this.#servedClients.has(client)).length >=
      Math.min(minLostClients, 0.75 * this.#servedClients.size);
    this.hasLostClients =
      this.findings.size > 0 && (this.hasLostClients || (lostClients.size > 0 && hasLostEnough));
    this.#updateSuspects(failed, service.serverCount, nowMs);
  }

  /**
   * Whether recent connections arrive at this host, and none gets as far as IPVS. Once the service has served, only
   * clients that it has served count, because a firewall may ban the others.
   */
  get isUnreached(): boolean {
    const recent = this.samples.slice(
      this.samples.findLastIndex(
        ({ flow, server }) => server !== undefined || flow.isEstablished || flow.forwardedTo !== undefined,
      ) + 1,
    );
    // `isForwardedSynSampled` means that the sample would include the SYN that this host forwards to a server.
    return recent.some(
      ({ flow }) =>
        flow.isForwardedSynSampled &&
        flow.startMs < this.#evaluatedMs - maxForwardingDelayMs &&
        (this.servedAtMs === undefined || this.#servedClients.has(flow.client)),
    );
  }

  /** Forgets the failures of a server that is out of service, so that it returns without them. */
  forgetFailures(server: string, nowMs: number): void {
    this.#recoveredMs.set(server, nowMs);
    for (const [stage, findings] of this.#findingsByStage)
      this.#findingsByStage.set(stage, new Map([...findings].filter(([name]) => name !== server)));
  }

  /** Removes the connections that are too old to count. */
  expire(nowMs: number, forget: (flow: Flow) => void): void {
    this.samples = this.samples.filter(({ flow, isNat }) => {
      const isWaiting =
        isNat && flow.requestBytes > 0 && flow.clientEndMs === undefined && !hasResponse(flow);
      const isKept =
        nowMs - (isNat ? endTimeMsOf(flow) : flow.startMs) < (isWaiting ? waitingWindowMs : windowMs);
      if (!isKept) forget(flow);
      return isKept;
    });
    for (const [server, atMs] of this.#recoveredMs)
      if (nowMs - atMs > waitingWindowMs) this.#recoveredMs.delete(server);
  }

  #recordServed({ flow, server }: Sample): void {
    if (!flow.isEstablished || (flow.isForwardedSynSampled && server === undefined)) return;
    // The size of a request is known only if the sample has included packets without SYN, FIN or RST (`plainSeenMs`).
    if (flow.plainSeenMs > 0 && hasResponse(flow))
      this.#minRequestBytes = Math.min(this.#minRequestBytes ?? Infinity, flow.requestBytes);
    if (flow.startMs <= (this.servedAtMs ?? -Infinity)) return;
    this.servedAtMs = flow.startMs;
    this.hasLostClients = false;
    this.#servedClients.add(flow.client);
    if (this.#servedClients.size <= maxRememberedClients) return;
    const [oldest = flow.client] = this.#servedClients;
    this.#servedClients.delete(oldest);
  }

  #evaluateStage(stage: Stage, attempts: readonly Attempt[], nowMs: number): void {
    const before = this.#findingsByStage.get(stage) ?? new Map<string, never>();
    const counted =
      stage === 'handshake'
        ? ignoreScansAndLoneSyns(attempts, (client) => this.#servedClients.has(client))
        : attempts;
    const after = updateFindings(before, counted, nowMs);
    for (const server of before.keys()) if (!after.has(server)) this.#recoveredMs.set(server, nowMs);
    if (after.size > 0) this.#findingsByStage.set(stage, after);
    else this.#findingsByStage.delete(stage);
  }

  #updateSuspects(failed: readonly Attempt[], serverCount: number, nowMs: number): void {
    const recent = failed.filter(({ atMs }) => nowMs - atMs < recentMs);
    const share =
      recent.length / Math.max(1, this.samples.filter(({ flow }) => nowMs - flow.startMs < recentMs).length);
    if (this.findings.size === 0 && nowMs < this.#suspectUntilMs) return;
    const isSuspicionOver = this.findings.size === 0 && this.suspectDestinations.length > 0;
    this.#usualFailureShare = isSuspicionOver ? share : Math.min(this.#usualFailureShare, 2 * share);
    const isUnusual = share > this.#usualFailureShare + minFailureShare / 2 / serverCount;
    if (isUnusual && this.findings.size === 0) this.#suspectUntilMs = nowMs + suspicionMs;
    const destinations = new Set([
      ...failed.slice(-2).map(({ flow }) => flow.vipEndpoint),
      ...this.suspectDestinations,
    ]);
    this.suspectDestinations = isUnusual || this.findings.size > 0 ? [...destinations].slice(0, 2) : [];
  }
}

function classifyStage(
  stage: Stage,
  { flow, isNat }: Sample,
  minRequestBytes: number,
  nowMs: number,
): Outcome {
  if (stage === 'handshake') return classifyHandshake(flow, isNat, nowMs);
  if (!isNat) return 'unclear';
  return stage === 'response'
    ? classifyResponse(flow, minRequestBytes, nowMs)
    : classifyDelivery(flow, nowMs);
}
