import type { DesiredState } from '#plan';
import type { Host } from './host.ts';

/** The kernel updates the packet counters of IPVS services this often. */
const minIntervalMs = 2000;
/** Reading the counters of thousands of services is expensive, so it is done less often. */
const msPerService = 2;

/** Notices whether packets of clients reach this director. */
export class ClientMonitor {
  readonly #traffic: Host['traffic'];
  #last: { readonly packets: bigint; readonly atMs: number } | undefined;
  /** The number of readings in a row without new packets. */
  #quietReadings = Number.POSITIVE_INFINITY;

  constructor(traffic: Host['traffic']) {
    this.#traffic = traffic;
  }

  /**
   * Whether packets have arrived in the last few seconds.
   * @param isMaster whether this director is a VRRP master; if not, nothing is read
   */
  hasClients(isMaster: boolean, { services }: DesiredState, nowMs: number): boolean {
    const last = this.#last;
    if (!isMaster) {
      this.#last = undefined;
      this.#quietReadings = Number.POSITIVE_INFINITY;
    } else if (nowMs - (last?.atMs ?? -Infinity) >= Math.max(minIntervalMs, services.size * msPerService)) {
      let packets = 0n;
      for (const [name, stats] of this.#traffic.observeServiceStats())
        // A service with `isForProbes` carries only our own health checks.
        if (services.has(name) && services.get(name)?.isForProbes !== true) packets += stats?.packetsIn ?? 0n;
      this.#last = { packets, atMs: nowMs };
      this.#quietReadings = last !== undefined && packets > last.packets ? 0 : this.#quietReadings + 1;
    }
    // One quiet reading may fall between two updates of the kernel.
    return this.#quietReadings < 2;
  }
}
