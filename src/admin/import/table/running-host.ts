/**
 * Reads what the source file does not say from the host that runs it: its IPVS table, sysctls, NAT rules and sockets.
 */
import { ipFamily, ipToBytes, tryParseIpAddress, type IpAddress } from '#base';
import type { ImportInput, SourceFile } from '../importer.ts';
import { behaviourChangeNote, infoNote, sourceError, type Note, type SourceLocation } from '../notes.ts';
import type { LvsTable, TableService } from './table.ts';

type HostReader = Pick<ImportInput, 'files' | 'flags' | 'readIptablesSave'>;

function readText({ files }: Pick<HostReader, 'files'>, path: string): string {
  const file = files.read(path);
  return file.ok ? file.text : '';
}

/** Whether the kernel of this host has an IPVS service for a firewall mark. */
export function hasMarkService(host: Pick<HostReader, 'files'>, mark: number): boolean {
  return readText(host, '/proc/net/ip_vs').includes(`\nFWM  ${toHex(mark, 8)} `);
}

/** Returns the file of `--iptables`, or else the rules of this host. @throws LvsError LVS_IMPORT_INVALID */
export function readIptablesDump({ flags, files, readIptablesSave }: HostReader): SourceFile | undefined {
  const name = flags['iptables'];
  if (name === undefined) {
    const text = readIptablesSave?.();
    return text === undefined ? undefined : { name: '<iptables-save>', text };
  }
  const file = files.read(name);
  if (!file.ok) throw sourceError({ file: name, line: 1 }, file.message);
  return { name, text: file.text };
}

/**
 * Returns the place in the imported file that defines a service or floating address which this host serves now. Returns
 * undefined if the host serves none.
 */
export function findServedLocation(table: LvsTable, host: HostReader): SourceLocation | undefined {
  const ipvsTable = readText(host, '/proc/net/ip_vs');
  const fibTrie = readText(host, '/proc/net/fib_trie');
  return (
    table.services.find((service) => isInKernel(service, ipvsTable))?.at ??
    (table.floatingAddresses?.some((ip) => fibTrie.includes(`-- ${ip}\n`)) ? table.director?.at : undefined)
  );
}

/** Adds what the sysctls, NAT rules and sockets of this host mean for the table, if this host serves it. */
export function adaptToHost(table: LvsTable, host: HostReader): LvsTable {
  const servedLocation = findServedLocation(table, host);
  const rules =
    servedLocation === undefined && host.flags['iptables'] === undefined ? undefined : readIptablesDump(host);
  const notes = [...table.notes, ...(rules === undefined ? [] : noteNatRules(rules, table))];
  const isOn = (sysctl: string): boolean =>
    servedLocation !== undefined && readText(host, `/proc/sys/net/ipv4/vs/${sysctl}`).trim() === '1';
  if (!isOn('expire_quiescent_template')) notes.push(...table.services.flatMap(noteMovedClients));
  if (servedLocation === undefined) return { ...table, notes };
  notes.push(
    rules === undefined
      ? behaviourChangeNote(
          servedLocation,
          'The NAT rules of this host cannot be read. Import as root, or pass --iptables.',
        )
      : infoNote(
          servedLocation,
          'This host runs the configuration, so its sysctls, NAT rules and sockets were read too.',
        ),
    ...noteListeners(servedLocation, table, host),
  );
  const expiresConnections = isOn('expire_nodest_conn');
  const services = table.services.map((service) => {
    if (!expiresConnections || service.deletesFailedServers !== true) return service;
    const otherNotes = service.notes.filter(({ message }) => message !== failedServersMessage);
    const note = infoNote(service.at, 'onFailure is Remove, because this host has expire_nodest_conn=1.');
    return { ...service, onFailure: 'Remove' as const, notes: [...otherNotes, note] };
  });
  return { ...table, services, notes };
}

/**
 * The note about failed servers. keepalived and ldirectord delete a failed server or give it weight 0, and by default
 * the kernel keeps its connections either way.
 */
export const failedServersMessage =
  'A failed server has weight 0 until its connections have drained, and then leaves the table. If the host has ' +
  'expire_nodest_conn=1 to cut them at once, set onFailure: Remove.';

/**
 * Returns a note if a director would move the persistent clients of a failed server, whereas today they stay. By
 * default, the kernel goes on sending them to a server with weight 0 (ip_vs_check_template).
 */
