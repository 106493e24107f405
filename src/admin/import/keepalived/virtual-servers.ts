import { schedulerNames, type Persistence, type SchedulerFlag, type SchedulerName } from '#api';
import { ipFamily, ipToBigInt, tryParseIpAddress, type IpFamily } from '#base';
import type { DeepPartial } from '../importer.ts';
import { behaviourChangeNote, notImportedNote, quote, infoNote, sourceError, type Note } from '../notes.ts';
import type { FirewallMarks } from '../table/firewall-marks.ts';
import { formatServiceAddresses } from '../table/importable-service.ts';
import { serializeSettings } from '../table/merge-services.ts';
import { failedServersMessage } from '../table/running-host.ts';
import type {
  TableDestination,
  TableForwarding,
  TablePort,
  TableServer,
  TableService,
} from '../table/table.ts';
import { readCheck, readCheckerSettings } from './checkers.ts';
import { ipFamilies, readSelector, type Selector } from './groups.ts';
import type { ScriptReader } from './scripts.ts';
import {
  boolean,
  integer,
  integerIgnoringSuffix,
  text,
  type ValueReader,
  type Statement,
} from './statement.ts';
import { takeUserNotes } from './unread.ts';

const defaultPersistenceSeconds = 360;
const maxWeight = 2 ** 31 - 1;
/**
 * The limit of real server entries in the IPVS table. A virtual_server_group multiplies its addresses by the real
 * servers, so a short file could describe any number.
 */
const maxEntries = 500_000;

type Traffic = Pick<TableService, 'addresses' | 'ports' | 'isGrouped'>;

/**
 * Reads all virtual servers, with the defaults of keepalived's check_data.c. Notes tell the user how the manifests
 * differ from keepalived: `behaviourChangeNote` reports changed behaviour, `notImportedNote` a setting that is left
 * out, and `infoNote` only informs.
 * @throws LvsError LVS_IMPORT_INVALID
 */
export function readVirtualServers(
  root: Statement,
  marks: FirewallMarks,
  scripts: ScriptReader,
): readonly TableService[] {
  const groups = Map.groupBy(root.readBlocks('virtual_server_group'), ({ words }) => words[0]);
  const unused = new Set([...groups.values()].flat());
  let entries = 0;
  const countEntries = (line: Statement, selector: Selector, serverCount: number): Selector => {
    entries += ('mark' in selector ? 1 : selector.addresses.length) * serverCount;
    if (entries > maxEntries)
      throw sourceError(line.at, `the table has more than ${maxEntries} entries; import it in parts`);
    return selector;
  };
  const services = root.readBlocks('virtual_server').flatMap((block) => {
    const serverCount = block.readBlocks('real_server').length;
    const name = `virtual_server ${quote(block.words.join(' '))}`;
    if (block.words[0] !== 'group') {
      const selector = countEntries(block, readSelector(block, block.words), serverCount);
      if (serverCount > 0) return readVirtualServer(block, [selector], marks, scripts);
    }
    if (serverCount === 0) return block.skipLikeKeepalived(`${name} has no real_server`) ?? [];
    const [group] = groups.get(block.words[1]) ?? [];
    if (group?.children?.[0] === undefined)
      return block.skipLikeKeepalived(`${name} names no group with addresses`) ?? [];
    unused.delete(group);
    const selectors = group.children.map((line) => {
      line.state = 'read';
      return countEntries(line, readSelector(line, [line.keyword, ...line.words]), serverCount);
    });
    return readVirtualServer(block, selectors, marks, scripts);
  });
  for (const group of unused)
    group.skipWithNote('No virtual_server uses this virtual_server_group.', infoNote);
  return joinDuplicates(services);
}

