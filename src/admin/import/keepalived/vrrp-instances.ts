import { defaultFailover, priorityElectionVrid, routedElectionVrid, type DirectorConfiguration } from '#api';
import { ipBits, ipFamily, isInCidr, maskAddress, parseCidr, tryParseIpAddress, type IpAddress } from '#base';
import type { ImportInput, DeepPartial } from '../importer.ts';
import { behaviourChangeNote, quote, infoNote } from '../notes.ts';
import type { TableService } from '../table/table.ts';
import { boolean, integer, text, type ValueReader, type Statement } from './statement.ts';

type Failover = DeepPartial<NonNullable<DirectorConfiguration['failover']>>;

interface VrrpAddress {
  readonly line: Statement;
  readonly ip: IpAddress;
  readonly device: string | undefined;
}

interface Instance {
  readonly block: Statement;
  readonly id: number;
  readonly addresses: readonly VrrpAddress[];
  readonly priority: number;
  readonly preempts: boolean;
  readonly delaySeconds: number;
}

/** Instances that always have the same master. The first one sets the priority. */
type Group = readonly [Instance, ...Instance[]];

export interface ImportedInstances {
  readonly failover: Failover;
  /** The addresses of virtual servers. */
  readonly vips: readonly IpAddress[];
  /** The addresses that no virtual server uses, and that are not the default gateway of NAT servers. */
  readonly floating: readonly IpAddress[];
}

/** The limits of `failover.gatewayAddresses` and `failover.instances` in a director's configuration. */
const maxGateways = 16;
const maxInstances = 64;
export const linkLocal = parseCidr('fe80::/10');

/**
 * Reads the addresses and priorities of the VRRP instances. Each host imports its own file, so the groups and router
 * IDs must not depend on which host's file it is.
 */
export function readInstances(
  root: Statement,
  services: readonly TableService[],
  target: ImportInput['target'],
): ImportedInstances {
  const seen = new Set<IpAddress>();
  const globals = root.readBlocks('global_defs');
  const instances = root.readBlocks('vrrp_instance').map((block) => readInstance(block, seen, globals));
  const served = new Set(services.flatMap(({ addresses }) => addresses));
  const addresses = instances.flatMap((instance) => instance.addresses);
  const unserved = addresses.filter(({ ip }) => !served.has(ip));
  const natServices = services.filter(({ servers }) =>
    servers.some(({ forwarding }) => forwarding.method === 'NAT'),
  );
  const gateways = selectGateways(unserved, natServices, addresses);
  const vips = addresses.filter(({ ip }) => !gateways.includes(ip) && !isInCidr(ip, linkLocal));
  const natVips = natServices.flatMap((service) => service.addresses);
  const groups = groupInstances(root, instances, gateways, natVips);
  const [firstId, ...otherIds] = chooseRouterIds(instances, groups.length);
  const adopted = [...vips.map(({ ip }) => ip), ...gateways];
  if (target === 'cluster') noteClusterLimitations(groups);
  return {
    vips: vips.flatMap(({ ip }) => (served.has(ip) ? ip : [])),
    floating: vips.flatMap(({ ip }) => (served.has(ip) ? [] : ip)),
    failover: {
      gatewayAddresses: gateways.length > 0 ? gateways : undefined,
      virtualRouterId: firstId === defaultFailover().virtualRouterId ? undefined : firstId,
      ...(target === 'files' &&
        adopted.length > 0 && {
          ...toElectionSettings(groups, otherIds),
          adoptAddresses: adopted,
          interfaces: listInterfaces(vips),
        }),
    },
  };
}

const readPreemptDelay: ValueReader<number> = ([word = '']) =>
  /^\d*\.?\d+$/.test(word) && Number(word) <= 1000 ? Math.ceil(Number(word)) : undefined;

export function readPriority(instance: Statement): number {
  return (
    instance.readValue('priority', integer(1, 255)) ??
    (instance.readValue('state', text) === 'MASTER' ? 255 : 100)
  );
}

