import { controlPorts } from '#api';
import type { IpAddress } from '#base';
import { infoNote } from '../notes.ts';
import type { ImportableService } from './importable-service.ts';
import type { TablePort } from './table.ts';

type Range = Omit<TablePort, 'protocol'>;

/** Adds a note for the user if two or more DR or TUN servers of a service are themselves directors. */
export function noteServersOnDirectors(
  service: ImportableService,
  directors: readonly IpAddress[],
): ImportableService {
  const directorServers = service.servers.flatMap(({ address, forwarding }) =>
    directors.includes(address) && forwarding.method !== 'NAT' ? address : [],
  );
  if (directorServers.length < 2) return service;
  const message = `The real servers ${directorServers.join(', ')} are directors. Keep the VIP on lo of each at all times. The master then balances, and the backups serve what it sends them.`;
  return { ...service, notes: [...service.notes, infoNote(service.at, message)] };
}

/**
 * Lists the management ports of nodes (`controlPorts`, such as SSH and the API server) that servers or their checks
 * use. A pool must allow these for a server on a director, and any server may be a director, under any of its
 * addresses.
 */
export function listControlPorts(services: readonly ImportableService[]): readonly number[] {
  const ranges = services.flatMap(({ servers, sorryServer, ports }) => [
    ...[...servers, ...(sorryServer === undefined ? [] : [sorryServer])].flatMap(
      ({ port }): readonly Range[] => (port === undefined ? ports : [{ port }]),
    ),
    ...servers.flatMap(({ healthCheck }): readonly Range[] =>
      healthCheck?.port === undefined ? [] : [{ port: healthCheck.port }],
    ),
  ]);
  return controlPorts.filter((controlPort) =>
    ranges.some(({ port, endPort = port }) => port <= controlPort && controlPort <= endPort),
  );
}
