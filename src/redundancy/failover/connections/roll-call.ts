import type { HostNetwork, VipBinding } from '#host-network';
import { messageTags, type Peers } from '#peers';

/**
 * The probes are 100 ms apart. So the roll call ends before a client's third retransmission, which comes about half a
 * second after a takeover. The fourth would not come until 1.6 s later.
 */
const maxProbes = 3;

/**
 * A roll call probes all other directors in quick succession, right after a takeover, to find out whether one is dead.
 * The kernel's own neighbour probes take seconds, during which that director's clients would be relayed to a dead host.
 */
export class RollCall {
  readonly #hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  readonly #peers: Pick<Peers, 'listen' | 'send'> | undefined;
  /**
   * The number of VRRP instances of which this director was the master at the last step. It starts at Infinity, so that
   * the first step is no takeover.
   */
  #instancesHeld = Infinity;
  /** The roll call under way. `isOwn` is false if another director has asked for it. */
  #call: { readonly isOwn: boolean; probesSent: number } | undefined;

  constructor(
    hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>,
    peers: Pick<Peers, 'listen' | 'send'> | undefined,
  ) {
    this.#hostNetwork = hostNetwork;
    this.#peers = peers;
    // The new master asks the backups for a roll call too. A backup does not see the takeover, but may be the one that
    // relays to the dead director.
    peers?.listen('rollCall', () => (this.#call ??= { isOwn: false, probesSent: 0 }));
  }

  /**
   * Starts a roll call if this director has gained an instance, and sends the next probes. Call it ten times a second.
   * @param instancesHeld the number of VRRP instances of which this director is the master
   * @returns `Ended` once, when the neighbour table has only the directors that have replied
   * @throws LvsError
   */
  step(instancesHeld: number, listNeighbours: () => readonly VipBinding[]): 'Idle' | 'Asking' | 'Ended' {
    if (instancesHeld > this.#instancesHeld) this.#call = { isOwn: true, probesSent: 0 };
    this.#instancesHeld = instancesHeld;
    const call = this.#call;
    if (call === undefined) return 'Idle';
    const neighbours = listNeighbours();
    const replied = this.#hostNetwork.listProbeReplies(call.probesSent === 0 ? [] : neighbours);
    const silent = neighbours.filter((neighbour) => !replied.has(neighbour));
    if (silent.length === 0 || call.probesSent === maxProbes) {
      this.#call = undefined;
      return 'Ended';
    }
    if (call.isOwn && call.probesSent > 0) this.#peers?.send(Buffer.from(messageTags.rollCall, 'latin1'));
    call.probesSent++;
    this.#hostNetwork.probeForVips(silent);
    return 'Asking';
  }
}