function readVirtualServer(
  block: Statement,
  selectors: readonly Selector[],
  marks: FirewallMarks,
  scripts: ScriptReader,
): readonly TableService[] {
  const sourceNat = readFullNat(block);
  const forwarding = block.readValue(['lb_kind', 'lvs_method'], readForwarding) ?? { method: 'NAT' };
  const scheduler =
    block.readValue(['lb_algo', 'lvs_sched'], ([word]) => schedulerNames.find((name) => name === word)) ??
    'wlc';
  const servers = readRealServers(block, forwarding, scripts);
  const sorryServer = readSorryServer(block, forwarding);
  const [family = 'IPv4', otherFamily] = new Set(servers.map(({ address }) => ipFamily(address)));
  const markFamily =
    block.readValue('ip_family', ([word]) => ipFamilies.get(word)) ?? (otherFamily ? 'IPv4' : family);
  const traffic = readTraffic(block, selectors, markFamily, marks);
  const hasAllPorts = selectors.some((selector) => 'port' in selector && selector.port === 0);
  const settings = {
    at: block.at,
    name: block.readValue('snmp_name', text) ?? (block.words[0] === 'group' ? block.words[1] : undefined),
    scheduler,
    schedulerFlags: readSchedulerFlags(block, scheduler),
    persistence:
      readPersistence(block) ?? (hasAllPorts ? { timeoutSeconds: defaultPersistenceSeconds } : undefined),
    onePacket: block.readAll('ops').length > 0,
    sourceNat,
    deletesFailedServers: servers.some(({ check }) => check !== undefined) && !hasInhibitOnFailure(block),
    quorum: readQuorum(block, servers, sorryServer !== undefined),
    servers,
    sorryServer,
  };
  const serviceName = formatServiceAddresses({ addresses: traffic.flatMap(({ addresses }) => addresses) });
  for (const { at } of block.words[0] === 'group' ? block.readAll('persistence_granularity') : [])
    block.notes.push(
      behaviourChangeNote(
        at,
        `persistence_granularity now applies to ${serviceName}. keepalived 2.2 ignores it for a group.`,
      ),
    );
  if (servers.some(({ check }) => check !== undefined))
    block.notes.push(infoNote(block.at, failedServersMessage));
  if (traffic[0] !== undefined) scripts.readServiceHooks(block, traffic[0]);
  // A note tells the user of a difference from keepalived, and is printed above its service. If the block gives no
  // service, its notes are printed with those of the whole file.
  if (traffic.length === 0) block.state = 'skipped';
  return traffic.map((part) => ({ ...settings, ...part, notes: takeUserNotes(block) }));
}

/**
 * Some forks of keepalived have the method FULLNAT. It becomes NAT with `sourceNAT`, which works wherever FULLNAT or
 * plain NAT does.
 */
function readFullNat(block: Statement): true | undefined {
  const line = block.readAll('lb_kind', 'lvs_method').at(-1);
  if (line === undefined || !/^F(?:ULL)?NAT$/.test(line.words[0] ?? '')) return undefined;
  line.skipWithNote(
    'FULLNAT becomes sourceNAT. Servers see an address of the director, and get no TOA option.',
    infoNote,
  );
  return true;
}

/**
 * Whether `inhibit_on_failure` applies to any real server. keepalived then gives a failed server weight 0 instead of
 * deleting it.
 */
function hasInhibitOnFailure(block: Statement): boolean {
  const read = (statement: Statement): boolean | undefined =>
    statement.readValue('inhibit_on_failure', boolean);
  const inherited = read(block);
  return block.readBlocks('real_server').some((server) => (read(server) ?? inherited) === true);
}

/**
 * Returns the addresses and ports of each service that a virtual_server describes. `isGrouped` marks a service by
 * firewall mark.
 */
function readTraffic(
  block: Statement,
  selectors: readonly Selector[],
  family: IpFamily,
  marks: FirewallMarks,
): readonly Traffic[] {
  const writtenProtocol = block.readValue('protocol', ([word]) =>
    (['TCP', 'UDP', 'SCTP'] as const).find((name) => name === word?.toUpperCase()),
  );
  const addressSelectors = selectors.filter((selector) => 'port' in selector);
  if (writtenProtocol === undefined && addressSelectors.length > 0)
    block.notes.push(
      infoNote(block.at, 'Without a protocol, keepalived balances UDP, and so do these manifests.'),
    );
  const protocol: TablePort['protocol'] = writtenProtocol ?? 'UDP';
  const byPort = Map.groupBy(
    addressSelectors.flatMap(({ addresses, port }) => addresses.map((ip) => ({ ip, port }))),
    ({ ip, port }) => `${ipFamily(ip)} ${port}`,
  );
  return [
    ...Array.from(byPort.values(), (entries) => ({
      addresses: [...new Set(entries.map(({ ip }) => ip))],
      ports: [{ protocol, port: entries[0]?.port ?? 0 }],
    })),
    ...selectors
      .filter((selector) => 'mark' in selector)
      .flatMap((selector) => {
        const found = marks.find(selector.mark, selector.family ?? family, block.at, block.notes);
        return found === undefined ? [] : [{ ...found, isGrouped: true }];
      }),
  ];
}

