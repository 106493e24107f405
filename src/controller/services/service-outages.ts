import {
  blocksReady,
  hasWorkingPort,
  readRealServerStatus,
  isStalled,
  type Condition,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import type { Problem } from '#base';
import type { ServiceRecord } from '#cluster';
import { storedStatus } from '../addresses/stored-status.ts';
import { endpointsRefused } from '../status/real-server-status.ts';
import { rejectionOfAll } from '../status/rejection-of-all.ts';
import { uninstalled } from '../status/uninstalled.ts';

/** Why clients of an accepted Service are not served. */
export interface Outage extends Problem {
  /** Whether it needs no Warning on the Service, because it is intended, harms only some clients or has its own. */
  readonly isQuiet: boolean;
  /** How long it must last for a Warning, if longer than others. */
  readonly after?: number;
}

/** The pods of a new Service are usually still starting. */
const podStartMs = 15_000;

/** Translates the conditions of a Service's generated objects into terms of the Service. */
export function outagesOf(
  service: ServiceRecord,
  virtualService: VirtualServiceResource,
  realServer: RealServerResource | undefined,
): readonly Outage[] {
  const { conditions, counts } = storedStatus(virtualService).status;
  const failed = (type: string) => conditions.find((one) => one.type === type && one.status === 'False');
  const address = failed('AddressAssigned');
  // Without an address, directors and pods do not matter yet.
  if (address !== undefined) return [{ ...address, isQuiet: address.reason !== 'AddressNotStored' }];
  const programmed = failed('Programmed');
  const servers = hasWorkingPort(conditions) ? undefined : failed('RealServersAvailable');
  const clients = failed('ClientsServed');
  const isOutage = clients !== undefined && blocksReady(clients, conditions);
  return [
    ...(programmed === undefined
      ? []
      : ofDirectors(programmed, (counts?.programmed ?? 0) > 0, isStalled(conditions))),
    ...(servers === undefined
      ? []
      : [
          (counts?.serving ?? 0) > 0
            ? { reason: servers.reason, message: servers.message, isQuiet: false }
            : ofEndpoints(servers, service, realServer),
        ]),
    ...(isOutage ? [{ reason: clients.reason, message: clients.message, isQuiet: true }] : []),
  ];
}

function ofDirectors(
  { reason, message }: Condition,
  isServed: boolean,
  isOverdue: boolean,
): readonly Outage[] {
  // Directors report one after the other, and each write of a Service wakes the Service proxy of every node.
  if (reason === 'DirectorsPending' && isServed)
    return isOverdue ? [{ reason, message, isQuiet: false }] : [];
  return [{ reason, message, isQuiet: isServed || reason === uninstalled.reason }];
}

function ofEndpoints(
  { reason, message }: Condition,
  { hasSelector }: ServiceRecord,
  realServer: RealServerResource | undefined,
): Outage {
  if (reason !== 'NoRealServers' && reason !== 'NoneServing') return { reason, message, isQuiet: false };
  const rejection = rejectionOfAll(realServer);
  if (rejection !== undefined) return { reason: endpointsRefused, message: rejection, isQuiet: true };
  const { endpoints = [] } = realServer === undefined ? {} : readRealServerStatus(realServer);
  const idle = endpoints.filter(({ phase }) => phase !== 'Serving');
  const shown = idle.slice(0, mostShown).map((one) => `${one.podName ?? one.address} (${one.reason})`);
  const why =
    idle.length > 0
      ? `${shown.join(', ')}${idle.length > mostShown ? ' and others' : ''}`
      : hasSelector
        ? 'no running pod matches its selector and targetPort'
        : 'it has no selector, and no EndpointSlice lists an endpoint for it';
  return {
    reason: 'NoReadyPods',
    message: `The Service has no ready pod: ${why}.`,
    isQuiet: false,
    after: podStartMs,
  };
}

const mostShown = 3;
