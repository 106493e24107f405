/** Keeps a director's record of the connections to routed VIPs: in nftables if the kernel can, and else in ipsets. */
import { type Clock, type IpFamily } from '#base';
import {
  hasTrait,
  rulesOfVip,
  type HostNetwork,
  type PacketRules,
  type Ring,
  type RingEntry,
  type RingState,
} from '#host-network';
import { readConnectionTable, type TableEntry } from '#ipvs';

export interface RingRecordOptions {
  readonly link: Pick<HostNetwork, 'ringSets' | 'ringTable'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** See table-resend.ts for why a large table cannot be read to its end. */
const longestReadMs = 60_000;
const entriesPerCommit = 1000;

const statesOfIpvs: Readonly<Record<string, RingState>> = {
  SYN_RECV: 'new',
  ESTABLISHED: 'open',
  FIN_WAIT: 'closed',
  CLOSE_WAIT: 'closed',
  LAST_ACK: 'closed',
  TIME_WAIT: 'closed',
};

export class RingRecord {
  readonly #options: RingRecordOptions;
  /** Whether the nftables sets lack connections that IPVS has. */
  #needsFilling = false;
  #isFilling = false;
  /** When they have every connection again. Undefined if this process has not filled them. */
  #completeAtMs: number | undefined;

  constructor(options: RingRecordOptions) {
    this.#options = options;
  }

  /**
   * The ipsets of version 0.4.0 go on deciding until the nftables sets have caught up with them. They then stay unused,
   * because a saved firewall that names them may be loaded again.
   */
  choose(current: Ring['record'] = 'Nftables'): Ring['record'] {
    const { link, clock } = this.#options;
    if (!link.ringTable.isAvailable) return 'Ipsets';
    const isComplete = !this.#needsFilling && clock.monotonicMs() >= (this.#completeAtMs ?? Infinity);
    return current === 'Nftables' || isComplete ? 'Nftables' : 'Both';
  }

  /** Creates or repairs what the iptables rules of this ring need. @throws LvsError */
  provide(ring: Ring, families: readonly IpFamily[], inForce: PacketRules | undefined): void {
    // The kernel allocates a whole ipset before it finds that one of that name exists.
    const added = families.filter(
      (family) => inForce?.ring === undefined || !hasTrait(inForce, 'routed', family),
    );
    if (ring.record !== 'Nftables' && added.length > 0) this.#options.link.ringSets.create(added);
    // iptables still sets the TTL for two laps of the old ring. A packet that runs out of it would be reset, so it is
    // dropped until the new rules are in force.
    const isTooLong = ring.members.length >= 2 * ((inForce?.ring ?? ring).members.length + 1);
    this.#keepTables(isTooLong ? { ...ring, isJoining: true } : ring, families);
  }

  /** Call it once a second with the rules that are in force. @throws LvsError */
  follow(rules: PacketRules, ring: Ring): void {
    this.#keepTables(ring, listFamilies(rules));
    const isDue = this.#needsFilling || (ring.record === 'Both' && this.#completeAtMs === undefined);
    if (isDue && !this.#isFilling) void this.#fill(rules, ring);
  }

  /** @throws LvsError */
  count(record: Ring['record'], states: readonly RingState[], families: readonly IpFamily[]): number {
    const sets = this.#options.link[record === 'Nftables' ? 'ringTable' : 'ringSets'];
    return states
      .flatMap((state) => families.map((family) => sets.count(state, family)))
      .reduce((a, b) => a + b, 0);
  }

  remove(): void {
    this.#options.link.ringSets.remove();
    this.#options.link.ringTable.remove();
  }

  #keepTables(ring: Ring, families: readonly IpFamily[]): void {
    if (ring.record === 'Ipsets') return;
    for (const family of families)
      if (this.#options.link.ringTable.keep(ring, family)) this.#needsFilling = true;
  }

  async #fill(rules: PacketRules, { idleSeconds }: Ring): Promise<void> {
    const startMs = this.#options.clock.monotonicMs();
    // By then, each connection has had a packet or has expired.
    this.#completeAtMs = startMs + 1000 * idleSeconds;
    this.#needsFilling = false;
    this.#isFilling = true;
    if (await this.#copyFromIpvs(rules, startMs + longestReadMs).catch(() => false))
      this.#completeAtMs = startMs;
    this.#isFilling = false;
  }

  /** @returns whether it has copied all connections */
  async #copyFromIpvs(rules: PacketRules, deadlineMs: number): Promise<boolean> {
    const { link, clock } = this.#options;
    const entries: RingEntry[] = [];
    // Connections that came by sync belong to another director, and the reader leaves them out of this file.
    for await (const step of readConnectionTable('/proc/net/ip_vs_conn_sync')) {
      entries.push(...step.flatMap((entry) => asRingEntry(entry, rules) ?? []));
      while (entries.length >= entriesPerCommit)
        if (!link.ringTable.add(entries.splice(0, entriesPerCommit))) return false;
      if (clock.monotonicMs() > deadlineMs) return false;
    }
    return link.ringTable.add(entries);
  }
}

function asRingEntry(entry: TableEntry, rules: PacketRules): RingEntry | undefined {
  const state = statesOfIpvs[entry.state];
  if (entry.protocol !== 'TCP' || state === undefined) return undefined;
  const isRelayed = rulesOfVip(rules, entry.vip).routed.some(
    ({ port, endPort }) => port <= entry.port && entry.port <= endPort,
  );
  return isRelayed ? { ...entry, state } : undefined;
}

export function listFamilies(rules: PacketRules): readonly IpFamily[] {
  return (['IPv4', 'IPv6'] as const).filter((family) => hasTrait(rules, 'routed', family));
}
