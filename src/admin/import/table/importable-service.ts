import { schedulerTraits, type HealthCheckSpec } from '#api';
import { ipFamily, type IpAddress } from '#base';
import { whyAddressIsReserved } from '#plan';
import type { ImportInput, DeepPartial } from '../importer.ts';
import {
  behaviourChangeNote,
  notImportedNote,
  changesBehaviour,
  infoNote,
  sourceError,
  type Note,
} from '../notes.ts';
import { adaptCheck, type CheckCache } from './adapt-check.ts';
import type { TableDestination, TableForwarding, TablePort, TableServer, TableService } from './table.ts';

const maxWeight = 1000;
const maxThreshold = 2 ** 31 - 1;

type Role = 'real server' | 'sorry server';
type ServicesByVip = ReadonlyMap<IpAddress, readonly { readonly service: TableService }[]>;

/**
 * A service of the configuration that is being imported (the source), in a form that our API can express. It has no
 * port 0, and a server has a port only if it differs from the port of the service. The `Table…` types describe the
 * source as an IPVS table.
 */
export interface ImportableService extends Omit<TableService, 'servers'> {
  readonly servers: readonly ImportableServer[];
}

export interface ImportableServer extends Omit<TableServer, 'check'> {
  readonly healthCheck: DeepPartial<HealthCheckSpec> | undefined;
}

/**
 * Changes or drops the parts of a service that a director would reject, with a note for the user about each.
 * @param servicesByVip the services of each VIP
 * @param checkCache the health checks that this import has already converted
 * @throws LvsError LVS_IMPORT_INVALID if no real server is left
 */
export function makeServiceImportable(
  service: TableService,
  servicesByVip: ServicesByVip,
  target: ImportInput['target'],
  checkCache: CheckCache,
): ImportableService {
  const notes = [...service.notes];
  const { at } = service;
  const name = formatServiceAddresses(service);
  const addresses = service.addresses.filter((ip) => {
    const why = whyAddressIsReserved(ip);
    if (why !== undefined) notes.push(notImportedNote(at, `${ip} ${why}, so it cannot be a VIP.`));
    return why === undefined;
  });
  const hasAllPorts = service.ports.some(({ port }) => port === 0);
  if (hasAllPorts)
    notes.push(
      infoNote(at, `Port 0 of ${name} becomes a range of ports, which IPVS lists as a firewall mark.`),
    );
  const ports = service.ports.flatMap((tablePort) =>
    tablePort.port === 0 ? listFreePorts(tablePort, addresses, servicesByVip) : [tablePort],
  );
  const allowsOnePacket =
    service.persistence === undefined && ports.every(({ protocol }) => protocol === 'UDP');
  if (service.onePacket === true && !allowsOnePacket)
    notes.push(
      notImportedNote(at, `One-packet scheduling of ${name}: onePacket requires UDP without persistence.`),
    );

  const adaptedService = { ...service, addresses, ports };
  const seen = new Set<string>();
  const isUsable = (server: TableDestination, role: Role): boolean => {
    const key = `${server.address} ${adaptDestination(server, adaptedService).port}`;
    const why = seen.has(key)
      ? 'is already a real server of this service'
      : target === 'files' && isOnOwnVip(server, role, adaptedService)
        ? undefined
        : findRejection(server, adaptedService, servicesByVip);
    seen.add(key);
    if (why !== undefined) notes.push(notImportedNote(server.at, `The ${role} ${server.address} ${why}.`));
    // A service on a range of ports cannot translate them to the server's port, so the user gets a note. A persistent
    // service needs none, because the kernel has ignored the server's port there already (ip_vs_sched_persist).
    else if (
      hasRange(ports) &&
      server.forwarding.method === 'NAT' &&
      server.port &&
      service.persistence === undefined
    )
      notes.push(
        behaviourChangeNote(
          server.at,
          `${server.address} gets the port of the client instead of ${server.port}, because a range keeps its ports.`,
        ),
      );
    return why === undefined;
  };
  const servers = service.servers.filter((server) => isUsable(server, 'real server'));
  if (
    servers.length === 0 &&
    addresses.length > 0 &&
    (service.servers.length > 0 || service.hasOmittedServers)
  )
    throw noServersError(adaptedService, notes);
  const sorryServer = target === 'files' ? moveOffLoopback(adaptedService, notes) : service.sorryServer;
  const weightScale = findWeightScale({ ...service, servers }, notes);
  return {
    ...adaptedService,
    isGrouped: service.isGrouped === true || hasAllPorts,
    onePacket: service.onePacket === true && allowsOnePacket,
    quorum: scaleQuorum(service.quorum, weightScale),
    servers: servers.map((server) =>
      adaptServer(server, adaptedService, { scale: weightScale, checks: checkCache }, notes),
    ),
    sorryServer:
      sorryServer !== undefined && isUsable(sorryServer, 'sorry server')
        ? adaptDestination(sorryServer, adaptedService)
        : undefined,
    notes,
  };
}

