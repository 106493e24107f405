import type { IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';

/**
 * A host claims an address when it announces it, or replies for it, by ARP or neighbour discovery. Two claims of an
 * address this far apart prove a conflict, rather than a VIP that is moving.
 */
const provenAfterMs = 5000;
/** How often an address that another host has claimed is probed again. */
const recheckIntervalMs = 2000;
/** A claim is forgotten when it has not been repeated for this long. */
const forgetAfterMs = 5000;
const probeIntervalMs = 5000;

/** An ARP packet or neighbour advertisement by which another host claims one of this director's addresses. */
export interface AddressClaim {
  readonly vip: IpAddress;
  readonly hardwareAddress: string;
  /** False if the claim came in on an interface where the MAC addresses of directors are unknown. */
  readonly isDirector: boolean;
}

interface HeardClaim extends AddressClaim {
  readonly sinceMs: number;
  readonly lastMs: number;
  /** Whether this director has announced the address since. */
  isReannounced?: true;
}

/**
 * Detects split brain, in which another director holds the same VIPs because the two miss each other's VRRP adverts.
 * Each director announces its VIPs when it takes them, and replies to probes for them.
 *
 * When the other director no longer replies for a VIP, this one announces the VIP again to correct the neighbours'
 * caches. That also helps after a keepalived wakes from a hang and announces VIPs that it has lost.
 *
 * Directors can be recognised by their MAC addresses only on the VRRP interface. In a split brain, the other director
 * takes all VIPs, also those on that interface. So a host that keeps claiming VIPs on another interface is foreign,
 * unless a director claims one on the VRRP interface too.
 */
export class SplitBrainDetector {
  readonly #hostNetwork: Pick<HostNetwork, 'probeDuplicates' | 'announceVips'>;
  readonly #claims = new Map<IpAddress, HeardClaim>();
  #recheckedMs = Number.NEGATIVE_INFINITY;
  #probedMs = Number.NEGATIVE_INFINITY;
  #probed: readonly VipBinding[] = [];
  /** When `receive` was last called. */
  #listenedMs = Number.NEGATIVE_INFINITY;

  constructor(hostNetwork: Pick<HostNetwork, 'probeDuplicates' | 'announceVips'>) {
    this.#hostNetwork = hostNetwork;
  }

  /**
   * Records the claims of other hosts. Call it once a second, also without any.
   * @param canRecognizeDirectors whether this director has a VIP on the VRRP interface
   * @returns the claims of foreign hosts
   */
  receive(
    claims: readonly AddressClaim[],
    canRecognizeDirectors: boolean,
    nowMs: number,
  ): readonly AddressClaim[] {
    this.#listenedMs = nowMs;
    for (const claim of claims) {
      const { sinceMs = nowMs } = this.#claims.get(claim.vip) ?? {};
      this.#claims.set(claim.vip, { ...claim, sinceMs, lastMs: nowMs });
    }
    if (!canRecognizeDirectors || [...this.#claims.values()].some(({ isDirector }) => isDirector)) return [];
    return claims.filter(({ vip }) => this.#isProven(vip));
  }

  /**
   * Whether there is a split brain. Call it once a second.
   * @param director has this director's VIPs as getters, because reading them costs system calls
   */
  hasSplitBrain(
    director: { readonly ownBindings: readonly VipBinding[]; readonly canRecognizeDirectors: boolean },
    nowMs: number,
  ): boolean {
    if (this.#claims.size === 0) return false;
    const claimed = director.ownBindings.filter(({ vip }) => this.#claims.has(vip));
    const isClaimExpired = ({ vip }: VipBinding): boolean =>
      nowMs - (this.#claims.get(vip)?.lastMs ?? nowMs) > forgetAfterMs;
    this.#announceUncontested(claimed);
    const stillClaimed = claimed.filter((binding) => !isClaimExpired(binding));
    for (const vip of this.#claims.keys())
      if (!stillClaimed.some((binding) => binding.vip === vip)) this.#claims.delete(vip);
    if (stillClaimed.length > 0 && nowMs - this.#recheckedMs >= recheckIntervalMs) {
      this.#recheckedMs = nowMs;
      this.#hostNetwork.probeDuplicates(stillClaimed);
    }
    return [...this.#claims.values()].some(
      ({ vip, isDirector }) => this.#isProven(vip) && (isDirector || !director.canRecognizeDirectors),
    );
  }

  /**
   * Probes one address on each interface. The director that became master last has missed the other's announcements.
   * Without this probe, it would learn of the split brain only when the slow periodic check for address conflicts gets
   * to a VIP. Call it once a second on a master.
   */
  probe(director: { readonly ownBindings: readonly VipBinding[] }, nowMs: number): void {
    if (this.#claims.size > 0 || nowMs - this.#probedMs < probeIntervalMs) return;
    this.#probedMs = nowMs;
    this.#probed = [...new Map(director.ownBindings.map((binding) => [binding.device, binding])).values()];
    this.#hostNetwork.probeDuplicates(this.#probed);
  }

  /** Whether a claim of this address may be the reply to `probe`. */
  isProbed(ip: IpAddress): boolean {
    return this.#listenedMs <= this.#probedMs && this.#probed.some(({ vip }) => vip === ip);
  }

  /** Announces, once, each VIP for which the other host has not replied to the last probe. */
  #announceUncontested(claimed: readonly VipBinding[]): void {
    if (this.#listenedMs <= this.#recheckedMs) return;
    const uncontested: VipBinding[] = [];
    for (const binding of claimed) {
      const claim = this.#claims.get(binding.vip);
      if (claim === undefined || claim.isReannounced || claim.lastMs > this.#recheckedMs) continue;
      claim.isReannounced = true;
      uncontested.push(binding);
    }
    if (uncontested.length > 0) this.#hostNetwork.announceVips(uncontested);
  }

  #isProven(vip: IpAddress): boolean {
    const claim = this.#claims.get(vip);
    return claim !== undefined && claim.lastMs - claim.sinceMs >= provenAfterMs;
  }
}
