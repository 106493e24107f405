import type { HostNetwork, VipBinding } from '#host-network';
import { messageTags, type Peers } from '#peers';

/** A client's third retransmission comes about half a second after a takeover, and its fourth 1.6 s later. */
const questions = 3;

/**
 * Finds out right after a takeover whether a director is dead. The kernel's own probes take seconds, during which the
 * clients of that director would be relayed into the void.
 */
export class RollCall {
  readonly #link: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  readonly #peers: Pick<Peers, 'listen' | 'send'> | undefined;
  #instancesHeld = Infinity;
  #call: { readonly isOwn: boolean; asked: number } | undefined;

  constructor(
    link: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>,
    peers: Pick<Peers, 'listen' | 'send'> | undefined,
  ) {
    this.#link = link;
    this.#peers = peers;
    // A backup does not see the takeover, but may be the one that relays to the dead director.
    peers?.listen('rollCall', () => (this.#call ??= { isOwn: false, asked: 0 }));
  }

  /**
   * Call it ten times a second.
   * @param instancesHeld the VRRP instances of which this director is the master
   * @returns `Ended` once, when the neighbour table has only the directors that have replied
   * @throws LvsError
   */
  step(instancesHeld: number, listNeighbours: () => readonly VipBinding[]): 'Idle' | 'Asking' | 'Ended' {
    if (instancesHeld > this.#instancesHeld) this.#call = { isOwn: true, asked: 0 };
    this.#instancesHeld = instancesHeld;
    const call = this.#call;
    if (call === undefined) return 'Idle';
    const neighbours = listNeighbours();
    const answered = this.#link.listProbeReplies(call.asked === 0 ? [] : neighbours);
    const silent = neighbours.filter((one) => !answered.has(one));
    if (silent.length === 0 || call.asked === questions) {
      this.#call = undefined;
      return 'Ended';
    }
    if (call.isOwn && call.asked > 0) this.#peers?.send(Buffer.from(messageTags.rollCall, 'latin1'));
    call.asked++;
    this.#link.probeForVips(silent);
    return 'Asking';
  }
}
