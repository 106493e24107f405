import { maxAddresses } from '#api';
import { splitIntoChunks, ipFamily } from '#base';
import type { ImportableService } from './importable-service.ts';

/** The API server validates longer lists of ports only in part. */
const maxMergedPorts = 64;

/**
 * Joins the services that differ only in their addresses, then those that differ only in their ports, and divides those
 * with too many addresses or ports. The IPVS table stays the same. A service with `isGrouped` is one firewall mark for
 * all its ports, so it is not joined with others, and its ports stay together.
 */
export function mergeServices(services: readonly ImportableService[]): readonly ImportableService[] {
  return merge(merge(services, 'addresses'), 'ports').flatMap((service) =>
    splitIntoChunks(service.addresses, maxAddresses).flatMap((addresses) =>
      (service.isGrouped === true ? [service.ports] : splitIntoChunks(service.ports, maxMergedPorts)).map(
        (ports) => ({
          ...service,
          addresses,
          ports,
        }),
      ),
    ),
  );
}

function merge(
  services: readonly ImportableService[],
  field: 'addresses' | 'ports',
): readonly ImportableService[] {
  const groups = Map.groupBy(services, (service) =>
    service.isGrouped === true
      ? service
      : serializeSettings({
          ...service,
          [field]: undefined,
          families: [...new Set(service.addresses.map(ipFamily))],
        }),
  );
  return [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map((first) => ({
      ...first,
      [field]: group.flatMap((service): readonly unknown[] => service[field]),
      notes: group.flatMap(({ notes }) => notes),
    })),
  );
}

/** Returns a key that is equal for values that differ only in their source locations and notes. */
export function serializeSettings(value: unknown): string {
  return JSON.stringify(value ?? null, (key, field: unknown) =>
    key === 'at' || key === 'notes' ? undefined : field,
  );
}
