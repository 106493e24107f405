import type { AddressPoolResource } from '#api';
import {
  ipBits,
  ipFamily,
  ipToBigInt,
  isInCidr,
  LvsError,
  parseCidr,
  type Cidr,
  type IpAddress,
} from '#base';
import { withoutAdoptable, type ObservedAddress } from '#host-network/pure';
import {
  isInSubnetOf,
  type AddressOnDevice,
  type FailoverConfiguration,
} from './keepalived-configuration.ts';

/**
 * The interface of this host for one of `failover.gatewayAddresses`, the addresses that real servers use as their
 * gateway and that move with the VIPs.
 */
export interface GatewayPlacement {
  readonly ip: IpAddress;
  /** Undefined if keepalived does not get the address. */
  readonly device: string | undefined;
  /** What is wrong with the address and what to do, as the rest of a sentence about it. */
  readonly problem?: string;
}

export interface GatewayFacts {
  /** The addresses of this host. */
  readonly addresses: readonly ObservedAddress[];
  readonly addressPools: readonly AddressPoolResource[];
  /** The addresses that keepalived has been given so far, also by an earlier process. @default none */
  readonly assigned?: readonly AddressOnDevice[];
}

type Settings = Pick<
  FailoverConfiguration,
  'gatewayAddresses' | 'directors' | 'adoptAddresses' | 'interfaces'
>;

const linkLocal = parseCidr('fe80::/10');
const outsideNetworkProblem =
  'is in no network of this host. Give an interface of this host an address in that network, or correct it';

/** Finds the interface of each gateway address. */
export function placeGateways(settings: Settings, facts: GatewayFacts): readonly GatewayPlacement[] {
  const { gatewayAddresses, directors = [] } = settings;
  // The addresses of `failover.adoptAddresses`, which the director takes over from another program, do not count as the
  // host's own.
  const addresses = withoutAdoptable(facts.addresses, settings);
  const places = [...new Set(gatewayAddresses)].map((ip): GatewayPlacement => {
    const subnet = addresses.find((address) => isInSubnetOf(ip, address));
    if (subnet === undefined) return { ip, device: undefined, problem: outsideNetworkProblem };
    const unmovableKind = describeUnmovable(ip, subnet, directors, addresses);
    return unmovableKind === undefined
      ? { ip, device: subnet.device }
      : {
          ip,
          device: undefined,
          problem: `is ${unmovableKind}, so it cannot move. Choose an unused address`,
        };
  });
  return places.map((place) =>
    place.device !== undefined && isInCidr(place.ip, linkLocal)
      ? placeLinkLocal(place, places, { ...facts, addresses })
      : place,
  );
}

/**
 * Returns the gateway addresses for keepalived.
 * @param hasVips whether the addresses move with VIPs. A host that is not in the real servers' network must not take
 * those VIPs
 * @throws LvsError LVS_CONFIG_INVALID if `hasVips` is true and a gateway address is in no network of this host
 */
export function assignGatewayDevices(
  settings: Settings,
  facts: GatewayFacts,
  hasVips: boolean,
): readonly AddressOnDevice[] {
  return placeGateways(settings, facts).flatMap(({ ip, device, problem }) => {
    if (problem !== outsideNetworkProblem || !hasVips) return device === undefined ? [] : [{ ip, device }];
    throw new LvsError('LVS_CONFIG_INVALID', `The gateway address ${ip} is in no network of this host.`, {
      hint: 'Give an interface of this host an address in that network, or correct failover.gatewayAddresses.',
    });
  });
}

/** Returns what kind of address this is if it cannot move between hosts, such as "a loopback address". */
function describeUnmovable(
  ip: IpAddress,
  subnet: ObservedAddress,
  directors: readonly IpAddress[],
  addresses: readonly ObservedAddress[],
): string | undefined {
  if (subnet.device === 'lo') return 'a loopback address';
  // An address with a subnet is the host's own, because keepalived adds its addresses as /32 or /128.
  const isOwn = addresses.some((address) => address.ip === ip && isInSubnetOf(ip, address));
  if (isOwn || directors.includes(ip)) return "a director's own address";
  const hostBits = ipBits(ipFamily(ip)) - subnet.prefixLength;
  if (hostBits < 2 || subnet.family === 'IPv6') return undefined;
  const size = 1n << BigInt(hostBits);
  const host = ipToBigInt(ip) % size;
  return host === 0n || host === size - 1n ? 'the network or broadcast address of its subnet' : undefined;
}

/**
 * Chooses the interface of a link-local gateway address. Its subnet does not tell, because every interface is in
 * fe80::/64. The address goes on the interface of the first other gateway address, or else on the one that leads to the
 * real servers. On any other interface, it could take the address of the provider's router. If the choice is ambiguous,
 * the address stays where it is, because real servers may use it there.
 */
function placeLinkLocal(
  { ip }: GatewayPlacement,
  placements: readonly GatewayPlacement[],
  { addresses, addressPools, assigned = [] }: GatewayFacts,
): GatewayPlacement {
  const firstPlaced = placements.find(
    (other) => other.device !== undefined && !isInCidr(other.ip, linkLocal),
  );
  if (firstPlaced !== undefined) return { ip, device: firstPlaced.device };
  const possibleDevices = [
    ...new Set(addresses.filter((hostAddress) => isInSubnetOf(ip, hostAddress)).map(({ device }) => device)),
  ];
  const networks = addressPools
    .flatMap(({ spec }) => spec.realServerCIDRs)
    .filter(({ address }) => ipFamily(address) === 'IPv6');
  const subnets = addresses.filter(
    (hostAddress) =>
      hostAddress.family === 'IPv6' &&
      hostAddress.prefixLength < ipBits('IPv6') &&
      !isInCidr(hostAddress.ip, linkLocal),
  );
  const leadsToServers = (hostAddress: ObservedAddress): boolean =>
    networks.some(
      (network) => isInCidr(hostAddress.ip, network) || isInSubnetOf(network.address, hostAddress),
    );
  const [device, ...otherDevices] =
    possibleDevices.length === 1
      ? possibleDevices
      : new Set(subnets.filter(leadsToServers).map((hostAddress) => hostAddress.device));
  const currentDevice = [...assigned, ...addresses].find((address) => address.ip === ip)?.device;
  const isOnChosenDevice = (network: Cidr): boolean =>
    subnets.some(
      (hostAddress) =>
        hostAddress.device === device &&
        hostAddress.prefixLength <= network.prefixLength &&
        isInSubnetOf(network.address, hostAddress),
    );
  // If the current interface has no IPv6 subnet, it may only have lost its addresses for a moment. The gateway address
  // then moves only if all server networks are on the new interface.
  const mayMove =
    (currentDevice ?? device) === device ||
    subnets.some((hostAddress) => hostAddress.device === currentDevice) ||
    (networks.length > 0 && networks.every(isOnChosenDevice));
  if (device !== undefined && otherDevices.length === 0 && mayMove) return { ip, device };
  if (currentDevice !== undefined && !addresses.some((hostAddress) => hostAddress.device === currentDevice))
    return { ip, device: undefined, problem: outsideNetworkProblem };
  return {
    ip,
    device: currentDevice,
    problem:
      'is link-local and fits several interfaces, so it is not added unless this director already had it on one. ' +
      'Narrow the realServerCIDRs of the pools to the IPv6 subnet of one interface, or list an unused address of ' +
      "the real servers' subnet first",
  };
}