function noServersError(service: TableService, notes: readonly Note[]): Error {
  const last = notes.findLast(changesBehaviour);
  const cause = last === undefined ? '' : ` Line ${last.at.line}: ${last.message}`;
  return sourceError(
    service.at,
    `no real server of ${formatServiceAddresses(service)} can be imported, so its clients would be refused.${cause}`,
  );
}

/**
 * Replaces a sorry server on loopback by the VIP. With DR, the kernel delivers the packet to the local host whichever
 * local address the server has, and the VIP is an address that every master has.
 */
function moveOffLoopback(
  { sorryServer, addresses: [vip, other] }: TableService,
  notes: Note[],
): TableDestination | undefined {
  if (sorryServer === undefined || vip === undefined || other !== undefined) return sorryServer;
  const isLocal =
    whyAddressIsReserved(sorryServer.address) === 'is loopback' && sorryServer.forwarding.method !== 'NAT';
  if (!isLocal) return sorryServer;
  notes.push(
    infoNote(
      sorryServer.at,
      `The sorry server ${sorryServer.address} becomes ${vip}, which reaches the same program.`,
    ),
  );
  return { ...sorryServer, address: vip, forwarding: { method: 'DR' } };
}

/**
 * Lists the port ranges that replace port 0. An IPVS service on port 0 gets the connections that no other service of
 * its address takes.
 */
function listFreePorts(
  { protocol }: TablePort,
  addresses: readonly IpAddress[],
  servicesByVip: ServicesByVip,
): readonly TablePort[] {
  const taken = addresses
    .flatMap((ip) => servicesByVip.get(ip) ?? [])
    .flatMap(({ service }) =>
      service.ports.filter((tablePort) => tablePort.protocol === protocol && tablePort.port > 0),
    )
    .toSorted((a, b) => a.port - b.port);
  const free: TablePort[] = [];
  let next = 1;
  for (const { port, endPort = port } of [...taken, { port: 65536, endPort: undefined }]) {
    if (port > next) free.push({ protocol, port: next, endPort: port - 1 });
    next = Math.max(next, endPort + 1);
  }
  return free;
}

/** Names a service by its addresses, for a note. */
export function formatServiceAddresses({ addresses }: Pick<TableService, 'addresses'>): string {
  return addresses.length > 3 ? `${addresses[0]} to ${addresses.at(-1)}` : addresses.join(', ');
}

/**
 * Whether a server is a program on the director that listens on the service's own VIP. That is allowed for a real
 * server on another port, and for a sorry server with DR.
 */
function isOnOwnVip(server: TableDestination, role: Role, service: TableService): boolean {
  if (!service.addresses.includes(server.address)) return false;
  return role === 'sorry server'
    ? server.forwarding.method === 'DR'
    : adaptDestination(server, service).port !== undefined;
}

/** Returns why a director would reject a server, as the end of a sentence about it, or undefined. */
function findRejection(
  { address, forwarding }: TableDestination,
  { addresses }: TableService,
  servicesByVip: ServicesByVip,
): string | undefined {
  const advice = "For a server on the director, write the director's own address";
  const reserved = whyAddressIsReserved(address);
  if (reserved === 'is loopback') return `${reserved}. ${advice}`;
  if (servicesByVip.has(address)) return `is a VIP. ${advice}`;
  const hasFamily = addresses.length === 0 || addresses.some((ip) => ipFamily(ip) === ipFamily(address));
  return (
    reserved ?? (hasFamily || forwarding.method === 'TUN' ? undefined : 'is not in the IP family of the VIP')
  );
}

