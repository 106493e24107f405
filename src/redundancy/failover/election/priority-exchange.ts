/**
 * A VRRP instance without VIPs elects the preferred director, by the priorities that the user has configured. Directors
 * with tracked scripts tell each other their priorities in these instances. They then know the result of that election
 * at once, so a script's weight moves the VIPs after one election instead of two, as in plain keepalived.
 *
 * ```
 * "LP", format (1 byte), and for each instance: VRID (1), priority (1), whether the sender is its master (1)
 * ```
 */
import { beatMs, messageTags, type Peers } from '#peers';

/** A director's configured priority in a VRRP instance without VIPs, whose master becomes the preferred director. */
export interface PriorityReport {
  readonly virtualRouterId: number;
  /** Includes the weights of the user's tracked scripts. It is 0 if the director takes no part. */
  readonly priority: number;
  readonly isMaster: boolean;
}

const magic = Buffer.from(`${messageTags.priorities}\u0001`, 'latin1');
const reportBytes = 3;

export class PriorityExchange {
  readonly #peers: Pick<Peers, 'lastMessagesOf' | 'send'> | undefined;
  #sent: { readonly bytes: Buffer; readonly atMs: number } | undefined;

  constructor(peers: Pick<Peers, 'lastMessagesOf' | 'send'> | undefined) {
    this.#peers = peers;
  }

  /** Sends the reports when they change, and repeats them at the interval of the directors' heartbeats (`beatMs`). */
  announce(reports: readonly PriorityReport[], nowMs: number): void {
    const bytes = Buffer.from([
      ...magic,
      ...reports.flatMap((report) => [report.virtualRouterId, report.priority, Number(report.isMaster)]),
    ]);
    if (
      reports.length === 0 ||
      (this.#sent?.bytes.equals(bytes) === true && nowMs - this.#sent.atMs < beatMs)
    )
      return;
    this.#sent = { bytes, atMs: nowMs };
    this.#peers?.send(bytes);
  }

  /**
   * Whether this director is the master of the instance, or is about to become it. If priorities tie or the master
   * sends no reports, the current VRRP role stands.
   */
  isWinning({ virtualRouterId, priority, isMaster }: PriorityReport): boolean {
    const others = [...(this.#peers?.lastMessagesOf('priorities').values() ?? [])]
      .flatMap(decodeReports)
      .filter((other) => other.virtualRouterId === virtualRouterId);
    if (isMaster) return others.every((other) => other.isMaster || other.priority <= priority);
    return others.some((other) => other.isMaster) && others.every((other) => other.priority < priority);
  }
}

function decodeReports(bytes: Buffer): readonly PriorityReport[] {
  if (!magic.equals(bytes.subarray(0, magic.length))) return [];
  return Array.from({ length: Math.floor((bytes.length - magic.length) / reportBytes) }, (_, index) => {
    const [virtualRouterId = 0, priority = 0, role] = bytes.subarray(magic.length + index * reportBytes);
    return { virtualRouterId, priority, isMaster: role === 1 };
  });
}
