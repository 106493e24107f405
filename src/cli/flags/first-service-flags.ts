import { compareIpAddresses, ipFamily, isInCidr, tryParseIpAddress, type Cidr, type IpAddress } from '#base';
import { endsOfSubnet } from '#plan';
import { requireString, UsageError, type CommandInput, type Flag } from '../command.ts';

interface Endpoint {
  readonly ip: IpAddress;
  readonly port: number;
}

/** The values of `init --method`. SNAT is NAT with `sourceNAT`. */
const initMethods = ['SNAT', 'NAT', 'DR', 'TUN'] as const;
export type InitMethod = (typeof initMethods)[number];

/** The service that `lvs-operator init` writes, which is usually the first one of a host. */
export interface InitialService {
  readonly name: string;
  readonly vip: Endpoint;
  readonly protocol: 'TCP' | 'UDP';
  readonly servers: readonly Endpoint[];
  readonly method: InitMethod;
  /** Undefined for a check that only connects. */
  readonly httpPath: string | undefined;
  /** The addresses of both directors, or none without failover. */
  readonly directors: readonly IpAddress[];
}

/** An address of this host, and its subnet. */
export interface OwnAddress {
  readonly ip: IpAddress;
  readonly subnet: Cidr;
}

export function findAddressInSubnet(
  ip: IpAddress,
  ownAddresses: readonly OwnAddress[],
): OwnAddress | undefined {
  return ownAddresses.find(({ subnet }) => isInCidr(ip, subnet));
}

export const initialServiceFlags: readonly Flag[] = [
  {
    name: 'name',
    type: 'string',
    placeholder: 'NAME',
    description: 'Name of the objects and of their file.',
    default: 'web',
  },
  {
    name: 'peer',
    type: 'string',
    placeholder: 'ADDRESS',
    description: 'Address of a second director, for failover.',
  },
  {
    name: 'method',
    type: 'string',
    placeholder: initMethods.join('|'),
    description:
      'Forwarding method. Without the flag, it is SNAT, which works in every network without a change of the servers.',
  },
  { name: 'udp', type: 'boolean', description: 'Balance UDP instead of TCP.' },
  {
    name: 'check-path',
    type: 'string',
    placeholder: 'PATH',
    description:
      'Check the servers by an HTTP request for this path, instead of a TCP connection. Port 443 gets HTTPS.',
  },
];

/** @throws UsageError for a service that could not work on a host with these addresses */
export function readInitialService(input: CommandInput, ownAddresses: readonly OwnAddress[]): InitialService {
  const [first, ...others] = input.positionals;
  if (first === undefined || others.length === 0)
    throw new UsageError('name a VIP and real servers, such as: 192.0.2.10:80 198.51.100.11 198.51.100.12');
  const vip = readEndpoint(first);
  const servers = others.map((text) => readEndpoint(text, vip.port));
  const name = requireString(input, 'name');
  if (!/^[a-z\d](?:[a-z\d-]{0,48}[a-z\d])?$/.test(name))
    throw new UsageError('--name must be at most 50 lower-case letters, digits and "-"');
  const { method: methodName = 'SNAT', 'check-path': httpPath, peer } = input.strings;
  const method = initMethods.find((known) => known === methodName.toUpperCase());
  if (method === undefined)
    throw new UsageError(`--method must be one of ${initMethods.join(', ')}, not "${methodName}"`);
  const protocol = input.booleans['udp'] === true ? 'UDP' : 'TCP';
  if (protocol === 'UDP' && httpPath !== undefined)
    throw new UsageError('--check-path does not work with --udp');
  const directors = peer === undefined ? [] : listDirectors(peer, ownAddresses);
  const service = { name, vip, protocol, servers, method, httpPath, directors } as const;
  const problem = findAddressProblem(service, ownAddresses);
  if (problem !== undefined) throw new UsageError(problem);
  return service;
}

/** Reads `192.0.2.1:80` or `[2001:db8::1]:80`, or a bare address if there is a default port. */
function readEndpoint(text: string, defaultPort?: number): Endpoint {
  const [, bracketed, plain, digits] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const ip = tryParseIpAddress(bracketed ?? plain ?? text);
  if (ip === undefined)
    throw new UsageError(`"${text}" is not an address such as 192.0.2.10:80 or [2001:db8::10]:80`);
  const port = digits === undefined ? defaultPort : Number(digits);
  if (port === undefined || port < 1 || port > 65_535)
    throw new UsageError(
      `"${text}" needs a port from 1 to 65535, as in ${ip.includes(':') ? `[${ip}]` : ip}:80`,
    );
  return { ip, port };
}

/** Returns the addresses of this host and of `--peer`. They are sorted, so that both directors get the same file. */
function listDirectors(text: string, ownAddresses: readonly OwnAddress[]): readonly IpAddress[] {
  const peer = tryParseIpAddress(text);
  if (peer === undefined) throw new UsageError(`--peer must be an address, not "${text}"`);
  const ownAddress = findAddressInSubnet(peer, ownAddresses);
  if (ownAddress === undefined || ownAddresses.some(({ ip }) => ip === peer))
    throw new UsageError(`--peer must be another host in a subnet of this one, and ${peer} is not`);
  return [ownAddress.ip, peer].toSorted(compareIpAddresses);
}

function findAddressProblem(
  { vip, servers, method, directors }: InitialService,
  ownAddresses: readonly OwnAddress[],
): string | undefined {
  if ([...ownAddresses.map(({ ip }) => ip), ...directors].includes(vip.ip))
    return `${vip.ip} is the address of a director; the VIP must be an unused address, which the director adds`;
  const used = [vip, ...servers].map(({ ip }): string => ip).concat(directors);
  // `endsOfSubnet` lists the addresses that no host can have, such as the broadcast address, each with a description.
  const subnetBoundary = ownAddresses
    .flatMap(({ subnet }) => endsOfSubnet(subnet))
    .find(([ip]) => used.includes(ip));
  if (subnetBoundary !== undefined)
    return `${subnetBoundary.join(' ')}; choose an address that a host can have`;
  const otherFamilyServer = servers.find(({ ip }) => ipFamily(ip) !== ipFamily(vip.ip));
  if (otherFamilyServer !== undefined)
    return `${otherFamilyServer.ip} must be an ${ipFamily(vip.ip)} address, as the VIP is`;
  const offLink = servers.find(({ ip }) => findAddressInSubnet(ip, ownAddresses) === undefined);
  if (method === 'DR' && offLink !== undefined)
    return `DR needs the servers in a subnet of this host, and ${offLink.ip} is not; use --method TUN or SNAT`;
  return undefined;
}
