/**
 * Prefers the directors that have an address in the subnets of the VIPs. For that, directors report their subnets to
 * each other.
 *
 * By itself, a director cannot tell whether a VIP outside its subnets is on its own LAN or on a network that it is not
 * connected to. So it lowers its priority only if an equally healthy director has an address in that subnet. If none
 * has, all keep their priorities.
 */
import {
  Caches,
  formatCidr,
  isInCidr,
  tryParseCidr,
  tryParseIpAddress,
  type Cidr,
  type IpAddress,
} from '#base';
import type { ReportExchange } from '#peers';
import type { AddressOnDevice } from '../keepalived/keepalived-configuration.ts';

/**
 * The criteria that matter more than subnets. A director gives way only to one that is at least as good in both. Higher
 * is better.
 */
export interface CandidateRank {
  /** 0 without faults, and otherwise the negative points that its faults add to the VRRP priority (`computeFaultPoints`). */
  readonly health: number;
  /** The priority that the user has configured, plus a bonus on a preferred node. */
  readonly configuredPriority: number;
}

/** This director as a candidate in one VRRP instance. */
export interface Candidate {
  readonly virtualRouterId: number;
  readonly addresses: readonly AddressOnDevice[];
  /** Undefined if this director cannot become the master of the instance. */
  readonly rank: CandidateRank | undefined;
}

/**
 * The lists of a report to the other directors, and the format of their lines:
 * - `subnets`: `VRID CIDR VIP` for each subnet of the sender that contains VIPs, with one of those VIPs.
 * - `lacks`: `VRID CIDR` for each subnet that another director has reported and the sender lacks.
 * - `ranks`: `VRID HEALTH CONFIGURED`, the sender's `CandidateRank`.
 */
type ReportList = 'subnets' | 'lacks' | 'ranks';

/** Another director that may get VIPs, although it has no address in their subnet. */
export interface PeerWithoutSubnet {
  readonly director: IpAddress;
  readonly vips: readonly IpAddress[];
}

/** What another director has reported for one VRRP instance. */
interface PeerReport {
  readonly director: IpAddress;
  /** The subnets that other directors have reported, and in which the sender of this report has no address. */
  readonly lacks: readonly Cidr[];
  /** Its subnets that contain VIPs of the instance, each with one of those VIPs. */
  readonly subnets: readonly { readonly cidr: Cidr; readonly vip: IpAddress }[];
  readonly rank: CandidateRank | undefined;
}

export class NetworkPreference {
  readonly #exchange: ReportExchange<ReportList> | undefined;
  readonly #caches = new Caches();
  #subnets: readonly Cidr[] = [];

  constructor(exchange: ReportExchange<ReportList> | undefined) {
    this.#exchange = exchange;
  }

  /**
   * Reports this director's subnets and ranks to the others. Call it once a second.
   *
   * A subnet whose uplink has no link is left out of the report. This director still counts that subnet as its own when
   * it compares itself with the others. keepalived already lowers the priority for the lost link, and the others may
   * have lost their links too since their last report.
   * @param subnets the subnets of this director's uplinks
   * @param subnetsWithLink those whose uplink has a link
   */
  publish(candidates: readonly Candidate[], subnets: readonly Cidr[], subnetsWithLink = subnets): void {
    this.#subnets = subnets;
    this.#exchange?.publish({
      subnets: candidates.flatMap(({ virtualRouterId: id, addresses }) =>
        this.#splitBySubnet(addresses)
          .inside.filter(({ vip }) => subnetsWithLink.some((cidr) => isInCidr(vip, cidr)))
          .map(({ cidr, vip }) => `${id} ${formatCidr(cidr)} ${vip}`),
      ),
      lacks: candidates.flatMap(({ virtualRouterId: id }) =>
        this.#listPeers(id)
          .flatMap((peer) => peer.subnets)
          .flatMap(({ cidr, vip }) => (this.#hasSubnetOf(vip) ? [] : `${id} ${formatCidr(cidr)}`)),
      ),
      ranks: candidates.flatMap(({ virtualRouterId: id, rank }) =>
        rank === undefined ? [] : `${id} ${rank.health} ${rank.configuredPriority}`,
      ),
    });
  }

