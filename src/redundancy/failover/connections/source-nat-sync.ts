/**
 * Replicates SNAT state to the other directors, because the IPVS sync daemon does not know it. That state is in
 * conntrack entries, and their copies on another director are called replicas. Each director gets the exact source port
 * of each connection. Deriving it from the client's port would need no messages, but two clients with the same port
 * could then end up in each other's connection after a failover.
 *
 * The conntrack table is polled, because events would cost time for every connection, and most end within a second.
 *
 * conntrackd could copy the entries too, but would be another daemon.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isLvsError, type Clock, type IpAddress, type LvsError } from '#base';
import type { SourceNatEntry, ConntrackTable } from '#host-network';
import { readConntrack } from '#runtime';

/**
 * The shortest time between two reads of the conntrack table. It is below a second, so that each call of `collect`,
 * which comes once a second, can read.
 */
const minReadIntervalMs = 800;
/**
 * The pause after a read, for each entry that the kernel listed and for each that it had to search. A large table is
 * thus read less often, and takes a fifth of a core at most. The pause is not derived from the duration of the read,
 * because that would include all other work of the process.
 */
const pauseMsPerEntry = { listed: 0.05, searched: 0.002 };
/**
 * The entries are divided into this many parts by source port, and each read sends one part again. That renews the
 * replicas on the other directors, and makes up for lost datagrams.
 */
const partCount = 30;
/**
 * A read sends one part for each `partIntervalMs` that has passed since the last read, so that no replica expires
 * before it is renewed.
 */
const partIntervalMs = 10_000;
/** Entries are handed on in batches of at least this size, which fill their datagrams. */
const batchEntries = 256;
/** Writing a replica takes up to 70 µs, so the other directors would drop datagrams at a higher rate. */
const entriesPerMs = 8;
/**
 * How many times a new entry is sent if its VIP has moved away. It is sent several times because the new master cannot
 * repeat an entry that it has missed.
 */
const sendsAfterMove = 3;
/**
 * How often an entry is assumed to have been sent if it exists already when this process starts. The number is below
 * `sendsAfterMove`, so the entry is sent again: the previous process may have ended together with its keepalived before
 * it had read the newest entries. It is above 0, so the IPVS connection of the entry is left to the kernel's sync
 * daemon.
 */
const sendsAssumedAtStart = 1;
/** A replica outlives the IPVS timeout by this much. IPVS normally deletes it earlier, together with its connection. */
const marginSeconds = 600;

/** The entries to send to the other directors. */
export interface SourceNatBatch {
  /** Connections that were established since the last read. The kernel's sync daemon may not have sent them yet. */
  readonly newlyEstablished: readonly SourceNatEntry[];
  readonly others: readonly SourceNatEntry[];
}

export class SourceNatSync {
  readonly #table: Pick<ConntrackTable, 'list' | 'replicate'>;
  readonly #clock: Clock;
  readonly #countConntrackEntries: () => number;
  /** For each entry that this host had created by the last read, how many reads have returned it. */
  #readCounts: ReadCounts | undefined;
  #heldVips: ReadonlySet<IpAddress> = new Set();
  #startedMs: number | undefined;
  #dueMs = Number.NEGATIVE_INFINITY;
  #isReading = false;
  #nextPart = 0;
  /** What the next read sends in full: all SNAT entries, or their IPVS connections too. */
  #repeat: 'Entries' | 'Connections' | undefined = 'Entries';
  /** The VIPs that have moved away since the last complete read began. */
  #movedAway: ReadonlySet<IpAddress> = new Set();
  #problem: LvsError | undefined;

  constructor(
    table: Pick<ConntrackTable, 'list' | 'replicate'>,
    clock: Clock,
    countConntrackEntries = (): number => readConntrack()?.entries ?? 0,
  ) {
    this.#countConntrackEntries = countConntrackEntries;
    this.#table = table;
    this.#clock = clock;
  }

  /** Why the last read has failed. */
  get problem(): LvsError | undefined {
    return this.#problem;
  }

  /** Whether this director has held the VIP, and may not have sent the state of its youngest connections yet. */
  isHandingOver(vip: IpAddress): boolean {
    return this.#heldVips.has(vip) || this.#movedAway.has(vip);
  }

  /**
   * Makes the next read send all entries of the VIPs that this director holds.
   * @param withConnections whether IPVS on the other directors has to learn their connections too
   */
  resendAllEntries(withConnections = false): void {
    this.#repeat = withConnections || this.#repeat === 'Connections' ? 'Connections' : 'Entries';
  }

