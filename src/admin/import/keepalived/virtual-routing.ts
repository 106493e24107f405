import type { VirtualRoutingSpec } from '#api';
import { ipBits, ipFamily, isInCidr, maskAddress, type IpAddress } from '#base';
import type { Statement } from './statement.ts';

/**
 * keepalived gives this priority to the first policy routing rule without one, and counts down for each further rule.
 */
const firstRulePriority = 16_384;

/**
 * Addresses from the director's failover settings. `adoptAddresses` are the VIPs that it takes over from keepalived,
 * and `gatewayAddresses` the default gateways of NAT servers.
 */
type FailoverAddresses = Partial<
  Record<'adoptAddresses' | 'gatewayAddresses' | 'directors', readonly IpAddress[] | undefined>
>;

/**
 * Converts the prefix lengths of VIPs, and `virtual_routes` and `virtual_rules`, into the director's setting
 * `virtualRouting`. These two blocks have the syntax of ip(8). The routes and rules of a VRRP instance are attached to
 * its first VIP, or else to one of its sync group.
 */
export function readVirtualRouting(
  root: Statement,
  { adoptAddresses, gatewayAddresses = [], directors = [] }: FailoverAddresses,
): readonly VirtualRoutingSpec[] | undefined {
  const adopted = new Set(adoptAddresses);
  const nextPriority = { IPv4: firstRulePriority, IPv6: firstRulePriority };
  const withPriority = (rule: string): string => {
    if (/\b(?:preference|order|priority) /.test(rule)) return rule;
    return `${rule} priority ${nextPriority[/\binet6\b|\b(?:from|to) \S*:/.test(rule) ? 'IPv6' : 'IPv4']--}`;
  };
  const listAdopted = (instance: Statement) =>
    listAddresses(instance, [...directors, ...gatewayAddresses]).filter(({ vip }) => adopted.has(vip));
  const specs = root.readBlocks('vrrp_instance').flatMap((instance): VirtualRoutingSpec[] => {
    const instanceAddresses = listAdopted(instance);
    const vip = (instanceAddresses[0] ?? listSyncGroupMembers(root, instance).flatMap(listAdopted)[0])?.vip;
    if (vip === undefined) return [];
    const routes = readLines(instance, 'route').map((route) => route.replaceAll(/(?<=^| )gw /g, 'via '));
    const rules = readLines(instance, 'rule').map(withPriority);
    const firstSpec = {
      ...instanceAddresses[0],
      vip,
      ...(routes.length > 0 && { routes }),
      ...(rules.length > 0 && { rules }),
    };
    return [firstSpec, ...instanceAddresses.slice(1)].filter((spec) => Object.keys(spec).length > 1);
  });
  return specs.length > 0 ? specs : undefined;
}

/**
 * Lists the addresses of an instance, each with its prefix length if that adds a route to a new subnet.
 * @param connected addresses in subnets that every director has anyway
 */
function listAddresses(instance: Statement, connected: readonly IpAddress[]): readonly VirtualRoutingSpec[] {
  return instance.readEntries('virtual_ipaddress', 'virtual_ipaddress_excluded').map((line) => {
    const vip = line.address(line.keyword);
    const prefixLength = Number(/\/(\d+)$/.exec(line.keyword)?.[1]);
    const hasSubnet = prefixLength > 0 && prefixLength < ipBits(ipFamily(vip));
    if (!hasSubnet || line.words.includes('noprefixroute')) return { vip };
    const subnet = { address: maskAddress(vip, prefixLength), prefixLength };
    return connected.some((ip) => isInCidr(ip, subnet)) ? { vip } : { vip, prefixLength };
  });
}

/** Lists the instances in the same sync group. */
function listSyncGroupMembers(root: Statement, { words: [name = ''] }: Statement): readonly Statement[] {
  const names = root
    .readBlocks('vrrp_sync_group')
    .map((group) => group.readEntries('group').flatMap(({ keyword, words }) => [keyword, ...words]))
    .find((members) => members.includes(name));
  return root.readBlocks('vrrp_instance').filter(({ words }) => names?.includes(words[0] ?? ''));
}

function readLines(instance: Statement, kind: 'route' | 'rule'): readonly string[] {
  return instance.readEntries(`virtual_${kind}s`).flatMap((line) => {
    const words = [line.keyword, ...line.words].filter((word) => word !== 'no_track');
    if (words.every((word) => /^[\w:][\w.:/-]*$/.test(word) && !/^(?:or|track_group)$/.test(word)))
      return words.map((word) => (word === 'default6' ? '::/0' : word)).join(' ');
    line.skipWithNote(
      `This ${kind} is not in the syntax of ip-${kind}(8). Rewrite it, and list it in virtualRouting.`,
    );
    return [];
  });
}
