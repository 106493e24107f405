import { virtualAddressName, type VirtualAddressResource } from '#api';
import { tryParseIpAddress, type Problem } from '#base';
import type { ServiceRecord } from '#cluster';
import type { ReadableStore } from '#kube';
import { doPortsOverlap } from '#plan';

type VirtualAddressStore = Pick<ReadableStore<VirtualAddressResource>, 'get'>;

/**
 * Whether another VirtualService uses a port of the Service at this address. The ports are taken from the Service and
 * not from its own VirtualService, because kube-proxy reads them from the Service too.
 */
export function hasPortConflict(
  service: ServiceRecord,
  address: string,
  records: VirtualAddressStore,
): boolean {
  const ip = tryParseIpAddress(address);
  const holders = (ip && records.get(virtualAddressName(ip))?.spec.holders) ?? [];
  return holders
    .filter(({ namespace, name }) => namespace !== service.namespace || name !== service.name)
    .flatMap(({ ports, releasedAt }) => (releasedAt === undefined ? ports : []))
    .some((held) => service.ports.some((port) => doPortsOverlap(held, port)));
}

/** Whether the VirtualAddress of an address exists, and says that the Service does not hold it. */
export function hasLostAddress(
  service: ServiceRecord,
  address: string,
  records: VirtualAddressStore,
): boolean {
  const ip = tryParseIpAddress(address);
  const holders = ip && records.get(virtualAddressName(ip))?.spec.holders;
  const holder = holders?.find(
    ({ namespace, name }) => namespace === service.namespace && name === service.name,
  );
  return holders !== undefined && (holder === undefined || holder.releasedAt !== undefined);
}

/** Reports the addresses at which a port conflict keeps a Service with `externalTrafficPolicy: Local` unserved. */
export function warnOfPortConflicts(
  service: ServiceRecord,
  records: VirtualAddressStore,
): readonly Problem[] {
  if (service.externalTrafficPolicy !== 'Local') return [];
  return service.ingress
    .filter(({ ip = '' }) => hasPortConflict(service, ip, records))
    .map(({ ip }) => ({
      reason: 'PortTaken',
      message:
        `Another VirtualService has a port of this Service at ${ip}, and nodes would send its clients to your ` +
        'pods. So nodes serve no port of this Service there. Choose another port or address.',
    }));
}
