import { LvsError, type IpAddress } from '#base';
import type { ProcConnections } from '#ipvs';
import { messageTags, type Peers } from '#peers';
import type { VrrpGroup } from '../keepalived/address-groups.ts';

/** Counts the kernel's connections to each list of VIPs. */
export type CountConnections = (lists: readonly (readonly IpAddress[])[]) => readonly ProcConnections[];

const roundMs = 10_000;
/** The counts of a large table are up to 30 seconds old, and a new backup first has to get the master's table. */
const roundsUntilProblem = 5;

/**
 * A `connectionCounts` message has its tag and a version, and then for each VRRP instance its VRID (1 byte) and its
 * open connections (4).
 */
const magic = Buffer.from(`${messageTags.connectionCounts}\u0001`, 'latin1');
const entryBytes = 5;

/**
 * Notices that a backup's kernel lacks the master's connections, even if the sync datagrams reach its host. In each
 * round, the master sends its number of open connections, and a backup compares it with its own.
 */
export class SyncComparison {
  readonly #peers: Pick<Peers, 'send'> | undefined;
  /** The last report of each instance's master, by VRID. */
  readonly #reports = new Map<
    number,
    { readonly master: IpAddress; readonly open: number; readonly round: number }
  >();
  /** For each VRID, the rounds in a row in which this backup had less than half of the master's connections. */
  #roundsBehind: ReadonlyMap<number, number> = new Map();
  #neighbours: readonly IpAddress[] = [];
  #round = 0;
  #nextRoundAtMs = Number.NEGATIVE_INFINITY;

  constructor(peers: Pick<Peers, 'send' | 'listen'> | undefined) {
    this.#peers = peers;
    peers?.listen('connectionCounts', (bytes, from) => this.#receiveReport(bytes, from));
  }

  /**
   * Call it once a second.
   * @param neighbours the directors of this network. Reports of others are ignored, because other networks use the same
   * VRIDs
   */
  check(
    groups: readonly VrrpGroup[],
    neighbours: readonly IpAddress[],
    count: CountConnections,
    nowMs: number,
  ): LvsError | undefined {
    this.#neighbours = neighbours;
    if (nowMs >= this.#nextRoundAtMs) {
      this.#nextRoundAtMs = nowMs + roundMs;
      this.#compare(groups, count);
    }
    const behind = groups.find(
      ({ virtualRouterId, isMaster }) =>
        !isMaster && (this.#roundsBehind.get(virtualRouterId) ?? 0) >= roundsUntilProblem,
    );
    const master = behind && this.#reports.get(behind.virtualRouterId)?.master;
    if (master === undefined) return undefined;
    return new LvsError(
      'LVS_SYNC_FAILED',
      `This director knows less than half of the open connections of the master ${master}. The others would be lost in a failover.`,
      {
        hint: 'Check that both directors have the same real servers and MTU, and the defaults of net.ipv4.vs.sync_ports and sync_persist_mode.',
      },
    );
  }

  #compare(allGroups: readonly VrrpGroup[], count: CountConnections): void {
    this.#round++;
    // The rounds of two directors are not aligned, so a report stays valid for two rounds.
    for (const [id, { round }] of this.#reports) if (this.#round - round > 2) this.#reports.delete(id);
    const groups = allGroups.filter(
      ({ virtualRouterId, isMaster }) => isMaster || this.#reports.has(virtualRouterId),
    );
    const counts = groups.length === 0 ? [] : count(groups.map(({ vips }) => vips));
    const entries: Buffer[] = [];
    const roundsBehind = new Map<number, number>();
    for (const [index, { virtualRouterId: id, isMaster }] of groups.entries()) {
      const { active = 0, inactive = 0 } = counts[index] ?? {};
      if (isMaster && active > 0) entries.push(encodeEntry(id, active));
      // Inactive connections count too, because short ones have ended by the time that a backup learns them.
      if (!isMaster && 2 * (active + inactive) < (this.#reports.get(id)?.open ?? 0))
        roundsBehind.set(id, (this.#roundsBehind.get(id) ?? 0) + 1);
    }
    this.#roundsBehind = roundsBehind;
    if (entries.length > 0) this.#peers?.send(Buffer.concat([magic, ...entries]));
  }

  #receiveReport(bytes: Buffer, master: IpAddress): void {
    if (!this.#neighbours.includes(master) || !magic.equals(bytes.subarray(0, magic.length))) return;
    for (let at = magic.length; at + entryBytes <= bytes.length; at += entryBytes)
      this.#reports.set(bytes.readUInt8(at), {
        master,
        open: bytes.readUInt32BE(at + 1),
        round: this.#round,
      });
  }
}

function encodeEntry(virtualRouterId: number, open: number): Buffer {
  const entry = Buffer.alloc(entryBytes, virtualRouterId);
  entry.writeUInt32BE(Math.min(open, 2 ** 32 - 1), 1);
  return entry;
}
