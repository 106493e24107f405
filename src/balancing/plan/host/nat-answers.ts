import { ipFamily, maskAddress, type Caches, type IpAddress } from '#base';
import { serverNetworkBits, type NatReplyPorts } from '#host-network/pure';
import { avoidsRefusals } from '../checks/refusal-policy.ts';
import { hasOwnerFlag } from '../types.ts';
import { spansOf, type ServicePair } from './service-pairs.ts';

/** Returns, by network, the ports from which NAT real servers reply through the director. */
export function collectNatAnswers(
  pairs: ReadonlyMap<string, ServicePair>,
  caches: Caches,
): ReadonlyMap<string, readonly NatReplyPorts[]> {
  return caches.group(networkOf, caches.map(parseAnswer, caches.tally(listAnswers, pairs)));
}

/** Returns those of the services in which a refusal can take a server out. */
export function collectRefusalPorts(
  pairs: ReadonlyMap<string, ServicePair>,
  caches: Caches,
): ReadonlyMap<string, readonly NatReplyPorts[]> {
  return caches.group(networkOfRefusal, caches.map(parseRefusal, caches.tally(listRefusalPorts, pairs)));
}

function listRefusalPorts(pair: ServicePair): Iterable<string> {
  const service = pair.desired ?? pair.observed;
  return service !== undefined && avoidsRefusals(service) ? listAnswers(pair) : [];
}

/** Draining servers are only in the kernel. A mark service keeps the ports that its clients connect to. */
function listAnswers(pair: ServicePair): ReadonlySet<string> {
  const { desired, observed } = pair;
  const spans = spansOf(pair);
  const answers = new Set<string>();
  const own = observed !== undefined && hasOwnerFlag(observed.config) ? observed : undefined;
  for (const { key, config } of [
    ...(desired?.realServers.values() ?? []),
    ...(own?.realServers.values() ?? []),
  ]) {
    if (config.forwarding !== 'NAT') continue;
    const network = maskAddress(key.rip, serverNetworkBits[ipFamily(key.rip)]);
    for (const { protocol, port, endPort } of spans)
      answers.add(`${network} ${protocol} ${key.port || port} ${key.port || endPort}`);
  }
  return answers;
}

function parseAnswer(key: string): NatReplyPorts {
  const [network, protocol, port, endPort] = key.split(' ') as [
    IpAddress,
    NatReplyPorts['protocol'],
    string,
    string,
  ];
  return { network, protocol, port: Number(port), endPort: Number(endPort) };
}

const networkOf = ({ network }: NatReplyPorts): string => network;
// `Caches` keeps a result by its function, so each use needs its own.
const networkOfRefusal = (port: NatReplyPorts): string => networkOf(port);
const parseRefusal = (key: string): NatReplyPorts => parseAnswer(key);
