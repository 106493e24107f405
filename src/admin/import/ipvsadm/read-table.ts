import { schedulerTraits } from '#api';
import { append, greatestCommonDivisor, ipFamily, type IpAddress, type IpFamily } from '#base';
import type { ImportInput } from '../importer.ts';
import {
  notImportedNote,
  changesBehaviour,
  quote,
  infoNote,
  sourceError,
  type Note,
  type SourceLocation,
} from '../notes.ts';
import { readFirewallMarks, type FirewallMarks } from '../table/firewall-marks.ts';
import {
  NameResolver,
  readNetmask,
  readNumber,
  readScheduler,
  readSchedulerFlags,
  splitEndpoint,
} from '../table/source-words.ts';
import type {
  LvsTable,
  TableDirector,
  TableForwarding,
  TablePort,
  TableServer,
  TableService,
} from '../table/table.ts';
import { findOption, parseRule, type Option, type RuleOptions } from './parse-rule.ts';

const protocols = { 'tcp-service': 'TCP', 'udp-service': 'UDP', 'sctp-service': 'SCTP' } as const;
const methods = { gatewaying: 'DR', ipip: 'TUN', masquerading: 'NAT' } as const;
const checksums = { 'tun-nocsum': 'None', 'tun-csum': 'Checksum', 'tun-remcsum': 'RemoteChecksum' } as const;
const serviceCommands = ['add-service', 'edit-service', 'delete-service'] as const;
const serverCommands = ['add-server', 'edit-server', 'delete-server'] as const;
const otherCommands = ['clear', 'set', 'start-daemon', 'stop-daemon'] as const;
/** What ipvsadm sets for `-p` without a value. Its manual says 300. */
const defaultPersistenceSeconds = 360;

type ServiceKey = { readonly family: IpFamily } & (
  { readonly mark: number } | { readonly ip: IpAddress; readonly port: TablePort }
);

interface Service {
  readonly key: ServiceKey;
  readonly at: SourceLocation;
  readonly rule: RuleOptions;
  readonly servers: Map<string, TableServer>;
  /** The notes about servers that are left out because their host names cannot be resolved. */
  readonly unresolvedNotes: Note[];
}

/** Applies the rules in their order, as `ipvsadm -R` does. @throws LvsError LVS_IMPORT_INVALID */
export function readIpvsadmTable(input: ImportInput): LvsTable {
  const marks = readFirewallMarks(input);
  const reader = new RuleReader(new NameResolver(input.files));
  let number = 1;
  for (const sourceText of input.file.text.split(/(?<!\\)\n/)) {
    const at = { file: input.file.name, line: number };
    const parts = sourceText.split('\\\n');
    const line = parts.join('');
    number += parts.length;
    const rule = parseRule(line, at);
    if (rule.size > 0) reader.apply(rule, at);
  }
  // A note tells the user of a difference between the source and the manifests.
  const notes = [...reader.notes];
  const services = [...reader.services.values()].flatMap(
    (service) => readService(service, marks, notes) ?? [],
  );
  const hint =
    'The table has no health checks, and ipvsadm -S omits thresholds. Add healthCheck and upperThreshold.';
  notes.push(...services.slice(0, 1).map(({ at }) => infoNote(at, hint)));
  return { services, director: reader.directorSettings, notes };
}

class RuleReader {
  readonly services = new Map<string, Service>();
  readonly notes: Note[] = [];
  directorSettings: TableDirector | undefined;
  readonly #names: NameResolver;

  constructor(names: NameResolver) {
    this.#names = names;
  }

  apply(rule: RuleOptions, at: SourceLocation): void {
    const command = findOption(rule, [...serviceCommands, ...serverCommands, ...otherCommands], at);
    if (command === undefined) throw sourceError(at, 'the rule has no command, such as -A or -a');
    if (command === 'clear') this.services.clear();
    else if (command === 'set') this.directorSettings = readTimeouts(rule.get('set') ?? '', at);
    else if (command === 'start-daemon' || command === 'stop-daemon')
      this.notes.push(notImportedNote(at, 'The sync daemon. Directors with failover run it themselves.'));
    else this.#change(command, rule, at);
  }

