/**
 * IPVS caches one route for each server, and forgets it at each edit. If a packet of an entry from before a change to DR
 * fills that cache, the route lacks its next hop (__ip_vs_get_out_rt). The host then looks for its own VIP by ARP, and
 * all new clients of that server fail. Only the deletion of the server ends such entries.
 */
import { listEdits, withEdits, type Clock, type IpAddress } from '#base';
import type { IpvsTable } from '#ipvs';
import { formatEntry, serviceOfEntry, type DesiredState } from '#plan';
import type { Host } from '../host/host.ts';
import { listVipsOf } from '../host/shared-connections.ts';

/** The time for the kernel's worker to expire the entries of deleted servers. */
const expiryMs = 30;
/** An address resolution that began before this host had the VIP is pending for this long. */
const resolutionMs = 3000;

/** Has the plan delete a DR server for a moment if its older entries do harm. Servers are named by `formatEntry`. */
export class OlderEntries {
  /** When the next servers leave or return, in monotonic time. */
  dueAtMs: number | undefined;
  readonly #host: Host;
  readonly #clock: Clock;
  readonly #startMs: number;
  /** The DR servers that this process has not added as such, each with whether it has seen the change. */
  readonly #suspects = new Map<string, boolean>();
  /** When each of their VIPs last had another cause for an address resolution. */
  readonly #awayMs = new Map<IpAddress, number>();
  readonly #harmful = new Set<string>();
  #leaving: readonly string[] = [];
  #table: IpvsTable | undefined;

  constructor(host: Host, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  /** Call it also after the kernel was written. */
  observe(): void {
    const [last, { table }] = [this.#table, this.#host.state];
    this.#table = table;
    for (const { key, was, is } of listEdits(last, table))
      for (const [name, { config }] of (last ? was : is)?.realServers ?? []) {
        const isDirect = is?.realServers.get(name)?.config.forwarding === 'DR';
        if (!isDirect && this.#suspects.size > 0 && this.#suspects.delete(formatEntry(key, name)))
          this.#wait();
        if (!isDirect || (last && config.forwarding === 'DR')) continue;
        this.#suspects.set(formatEntry(key, name), last !== undefined);
        // A UDP server leaves at once, because a flow would keep its old forwarding method for as long as it sends.
        if (last && is.key.kind === 'address' && is.key.protocol === 'UDP')
          this.#harmful.add(formatEntry(key, name));
      }
    if (this.#harmful.size > 0) this.dueAtMs ??= this.#clock.monotonicMs();
  }

  /** Servers leave in two halves, so that the others serve meanwhile. */
  apply(desired: DesiredState, isDriftCheck: boolean): DesiredState {
    this.observe();
    if (isDriftCheck && this.#suspects.size > 0) this.#findHarmful(desired);
    if (this.#clock.monotonicMs() >= (this.dueAtMs ?? -Infinity)) {
      this.#leaving = [...this.#harmful].filter((_, at) => this.#leaving.length > 0 || at % 2 === 0);
      for (const entry of this.#leaving) this.#harmful.delete(entry);
      this.#wait();
    }
    const edits = [...Map.groupBy(this.#leaving, serviceOfEntry)].map(([key, entries]) => {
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

  #wait(): void {
    this.dueAtMs = this.#leaving.length === 0 ? undefined : this.#clock.monotonicMs() + expiryMs;
  }

  #findHarmful(desired: DesiredState): void {
    const { traffic, conflicts, failover } = this.#host;
    const nowMs = this.#clock.monotonicMs();
    const pending = new Set(traffic.listUnresolved('pending'));
    const vipsOf = (entry: string): readonly IpAddress[] => {
      const service = desired.services.get(serviceOfEntry(entry));
      return service === undefined || service.isForProbes ? [] : listVipsOf(service.key, desired);
    };
    const fails = (vip: IpAddress): boolean => {
      if (!conflicts.isBound(vip) || failover?.isElsewhere(vip) === true) this.#awayMs.set(vip, nowMs);
      return pending.has(vip) && nowMs - (this.#awayMs.get(vip) ?? this.#startMs) > resolutionMs;
    };
    const getsClients = (entry: string): boolean => {
      const key = serviceOfEntry(entry);
      return (
        (desired.services.get(key)?.realServers.get(entry.slice(key.length + 1))?.config.weight ?? 0) > 0
      );
    };
    const failing = [...this.#suspects].filter(([entry]) => vipsOf(entry).some(fails) && getsClients(entry));
    // The kernel names only the VIP, so servers that are known to have changed go first.
    const changed = failing.filter(([, isSeen]) => isSeen);
    for (const [entry] of changed.length > 0 ? changed : failing) {
      this.#harmful.add(entry);
      for (const vip of vipsOf(entry)) this.#awayMs.set(vip, nowMs);
    }
  }
}