function readRealServers(
  block: Statement,
  forwarding: TableForwarding,
  scripts: ScriptReader,
): readonly TableServer[] {
  const settings = readCheckerSettings(block, { scripts });
  const weight = block.readValue('weight', integerIgnoringSuffix(1, maxWeight)) ?? 1;
  // `hasInhibitOnFailure` evaluates this keyword only in some cases. Reading it here keeps it from being reported as unknown.
  block.readAll('inhibit_on_failure');
  const servers = new Map<string, TableServer>();
  for (const line of block.readBlocks('real_server')) {
    const endpoint = { address: line.address(line.words[0]), port: line.port(line.words[1]) };
    const server = {
      at: line.at,
      ...endpoint,
      forwarding: line.readValue('lvs_method', readForwarding) ?? forwarding,
      weight: line.readValue('weight', integerIgnoringSuffix(0, maxWeight)) ?? weight,
      upperThreshold: line.readValue('uthreshold', integerIgnoringSuffix(0)),
      lowerThreshold: line.readValue('lthreshold', integerIgnoringSuffix(0)),
      check: readCheck(line, endpoint, readCheckerSettings(line, settings)),
    };
    const key = `${endpoint.address} ${endpoint.port}`;
    line.readAll('inhibit_on_failure');
    if (servers.has(key)) line.skipLikeKeepalived(`real_server ${key} is listed again`);
    else servers.set(key, server);
  }
  return [...servers.values()];
}

function readSorryServer(block: Statement, forwarding: TableForwarding): TableDestination | undefined {
  const sorryForwarding = block.readValue('sorry_server_lvs_method', readForwarding);
  const server = block.readValue('sorry_server', ([address, port], line) => ({
    at: line.at,
    address: line.address(address),
    port: line.port(port),
    forwarding: sorryForwarding ?? forwarding,
  }));
  for (const line of block.readAll('sorry_server_inhibit'))
    line.skipWithNote(
      `Directors list ${server?.address ?? 'a sorry server'} only while it is needed or has connections.`,
      infoNote,
    );
  return server;
}

const tunnelTypes = { ipip: 'IPIP', gue: 'GUE', gre: 'GRE' } as const;
const checksums = { nocsum: 'None', csum: 'Checksum', remcsum: 'RemoteChecksum' } as const;

const readForwarding: ValueReader<TableForwarding> = ([word, ...options], line) => {
  const method = (['NAT', 'DR', 'TUN'] as const).find((name) => name === word);
  if (method !== 'TUN') return method && { method };
  const after = (name: string): string | undefined =>
    options.find((_word, index) => options[index - 1] === name);
  const type = Object.entries(tunnelTypes).find(([name]) => name === (after('type') ?? 'ipip'))?.[1];
  const checksum = Object.entries(checksums).find(([name]) => options.includes(name))?.[1] ?? 'None';
  const port = integer(1, 65535)([after('port') ?? ''], line);
  const isChecksumValid =
    type === 'GUE' || checksum === 'None' || (type === 'GRE' && checksum === 'Checksum');
  if (type !== undefined && isChecksumValid && (type === 'GUE') === (port !== undefined))
    return { method, tunnel: { type, port, checksum } };
  line.skipWithNote('The tunnel options are not valid, so keepalived uses IPIP too.', infoNote);
  return { method };
};

