/**
 * Repairs a server whose forwarding method has changed to DR while it had connections. IPVS caches one route for each
 * server, and forgets it at each edit. If a packet of a connection from before the change fills that cache again, the
 * route lacks its next hop (__ip_vs_get_out_rt). The host then looks for its own VIP by ARP, and all new clients of
 * that server fail. Only deleting the server ends those old connections.
 */
import { listEdits, withEdits, type Clock, type IpAddress } from '#base';
import type { IpvsTable } from '#ipvs';
import { formatEntry, serviceOfEntry, type DesiredState } from '#plan';
import type { Host } from '../host/host.ts';
import { listVipsOf } from '../host/shared-connections.ts';

/** The time that the kernel's worker needs to expire the connections of deleted servers. */
const expiryMs = 30;
/**
 * An address resolution that began before this host had the VIP is pending for at most this long. It has three probes
 * of a second each, and the kernel's timers fire late.
 */
const resolutionMs = 3500;

/**
 * Makes the plan delete a DR server for a moment, and add it again, if its old connections break its route. Servers are
 * keyed by `formatEntry`.
 */
export class StaleRouteRepair {
  /** When the next servers are deleted from the kernel or added again, in monotonic time. */
  dueAtMs: number | undefined;
  readonly #host: Host;
  readonly #clock: Clock;
  readonly #startMs: number;
  /**
   * The DR servers that may have old connections, because this process has not added them as DR servers. The value is
   * true if this process has seen their method change, and false if they were already in the kernel at its start.
   */
  readonly #suspectServers = new Map<string, boolean>();
  /**
   * When each VIP was first seen on this host or last repaired, and Infinity while it is elsewhere. An ARP request for
   * it is normal until then, and no sign of a broken route.
   */
  readonly #presentSinceMs = new Map<IpAddress, number>();
  readonly #toRepair = new Set<string>();
  /** The servers that are deleted from the kernel at the moment, and return at `dueAtMs`. */
  #deletedServers: readonly string[] = [];
  #table: IpvsTable | undefined;

  constructor(host: Host, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  /** Notes the servers whose method has changed to DR. Call it also after the kernel was written. */
  observe(): void {
    const [last, { table }] = [this.#table, this.#host.state];
    this.#table = table;
    for (const { key, oldValue, newValue } of listEdits(last, table))
      for (const [name, { config }] of (last ? oldValue : newValue)?.realServers ?? []) {
        const isDirect = newValue?.realServers.get(name)?.config.forwarding === 'DR';
        if (!isDirect && this.#suspectServers.size > 0 && this.#suspectServers.delete(formatEntry(key, name)))
          this.#scheduleReturn();
        if (!isDirect || (last && config.forwarding === 'DR')) continue;
        this.#suspectServers.set(formatEntry(key, name), last !== undefined);
        // A UDP server leaves at once, because a flow would keep its old forwarding method for as long as it sends.
        if (last && newValue.key.kind === 'address' && newValue.key.protocol === 'UDP')
          this.#toRepair.add(formatEntry(key, name));
      }
    if (this.#toRepair.size > 0) this.dueAtMs ??= this.#clock.monotonicMs();
  }

  /** Marks the servers to repair as removed. They are deleted in two halves, so that the others serve meanwhile. */
  apply(desired: DesiredState, isDriftCheck: boolean): DesiredState {
    this.observe();
    if (isDriftCheck && this.#suspectServers.size > 0) this.#findBrokenRoutes(desired);
    if (this.#clock.monotonicMs() >= (this.dueAtMs ?? -Infinity)) {
      this.#deletedServers = [...this.#toRepair].filter(
        (_, at) => this.#deletedServers.length > 0 || at % 2 === 0,
      );
      for (const entry of this.#deletedServers) this.#toRepair.delete(entry);
      this.#scheduleReturn();
    }
    const edits = [...Map.groupBy(this.#deletedServers, serviceOfEntry)].map(([key, entries]) => {
      const service = desired.services.get(key);
      const servers = [...(service?.realServers ?? [])].map(
        ([name, server]) =>
          [
            name,
            entries.includes(formatEntry(key, name))
              ? { ...server, intent: 'ForceRemoved' as const }
              : server,
          ] as const,
      );
      return [key, service && { ...service, realServers: new Map(servers) }] as const;
    });
    return edits.length === 0
      ? desired
      : { ...desired, services: withEdits(desired.services, new Map(edits)) };
  }

  #scheduleReturn(): void {
    this.dueAtMs = this.#deletedServers.length === 0 ? undefined : this.#clock.monotonicMs() + expiryMs;
  }

  /**
   * Queues the suspect servers for repair if the host is looking for one of their VIPs by ARP, which shows a broken
   * route.
   */
  #findBrokenRoutes(desired: DesiredState): void {
    const { traffic, conflicts, failover } = this.#host;
    const nowMs = this.#clock.monotonicMs();
    const unresolvedIps = new Set(traffic.listUnresolvedNeighbours('pending'));
    const vipsOf = (entry: string): readonly IpAddress[] => {
      const service = desired.services.get(serviceOfEntry(entry));
      return service === undefined || service.isForProbes ? [] : listVipsOf(service.key, desired);
    };
    const isResolvingOwnVip = (vip: IpAddress): boolean => {
      if (!conflicts.isBound(vip) || failover?.isHeldElsewhere(vip) === true)
        this.#presentSinceMs.set(vip, Infinity);
      else if (this.#presentSinceMs.get(vip) === Infinity) this.#presentSinceMs.set(vip, nowMs);
      const presentMs = nowMs - (this.#presentSinceMs.get(vip) ?? this.#startMs);
      return unresolvedIps.has(vip) && presentMs > resolutionMs;
    };
    const getsClients = (entry: string): boolean => {
      const key = serviceOfEntry(entry);
      return (
        (desired.services.get(key)?.realServers.get(entry.slice(key.length + 1))?.config.weight ?? 0) > 0
      );
    };
    const failing = [...this.#suspectServers].filter(
      ([entry]) => vipsOf(entry).some(isResolvingOwnVip) && getsClients(entry),
    );
    // The neighbour table names only the VIP and not the server, so servers that are known to have changed are repaired
    // first.
    const changed = failing.filter(([, wasChangeSeen]) => wasChangeSeen);
    for (const [entry] of changed.length > 0 ? changed : failing) {
      this.#toRepair.add(entry);
      for (const vip of vipsOf(entry)) this.#presentSinceMs.set(vip, nowMs);
    }
  }
}
