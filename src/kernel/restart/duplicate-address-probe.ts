import type { Clock } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

/**
 * `probeTimeoutMs` is how long other hosts have to reply to a probe before a VIP is first bound. The probe is repeated after
 * `probeRepeatMs` in case it was lost. RFC 5227 waits for seconds to allow for hosts that are slow to wake up, but hosts in
 * a data centre reply within a millisecond.
 */
export const probeTimeoutMs = 500;
export const probeRepeatMs = 200;

/** Probes addresses for duplicates while the process continues with other work. */
export class DuplicateAddressProbe {
  readonly #network: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  readonly #bindings: readonly VipBinding[];
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #startedMs: number;

  constructor(
    network: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>,
    bindings: readonly VipBinding[],
    clock: Pick<Clock, 'monotonicMs'>,
  ) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#network = network;
    this.#bindings = bindings;
    if (bindings.length > 0) network.probeForVips(bindings);
  }

  /** Waits for the probe timeout, and resolves with the bindings for which no other host has replied. */
  async awaitFree(): Promise<readonly VipBinding[]> {
    if (this.#bindings.length === 0) return [];
    await this.#waitUntil(probeRepeatMs);
    const taken = new Set(this.#network.listProbeReplies(this.#bindings).keys());
    const withoutReply = this.#bindings.filter((binding) => !taken.has(binding));
    this.#network.probeForVips(withoutReply);
    // Process startup may have used up the timeout, but the repeated probe still needs time for a reply.
    await this.#waitUntil(
      Math.max(probeTimeoutMs, this.#clock.monotonicMs() - this.#startedMs + probeRepeatMs),
    );
    const lateReplies = this.#network.listProbeReplies(withoutReply);
    return withoutReply.filter((binding) => !lateReplies.has(binding));
  }

  async #waitUntil(sinceStartMs: number): Promise<void> {
    const restMs = this.#startedMs + sinceStartMs - this.#clock.monotonicMs();
    if (restMs > 0) await new Promise((resolve) => setTimeout(resolve, restMs));
  }
}