function readSchedulerFlags(block: Statement, scheduler: SchedulerName): readonly SchedulerFlag[] {
  const lines = block.readAll(
    'lb_algo',
    'lvs_sched',
    'flag-1',
    'flag-2',
    'flag-3',
    'sh-port',
    'sh-fallback',
    'mh-port',
    'mh-fallback',
  );
  const flags = lines.flatMap((line, index): SchedulerFlag[] => {
    const { keyword } = line;
    if (!keyword.includes('-')) return [];
    const isNumber = keyword.startsWith('flag-');
    if (
      (scheduler !== 'sh' && scheduler !== 'mh') ||
      keyword === 'flag-3' ||
      !(isNumber || keyword.startsWith(scheduler))
    )
      return (
        line.skipWithNote(
          `${keyword} of ${quote(block.words.join(' '))} has no effect with ${scheduler}.`,
          infoNote,
        ) ?? []
      );
    if (!isNumber && !lines.slice(0, index).some(({ words }) => words[0] === scheduler))
      return line.skipLikeKeepalived(`${keyword} stands before the scheduler`) ?? [];
    return [`${scheduler}-${/-(?:1|fallback)$/.test(keyword) ? 'fallback' : 'port'}`];
  });
  return [...new Set(flags)];
}

function readPersistence(block: Statement): DeepPartial<Persistence> | undefined {
  // Many files have `persistence_timeout 0`. keepalived rejects that value, which leaves persistence off, as the
  // authors meant.
  const timeout = block.readValue('persistence_timeout', (words, line) =>
    words.length === 0 ? defaultPersistenceSeconds : integer(0, 31 * 24 * 3600)(words, line),
  );
  const prefix = block.readValue('persistence_granularity', readGranularity);
  if (!timeout && prefix === undefined) return undefined;
  return { timeoutSeconds: timeout || defaultPersistenceSeconds, ...prefix };
}

const readGranularity: ValueReader<DeepPartial<Persistence>> = ([word = ''], line) => {
  const mask = word.includes('.') ? tryParseIpAddress(word) : undefined;
  const prefixBits = mask && /^(1+)0*$/.exec(ipToBigInt(mask).toString(2).padStart(32, '0'))?.[1];
  if (prefixBits !== undefined) return { ipv4PrefixLength: prefixBits.length };
  const length = integer(1, 128)([word], line);
  return length === undefined ? undefined : { ipv6PrefixLength: length };
};

function readQuorum(
  block: Statement,
  servers: readonly TableServer[],
  hasSorryServer: boolean,
): TableService['quorum'] {
  const total = servers.reduce((sum, { weight }) => sum + weight, 0);
  const minimum = Math.min(block.readValue('quorum', integerIgnoringSuffix(1)) ?? 1, total);
  const hysteresis = Math.min(block.readValue('hysteresis', integerIgnoringSuffix(0)) ?? 0, minimum - 1);
  if (minimum <= 1) return undefined;
  if (!hasSorryServer) {
    const message =
      'Below the quorum, keepalived refuses all clients. Without a sorryServer, the remaining servers go on serving.';
    block.notes.push(behaviourChangeNote(block.readAll('quorum').at(-1)?.at ?? block.at, message));
  }
  return { minimum, hysteresis, countIn: 'Weight' };
}

/** The kernel has one service for each address and port, so keepalived adds the servers of a second block to the first. */
function joinDuplicates(services: readonly TableService[]): readonly TableService[] {
  const groups = Map.groupBy(services, ({ addresses, ports }) => JSON.stringify([addresses, ports]));
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return first ?? [];
    const settingsOf = (service: TableService): string =>
      serializeSettings({ ...service, servers: undefined });
    const notes = others.flatMap((other): Note[] => [
      ...other.notes,
      (settingsOf(other) === settingsOf(first) ? infoNote : notImportedNote)(
        other.at,
        `The settings of this virtual_server: ${formatServiceAddresses(other)} already has one for this port, which gets its real servers.`,
      ),
    ]);
    const servers = Map.groupBy(
      [first, ...others].flatMap((service) => service.servers),
      serializeSettings,
    );
    return [
      {
        ...first,
        servers: [...servers.values()].flatMap((equal) => equal.slice(0, 1)),
        notes: [...first.notes, ...notes],
      },
    ];
  });
}