/**
 * Adds a note for the user if keepalived's own firewall rules drop the packets to the VIPs of an instance, which
 * directors accept.
 * @returns whether the instance is in strict mode
 */
function readStrictMode(block: Statement, globals: readonly Statement[]): boolean {
  const findGlobal = (keyword: string): Statement | undefined =>
    globals.flatMap((globalDefs) => globalDefs.readAll(keyword)).at(-1);
  const isStrict = block.readValue('strict_mode', boolean) ?? findGlobal('vrrp_strict') !== undefined;
  const isVersion3 = (block.readAll('version').at(-1) ?? findGlobal('vrrp_version'))?.words[0] === '3';
  const acceptKeyword = block.readAll('accept', 'no_accept').at(-1)?.keyword;
  const accepts = readPriority(block) === 255 || !isStrict || (acceptKeyword === 'accept' && isVersion3);
  // Up to keepalived 2.0, vrrp_iptables without a chain turned the firewall off.
  if ((!accepts || acceptKeyword === 'no_accept') && findGlobal('vrrp_iptables')?.words.length !== 0) {
    const cause = acceptKeyword === 'no_accept' ? 'no_accept' : 'strict mode';
    const message = `With ${cause}, keepalived drops all packets to these addresses, and directors accept them. If they must answer, remove that setting.`;
    block.notes.push(behaviourChangeNote(block.at, message));
  }
  return isStrict;
}

/**
 * Reads one vrrp_instance.
 * @param seen the addresses of earlier instances. An address that is listed again stays with the earlier instance.
 */
export function readInstance(
  block: Statement,
  seen: Set<IpAddress>,
  globals: readonly Statement[],
): Instance {
  // keepalived clears nopreempt and preempt_delay in an instance that starts as master.
  const isMaster = block.readValue('state', text) === 'MASTER';
  const mayPreempt = block.readAll('preempt', 'nopreempt').at(-1)?.keyword !== 'nopreempt';
  const delaySeconds = block.readValue('preempt_delay', readPreemptDelay) ?? 0;
  const priority = readPriority(block);
  const isStrict = readStrictMode(block, globals);
  const ownDevice = block.readValue('interface', text);
  const addresses = block.readEntries('virtual_ipaddress', 'virtual_ipaddress_excluded').flatMap((line) => {
    const ip = line.address(line.keyword);
    const device = line.words.find((_word, index) => line.words[index - 1] === 'dev');
    noteDroppedAddressOptions(line, ip, device);
    if (seen.has(ip)) return [];
    seen.add(ip);
    return { line, ip, device: device ?? ownDevice };
  });
  return {
    block,
    id: block.readValue('virtual_router_id', integer(1, 255)) ?? 0,
    addresses,
    priority: Math.min(priority, 254),
    preempts: isMaster || mayPreempt || priority === 255,
    delaySeconds: isMaster || isStrict ? 0 : delaySeconds,
  };
}

function noteDroppedAddressOptions(
  { at, words, notes }: Statement,
  ip: IpAddress,
  device: string | undefined,
): void {
  if (tryParseIpAddress(words[0]?.replace(/\/.*/, '') ?? '') !== undefined)
    notes.push(
      infoNote(at, `The addresses after ${ip} are left out. keepalived too reads one from each line.`),
    );
  else if (words.includes('peer'))
    notes.push(behaviourChangeNote(at, `${ip} has no peer. List a route to the peer in virtualRouting.`));
  else if (words.some((word) => word !== 'dev' && word !== device))
    notes.push(infoNote(at, 'Directors add addresses without options such as label, scope or brd.'));
}

/**
 * Selects the addresses that servers use as their default gateway. An address without a virtual server counts as one if
 * it is link-local, or in the network of NAT real servers.
 */
