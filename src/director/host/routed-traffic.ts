import type { TrafficStats } from '#ipvs';

/**
 * A service that has received no packet for this long is no longer routed here. BGP speakers withdraw a VIP within a
 * second.
 */
const quietMs = 10_000;

/**
 * Detects whether routers still send traffic for withdrawn VIPs here. Once they stop, connections close through another
 * director, while this kernel would keep listing them for 15 minutes.
 */
export class RoutedTraffic {
  /**
   * For each service: its packet count, since when that is unchanged (`sinceMs`), and when the watch began (`firstMs`).
   */
  readonly #counts = new Map<
    string,
    { readonly packets: bigint; readonly sinceMs: number; readonly firstMs: number }
  >();
  /**
   * The last count that `hasNewClients` got, when its first call was (`firstMs`), and when the count last grew
   * (`grownMs`).
   */
  #handshakeCount: { readonly count: number; readonly firstMs: number; readonly grownMs: number } | undefined;

  /**
   * Compares the packet counts with those of the last call. Must be called once a second.
   * @param services the services with withdrawn VIPs
   * @returns `quiet`: the services that have received no packet for `quietMs`. `isStillRoutedHere`: whether any other
   * of them still receives packets, although routers have had that long to converge.
   */
  check(
    services: readonly string[],
    stats: ReadonlyMap<string, Pick<TrafficStats, 'packetsIn'> | undefined>,
    nowMs: number,
  ): { readonly quiet: ReadonlySet<string>; readonly isStillRoutedHere: boolean } {
    const quiet = new Set<string>();
    let isStillRoutedHere = false;
    for (const service of services) {
      const packets = stats.get(service)?.packetsIn ?? 0n;
      const last = this.#counts.get(service) ?? { packets, sinceMs: nowMs, firstMs: nowMs };
      const sinceMs = last.packets === packets ? last.sinceMs : nowMs;
      this.#counts.set(service, { ...last, packets, sinceMs });
      if (nowMs - sinceMs >= quietMs) quiet.add(service);
      else isStillRoutedHere ||= sinceMs - last.firstMs >= quietMs;
    }
    return { quiet, isStillRoutedHere };
  }

  /**
   * Restarts the time that routers get to converge. Call it if the packets so far may have been relayed by other
   * directors, and not sent by routers.
   */
  restartConvergenceTimer(nowMs: number): void {
    for (const [service, count] of this.#counts) this.#counts.set(service, { ...count, firstMs: nowMs });
  }

  /**
   * Whether new clients still arrive, although routers have had time to converge. They must come from routers, because
   * no director relays a SYN.
   * @param count the number of incomplete handshakes among the connections that this director has recorded for
   * relaying. A drained director completes none.
   */
  hasNewClients(count: number, nowMs: number): boolean {
    const last = this.#handshakeCount ?? { count, firstMs: nowMs, grownMs: nowMs };
    const grownMs = count > last.count || count === Number.POSITIVE_INFINITY ? nowMs : last.grownMs;
    this.#handshakeCount = { ...last, count, grownMs };
    return count > 0 && grownMs - last.firstMs >= quietMs;
  }

  forget(): void {
    this.#handshakeCount = undefined;
    this.#counts.clear();
  }
}
