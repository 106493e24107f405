/**
 * Directors with scripts tell each other their priorities in the instances that elect the preferred director. They then
 * know its result at once, and a script's weight moves the VIPs in one election, as in keepalived.
 *
 * ```
 * "LP", format (1 byte), and for each instance: VRID (1), priority (1), whether the sender is its master (1)
 * ```
 */
import { beatMs, messageTags, type Peers } from '#peers';

export interface Bid {
  readonly virtualRouterId: number;
  /** With the weights of scripts, or 0 if the director takes no part. */
  readonly priority: number;
  readonly isMaster: boolean;
}

const magic = Buffer.from(`${messageTags.priorities}\u0001`, 'latin1');
const bidBytes = 3;

export class PriorityExchange {
  readonly #peers: Pick<Peers, 'heard' | 'send'> | undefined;
  #sent: { readonly bytes: Buffer; readonly atMs: number } | undefined;

  constructor(peers: Pick<Peers, 'heard' | 'send'> | undefined) {
    this.#peers = peers;
  }

  /** Sends the bids when they change, and once in each beat. */
  announce(bids: readonly Bid[], nowMs: number): void {
    const bytes = Buffer.from([
      ...magic,
      ...bids.flatMap((one) => [one.virtualRouterId, one.priority, Number(one.isMaster)]),
    ]);
    if (bids.length === 0 || (this.#sent?.bytes.equals(bytes) === true && nowMs - this.#sent.atMs < beatMs))
      return;
    this.#sent = { bytes, atMs: nowMs };
    this.#peers?.send(bytes);
  }

  /** Whether this director is the master of the instance, or about to be. With a tie or a silent master, VRRP decides. */
  isWinning({ virtualRouterId, priority, isMaster }: Bid): boolean {
    const others = [...(this.#peers?.heard('priorities').values() ?? [])]
      .flatMap(decodeBids)
      .filter((other) => other.virtualRouterId === virtualRouterId);
    if (isMaster) return others.every((other) => other.isMaster || other.priority <= priority);
    return others.some((other) => other.isMaster) && others.every((other) => other.priority < priority);
  }
}

function decodeBids(bytes: Buffer): readonly Bid[] {
  if (!magic.equals(bytes.subarray(0, magic.length))) return [];
  return Array.from({ length: Math.floor((bytes.length - magic.length) / bidBytes) }, (_, index) => {
    const [virtualRouterId = 0, priority = 0, role] = bytes.subarray(magic.length + index * bidBytes);
    return { virtualRouterId, priority, isMaster: role === 1 };
  });
}