function selectGateways(
  unserved: readonly VrrpAddress[],
  natServices: readonly TableService[],
  allAddresses: readonly VrrpAddress[],
): readonly IpAddress[] {
  const servers = natServices.flatMap((service) => service.servers.map(({ address }) => address));
  const isInServerSubnet = ({ line, ip }: VrrpAddress): boolean => {
    const writtenPrefixLength = Number(/\/(\d+)$/.exec(line.keyword)?.[1] ?? Infinity);
    const family = ipFamily(ip);
    const prefixLength =
      writtenPrefixLength < ipBits(family) ? writtenPrefixLength : family === 'IPv4' ? 24 : 64;
    return servers.some((server) =>
      isInCidr(server, { address: maskAddress(ip, prefixLength), prefixLength }),
    );
  };
  const candidates = unserved.filter(
    (address) => isInCidr(address.ip, linkLocal) || isInServerSubnet(address),
  );
  // Gateway addresses move only together with a VIP.
  const gateways =
    candidates.length === allAddresses.length ? [] : candidates.slice(0, maxGateways).map(({ ip }) => ip);
  for (const { line, ip } of unserved)
    if (isInCidr(ip, linkLocal) && !gateways.includes(ip))
      line.skipWithNote(
        `${ip}. Directors hold at most ${maxGateways} link-local addresses, and only beside another address.`,
      );
  return gateways;
}

/**
 * Joins the instances of each sync group. The VIPs of NAT services also join the instance that has the gateway address
 * of their servers, because NAT fails if those are on different directors.
 */
function groupInstances(
  root: Statement,
  instances: readonly Instance[],
  gateways: readonly IpAddress[],
  natVips: readonly IpAddress[],
): readonly Group[] {
  let groups = instances.filter(({ addresses }) => addresses.length > 0).map((instance) => [instance]);
  const hasAnyOf = (ips: readonly IpAddress[]) => (instance: Instance) =>
    instance.addresses.some(({ ip }) => ips.includes(ip));
  const join = (isMember: (instance: Instance) => boolean): void => {
    const joined = groups.filter((group) => group.some(isMember));
    groups = [...groups.filter((group) => !joined.includes(group)), joined.flat()];
  };
  for (const group of root.readBlocks('vrrp_sync_group')) {
    const names = group.readEntries('group').flatMap(({ keyword, words }) => [keyword, ...words]);
    join(({ block }) => names.includes(block.words[0] ?? ''));
  }
  const routable = gateways.filter((ip) => !isInCidr(ip, linkLocal));
  if (groups.filter((group) => group.some(hasAnyOf(routable))).length === 1) {
    const isMember = hasAnyOf([...routable, ...natVips]);
    noteLostPriorities(groups.filter((group) => group.some(isMember)));
    join(isMember);
  }
  return groups
    .flatMap((group): Group[] => {
      const [first, ...rest] = group.toSorted((a, b) => a.id - b.id);
      return first === undefined ? [] : [[first, ...rest]];
    })
    .toSorted(([a], [b]) => a.id - b.id);
}

/**
 * When groups are joined, the settings of the instance with the lowest ID apply. Adds a note to each group that thereby
 * loses its own priority or preemption settings.
 */
function noteLostPriorities(groups: readonly (readonly Instance[])[]): void {
  const [first, ...others] = groups
    .flatMap((group) => group.toSorted((a, b) => a.id - b.id).slice(0, 1))
    .toSorted((a, b) => a.id - b.id);
  if (first === undefined) return;
  for (const other of others)
    if ((['priority', 'preempts', 'delaySeconds'] as const).some((field) => other[field] !== first[field]))
      noteJoinedInstance(other.block, first, 'NAT needs a VIP and its gateway on one director.');
}

/**
 * Chooses new virtual router IDs. The old keepalived and the director's run side by side during a migration, so they
 * must not share an ID.
 */
