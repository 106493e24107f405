import { maxAddresses } from '#api';
import {
  ipBits,
  ipFamily,
  ipFromBigInt,
  ipToBigInt,
  maskAddress,
  tryParseIpAddress,
  type IpAddress,
  type IpFamily,
} from '#base';
import type { ImportInput, Importer, SourceFile } from '../importer.ts';
import {
  behaviourChangeNote,
  notImportedNote,
  quote,
  infoNote,
  sourceError,
  type Note,
  type SourceLocation,
} from '../notes.ts';
import { hasMarkService, readIptablesDump } from './running-host.ts';
import { readNumber, splitWords } from './source-words.ts';
import type { TablePort, TableService } from './table.ts';

export const iptablesFlag: Importer['flags'][number] = {
  name: 'iptables',
  placeholder: 'FILE',
  description:
    'the output of iptables-save and ip6tables-save, for firewall marks and NAT. Default: the rules of this host, if it serves FILE.',
};

type MarkedTraffic = Pick<TableService, 'addresses' | 'ports'>;

interface MarkRule {
  readonly at: SourceLocation;
  readonly mark: number;
  readonly words: readonly string[];
}

export interface FirewallMarks {
  /**
   * Returns the addresses and ports whose packets get the mark in iptables. If they are not known, it returns undefined
   * and adds a note for the user.
   */
  find(mark: number, family: IpFamily, at: SourceLocation, notes: Note[]): MarkedTraffic | undefined;
}

/**
 * Reads the iptables rules that set firewall marks: from the file of `iptablesFlag`, or else from this host if its IPVS
 * has a service for the mark.
 * @throws LvsError LVS_IMPORT_INVALID
 */
export function readFirewallMarks(input: ImportInput): FirewallMarks {
  const read = (): ReadonlyMap<number, readonly MarkRule[]> | undefined => {
    const file = readIptablesDump(input);
    return file && Map.groupBy(listMarkRules(file), ({ mark }) => mark);
  };
  const rulesFromFlag = input.flags[iptablesFlag.name] === undefined ? undefined : read();
  return {
    find: (mark, family, at, notes) => {
      const byMark = rulesFromFlag ?? (hasMarkService(input, mark) ? read() : undefined);
      const trafficOfRules = (byMark?.get(mark) ?? [])
        .flatMap((rule) => readTraffic(rule, notes) ?? [])
        .filter(({ addresses }) => addresses.every((ip) => ipFamily(ip) === family));
      if (trafficOfRules.length > 0) return mergeMarkRules(trafficOfRules, mark, at, notes);
      const why =
        byMark === undefined
          ? 'its addresses and ports are in iptables. Pass the output of iptables-save with --iptables'
          : `no usable ${family} rule sets that mark. Write a VirtualService with portGrouping Together`;
      notes.push(notImportedNote(at, `The service of firewall mark ${mark} and its real servers: ${why}.`));
      return undefined;
    },
  };
}

