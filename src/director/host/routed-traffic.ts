import type { TrafficStats } from '../../ipvs/index.ts';

/** A service without a packet for this long gets its clients from no router any more. Speakers withdraw an address within a second. */
const quietMs = 10_000;

/**
 * Tells whether routers still lead clients of withdrawn addresses here. When they do not, the end of a connection passes another
 * director, and the kernel of this one would list it for 15 minutes.
 */
export class RoutedTraffic {
  readonly #counts = new Map<
    string,
    { readonly packets: bigint; readonly sinceMs: number; readonly firstMs: number }
  >();

  /**
   * Once a second.
   * @param services whose addresses are withdrawn
   * @returns quiet: those that no packet has reached for a while; isStillLed: to others packets come although routers had that time
   */
  look(
    services: readonly string[],
    stats: ReadonlyMap<string, Pick<TrafficStats, 'packetsIn'> | undefined>,
    nowMs: number,
  ): { readonly quiet: ReadonlySet<string>; readonly isStillLed: boolean } {
    const quiet = new Set<string>();
    let isStillLed = false;
    for (const service of services) {
      const packets = stats.get(service)?.packetsIn ?? 0n;
      const last = this.#counts.get(service) ?? { packets, sinceMs: nowMs, firstMs: nowMs };
      const sinceMs = last.packets === packets ? last.sinceMs : nowMs;
      this.#counts.set(service, { ...last, packets, sinceMs });
      if (nowMs - sinceMs >= quietMs) quiet.add(service);
      else isStillLed ||= sinceMs - last.firstMs >= quietMs;
    }
    return { quiet, isStillLed };
  }

  forget(): void {
    this.#counts.clear();
  }
}
