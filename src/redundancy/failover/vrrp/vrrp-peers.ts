import { attempt, ipFamily, LvsError, type IpAddress } from '#base';
import type { ObservedAddress } from '#host-network/pure';
import type { Peer } from '../keepalived/address-groups.ts';
import { findVrrpInterface, type VrrpInterface } from '../keepalived/keepalived-configuration.ts';

/**
 * The VRRP interface and the unicast peers. A director that was removed from the list stays a peer for a while, because
 * it may still run. If it were dropped at once and is a backup, it would miss our adverts and become a second master.
 * If it is the master, its adverts would be ignored here, and this director would become a second master.
 */
export class VrrpPeers {
  readonly #graceMs: number;
  /** Each peer, with the time at which it left the list, or undefined while it is listed. */
  #peers: ReadonlyMap<IpAddress, number | undefined>;
  #updatesWithoutAddress = 0;
  /** Undefined before the first successful `update`. */
  vrrpInterface: VrrpInterface | undefined;

  /** @param peers those of an earlier process */
  constructor(peers: readonly IpAddress[], graceMs: number) {
    this.#peers = new Map(peers.map((ip) => [ip, undefined]));
    this.#graceMs = graceMs;
  }

  /** The current and the former peers. */
  get all(): readonly IpAddress[] {
    return [...this.#peers.keys()];
  }

  /**
   * Whether this host lacks its director address. One update without it is tolerated, because network managers briefly
   * remove an address when they change it.
   */
  get hasLostOwnAddress(): boolean {
    return this.#updatesWithoutAddress > 1;
  }

  /** @returns the interface with the former peers among `others`, or an error if this host is not a director */
  update(
    directors: readonly Peer[],
    hostAddresses: readonly ObservedAddress[],
    nowMs: number,
  ): VrrpInterface | LvsError {
    const vrrpInterface = tryFindVrrpInterface(directors, hostAddresses);
    this.#updatesWithoutAddress = vrrpInterface instanceof LvsError ? this.#updatesWithoutAddress + 1 : 0;
    if (vrrpInterface instanceof LvsError) return vrrpInterface;
    const { ip: ownIp, others } = vrrpInterface;
    const formerPeers = [...this.#peers]
      .map(([ip, leftMs = nowMs]) => [ip, leftMs] as const)
      .filter(([ip]) => ip !== ownIp && ipFamily(ip) === ipFamily(ownIp) && !others.includes(ip))
      .filter(([, leftMs]) => nowMs - leftMs < this.#graceMs);
    this.#peers = new Map([...others.map((ip) => [ip, undefined] as const), ...formerPeers]);
    this.vrrpInterface = { ...vrrpInterface, others: this.all };
    return this.vrrpInterface;
  }
}

/** Finds this host among the directors. */
export function tryFindVrrpInterface(
  directors: readonly Peer[],
  hostAddresses: readonly ObservedAddress[],
): VrrpInterface | LvsError {
  const ips = directors.map(({ ip }) => ip);
  return attempt(() => findVrrpInterface(ips, hostAddresses));
}
