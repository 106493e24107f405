/**
 * Finds the shared VIPs that no host holds. Adverts show a backup that there is a master, but not which VIPs it has: it
 * may lack a manifest, have rejected it, or be on another VLAN. So the backup probes the VIPs as a client would.
 *
 * The result only reports, and moves no VIP.
 */
import type { IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

type ProbingLink = Pick<HostNetwork, 'probeDuplicates' | 'probeForVips' | 'listProbeReplies'>;

interface Watched {
  readonly binding: VipBinding;
  /** The number of probes in a row that got no reply. */
  misses: number;
  dueMs: number;
}

const answerMs = 900;
const heldRecheckMs = 20_000;
const unheldRecheckMs = 5000;
/** A failover, or an edit that reaches the master a moment later, ends before this many probes. */
const missesUntilUnheld = 5;
/** The replies must fit into the queue of the socket that listens for claims. */
const probesPerRound = 64;

export class HolderMonitor {
  readonly #link: ProbingLink;
  #watched = new Map<IpAddress, Watched>();
  readonly #pending = new Set<Watched>();
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(link: ProbingLink) {
    this.#link = link;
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
        const known = before.get(binding.vip);
        const isSame = known?.binding.device === binding.device;
        return [binding.vip, isSame ? known : { binding, misses: 0, dueMs: 0 }];
      }),
    );
  }

  /** Evaluates the last probes and sends the next. Call it once a second. @param claimed what other hosts have claimed */
  receive(claimed: Iterable<IpAddress>, nowMs: number): void {
    for (const vip of claimed) this.#noteHeld(vip, nowMs);
    if (nowMs - this.#askedMs < answerMs) return;
    this.#askedMs = nowMs;
    for (const { vip } of this.#link.listProbeReplies(doubted(this.#pending)).keys())
      this.#noteHeld(vip, nowMs);
    for (const one of this.#pending)
      one.dueMs = ++one.misses < missesUntilUnheld ? Number.NEGATIVE_INFINITY : nowMs + unheldRecheckMs;
    this.#pending.clear();
    const due = [...this.#watched.values()]
      .filter(({ dueMs }) => dueMs <= nowMs)
      .toSorted((a, b) => a.dueMs - b.dueMs || 0)
      .slice(0, probesPerRound);
    for (const one of due) this.#pending.add(one);
    // A probe without a sender leaves nothing in the neighbour table. Some switches drop it, so the kernel's own
    // address resolution has the last word.
    const trusted = due.flatMap(({ binding, misses }) => (misses === 0 ? [binding] : []));
    if (trusted.length > 0) this.#link.probeDuplicates(trusted);
    if (trusted.length < due.length) this.#link.probeForVips(doubted(due));
  }

  #noteHeld(vip: IpAddress, nowMs: number): void {
    const one = this.#watched.get(vip);
    if (one === undefined) return;
    this.#pending.delete(one);
    one.misses = 0;
    one.dueMs = nowMs + heldRecheckMs;
  }
}

function doubted(watched: Iterable<Watched>): readonly VipBinding[] {
  return [...watched].flatMap(({ binding, misses }) => (misses > 0 ? [binding] : []));
}