  /**
   * Reads the table and sends its entries if that is due. If a VIP has moved away, it reads at once, so that the new
   * master gets the newest connections.
   * @param held the VIPs that this director holds
   */
  async collect(held: ReadonlySet<IpAddress>, send: (batch: SourceNatBatch) => void): Promise<void> {
    const lost = [...this.#heldVips].filter((vip) => !held.has(vip));
    // A new master reads at once to send its new connections, however long the pause would have been.
    if (held.size > this.#heldVips.size) this.#dueMs = Number.NEGATIVE_INFINITY;
    if (lost.length > 0) this.#movedAway = new Set([...this.#movedAway, ...lost]);
    this.#heldVips = held;
    const movedAway = this.#movedAway;
    const startMs = this.#clock.monotonicMs();
    if (this.#isReading || (startMs < this.#dueMs && movedAway.size === 0)) return;
    this.#isReading = true;
    try {
      const listed = await this.#read(held, startMs, send);
      const searched = this.#countConntrackEntries();
      this.#dueMs =
        startMs +
        Math.max(minReadIntervalMs, listed * pauseMsPerEntry.listed + searched * pauseMsPerEntry.searched);
      this.#problem = undefined;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.#problem = error;
    } finally {
      this.#isReading = false;
    }
    if (this.#movedAway === movedAway) this.#movedAway = new Set();
  }

  /** @returns the number of entries */
  async #read(
    held: ReadonlySet<IpAddress>,
    startMs: number,
    send: (batch: SourceNatBatch) => void,
  ): Promise<number> {
    let listed = 0;
    const [firstPart, repeat] = [this.#nextPart, this.#repeat];
    const dueParts = Math.max(1, Math.ceil((startMs - (this.#startedMs ?? startMs)) / partIntervalMs));
    this.#startedMs = startMs;
    this.#nextPart = (firstPart + dueParts) % partCount;
    this.#repeat = undefined;
    const reads = new ReadCounts();
    const newlyEstablished: SourceNatEntry[] = [];
    const others: SourceNatEntry[] = [];
    const flush = (): void =>
      send({ newlyEstablished: newlyEstablished.splice(0), others: others.splice(0) });
    for await (const entries of this.#table.list(held.size > 0)) {
      listed += entries.length;
      for (const entry of entries) {
        const timesSent = entry.isReplica
          ? sendsAfterMove
          : (this.#readCounts?.get(entry) ?? sendsAssumedAtStart);
        if (!entry.isReplica) reads.set(entry, Math.min(timesSent + 1, sendsAfterMove));
        const isHeld = held.has(entry.vip);
        const isDue = isHeld
          ? repeat !== undefined || (entry.sourcePort + partCount - firstPart) % partCount < dueParts
          : timesSent < sendsAfterMove;
        const isUnknownToPeers = timesSent === 0 || (isHeld && repeat === 'Connections');
        if (isUnknownToPeers && entry.state === 'Established') newlyEstablished.push(entry);
        else if (isUnknownToPeers || isDue) others.push(entry);
      }
      const waiting = newlyEstablished.length + others.length;
      if (waiting < batchEntries) continue;
      flush();
      await sleep(waiting / entriesPerMs);
    }
    flush();
    this.#readCounts = reads;
    return listed;
  }

  /** @param idleSeconds the IPVS timeout of TCP connections @throws LvsError */
  replicate(entries: readonly SourceNatEntry[], held: ReadonlySet<IpAddress>, idleSeconds: number): void {
    for (const entry of entries)
      this.#table.replicate(entry, idleSeconds + marginSeconds, held.has(entry.vip));
  }
}

/**
 * How many reads have returned each entry, up to 3. Each real server has its own map of small integers, from source
 * port to client port and count. One map of a million strings would stall the process whenever it grows or is
 * garbage-collected.
 */
class ReadCounts {
  readonly #byServer = new Map<string, Map<number, number>>();

  get(entry: SourceNatEntry): number {
    const value = this.#byServer.get(serverKey(entry))?.get(entry.sourcePort) ?? 0;
    // Another client port means that a new connection has got this source port.
    return value >> 2 === entry.clientPort ? value & 3 : 0;
  }

  set(entry: SourceNatEntry, count: number): void {
    const key = serverKey(entry);
    const ports = this.#byServer.get(key) ?? new Map<number, number>();
    if (ports.size === 0) this.#byServer.set(key, ports);
    ports.set(entry.sourcePort, (entry.clientPort << 2) | count);
  }
}

function serverKey({ vip, rip, serverPort }: SourceNatEntry): string {
  return `${vip} ${rip} ${serverPort}`;
}
