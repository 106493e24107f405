/**
 * A director cannot tell a second subnet on its own LAN from a network that it lacks. So it ranks lower only beside an
 * equally healthy director that has an address in the subnet. If none has, all keep their priorities.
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

/** What ranks above the network. Higher is better. */
export interface Rank {
  readonly health: number;
  /** From the priorities and preferences that the user has written. */
  readonly written: number;
}

export interface Entrant {
  readonly virtualRouterId: number;
  readonly addresses: readonly AddressOnDevice[];
  /** Undefined if this director cannot take the instance. */
  readonly rank: Rank | undefined;
}

/**
 * `subnets` has `VRID CIDR VIP` for each own subnet with VIPs, `lacks` has `VRID CIDR` for each such subnet of another
 * director that the sender lacks, and `ranks` has `VRID HEALTH WRITTEN`.
 */
type Names = 'subnets' | 'lacks' | 'ranks';

/** Another director that may get VIPs, although it has no address in their subnet. */
export interface DistantPeer {
  readonly director: IpAddress;
  readonly vips: readonly IpAddress[];
}

interface Peer {
  readonly director: IpAddress;
  readonly lacks: readonly Cidr[];
  /** Its subnets with VIPs of the instance, and one of those. */
  readonly subnets: readonly { readonly cidr: Cidr; readonly vip: IpAddress }[];
  readonly rank: Rank | undefined;
}

export class NetworkPreference {
  readonly #exchange: ReportExchange<Names> | undefined;
  readonly #caches = new Caches();
  #subnets: readonly Cidr[] = [];

  constructor(exchange: ReportExchange<Names> | undefined) {
    this.#exchange = exchange;
  }

  /**
   * Call it once a second. A subnet without a link is not offered, but is no reason to yield either. keepalived tracks
   * the link, and the others may have lost theirs too since their last report.
   * @param subnets those of this director's uplinks
   * @param linked those of them that have a link
   */
  tell(entrants: readonly Entrant[], subnets: readonly Cidr[], linked = subnets): void {
    this.#subnets = subnets;
    this.#exchange?.tell({
      subnets: entrants.flatMap(({ virtualRouterId: id, addresses }) =>
        this.#sort(addresses)
          .near.filter(({ vip }) => linked.some((cidr) => isInCidr(vip, cidr)))
          .map(({ cidr, vip }) => `${id} ${formatCidr(cidr)} ${vip}`),
      ),
      lacks: entrants.flatMap(({ virtualRouterId: id }) =>
        this.#listPeers(id)
          .flatMap((peer) => peer.subnets)
          .flatMap(({ cidr, vip }) => (this.#hasSubnetOf(vip) ? [] : `${id} ${formatCidr(cidr)}`)),
      ),
      ranks: entrants.flatMap(({ virtualRouterId: id, rank }) =>
        rank === undefined ? [] : `${id} ${rank.health} ${rank.written}`,
      ),
    });
  }

  /** Whether another director ranks as high, and has the networks of this one and more. */
  yields({ virtualRouterId, addresses, rank: own }: Entrant): boolean {
    return this.#listPeers(virtualRouterId).some(
      ({ subnets, rank }) =>
        own !== undefined &&
        rank !== undefined &&
        rank.health >= own.health &&
        rank.written >= own.written &&
        subnets.some(({ vip }) => !this.#hasSubnetOf(vip)) &&
        this.#sort(addresses).near.every(({ vip }) => subnets.some(({ cidr }) => isInCidr(vip, cidr))),
    );
  }

  /** Lists the addresses that are in a subnet of another director, but in none of this one. */
  listDistant({ virtualRouterId, addresses }: Omit<Entrant, 'rank'>): readonly IpAddress[] {
    const { far } = this.#sort(addresses);
    if (far.length === 0) return far;
    const subnets = this.#listPeers(virtualRouterId).flatMap((peer) => peer.subnets);
    return far.filter((vip) => subnets.some(({ cidr }) => isInCidr(vip, cidr)));
  }

  /** Lists the other directors that lack the subnet of addresses which are in a subnet of this one. */
  listDistantPeers({ virtualRouterId, addresses }: Omit<Entrant, 'rank'>): readonly DistantPeer[] {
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

  #sort(addresses: Entrant['addresses']): ReturnType<typeof sortBySubnet> {
    return this.#caches.memo(sortBySubnet, addresses, { subnets: this.#subnets });
  }

  #listPeers(virtualRouterId: number): readonly Peer[] {
    const select = (lines: readonly string[] = []) =>
      lines.map((line) => line.split(' ')).filter(([id]) => id === String(virtualRouterId));
    return [...(this.#exchange?.read() ?? [])].map(([director, { subnets, lacks, ranks }]) => ({
      director,
      lacks: select(lacks).flatMap(([, network = '']) => tryParseCidr(network) ?? []),
      subnets: select(subnets).flatMap(([, network = '', address = '']) => {
        const [cidr, vip] = [tryParseCidr(network), tryParseIpAddress(address)];
        return cidr === undefined || vip === undefined ? [] : { cidr, vip };
      }),
      rank: select(ranks).map(([, health, written]) => ({
        health: Number(health),
        written: Number(written),
      }))[0],
    }));
  }
}

function sortBySubnet(
  addresses: Entrant['addresses'],
  { subnets }: { readonly subnets: readonly Cidr[] },
): { readonly near: Peer['subnets']; readonly far: readonly IpAddress[] } {
  const groups = Map.groupBy(
    addresses.map(({ ip }) => ip),
    (ip) => subnets.find((cidr) => isInCidr(ip, cidr)),
  );
  return {
    near: [...groups].flatMap(([cidr, [vip]]) =>
      cidr === undefined || vip === undefined ? [] : { cidr, vip },
    ),
    far: groups.get(undefined) ?? [],
  };
}