/** Returns a server as our API writes it: with a port only if NAT translates to another one. */
function adaptDestination(
  { at, address, port, forwarding }: TableDestination,
  { ports }: TableService,
): TableDestination {
  const keepsPort =
    forwarding.method !== 'NAT' ||
    port === 0 ||
    ports.every((tablePort) => tablePort.port === port) ||
    hasRange(ports);
  return { at, address, port: keepsPort ? undefined : port, forwarding: adaptForwarding(forwarding) };
}

function hasRange(ports: TableService['ports']): boolean {
  return ports.some(({ endPort }) => endPort !== undefined);
}

function adaptForwarding({ method, tunnel }: TableForwarding): TableForwarding {
  if (method !== 'TUN' || (tunnel?.type ?? 'IPIP') === 'IPIP') return { method };
  const checksum = tunnel?.checksum === 'None' ? undefined : tunnel?.checksum;
  return { method, tunnel: { type: tunnel?.type, port: tunnel?.port, checksum } };
}

function adaptServer(
  server: TableServer,
  service: TableService,
  { scale, checks }: { readonly scale: number; readonly checks: CheckCache },
  notes: Note[],
): ImportableServer {
  const destination = adaptDestination(server, service);
  const [first, second] = service.ports;
  const port =
    destination.port ?? (second === undefined && first?.endPort === undefined ? first?.port : undefined);
  // An HTTP or SMTP check uses TCP. On a UDP service it therefore keeps its explicit port, because a director warns if
  // such a check inherits the UDP port.
  const isSameProtocol =
    first?.protocol !== 'UDP' || (server.check?.spec.http ?? server.check?.spec.smtp) === undefined;
  const upper = Math.min(server.upperThreshold ?? 0, maxThreshold);
  const lower = Math.min(server.lowerThreshold ?? 0, upper);
  if (upper !== (server.upperThreshold ?? 0) || lower !== (server.lowerThreshold ?? 0))
    notes.push(
      behaviourChangeNote(
        server.at,
        `The thresholds of ${server.address} are ${upper} (upper) and ${lower} (lower).`,
      ),
    );
  return {
    ...destination,
    weight: scaleWeight(server.weight, scale),
    upperThreshold: upper || undefined,
    lowerThreshold: lower || undefined,
    healthCheck: server.check && adaptCheck(server.check, isSameProtocol ? port : undefined, notes, checks),
  };
}

/** Returns the factor that brings the weights of a service within the limit of our API. */
function findWeightScale(service: TableService, notes: Note[]): number {
  const highest = service.servers.reduce((max, { weight }) => Math.max(max, weight), 0);
  const name = formatServiceAddresses(service);
  if (schedulerTraits(service.scheduler)?.tableSize !== undefined && highest > 1) {
    const message = `Directors scale the weights of ${name} to the hash table of sh, so some clients may move once.`;
    notes.push(infoNote(service.at, message));
  }
  if (highest <= maxWeight) return 1;
  const scale = maxWeight / highest;
  // The weights that a script sets are not scaled.
  const keepsShares = service.servers.every(
    ({ weight, check }) =>
      Math.abs(scaleWeight(weight, scale) - weight * scale) <= (weight * scale) / 100 &&
      check?.spec.script?.dynamicWeight !== true,
  );
  const message = `The weights of ${name} are scaled down, so that ${highest} becomes ${maxWeight}.`;
  notes.push((keepsShares ? infoNote : behaviourChangeNote)(service.at, message));
  return scale;
}

function scaleWeight(weight: number, scale: number): number {
  return weight === 0 ? 0 : Math.max(1, Math.round(weight * scale));
}

function scaleQuorum(quorum: TableService['quorum'], scale: number): TableService['quorum'] {
  if (quorum?.countIn !== 'Weight' || quorum.minimum === undefined) return quorum;
  const minimum = scaleWeight(quorum.minimum, scale);
  const hysteresis = Math.min(scaleWeight(quorum.hysteresis ?? 0, scale), minimum - 1);
  return { minimum, countIn: 'Weight', hysteresis: hysteresis || undefined };
}
