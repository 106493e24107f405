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
import { endpointsRejectedReason } from '../status/real-server-status.ts';
import { whyAllEndpointsRejected } from '../status/rejection-of-all.ts';
import { uninstalledCondition } from '../status/uninstalled.ts';

/** Why clients of an accepted Service are not served. */
export interface Outage extends Problem {
  /**
   * Whether it needs no Warning on the Service, because it is intended, harms only some clients, or is reported by
   * another event.
   */
  readonly isQuiet: boolean;
  /** How long it must last before it gets a Warning, in milliseconds, if that is longer than the default. */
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
  const failed = (type: string) =>
    conditions.find((condition) => condition.type === type && condition.status === 'False');
  const addressFailure = failed('AddressAssigned');
  // Without an address, directors and pods do not matter yet.
  if (addressFailure !== undefined)
    return [{ ...addressFailure, isQuiet: addressFailure.reason !== 'AddressNotStored' }];
  const programmingFailure = failed('Programmed');
  // While one port works, failing servers are no outage.
  const serverFailure = hasWorkingPort(conditions) ? undefined : failed('RealServersAvailable');
  const clientFailure = failed('ClientsServed');
  const isClientOutage = clientFailure !== undefined && blocksReady(clientFailure, conditions);
  return [
    ...(programmingFailure === undefined
      ? []
      : directorOutages(programmingFailure, (counts?.programmed ?? 0) > 0, isStalled(conditions))),
    ...(serverFailure === undefined
      ? []
      : [
          (counts?.serving ?? 0) > 0
            ? { reason: serverFailure.reason, message: serverFailure.message, isQuiet: false }
            : endpointOutage(serverFailure, service, realServer),
        ]),
    ...(isClientOutage
      ? [{ reason: clientFailure.reason, message: clientFailure.message, isQuiet: true }]
      : []),
  ];
}

function directorOutages(
  { reason, message }: Condition,
  isServed: boolean,
  isOverdue: boolean,
): readonly Outage[] {
  // Waiting for further directors is not reported unless it is overdue. They report one after the other, and each write
  // of a Service wakes kube-proxy on every node.
  if (reason === 'DirectorsPending' && isServed)
    return isOverdue ? [{ reason, message, isQuiet: false }] : [];
  return [{ reason, message, isQuiet: isServed || reason === uninstalledCondition.reason }];
}

function endpointOutage(
  { reason, message }: Condition,
  { hasSelector }: ServiceRecord,
  realServer: RealServerResource | undefined,
): Outage {
  if (reason !== 'NoRealServers' && reason !== 'NoneServing') return { reason, message, isQuiet: false };
  const rejection = whyAllEndpointsRejected(realServer);
  if (rejection !== undefined) return { reason: endpointsRejectedReason, message: rejection, isQuiet: true };
  const { endpoints = [] } = realServer === undefined ? {} : readRealServerStatus(realServer);
  const notServing = endpoints.filter(({ phase }) => phase !== 'Serving');
  const shown = notServing
    .slice(0, maxShownEndpoints)
    .map((endpoint) => `${endpoint.podName ?? endpoint.address} (${endpoint.reason})`);
  const why =
    notServing.length > 0
      ? `${shown.join(', ')}${notServing.length > maxShownEndpoints ? ' and others' : ''}`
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

const maxShownEndpoints = 3;