function listMarkRules({ name: file, text }: SourceFile): readonly MarkRule[] {
  return text.split('\n').flatMap((line, index) => {
    const at = { file, line: index + 1 };
    if (/^\s*(?:$|[#*:]|COMMIT\b)/.test(line)) return [];
    const words = splitWords(line.replace(/^\[\d+:\d+\]/, ''), at);
    if (!words.includes('-A') && !words.includes('-P') && !words.includes('-N'))
      throw sourceError(at, 'this is not a line that iptables-save prints');
    const value = words[words.findIndex((word) => /^--set-x?mark$/.test(word)) + 1] ?? '';
    const chain = words[words.indexOf('-A') + 1] ?? '';
    // A mark that these chains set comes too late, because IPVS sees the packets of clients before they do.
    if (!words.includes('MARK') || /^(?:FORWARD|OUTPUT|POSTROUTING)$/.test(chain)) return [];
    return [{ at, mark: Number(value.replace(/\/.*/, '')), words }];
  });
}

/** Options that do not select packets, or that `readTraffic` reads. */
const knownOptions =
  /^(?:-[Atmjdp]|--(?:comment|set-x?mark|destination|protocol|dports?|destination-ports?|dst-range))$/;
const sourceOption = /^(?:-s|--source)$/;
const portOption = /^--(?:dport|destination-port)s?$/;

/**
 * Returns the addresses and ports that a rule marks. If a VirtualService cannot express them, it adds a note and
 * returns undefined.
 */
function readTraffic({ at, mark, words }: MarkRule, notes: Note[]): MarkedTraffic | undefined {
  const valueOf = (name: RegExp): string | undefined =>
    words.find((_word, index) => name.test(words[index - 1] ?? ''));
  const leaveOut = (why: string): undefined =>
    void notes.push(notImportedNote(at, `This rule for mark ${mark}: ${why}.`));
  if (words.some((word, index) => word === '!' && knownOptions.test(words[index + 1] ?? '')))
    return leaveOut(
      'a VirtualService lists what it serves, and has no exceptions. For a transparent cache, list ' +
        'networks in addresses[].network',
    );
  const destination = valueOf(/^(?:-d|--destination|--dst-range)$/);
  const addresses = destination === undefined ? undefined : listAddresses(destination, at);
  if (addresses === undefined) {
    const isNegated = words.some((word, index) => word === '!' && sourceOption.test(words[index + 1] ?? ''));
    return leaveOut(
      describeInterception(destination, isNegated ? undefined : valueOf(sourceOption), valueOf(portOption)),
    );
  }
  const protocol = valueOf(/^(?:-p|--protocol)$/)?.toUpperCase();
  const protocols = (['TCP', 'UDP', 'SCTP'] as const).filter((name) => (protocol ?? name) === name);
  if (protocols.length === 0) return leaveOut('IPVS balances only TCP, UDP and SCTP');
  const conditions = words.filter(
    (word, index) => word.startsWith('-') && !knownOptions.test(word) && words[index - 1] !== '--comment',
  );
  if (!/^(?:PREROUTING|INPUT)$/.test(valueOf(/^-A$/) ?? ''))
    conditions.push('the rules that lead to its chain');
  if (conditions.length > 0)
    notes.push(
      behaviourChangeNote(
        at,
        `Mark ${mark} no longer depends on ${conditions.map(quote).join(', ')}. sourceRanges can limit the clients.`,
      ),
    );
  const ranges = (valueOf(portOption) ?? '1:65535').split(',').map((range) => {
    const [first = '', last = first] = range.split(':');
    const [port, endPort] = [first || '1', last || '65535'].map((word) =>
      Math.max(1, readNumber(word, 'a port', at, 0, 65535)),
    );
    return { port: port ?? 1, endPort };
  });
  return {
    addresses,
    ports: protocols.flatMap((name) => ranges.map((range) => ({ protocol: name, ...range }))),
  };
}

/**
 * Explains how to write a service that intercepts the traffic to whole networks. It is not imported, because an
 * administrator must allow that in a pool.
 */
function describeInterception(
  networks = '0.0.0.0/0 or ::/0',
  clients = 'your clients',
  ports = '1:65535',
): string {
  return (
    `it has more than ${maxAddresses} destinations. For a transparent cache, write a VirtualService with ` +
    `addresses[].network (${networks}), addresses[].pool, sourceRanges (${clients}), ports (${ports}) and ` +
    'forwarding.method DR or TUN. Allow these in the field intercept of that AddressPool'
  );
}

/** Reads an address, a CIDR or a range. @returns undefined if that is more than a VirtualService can have */
function listAddresses(word: string, at: SourceLocation): readonly IpAddress[] | undefined {
  const [, from = '', to = from, length] = /^([^/-]+)(?:-(.+)|\/(.+))?$/.exec(word) ?? [];
  const [start, end] = [tryParseIpAddress(from), tryParseIpAddress(to)];
  if (start === undefined || end === undefined)
    throw sourceError(at, `${quote(word)} is not an IP address or network`);
  const bits = ipBits(ipFamily(start));
  const prefixLength = length === undefined ? bits : readNumber(length, 'a prefix length', at, 0, bits);
  const first = ipToBigInt(maskAddress(start, prefixLength));
  const count = ipToBigInt(end) - ipToBigInt(start) + (1n << BigInt(bits - prefixLength));
  if (count < 1 || count > maxAddresses) return undefined;
  return Array.from({ length: Number(count) }, (_, index) =>
    ipFromBigInt(first + BigInt(index), ipFamily(start)),
  );
}

/**
 * Merges the addresses and ports of all rules that set one mark. A VirtualService serves each of its ports on each of
 * its addresses, so a note says if that covers more than the rules do.
 */
function mergeMarkRules(
  parts: readonly MarkedTraffic[],
  mark: number,
  at: SourceLocation,
  notes: Note[],
): MarkedTraffic {
  const addresses = [...new Set(parts.flatMap((part) => part.addresses))];
  const ports = joinPorts(parts.flatMap((part) => part.ports));
  const portsOf = (ip: IpAddress): string =>
    JSON.stringify(joinPorts(parts.flatMap((part) => (part.addresses.includes(ip) ? part.ports : []))));
  if (addresses.length > maxAddresses || addresses.some((ip) => portsOf(ip) !== JSON.stringify(ports)))
    notes.push(
      behaviourChangeNote(
        at,
        `Mark ${mark} is served with all its ports on all its addresses, ${maxAddresses} at a time.`,
      ),
    );
  notes.push(
    infoNote(
      at,
      `Directors choose their own marks. Remove mark ${mark} and its service once its connections have ended.`,
    ),
  );
  return { addresses, ports };
}

/** Sorts the ranges, and joins those that overlap. */
function joinPorts(ports: readonly TablePort[]): readonly TablePort[] {
  const joined: { protocol: TablePort['protocol']; port: number; endPort: number }[] = [];
  const sorted = ports.toSorted((a, b) => a.protocol.localeCompare(b.protocol) || a.port - b.port);
  for (const { protocol, port, endPort = port } of sorted) {
    const last = joined.at(-1);
    if (last?.protocol === protocol && port <= last.endPort) last.endPort = Math.max(last.endPort, endPort);
    else joined.push({ protocol, port, endPort });
  }
  return joined.map((range) => ({
    ...range,
    endPort: range.endPort > range.port ? range.endPort : undefined,
  }));
}
