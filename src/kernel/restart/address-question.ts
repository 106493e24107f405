import type { Clock } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

/**
 * `answerMs` is how long other hosts have to reply to a probe before a VIP is first bound. The probe is repeated after
 * `repeatMs` in case it was lost. RFC 5227 waits for seconds to allow for hosts that are slow to wake up, but hosts in
 * a data centre reply within a millisecond.
 */
export const answerMs = 500;
export const repeatMs = 200;

/** Probes addresses for duplicates while the process continues with other work. */
export class AddressQuestion {
  readonly #link: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  readonly #bindings: readonly VipBinding[];
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #askedMs: number;

  constructor(
    link: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>,
    bindings: readonly VipBinding[],
    clock: Pick<Clock, 'monotonicMs'>,
  ) {
    this.#clock = clock;
    this.#askedMs = clock.monotonicMs();
    this.#link = link;
    this.#bindings = bindings;
    if (bindings.length > 0) link.probeForVips(bindings);
  }

  /** Waits for the probe timeout, and resolves with the bindings for which no other host has replied. */
  async awaitFree(): Promise<readonly VipBinding[]> {
    if (this.#bindings.length === 0) return [];
    await this.#waitUntil(repeatMs);
    const taken = new Set(this.#link.listProbeReplies(this.#bindings).keys());
    const open = this.#bindings.filter((binding) => !taken.has(binding));
    this.#link.probeForVips(open);
    // Process startup may have used up the timeout, but the repeated probe still needs time for a reply.
    await this.#waitUntil(Math.max(answerMs, this.#clock.monotonicMs() - this.#askedMs + repeatMs));
    const late = this.#link.listProbeReplies(open);
    return open.filter((binding) => !late.has(binding));
  }

  async #waitUntil(sinceAskedMs: number): Promise<void> {
    const restMs = this.#askedMs + sinceAskedMs - this.#clock.monotonicMs();
    if (restMs > 0) await new Promise((resolve) => setTimeout(resolve, restMs));
  }
}
