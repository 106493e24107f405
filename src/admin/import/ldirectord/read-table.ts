import { append, ipFamily, ipFromBigInt, ipToBigInt, type IpAddress, type IpFamily } from '#base';
import type { ImportInput } from '../importer.ts';
import { notImportedNote, quote, infoNote, sourceError, type Note, type SourceLocation } from '../notes.ts';
import { readFirewallMarks, type FirewallMarks } from '../table/firewall-marks.ts';
import { failedServersMessage } from '../table/running-host.ts';
import { ScriptList } from '../table/script-list.ts';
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
  TableDestination,
  TableForwarding,
  TableServer,
  TableService,
} from '../table/table.ts';
import {
  parseSections,
  readChoice,
  type Directive,
  type Settings,
  type VirtualSection,
} from './parse-sections.ts';
import { readCheck, readCheckType, type CheckedService } from './read-check.ts';

const methods = { gate: 'DR', masq: 'NAT', ipip: 'TUN' } as const;
/** The limit of real servers. It is needed because one short line can name a whole network. */
const maxServers = 50_000;

/**
 * Reads an ldirectord configuration, and returns the IPVS table that ldirectord 4 would program while all servers are
 * up.
 * @throws LvsError LVS_IMPORT_INVALID
 */
export function readLdirectordTable(input: ImportInput): LvsTable {
  const { globals, virtuals, notes } = parseSections(input.file);
  const marks = readFirewallMarks(input);
  const scripts = new ScriptList(input.target);
  const reader = new VirtualSectionReader(globals, new NameResolver(input.files), marks, scripts);
  const tableNotes = [...notes];
  const services = virtuals.flatMap((virtual) => reader.read(virtual, tableNotes) ?? []);
  const serverWithBodyCheck = services
    .flatMap(({ servers }) => servers)
    .find(({ check }) => (check?.spec.http ?? check?.spec.https)?.body);
  if (serverWithBodyCheck?.check !== undefined)
    tableNotes.push(
      infoNote(
        serverWithBodyCheck.check.at,
        'Checks do not follow redirects, so each request must return the expected text itself.',
      ),
    );
  return scripts.addTo({ services, notes: tableNotes });
}

class VirtualSectionReader {
  readonly #globals: Settings;
  readonly #names: NameResolver;
  readonly #marks: FirewallMarks;
  readonly #scripts: ScriptList;
  readonly #seenServices = new Map<string, SourceLocation>();
  #serverCount = 0;

  constructor(globals: Settings, names: NameResolver, marks: FirewallMarks, scripts: ScriptList) {
    this.#scripts = scripts;
    this.#globals = globals;
    this.#names = names;
    this.#marks = marks;
  }

