/**
 * Keeps an established conntrack entry for the VRRP adverts of each other director. Adverts get no replies, so a full
 * table would evict their entry first, and both directors would become masters. Adverts cannot bypass conntrack
 * instead, because a firewall that drops untracked packets may be loaded at any time. An established entry also passes
 * a stateful firewall whose reload has removed our rules.
 */
import { attempt, ipFamily, type IpAddress, type LvsError } from '#base';
import { isConntrackInUse, type HostNetwork, type PacketRules } from '#host-network';
import type { VrrpRouter } from './vrrp-router.ts';

const renewMs = 900;
/** The pause after a failure. It is long, because a kernel without ctnetlink looks for the module at each request. */
const retryMs = 10_000;

export class AdvertConntrackEntries {
  readonly #router: Pick<VrrpRouter, 'peers' | 'policy'>;
  readonly #hostNetwork: Pick<HostNetwork, 'conntrack' | 'listFirewalls'>;
  #dueMs = Number.NEGATIVE_INFINITY;
  // The error of the last renewal, if it has failed.
  failure: LvsError | undefined;

  constructor(
    router: Pick<VrrpRouter, 'peers' | 'policy'>,
    hostNetwork: Pick<HostNetwork, 'conntrack' | 'listFirewalls'>,
  ) {
    this.#router = router;
    this.#hostNetwork = hostNetwork;
  }

  /** Call it once a second, because other programs may flush the table. It leaves a host without conntrack alone. */
  renewEntries(rules: PacketRules | undefined, nowMs: number): void {
    const ownIp = this.#router.peers.vrrpInterface?.ip;
    if (ownIp === undefined || rules === undefined || nowMs < this.#dueMs) return;
    this.failure = attempt((): undefined => {
      if (!isConntrackInUse(rules, ipFamily(ownIp)) && this.#hostNetwork.listFirewalls().length === 0) return;
      for (const peer of this.#listPeers(ownIp)) this.#hostNetwork.conntrack.assureAdvertEntry(ownIp, peer);
    });
    this.#dueMs = nowMs + (this.failure === undefined ? renewMs : retryMs);
  }

  /** Directors of other subnets count too, because they take part in the VRRP election for routed VIPs. */
  #listPeers(ownIp: IpAddress): ReadonlySet<IpAddress> {
    const { peers, policy } = this.#router;
    const directorIps = [...peers.all, ...policy.directors.map(({ ip }) => ip)];
    return new Set(directorIps.filter((ip) => ip !== ownIp && ipFamily(ip) === ipFamily(ownIp)));
  }
}
