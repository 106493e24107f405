import type { AddressHolder, VirtualAddressSpec } from '#api';
import { flatten, ipFamily, hasSameFields, objectKey, type Caches, type IpAddress } from '#base';
import { formatVirtualServiceKey, type VirtualServiceKey } from '#ipvs/pure';
import { editRecords, toRecordMap } from '../addresses/address-records.ts';
import type { AddressRecords, Allocations, ChangesInput } from '../types.ts';
import type { VipOwnership } from './ownership.ts';

/**
 * Returns the allocations that the state file keeps. An existing VirtualService keeps all its addresses and marks, even
 * if it is rejected. A deleted one keeps its addresses while they drain, and its mark while the mark service is in the
 * kernel, so it gets them back if it is recreated in that time.
 */
export function pruneAllocations(input: ChangesInput, vips: VipOwnership, caches: Caches): Allocations {
  const { desired, observed, isComplete } = input;
  // Nothing is removed until every kind of object has been read completely once.
  if (!isComplete) return desired.allocations;
  const markServices = caches.join(trueIfMarkService, [desired.services, observed.table]);
  const keptAllocations = {
    addresses: removeDrainedHolders(input, vips, caches),
    marks: caches.memo(keepUsedMarks, desired.allocations.marks, { services: markServices }),
  };
  return hasSameFields(keptAllocations, desired.allocations) ? desired.allocations : keptAllocations;
}

type Service = { readonly key: VirtualServiceKey } | undefined;

const trueIfMarkService = (desired: Service, observed: Service) =>
  (desired ?? observed)?.key.kind === 'mark' || undefined;

function keepUsedMarks(
  marks: Allocations['marks'],
  { services }: { readonly services: ReadonlyMap<string, unknown> },
): Allocations['marks'] {
  const entries = Object.entries(marks);
  const kept = entries.filter(([, { mark, vip }]) =>
    services.has(formatVirtualServiceKey({ kind: 'mark', family: ipFamily(vip), mark })),
  );
  return kept.length === entries.length ? marks : Object.fromEntries(kept);
}

/**
 * Removes deleted VirtualServices from the address records, once nothing of theirs drains on the address. A record
 * lists the VirtualServices that use its address as `holders`.
 */
function removeDrainedHolders(
  { desired, observed }: ChangesInput,
  { obsolete, desiredVips }: VipOwnership,
  caches: Caches,
): AddressRecords {
  const records = desired.allocations.addresses;
  const addressesByHolder = caches.index(holdersOf, toRecordMap(records, caches));
  const addressesOfUnserved = caches.join(addressesIfUnserved, [
    addressesByHolder,
    desired.acceptedServices.plans,
  ]);
  if (addressesOfUnserved.size === 0) return records;
  const rejected = new Set(
    desired.rejections.flatMap(({ object }) => (object.kind === 'VirtualService' ? objectKey(object) : [])),
  );
  // A VirtualService that is neither served nor rejected has been deleted.
  const exists = (name: string) => !addressesOfUnserved.has(name) || rejected.has(name);
  // `obsolete` are the VIPs that are still bound on this host, but no longer desired.
  const draining = new Set(obsolete.map(({ vip }) => vip).filter((vip) => !desiredVips.has(vip)));
  const isDraining = (vip: IpAddress, { ports }: AddressHolder) =>
    draining.has(vip) ||
    ports.some(({ protocol, port }) => {
      const service = formatVirtualServiceKey({ kind: 'address', protocol, vip, port });
      return observed.table.has(service) && !desired.services.has(service);
    });
  const edits = flatten(addressesOfUnserved).map((ip) => {
    const { holders: recordedHolders = [] } = records[ip] ?? {};
    const holders = recordedHolders.filter(
      (holder) => exists(objectKey(holder)) || isDraining(ip as IpAddress, holder),
    );
    return [ip, holders.length === 0 ? undefined : { ...records[ip], holders }] as const;
  });
  return editRecords(records, new Map(edits), caches);
}

const holdersOf = ({ holders }: VirtualAddressSpec) => holders.map(objectKey);
const addressesIfUnserved = (ips: readonly string[] | undefined, plan: unknown) =>
  plan === undefined ? ips : undefined;