  /**
   * Converts a virtual section, or returns undefined if its addresses are unknown.
   * @param tableNotes gets the notes if the service is left out
   */
  read(section: VirtualSection, tableNotes: Note[]): TableService | undefined {
    const { head, settings, reals } = section;
    const { at } = head;
    const notes = [...section.notes];
    const family = head.keyword === 'virtual6' ? 'IPv6' : 'IPv4';
    const isFirewallMark = /^\d+$/.test(head.value);
    const traffic = isFirewallMark
      ? this.#readMark(section, family, notes)
      : this.#readAddress(section, family, notes);
    if (traffic === undefined) {
      append(tableNotes, notes);
      return undefined;
    }
    const id = isFirewallMark ? `${family} ${head.value}` : JSON.stringify(traffic);
    const earlier = this.#seenServices.get(id);
    if (earlier !== undefined) throw sourceError(at, `line ${earlier.line} has this virtual service already`);
    this.#seenServices.set(id, at);

    const isUdp = traffic.ports.every(({ protocol }) => protocol === 'UDP');
    const virtual = {
      at,
      settings,
      globals: this.#globals,
      scripts: this.#scripts,
      host: isFirewallMark ? head.value : (traffic.addresses[0] ?? ''),
      isUdp,
      port: isFirewallMark ? 0 : (traffic.ports[0]?.port ?? 0),
    };
    this.#readFallbackCommand(virtual, traffic.addresses[0], notes);
    const isOff = readCheckType(settings) === 'off';
    if (isOff)
      notes.push(infoNote(at, 'The service has no real servers, because checktype=off enables none.'));
    const servers = isOff ? [] : reals.flatMap((real) => this.#readReal(real, virtual, family, notes));
    const fallback = family === 'IPv6' ? 'fallback6' : 'fallback';
    const sorry = settings.get(fallback) ?? (isFirewallMark ? undefined : this.#globals.get(fallback));
    // The manual says that quiescent is on by default, but the program has it off.
    const quiescent = readChoice(settings.get('quiescent') ?? this.#globals.get('quiescent'), ['yes', 'no']);
    const deletesFailedServers = quiescent !== 'yes' && servers.some(({ check }) => check);
    if (deletesFailedServers) notes.push(infoNote(at, failedServersMessage));
    return {
      at,
      name: settings.get('servicename')?.value,
      ...traffic,
      isGrouped: isFirewallMark,
      deletesFailedServers,
      hasOmittedServers: !isOff && reals.length > 0 && servers.length === 0,
      ...readScheduling(section, family, notes),
      onePacket: readChoice(settings.get('ops'), ['yes', 'no']) === 'yes' && isUdp && !isFirewallMark,
      // A later line for the same server replaces the earlier one.
      servers: [
        ...new Map(
          servers.map((server) => [
            `${server.address} ${server.forwarding.method === 'NAT' && server.port}`,
            server,
          ]),
        ).values(),
      ],
      sorryServer: sorry && this.#readFallback(sorry, family, notes),
      notes: [...new Map(notes.map((note) => [JSON.stringify(note), note])).values()],
    };
  }

  /**
   * Imports `fallbackcommand` as two hooks. ldirectord appends `start` or `stop`, the virtual service and its protocol
   * to the command, and gives the line to a shell.
   */
  #readFallbackCommand(
    { settings, host, port, isUdp }: CheckedService,
    vip: IpAddress | undefined,
    notes: Note[],
  ): void {
    const directive = settings.get('fallbackcommand') ?? this.#globals.get('fallbackcommand');
    if (directive === undefined) return;
    const { at, value } = directive;
    const protocol = isUdp ? 'UDP' : 'TCP';
    const filter = { vip, ...(port > 0 && ({ port, protocol } as const)) };
    for (const [word, event] of [
      ['start', 'QuorumDown'],
      ['stop', 'QuorumUp'],
    ] as const) {
      const line = `${value} ${word} ${host}:${port} ${/^\d+$/.test(host) ? 'fwm' : protocol.toLowerCase()}`;
      const command = /^[\w/.:,=@+ -]+$/.test(line) ? line.split(/ +/) : ['/bin/sh', '-c', line];
      const declared = this.#scripts.declare({ at, command, user: 'root' });
      if (declared.name === undefined) notes.push(notImportedNote(at, `fallbackcommand. ${declared.why}`));
      else this.#scripts.hooks.push({ script: declared.name, events: [event], ...filter });
    }
  }

  #readMark(
    { head, settings }: VirtualSection,
    family: IpFamily,
    notes: Note[],
  ): ReturnType<FirewallMarks['find']> {
    readChoice(settings.get('protocol'), ['fwm']);
    return this.#marks.find(readNumber(head.value, 'a firewall mark', head.at, 1), family, head.at, notes);
  }

  #readAddress(
    { head: { at, value }, settings }: VirtualSection,
    family: IpFamily,
    notes: Note[],
  ): ReturnType<FirewallMarks['find']> {
    const { host, port: portText } = splitEndpoint(value);
    if (portText === undefined)
      throw sourceError(at, `virtual must be ADDRESS:PORT or a firewall mark, not ${quote(value)}`);
    const port = this.#names.port(portText, at);
    const protocol = readChoice(settings.get('protocol'), ['TCP', 'UDP']) ?? (port === 53 ? 'UDP' : 'TCP');
    const ip = this.#readHost(host, family, at, notes);
    return ip && { addresses: [ip], ports: [{ protocol, port }] };
  }