function chooseRouterIds(instances: readonly Instance[], groupCount: number): readonly number[] {
  const taken = new Set(instances.map(({ id }) => id));
  const ids: number[] = [];
  const wanted = Math.min(Math.max(groupCount, 1), maxInstances + 1);
  for (let step = 0; step < 255 && ids.length < wanted; step++) {
    const id = ((defaultFailover().virtualRouterId - 1 + step) % 255) + 1;
    // A director derives further IDs. From each ID it derives one for the election by priority, and from the first ID
    // one for the election that routed VIPs have.
    if (taken.has(id) || taken.has(priorityElectionVrid(id))) continue;
    if (ids.length === 0) taken.add(routedElectionVrid(id));
    taken.add(id).add(priorityElectionVrid(id));
    ids.push(id);
  }
  for (const line of instances[0]?.block.readAll('virtual_router_id') ?? [])
    line.skipWithNote(
      `Directors use virtual router ID ${ids.join(', ')}, so that they can start while this keepalived runs.`,
      infoNote,
    );
  return ids;
}

/**
 * Returns the failover settings for the groups. The first group gives the top-level priority, and each further one
 * becomes an entry of `instances`.
 */
function toElectionSettings([main, ...others]: readonly Group[], ids: readonly number[]): Failover {
  if (main === undefined) return {};
  const [first] = main;
  const preempting = [main, ...others].map(([leader]) => leader).filter(({ preempts }) => preempts);
  const delaySeconds = Math.max(...preempting.map((instance) => instance.delaySeconds));
  for (const { block } of preempting.filter((instance) => instance.delaySeconds !== delaySeconds))
    block.notes.push(
      behaviourChangeNote(
        block.at,
        `This instance preempts after ${delaySeconds} s, because all have one delay.`,
      ),
    );
  for (const [{ block }] of others.slice(ids.length))
    noteJoinedInstance(block, first, 'No further instance is possible.');
  first.block.notes.push(
    infoNote(first.block.at, "The priority is this host's. Import the file of each host for that host."),
  );
  const instances = others.flatMap((group, index) => {
    const [{ priority, preempts }] = group;
    const virtualRouterId = ids[index];
    const addresses = group.flatMap((instance) => instance.addresses.map(({ ip }) => ip));
    return virtualRouterId === undefined
      ? []
      : { virtualRouterId, priority, preempt: preempts === first.preempts ? undefined : preempts, addresses };
  });
  return {
    priority: first.priority,
    preempt: first.preempts ? undefined : false,
    preemptDelaySeconds: preempting.length === 0 ? undefined : delaySeconds,
    instances: instances.length === 0 ? undefined : instances,
  };
}

/**
 * Adds notes about the priorities and separate masters that a cluster cannot import. All its directors have one
 * configuration, so only an AddressPool can name preferred directors.
 */
function noteClusterLimitations([main, ...others]: readonly Group[]): void {
  if (main === undefined) return;
  const [first] = main;
  const message =
    'A director that returns does not take the VIPs back. For that, set announce.l2.preferredNodes.';
  if (first.preempts) first.block.notes.push(behaviourChangeNote(first.block.at, message));
  for (const [{ block }] of others)
    noteJoinedInstance(block, first, 'announce.l2.spread or preferredNodes divides them.');
}

function noteJoinedInstance({ at, notes }: Statement, { block }: Instance, advice: string): void {
  const name = quote(block.words[0] ?? '');
  notes.push(
    behaviourChangeNote(at, `The addresses of this instance move together with those of ${name}. ${advice}`),
  );
}

/**
 * Lists the VIPs of each interface for `failover.interfaces`. A director would find the interface of a VIP by its
 * subnet, but the file does not say which subnets the host has, so every VIP is listed.
 */
function listInterfaces(vips: readonly VrrpAddress[]): Failover['interfaces'] {
  const interfaces = [...Map.groupBy(vips, ({ device }) => device)].flatMap(([name, addresses]) =>
    name === undefined ? [] : { name, addresses: addresses.map(({ ip }) => ip) },
  );
  return interfaces.length === 0 ? undefined : interfaces;
}
