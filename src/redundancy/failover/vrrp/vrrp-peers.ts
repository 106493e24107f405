import { attempt, ipFamily, LvsError, type IpAddress } from '#base';
import type { ObservedAddress } from '#host-network/pure';
import type { Peer } from '../keepalived/address-groups.ts';
import { findVrrpInterface, type VrrpInterface } from '../keepalived/keepalived-configuration.ts';

/**
 * The VRRP interface and the unicast peers. A director that was removed from the list stays a peer for a while. It may
 * still run: without adverts it would become a second master, and if it is the master, so would this director.
 */
export class VrrpPeers {
  readonly #graceMs: number;
  /** Each peer, with the time at which it left the list. */
  #peers: ReadonlyMap<IpAddress, number | undefined>;
  #misses = 0;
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

  /** One miss is tolerated, because network managers briefly remove an address when they change it. */
  get hasLostOwnAddress(): boolean {
    return this.#misses > 1;
  }

  /** @returns the interface with the former peers among `others`, or an error if this host is not a director */
  update(
    directors: readonly Peer[],
    host: readonly ObservedAddress[],
    nowMs: number,
  ): VrrpInterface | LvsError {
    const found = locate(directors, host);
    this.#misses = found instanceof LvsError ? this.#misses + 1 : 0;
    if (found instanceof LvsError) return found;
    const { ip: own, others } = found;
    const former = [...this.#peers]
      .map(([ip, leftMs = nowMs]) => [ip, leftMs] as const)
      .filter(([ip]) => ip !== own && ipFamily(ip) === ipFamily(own) && !others.includes(ip))
      .filter(([, leftMs]) => nowMs - leftMs < this.#graceMs);
    this.#peers = new Map([...others.map((ip) => [ip, undefined] as const), ...former]);
    this.vrrpInterface = { ...found, others: this.all };
    return this.vrrpInterface;
  }
}

/** Finds this host among the directors. */
export function locate(
  directors: readonly Peer[],
  host: readonly ObservedAddress[],
): VrrpInterface | LvsError {
  const ips = directors.map(({ ip }) => ip);
  return attempt(() => findVrrpInterface(ips, host));
}