function noteMovedClients({ at, persistence, deletesFailedServers, servers }: TableService): readonly Note[] {
  if (persistence === undefined || deletesFailedServers === true || !servers.some(({ check }) => check))
    return [];
  const message =
    'Directors send the persistent clients of a failed server to another. Today they stay with it, unless the host has expire_quiescent_template=1.';
  return [behaviourChangeNote(at, message)];
}

function toHex(value: number, digits: number): string {
  return value.toString(16).toUpperCase().padStart(digits, '0');
}

function isInKernel({ addresses, ports, isGrouped }: TableService, ipvsTable: string): boolean {
  if (isGrouped === true) return ipvsTable.includes('\nFWM  ');
  const [ip, port] = [addresses[0], ports[0]];
  if (ip === undefined || port === undefined || ipvsTable === '') return false;
  const hex = Buffer.from(ipToBytes(ip)).toString('hex');
  const address = ipFamily(ip) === 'IPv4' ? hex.toUpperCase() : `[${hex.match(/.{4}/g)?.join(':')}]`;
  return ipvsTable.includes(`\n${port.protocol}  ${address}:${toHex(port.port, 4)} `);
}

/**
 * Notes the NAT rules that behave differently under a director. A DNAT rule takes packets before IPVS sees them, but a
 * director exempts the ports of its services from DNAT.
 */
function noteNatRules({ name, text }: SourceFile, { services }: LvsTable): readonly Note[] {
  return text.split('\n').flatMap((line, index) => {
    const at = { file: name, line: index + 1 };
    if (/ -m ipvs .* -j (?:SNAT|MASQUERADE)\b|-m ipvs -j (?:SNAT|MASQUERADE)\b/.test(line))
      return infoNote(at, 'This rule keeps working with conntrack=1. forwarding.sourceNAT can replace it.');
    const ip = tryParseIpAddress(/(?<!!) -d ([^\s/]+)(?:\/(?:32|128))? /.exec(line)?.[1] ?? '');
    if (ip === undefined || !/ -j (?:DNAT|REDIRECT)\b/.test(line)) return [];
    const protocol = / -p (\w+)/.exec(line)?.[1]?.toUpperCase();
    const ranges = (/(?<!!) --dports? ([\d:,]+)/.exec(line)?.[1] ?? '0:65535').split(',');
    const isServed = ranges.some((range) => {
      const [first = 0, last = first] = range.split(':').map(Number);
      return listPorts(services, ip).some(
        (servicePort) =>
          (protocol ?? servicePort.protocol) === servicePort.protocol &&
          (servicePort.port === 0 ||
            (servicePort.port <= last && first <= (servicePort.endPort ?? servicePort.port))),
      );
    });
    const message = `This rule takes packets for a service of ${ip} before IPVS. A director sends them to IPVS instead.`;
    return isServed ? behaviourChangeNote(at, message) : [];
  });
}

function listPorts(services: readonly TableService[], ip: IpAddress): TableService['ports'] {
  return services.flatMap(({ addresses, ports }) => (addresses.includes(ip) ? ports : []));
}

/** Names the TCP ports on which programs of the host are reached through the VIPs. */
function noteListeners(at: SourceLocation, table: LvsTable, host: HostReader): readonly Note[] {
  const vips = [...(table.directorVips ?? []), ...(table.floatingAddresses ?? [])];
  // The kernel prints each 32-bit word of an address in the byte order of the host.
  const hexVips = new Set(
    vips.map((ip) => Buffer.from(ipToBytes(ip)).swap32().toString('hex').toUpperCase()),
  );
  const sockets = readText(host, '/proc/net/tcp') + readText(host, '/proc/net/tcp6');
  const ports = [...sockets.matchAll(/^ *\d+: (\w+):(\w{4}) \S+ 0A /gm)].flatMap(([, ip = '', port = '']) =>
    /^0+$/.test(ip) || hexVips.has(ip) ? Number.parseInt(port, 16) : [],
  );
  if (vips.length === 0 || ports.length === 0) return [];
  const listed = [...new Set(ports)].toSorted((a, b) => a - b).join(', ');
  return [
    infoNote(at, `Programs of this host listen on TCP port ${listed}, and stay reachable as they are today.`),
  ];
}
