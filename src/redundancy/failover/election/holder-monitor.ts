/**
 * Finds the shared VIPs that no host holds. VRRP adverts show a backup that there is a master, but not which VIPs the
 * master has: it may lack a manifest, have rejected it, or be on another VLAN. So the backup probes the VIPs by ARP or
 * neighbour solicitation, as a client would.
 *
 * The result is only reported, and moves no VIP.
 */
import type { IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

type ProbingNetwork = Pick<HostNetwork, 'probeDuplicates' | 'probeForVips' | 'listProbeReplies'>;

interface WatchedVip {
  readonly binding: VipBinding;
  /** The number of probes in a row that got no reply. */
  misses: number;
  dueMs: number;
}

const replyTimeoutMs = 900;
const heldRecheckMs = 20_000;
const unheldRecheckMs = 5000;
/**
 * A VIP counts as unheld after this many probes without a reply. A failover takes less time, and so does an edit that
 * reaches the master a moment later.
 */
const missesUntilUnheld = 5;
/** The replies to one round must fit into the receive queue of the socket for ARP and neighbour advertisements. */
const probesPerRound = 64;

export class HolderMonitor {
  readonly #hostNetwork: ProbingNetwork;
  #watched = new Map<IpAddress, WatchedVip>();
  readonly #pending = new Set<WatchedVip>();
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(hostNetwork: ProbingNetwork) {
    this.#hostNetwork = hostNetwork;
  }

  /** The VIPs for which no host replies. */
  get unheld(): readonly VipBinding[] {
    return [...this.#watched.values()].flatMap(({ binding, misses }) =>
      misses >= missesUntilUnheld ? [binding] : [],
    );
  }

  has(vip: IpAddress): boolean {
    return this.#watched.has(vip);
  }

  /** Sets the VIPs that another director should hold. */
  watch(bindings: readonly VipBinding[]): void {
    const before = this.#watched;
    this.#watched = new Map(
      bindings.map((binding) => {
        const previous = before.get(binding.vip);
        const isSameDevice = previous?.binding.device === binding.device;
        return [binding.vip, isSameDevice ? previous : { binding, misses: 0, dueMs: 0 }];
      }),
    );
  }

  /**
   * Evaluates the last probes and sends the next. Call it once a second.
   * @param heardVips the addresses that other hosts have announced or replied for since the last call
   */
  runProbeRound(heardVips: Iterable<IpAddress>, nowMs: number): void {
    for (const vip of heardVips) this.#noteHeld(vip, nowMs);
    if (nowMs - this.#probedMs < replyTimeoutMs) return;
    this.#probedMs = nowMs;
    for (const { vip } of this.#hostNetwork.listProbeReplies(listBindingsWithMisses(this.#pending)).keys())
      this.#noteHeld(vip, nowMs);
    for (const watched of this.#pending)
      watched.dueMs =
        ++watched.misses < missesUntilUnheld ? Number.NEGATIVE_INFINITY : nowMs + unheldRecheckMs;
    this.#pending.clear();
    const due = [...this.#watched.values()]
      .filter(({ dueMs }) => dueMs <= nowMs)
      .toSorted((a, b) => a.dueMs - b.dueMs || 0)
      .slice(0, probesPerRound);
    for (const watched of due) this.#pending.add(watched);
    // The first probe is that of duplicate address detection, which has no sender address and so leaves nothing in the
    // neighbour table. Some switches drop it, so after a miss the kernel resolves the VIP in the ordinary way.
    const withoutMisses = due.flatMap(({ binding, misses }) => (misses === 0 ? [binding] : []));
    if (withoutMisses.length > 0) this.#hostNetwork.probeDuplicates(withoutMisses);
    if (withoutMisses.length < due.length) this.#hostNetwork.probeForVips(listBindingsWithMisses(due));
  }

  #noteHeld(vip: IpAddress, nowMs: number): void {
    const watched = this.#watched.get(vip);
    if (watched === undefined) return;
    this.#pending.delete(watched);
    watched.misses = 0;
    watched.dueMs = nowMs + heldRecheckMs;
  }
}

function listBindingsWithMisses(watched: Iterable<WatchedVip>): readonly VipBinding[] {
  return [...watched].flatMap(({ binding, misses }) => (misses > 0 ? [binding] : []));
}