  #change(command: Option, rule: RuleOptions, at: SourceLocation): void {
    const key = this.#readKey(rule, at);
    if (key === undefined) return;
    const id = JSON.stringify(key);
    const service = this.services.get(id);
    if (command === 'add-service') {
      if (service !== undefined)
        throw sourceError(at, `line ${service.at.line} has added this service already`);
      this.services.set(id, { key, at, rule, servers: new Map(), unresolvedNotes: [] });
    } else if (service === undefined) throw sourceError(at, 'no earlier line adds this service');
    else if (command === 'edit-service') this.services.set(id, { ...service, at, rule });
    else if (command === 'delete-service') this.services.delete(id);
    else this.#changeServer(command, service, rule, at);
  }

  #changeServer(
    command: Option,
    { key, servers, unresolvedNotes }: Service,
    rule: RuleOptions,
    at: SourceLocation,
  ): void {
    const serverText = rule.get('real-server');
    if (serverText === undefined) throw sourceError(at, 'the rule lacks its real server (-r)');
    const { host, port } = splitEndpoint(serverText);
    const address = this.#names.address(host, key.family, at, unresolvedNotes);
    if (address === undefined) return;
    const forwarding = readForwarding(rule, at);
    const virtualPort = 'port' in key ? key.port.port : 0;
    // A DR or TUN server cannot have another port than its service, so ipvsadm replaces the port when it adds or edits
    // one.
    const usesVirtualPort =
      port === undefined || (command !== 'delete-server' && forwarding.method !== 'NAT' && 'port' in key);
    const number = (name: Option, fallback: string): number =>
      readNumber(rule.get(name) ?? fallback, `--${name}`, at);
    const server = {
      at,
      address,
      port: usesVirtualPort ? virtualPort : this.#names.port(port, at),
      forwarding,
      weight: number('weight', '1'),
      upperThreshold: number('u-threshold', '0'),
      lowerThreshold: number('l-threshold', '0'),
    };
    const id = `${address} ${server.port}`;
    if (servers.has(id) === (command === 'add-server'))
      throw sourceError(
        at,
        `the service ${servers.has(id) ? 'already has' : 'does not have'} this real server`,
      );
    if (command === 'delete-server') servers.delete(id);
    else servers.set(id, server);
  }

  /** @returns undefined if the VIP is an unknown name */
  #readKey(rule: RuleOptions, at: SourceLocation): ServiceKey | undefined {
    const kind = findOption(rule, ['tcp-service', 'udp-service', 'sctp-service', 'fwmark-service'], at);
    if (kind === undefined)
      throw sourceError(at, 'the rule lacks its service (-t, -u, --sctp-service or -f)');
    const serviceText = rule.get(kind) ?? '';
    const family = rule.has('ipv6') ? 'IPv6' : 'IPv4';
    if (kind === 'fwmark-service') return { family, mark: readNumber(serviceText, 'a firewall mark', at, 1) };
    const { host, port = '0' } = splitEndpoint(serviceText);
    const ip = this.#names.address(host, family, at, this.notes);
    return (
      ip && {
        family: ipFamily(ip),
        ip,
        port: { protocol: protocols[kind], port: this.#names.port(port, at) },
      }
    );
  }
}

/**
 * Converts a service, or returns undefined if the traffic of its firewall mark is unknown.
 * @param tableNotes gets the notes if the service is left out
 */
function readService(
  { key, at, rule, servers, unresolvedNotes }: Service,
  marks: FirewallMarks,
  tableNotes: Note[],
): TableService | undefined {
  const notes = [...unresolvedNotes];
  const traffic =
    'mark' in key ? marks.find(key.mark, key.family, at, notes) : { addresses: [key.ip], ports: [key.port] };
  if (traffic === undefined) {
    append(tableNotes, notes);
    return undefined;
  }
  const scheduler = readScheduler(rule.get('scheduler') ?? 'wlc', at, notes);
  const [flags, seconds, netmask, engine] = (['sched-flags', 'persistent', 'netmask', 'pe'] as const).map(
    (name) => rule.get(name),
  );
  if (engine !== undefined)
    notes.push(
      notImportedNote(
        at,
        `The persistence engine ${quote(engine)}. Persistence goes by the client's address.`,
      ),
    );
  const persistence =
    seconds === undefined
      ? undefined
      : {
          timeoutSeconds:
            seconds === '' ? defaultPersistenceSeconds : readNumber(seconds, '--persistent', at, 1),
          ...(netmask !== undefined && readNetmask(netmask, key.family, at)),
        };
  return {
    at,
    ...traffic,
    isGrouped: 'mark' in key,
    scheduler,
    schedulerFlags: flags === undefined ? undefined : readSchedulerFlags(flags, scheduler, at, notes),
    persistence,
    onePacket: rule.has('ops'),
    servers: preserveShBuckets([...servers.values()], scheduler),
    hasOmittedServers: unresolvedNotes.some(changesBehaviour),
    notes,
  };
}

/**
 * Adjusts weights so that the sh scheduler hashes clients as before. It matters if the weights add up to the 256
 * buckets of sh. A director scales weights to that sum, but first reduces 192:64 to 3:1, which fills the buckets
 * differently. So 192:64 is imported as 577:192, which has no common divisor and is scaled to 192:64 again.
 */
function preserveShBuckets(servers: readonly TableServer[], scheduler: string): readonly TableServer[] {
  const weights = servers.map(({ weight }) => weight);
  const buckets = weights.reduce((sum, weight) => sum + Math.max(weight, 1), 0);
  if (buckets !== schedulerTraits(scheduler)?.tableSize || weights.reduce(greatestCommonDivisor, 0) < 2)
    return servers;
  const largest = weights.indexOf(Math.max(...weights));
  return servers.map((server, index) => ({
    ...server,
    weight: 3 * server.weight + Number(index === largest),
  }));
}

function readForwarding(rule: RuleOptions, at: SourceLocation): TableForwarding {
  const method = methods[findOption(rule, ['gatewaying', 'ipip', 'masquerading'], at) ?? 'gatewaying'];
  const typeText = rule.get('tun-type') ?? 'ipip';
  const type = (['IPIP', 'GUE', 'GRE'] as const).find((tunnelType) => tunnelType.toLowerCase() === typeText);
  if (type === undefined)
    throw sourceError(at, `--tun-type must be ipip, gue or gre, not ${quote(typeText)}`);
  const port =
    type === 'GUE' ? readNumber(rule.get('tun-port') ?? '', '--tun-port', at, 1, 65535) : undefined;
  const checksum = checksums[findOption(rule, ['tun-nocsum', 'tun-csum', 'tun-remcsum'], at) ?? 'tun-nocsum'];
  return { method, tunnel: { type, port, checksum } };
}

/** Reads the three values of `--set`. 0 leaves a timeout unchanged. */
function readTimeouts(values: string, at: SourceLocation): TableDirector {
  const [tcpSeconds, tcpFinSeconds, udpSeconds] = values
    .split(' ')
    .map((word) => readNumber(word, 'a timeout', at) || undefined);
  return { at, configuration: { timeouts: { tcpSeconds, tcpFinSeconds, udpSeconds } }, notes: [] };
}
