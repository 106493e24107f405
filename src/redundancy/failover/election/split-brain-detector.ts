import type { IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

/** Two claims this far apart prove a conflict, rather than a VIP that is moving. */
const provenMs = 5000;
const askMs = 2000;
const forgetMs = 5000;
const probeMs = 5000;

export interface Claim {
  readonly vip: IpAddress;
  readonly hardwareAddress: string;
  /** False if the claim came in on an interface where the MAC addresses of directors are unknown. */
  readonly isDirector: boolean;
}

interface HeardClaim extends Claim {
  readonly sinceMs: number;
  readonly lastMs: number;
  /** Whether this director has announced the address since. */
  isAnswered?: true;
}

/**
 * Detects split brain, in which another director holds the same VIPs because the two miss each other's adverts. Each
 * announces its VIPs when it takes them, and replies to probes. Once a probe gets no reply, this one must announce them
 * again. That also repairs the neighbours' caches after a keepalived wakes from a hang and announces what it has lost.
 *
 * In a split brain, the other director takes all VIPs. A host that keeps claiming some is therefore a foreign host if
 * no director claims a VIP on the interface where directors can be recognised.
 */
export class SplitBrainDetector {
  readonly #link: Pick<HostNetwork, 'probeDuplicates' | 'announceVips'>;
  readonly #claims = new Map<IpAddress, HeardClaim>();
  #askedMs = Number.NEGATIVE_INFINITY;
  #probedMs = Number.NEGATIVE_INFINITY;
  #probed: readonly VipBinding[] = [];
  #listenedMs = Number.NEGATIVE_INFINITY;

  constructor(link: Pick<HostNetwork, 'probeDuplicates' | 'announceVips'>) {
    this.#link = link;
  }

  /**
   * Records the claims of other hosts. Call it once a second, also without any.
   * @param canRecognize whether this director has a VIP on the interface where directors can be recognised
   * @returns the claims of foreign hosts
   */
  receive(claims: readonly Claim[], canRecognize: boolean, nowMs: number): readonly Claim[] {
    this.#listenedMs = nowMs;
    for (const claim of claims) {
      const { sinceMs = nowMs } = this.#claims.get(claim.vip) ?? {};
      this.#claims.set(claim.vip, { ...claim, sinceMs, lastMs: nowMs });
    }
    if (!canRecognize || [...this.#claims.values()].some(({ isDirector }) => isDirector)) return [];
    return claims.filter(({ vip }) => this.#isProven(vip));
  }

  /**
   * Whether there is a split brain. Call it once a second.
   * @param own this director's VIPs, which are read lazily because that costs system calls
   */
  hasSplitBrain(
    own: { readonly ownBindings: readonly VipBinding[]; readonly canRecognize: boolean },
    nowMs: number,
  ): boolean {
    if (this.#claims.size === 0) return false;
    const claimed = own.ownBindings.filter(({ vip }) => this.#claims.has(vip));
    const isOver = ({ vip }: VipBinding): boolean =>
      nowMs - (this.#claims.get(vip)?.lastMs ?? nowMs) > forgetMs;
    this.#announceFree(claimed);
    const open = claimed.filter((binding) => !isOver(binding));
    for (const vip of this.#claims.keys())
      if (!open.some((binding) => binding.vip === vip)) this.#claims.delete(vip);
    if (open.length > 0 && nowMs - this.#askedMs >= askMs) {
      this.#askedMs = nowMs;
      this.#link.probeDuplicates(open);
    }
    return [...this.#claims.values()].some(
      ({ vip, isDirector }) => this.#isProven(vip) && (isDirector || !own.canRecognize),
    );
  }

  /**
   * Probes one address on each interface. The director that became master last has heard no announcement, and would
   * otherwise learn of the split brain only from the slow round through all VIPs. Call it once a second on a master.
   */
  probe(own: { readonly ownBindings: readonly VipBinding[] }, nowMs: number): void {
    if (this.#claims.size > 0 || nowMs - this.#probedMs < probeMs) return;
    this.#probedMs = nowMs;
    this.#probed = [...new Map(own.ownBindings.map((one) => [one.device, one])).values()];
    this.#link.probeDuplicates(this.#probed);
  }

  /** Whether a claim of this address may be the reply to `probe`. */
  isProbed(ip: IpAddress): boolean {
    return this.#listenedMs <= this.#probedMs && this.#probed.some(({ vip }) => vip === ip);
  }

  #announceFree(claimed: readonly VipBinding[]): void {
    if (this.#listenedMs <= this.#askedMs) return;
    const free: VipBinding[] = [];
    for (const binding of claimed) {
      const claim = this.#claims.get(binding.vip);
      if (claim === undefined || claim.isAnswered || claim.lastMs > this.#askedMs) continue;
      claim.isAnswered = true;
      free.push(binding);
    }
    if (free.length > 0) this.#link.announceVips(free);
  }

  #isProven(vip: IpAddress): boolean {
    const claim = this.#claims.get(vip);
    return claim !== undefined && claim.lastMs - claim.sinceMs >= provenMs;
  }
}
