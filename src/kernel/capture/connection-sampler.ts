import type { Clock } from '#base';
import { FlowTable, type Flow } from './flow-table.ts';
import type { PacketRing } from './packet-ring.ts';
import { SampleBudget } from './sample-budget.ts';
import { bucketCount, prepareFilter, type CaptureScope } from './sample-filter.ts';

export interface SamplerOptions {
  /** Opens the kernel's ring buffer of captured packets, or returns what has failed. */
  readonly openRing: () => PacketRing | string;
  readonly clock: Clock;
}

export interface SampleRequest {
  /** The VIPs and ports to sample. The object should keep its identity while unchanged. */
  readonly scope: CaptureScope;
  /** The VIPs and ports that deserve a larger sample, each as the number that `hashEndpoint` gives. */
  readonly focusEndpoints: readonly number[];
  /** Whether to capture outgoing packets too. Only they show the server of a connection, and its replies. */
  readonly capturesOutgoing: boolean;
}

/** How often the size of the sample is adapted to the traffic. */
const adjustIntervalMs = 1000;
const minPauseMs = 100;
/** The pause between two reads is chosen so that this many frames wait in the ring, which leaves room for a burst. */
const wantedFrames = 1500;
/** The pause grows slowly, because a lull between two bursts would otherwise let the ring overflow. */
const pauseGrowth = 1.25;
const reopenDelayMs = 30_000;
/**
 * An overload is reported once it has kept recurring for this long. A gap of `overloadEndsAfterMs` ends it, because
 * that is long enough to follow handshakes.
 */
const overloadReportDelayMs = 15_000;
const overloadEndsAfterMs = 4000;

/** Samples new connections within a fixed budget of packets. */
export class ConnectionSampler {
  readonly #options: SamplerOptions;
  readonly #budget = new SampleBudget();
  readonly #flows: FlowTable;
  #ring: PacketRing | undefined;
  #failure: { readonly text: string; readonly atMs: number } | undefined;
  #filter:
    | { readonly scope: CaptureScope; readonly compile: ReturnType<typeof prepareFilter>; selection?: string }
    | undefined;
  #overload = { firstMs: -Infinity, lastMs: -Infinity };
  #pauseMs = adjustIntervalMs;
  #readAtMs = -Infinity;
  #adjustedAtMs = -Infinity;

  /** @param onFlow gets each new connection (flow), and returns whether to follow it until `forget` */
  constructor(options: SamplerOptions, onFlow: (flow: Flow) => boolean) {
    this.#options = options;
    this.#flows = new FlowTable(this.#budget, onFlow);
  }

  /** Why there is no usable sample, and what to do about it. */
  get problem(): string | undefined {
    if (this.#failure !== undefined)
      return `It cannot capture packets (${this.#failure.text}). It needs CAP_NET_RAW, AF_PACKET sockets, and 20 KiB of net.core.optmem_max.`;
    const { firstMs, lastMs } = this.#overload;
    return lastMs - firstMs >= overloadReportDelayMs && this.#readAtMs - lastMs < overloadEndsAfterMs
      ? 'It gets more packets than it can sample. Check for a flood, and whether the host has free CPU time.'
      : undefined;
  }

  /** Reads the waiting packets, and adapts the filter. @returns the milliseconds until the next call */
  read(request: SampleRequest): number {
    const { clock } = this.#options;
    const [beforeMs, nowMs] = [this.#readAtMs, clock.monotonicMs()];
    this.#readAtMs = nowMs;
    if (request.scope.listeners.length === 0) this.close();
    else if (this.#ring === undefined) this.#open(nowMs);
    if (this.#ring === undefined) return adjustIntervalMs;
    const offsetMs = nowMs - clock.wallMs();
    let lastMs = beforeMs;
    const { frames, lost } = this.#ring.read((frame) => {
      lastMs = Math.max(lastMs, Math.min(nowMs, frame.wallMs + offsetMs));
      this.#flows.add(frame, lastMs);
    });
    if (lost > 0) this.#flows.recordPacketLoss(lastMs);
    // The sampler is overloaded if it has lost packets, has no room for a connection, or sees less than a quarter of
    // the handshakes with servers. The filter hashes those into `bucketCount` buckets, and passes the first `forwarded`
    // ones.
    if (lost > 0 || this.#flows.isFull || this.#budget.selection.forwarded < bucketCount / 4) {
      const isNew = nowMs - this.#overload.lastMs >= overloadEndsAfterMs;
      this.#overload = { firstMs: isNew ? nowMs : this.#overload.firstMs, lastMs: nowMs };
    }
    if (lost > 0 || nowMs - this.#adjustedAtMs >= adjustIntervalMs) {
      const missedMs = lost > 0 ? ((nowMs - beforeMs) * lost) / (frames + lost) : 0;
      // The VIPs and ports whose clients repeat their SYNs get a larger sample too.
      const focus = new Set([...request.focusEndpoints, ...this.#flows.repeats.choose(nowMs)]);
      this.#budget.adjust(Math.max(1, nowMs - this.#adjustedAtMs - missedMs) / 1000, [...focus]);
      this.#adjustedAtMs = nowMs;
    }
    this.#applyFilter(this.#ring, request, nowMs);
    const idealPauseMs = ((nowMs - beforeMs) * wantedFrames) / (frames + 1);
    this.#pauseMs = Math.max(
      minPauseMs,
      Math.min(adjustIntervalMs, idealPauseMs, pauseGrowth * this.#pauseMs),
    );
    return this.#pauseMs;
  }

  forget(flow: Flow): void {
    this.#flows.forget(flow);
  }

  /** Idempotent. */
  close(): void {
    this.#ring?.close();
    this.#flows.recordPacketLoss(this.#readAtMs);
    this.#ring = this.#filter = this.#failure = undefined;
  }

  #open(nowMs: number): void {
    if (this.#failure !== undefined && nowMs - this.#failure.atMs < reopenDelayMs) return;
    const opened = this.#options.openRing();
    this.#failure = typeof opened === 'string' ? { text: opened, atMs: nowMs } : undefined;
    this.#ring = typeof opened === 'string' ? undefined : opened;
  }

  #applyFilter(ring: PacketRing, { scope, capturesOutgoing }: SampleRequest, nowMs: number): void {
    if (this.#filter?.scope !== scope) this.#filter = { scope, compile: prepareFilter(scope) };
    const { selection } = this.#budget;
    const selectionKey = JSON.stringify([selection, [...selection.endpoints], capturesOutgoing]);
    if (selectionKey === this.#filter.selection) return;
    this.#filter.selection = selectionKey;
    const failure = ring.setFilter(this.#filter.compile(selection));
    ring.setOutgoing(capturesOutgoing);
    this.#flows.capturesOutgoing = capturesOutgoing;
    this.#flows.reselect(nowMs);
    if (failure === undefined) return;
    this.close();
    this.#failure = { text: failure, atMs: nowMs };
  }
}
