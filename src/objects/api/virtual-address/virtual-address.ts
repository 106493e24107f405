import type * as z from 'zod';
import { tryParseIpAddress, type IpAddress } from '#base';
import { addressPoolSpecSchema, type AddressPoolResource } from '../address-pool/address-pool.ts';
import {
  flag,
  integer,
  label,
  lenientFields,
  list,
  objectName,
  timestamp,
  freeText,
} from '../schema/fields.ts';
import { maxPorts } from '../schema/port-name-rules.ts';
import type { Immutable } from '../schema/immutable.ts';
import { apiVersion, type Metadata } from '../schema/metadata.ts';
import { resourceVersion } from '../schema/status-fields.ts';
import { acceptedPortSchema } from '../virtual-service/virtual-service-status.ts';

/** The maximum number of VirtualServices that share one address, each with its own ports. */
export const maxAddressHolders = 1000;

const holderSchema = lenientFields({
  namespace: label('the name of a namespace').describe('Namespace of the VirtualService.'),
  name: objectName('the name of a VirtualService').describe('Name of the VirtualService.'),
  since: timestamp().optional().describe('Time when the address was allocated to the VirtualService.'),
  served: flag()
    .optional()
    .describe(
      'Whether a director has served the address for this VirtualService, or its Service had or asked for it. ' +
        'Otherwise, an address conflict with another host causes a new allocation from the pool.',
    ),
  pool: objectName('the name of an AddressPool')
    .optional()
    .describe(
      'AddressPool that the VirtualService requests, if the address was allocated from an overlapping pool.',
    ),
  ports: list(acceptedPortSchema, 1, maxPorts).describe(
    'Ports that the VirtualService holds on this address.',
  ),
  originalPort: integer(1, 65535)
    .optional()
    .describe(
      'Port that the VirtualService had alone before others were added. A target port without a name serves it.',
    ),
  releasedAt: timestamp()
    .optional()
    .describe(
      'Time when the VirtualService released the address or was deleted. After a deletion, the ports stay ' +
        'reserved for the same namespace and name for keepReleasedSeconds of the AddressPool. Absent while it ' +
        'holds the address.',
    ),
  releasedVersion: resourceVersion().describe(
    'Resource version of the VirtualServices from which this one no longer claims the address. A director that ' +
      'has programmed this version no longer serves the address for it.',
  ),
});

export const virtualAddressSpecSchema = lenientFields({
  pool: objectName('the name of an AddressPool')
    .optional()
    .describe('AddressPool that the address was allocated from. Absent if no pool contained it.'),
  lastPool: lenientFields({
    name: objectName('the name of an AddressPool').describe('Name of the AddressPool.'),
    announce: freeText('JSON', 1_000_000).describe('Its field announce, as JSON.'),
  })
    .optional()
    .describe(
      'AddressPool that contained the address last, if it had announce. An address that has left all pools is still ' +
        'announced in that way.',
    ),
  adopting: flag()
    .optional()
    .describe(
      'Set while the controller creates the first VirtualAddresses from the statuses of VirtualServices. The next ' +
        'leader then completes that work.',
    ),
  holders: list(holderSchema, 1, maxAddressHolders).describe(
    'VirtualServices that hold the address. It belongs to the namespace of the first one.',
  ),
});

/** The VirtualServices that hold a VIP. */
export type VirtualAddressSpec = Immutable<z.output<typeof virtualAddressSpecSchema>>;
export type AddressHolder = VirtualAddressSpec['holders'][number];

/** Records one VIP that is in use. It is named after the address, so the API server keeps it unique. */
export interface VirtualAddressResource {
  readonly apiVersion: typeof apiVersion;
  readonly kind: 'VirtualAddress';
  readonly metadata: Metadata;
  readonly spec: VirtualAddressSpec;
}

/**
 * Rebuilds the pool that last contained an address from `spec.lastPool`, as a deleted AddressPool with only its
 * `announce`. Returns undefined if that JSON is damaged.
 */
export function readLastPool({
  name,
  announce,
}: NonNullable<VirtualAddressSpec['lastPool']>): AddressPoolResource | undefined {
  try {
    const spec = addressPoolSpecSchema.parse({ announce: JSON.parse(announce) as unknown });
    return {
      apiVersion,
      kind: 'AddressPool',
      metadata: { name, deletionTimestamp: '1970-01-01T00:00:00Z' },
      spec,
    };
  } catch {
    return undefined;
  }
}

/**
 * Returns the object name for an address. Names cannot contain colons, and must begin and end with a letter or digit,
 * so `2001:db8::10` becomes `2001-db8--10` and `2001:db8::` becomes `2001-db8--0`.
 */
export function virtualAddressName(ip: IpAddress): string {
  return ip.replace(/^:/, '0:').replace(/:$/, ':0').replaceAll(':', '-');
}

/** Returns the address that an object is named after, or undefined if the name is not that of an address. */
export function addressOfName(name: string): IpAddress | undefined {
  const ip = tryParseIpAddress(name.replaceAll('-', ':'));
  return ip !== undefined && virtualAddressName(ip) === name ? ip : undefined;
}
