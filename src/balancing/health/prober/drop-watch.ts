import { hasConntrackDropped, type ConntrackReading } from '#runtime';
import { isSilence, type ProbeOutcome } from '../policy/outcome.ts';
import type { ProbeSpec } from '../probe-spec.ts';

/** Timeouts within this time share one reading of conntrack's drop counters. */
const readIntervalMs = 100;

/**
 * Recognizes probes that a full conntrack table may have dropped on this host. Exempting probes from conntrack would
 * be worse: one that got the source port of an SNAT connection would reset it, and stateful firewalls and network
 * policies would drop the responses.
 */
export class ConntrackDropDetector {
  readonly #read: () => ConntrackReading | undefined;
  #last: ConntrackReading | undefined = { entries: 0, limit: 0, drops: 0 };
  #readAtMs = -Infinity;
  #droppedAtMs = -Infinity;

  constructor(read: () => ConntrackReading | undefined) {
    this.#read = read;
  }

  /**
   * Whether conntrack has dropped packets while this probe ran, and that could have caused its failure. The counters
   * are read only after such a failure.
   */
  mayHaveDropped(type: ProbeSpec['type'], outcome: ProbeOutcome, startMs: number, nowMs: number): boolean {
    if (outcome.kind !== 'failed') return false;
    const { reason } = outcome;
    const isSilent = isSilence(type, reason);
    // A dropped datagram fails at once, with EPERM.
    if (!isSilent && reason !== 'ConnectFailed') return false;
    if (!isSilent || nowMs - this.#readAtMs >= readIntervalMs) {
      const reading = this.#read();
      if (hasConntrackDropped(this.#last, reading)) this.#droppedAtMs = nowMs;
      this.#last = reading ?? this.#last;
      this.#readAtMs = nowMs;
    }
    return this.#droppedAtMs >= startMs;
  }
}
