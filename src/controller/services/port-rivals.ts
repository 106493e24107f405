import { virtualAddressName, type VirtualAddressResource } from '#api';
import { tryParseIpAddress, type Problem } from '#base';
import type { ServiceRecord } from '#cluster';
import type { ReadableStore } from '#kube';
import { doPortsOverlap } from '#plan';

type Records = Pick<ReadableStore<VirtualAddressResource>, 'get'>;

/**
 * Whether another VirtualService has a port of the Service at this address. kube-proxy reads the ports from the Service, so it
 * does not matter what the Service's own VirtualService says.
 */
export function hasPortRival(service: ServiceRecord, address: string, records: Records): boolean {
  const ip = tryParseIpAddress(address);
  const holders = (ip && records.get(virtualAddressName(ip))?.spec.holders) ?? [];
  return holders
    .filter(({ namespace, name }) => namespace !== service.namespace || name !== service.name)
    .flatMap(({ ports, releasedAt }) => (releasedAt === undefined ? ports : []))
    .some((held) => service.ports.some((port) => doPortsOverlap(held, port)));
}

/** Whether the record of an address says that the Service does not hold it. */
export function isHeldNoMore(service: ServiceRecord, address: string, records: Records): boolean {
  const ip = tryParseIpAddress(address);
  const holders = ip && records.get(virtualAddressName(ip))?.spec.holders;
  const own = holders?.find(
    ({ namespace, name }) => namespace === service.namespace && name === service.name,
  );
  return holders !== undefined && (own === undefined || own.releasedAt !== undefined);
}

/** Reports the addresses at which a port conflict keeps a Service with `externalTrafficPolicy: Local` unserved. */
export function addressesOffNodes(service: ServiceRecord, records: Records): readonly Problem[] {
  if (service.externalTrafficPolicy !== 'Local') return [];
  return service.ingress
    .filter(({ ip = '' }) => hasPortRival(service, ip, records))
    .map(({ ip }) => ({
      reason: 'PortTaken',
      message:
        `Another VirtualService has a port of this Service at ${ip}, and nodes would send its clients to your ` +
        'pods. So nodes serve no port of this Service there. Choose another port or address.',
    }));
}