  /**
   * Whether another director is better connected: it ranks at least as high, has an address in each subnet with VIPs in
   * which this director has one, and also in a further subnet with VIPs.
   */
  hasBetterConnectedPeer({ virtualRouterId, addresses, rank: ownRank }: Candidate): boolean {
    return this.#listPeers(virtualRouterId).some(
      ({ subnets, rank }) =>
        ownRank !== undefined &&
        rank !== undefined &&
        rank.health >= ownRank.health &&
        rank.configuredPriority >= ownRank.configuredPriority &&
        subnets.some(({ vip }) => !this.#hasSubnetOf(vip)) &&
        this.#splitBySubnet(addresses).inside.every(({ vip }) =>
          subnets.some(({ cidr }) => isInCidr(vip, cidr)),
        ),
    );
  }

  /** Lists the addresses that are in a subnet of another director, but in none of this one. */
  listVipsOutsideSubnets({ virtualRouterId, addresses }: Omit<Candidate, 'rank'>): readonly IpAddress[] {
    const { outside } = this.#splitBySubnet(addresses);
    if (outside.length === 0) return outside;
    const subnets = this.#listPeers(virtualRouterId).flatMap((peer) => peer.subnets);
    return outside.filter((vip) => subnets.some(({ cidr }) => isInCidr(vip, cidr)));
  }

  /** Lists the other directors that lack the subnet of addresses which are in a subnet of this one. */
  listPeersWithoutSubnet({
    virtualRouterId,
    addresses,
  }: Omit<Candidate, 'rank'>): readonly PeerWithoutSubnet[] {
    return this.#listPeers(virtualRouterId).flatMap(({ director, lacks }) => {
      if (lacks.length === 0) return [];
      const vips = addresses
        .map(({ ip }) => ip)
        .filter((vip) => this.#hasSubnetOf(vip) && lacks.some((cidr) => isInCidr(vip, cidr)));
      return vips.length === 0 ? [] : { director, vips };
    });
  }

  #hasSubnetOf(vip: IpAddress): boolean {
    return this.#subnets.some((cidr) => isInCidr(vip, cidr));
  }

  #splitBySubnet(addresses: Candidate['addresses']): ReturnType<typeof splitBySubnet> {
    return this.#caches.memo(splitBySubnet, addresses, { subnets: this.#subnets });
  }

  #listPeers(virtualRouterId: number): readonly PeerReport[] {
    const selectInstanceLines = (lines: readonly string[] = []) =>
      lines.map((line) => line.split(' ')).filter(([id]) => id === String(virtualRouterId));
    return [...(this.#exchange?.read() ?? [])].map(([director, { subnets, lacks, ranks }]) => ({
      director,
      lacks: selectInstanceLines(lacks).flatMap(([, network = '']) => tryParseCidr(network) ?? []),
      subnets: selectInstanceLines(subnets).flatMap(([, network = '', address = '']) => {
        const [cidr, vip] = [tryParseCidr(network), tryParseIpAddress(address)];
        return cidr === undefined || vip === undefined ? [] : { cidr, vip };
      }),
      rank: selectInstanceLines(ranks).map(([, health, configuredPriority]) => ({
        health: Number(health),
        configuredPriority: Number(configuredPriority),
      }))[0],
    }));
  }
}

/**
 * Splits VIPs by the host's subnets. `inside` has one VIP for each subnet that contains any, and `outside` has the VIPs
 * that are in none.
 */
function splitBySubnet(
  addresses: Candidate['addresses'],
  { subnets }: { readonly subnets: readonly Cidr[] },
): { readonly inside: PeerReport['subnets']; readonly outside: readonly IpAddress[] } {
  const groups = Map.groupBy(
    addresses.map(({ ip }) => ip),
    (ip) => subnets.find((cidr) => isInCidr(ip, cidr)),
  );
  return {
    inside: [...groups].flatMap(([cidr, [vip]]) =>
      cidr === undefined || vip === undefined ? [] : { cidr, vip },
    ),
    outside: groups.get(undefined) ?? [],
  };
}