  #readHost(host: string, family: IpFamily, at: SourceLocation, notes: Note[]): IpAddress | undefined {
    const ip = this.#names.address(host, family, at, notes);
    if (ip === undefined || ipFamily(ip) === family) return ip;
    throw sourceError(
      at,
      `${ip} is not an ${family} address; IPv6 is written with virtual6, real6 and fallback6`,
    );
  }

  #readReal(
    { at, value }: Directive,
    virtual: CheckedService,
    family: IpFamily,
    notes: Note[],
  ): readonly TableServer[] {
    const [, first = '', target, method = '', weight = '1', request, receive, lower = '0', upper = '0'] =
      /^(?:([^\s>]+)->)?(\S+)\s+(\w+)(?:\s+(\d+))?(?:\s+"([^"]*)"[, ]\s*"(.*)")?(?:\s+l:(\d+))?(?:\s+u:(\d+))?$/.exec(
        value,
      ) ?? [];
    if (target === undefined)
      throw sourceError(
        at,
        'real must be ADDRESS[->ADDRESS][:PORT] gate|masq|ipip [WEIGHT] ["REQUEST", "RECEIVE"] [l:N] [u:N]',
      );
    const { host, port: portText = '0' } = splitEndpoint(target);
    const port = this.#names.port(portText, at);
    const server = {
      at,
      port,
      forwarding: readMethod(method, at),
      weight: readNumber(weight, 'the weight', at),
      lowerThreshold: readNumber(lower, 'l:', at),
      upperThreshold: readNumber(upper, 'u:', at),
    };
    const [from, to] = [first || host, host].map((name) => this.#readHost(name, family, at, notes));
    if (from === undefined || to === undefined) return [];
    const count = Number(ipToBigInt(to) - ipToBigInt(from)) + 1;
    if (count < 1) throw sourceError(at, `the range ends before it begins: ${to} is below ${from}`);
    this.#serverCount += count;
    if (this.#serverCount > maxServers)
      throw sourceError(at, `the file has more than ${maxServers} real servers`);
    return Array.from({ length: count }, (_, index) => {
      const address = ipFromBigInt(ipToBigInt(from) + BigInt(index), family);
      return { ...server, address, check: readCheck(virtual, { address, port, request, receive }, notes) };
    });
  }

  #readFallback({ at, value }: Directive, family: IpFamily, notes: Note[]): TableDestination | undefined {
    const [target = '', method = 'gate'] = value.split(/\s+/);
    const { host, port = '0' } = splitEndpoint(target);
    const address = this.#readHost(host, family, at, notes);
    return address && { at, address, port: this.#names.port(port, at), forwarding: readMethod(method, at) };
  }
}

function readMethod(value: string, at: SourceLocation): TableForwarding {
  return {
    method:
      methods[
        readChoice({ at, keyword: 'the forwarding method', value }, ['gate', 'masq', 'ipip']) ?? 'gate'
      ],
  };
}

function readScheduling(
  { head, settings }: VirtualSection,
  family: IpFamily,
  notes: Note[],
): Pick<TableService, 'scheduler' | 'schedulerFlags' | 'persistence'> {
  const [name, flags, persistent, netmask] = ['scheduler', 'schedflags', 'persistent', 'netmask'].map(
    (keyword) => settings.get(keyword),
  );
  const scheduler = readScheduler(name?.value ?? 'wrr', (name ?? head).at, notes);
  return {
    scheduler,
    schedulerFlags: flags && readSchedulerFlags(flags.value, scheduler, flags.at, notes),
    persistence: persistent && {
      timeoutSeconds: readNumber(persistent.value, 'persistent', persistent.at, 1),
      ...(netmask && readNetmask(netmask.value, family, netmask.at)),
    },
  };
}
