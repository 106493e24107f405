import type { AddressHolder, VirtualAddressSpec, VirtualServiceResource } from '#api';
import { cacheSlot, emptyMap, isEqualJson, objectKey, withEdits, type Caches, type IpAddress } from '#base';
import type { AddressRecords, Allocations } from '../types.ts';

/** Returns `namespace/name`. */
export function ownerName({ metadata }: VirtualServiceResource): string {
  return objectKey(metadata);
}

/** Returns the keys that differ between two parts of the state file. */
export function listChangedKeys(
  before: Allocations['addresses' | 'marks'],
  after: typeof before,
): readonly string[] {
  if (before === after) return [];
  const changed = Object.keys(after).filter((key) => !isEqualJson(before[key], after[key]));
  return [...changed, ...Object.keys(before).filter((key) => after[key] === undefined)];
}

type KeyedRecords = ReadonlyMap<string, VirtualAddressSpec>;

const lastRecords = cacheSlot<{ records: AddressRecords; keyed: KeyedRecords }>();

/**
 * Returns the address records of the state file as a map that shares its unchanged parts with the last one, so that
 * later steps visit only the edited records.
 */
export function toRecordMap(records: AddressRecords, caches: Caches): KeyedRecords {
  const slot = caches.slot(lastRecords);
  const edits = new Map(listChangedKeys(slot.last?.records ?? {}, records).map((ip) => [ip, records[ip]]));
  return (slot.last = { records, keyed: withEdits(slot.last?.keyed ?? emptyMap, edits) }).keyed;
}

/** Returns the same object if the edits change nothing. @param edits undefined deletes a record */
export function editRecords(
  records: AddressRecords,
  edits: ReadonlyMap<string, VirtualAddressSpec | undefined>,
  caches: Caches,
): AddressRecords {
  const changed = new Map([...edits].filter(([ip, record]) => !isEqualJson(records[ip], record)));
  if (changed.size === 0) return records;
  const keyed = withEdits(toRecordMap(records, caches), changed);
  const edited: Record<string, VirtualAddressSpec> = {};
  keyed.forEach((record, ip) => (edited[ip] = record));
  caches.slot(lastRecords).last = { records: edited, keyed };
  return edited;
}

/** An address for a VirtualService, and the AddressPool that contains it. */
export interface AssignedAddress {
  readonly ip: IpAddress;
  /** Undefined if the VirtualService keeps an address that is no longer in any pool that admits its namespace. */
  readonly pool: string | undefined;
  /** The AddressPool that the spec names. If it shrinks, the VirtualService keeps the address. */
  readonly namedPool?: string | undefined;
}

/** An accepted VirtualService with its addresses. */
export interface AcceptedAddresses {
  readonly resource: VirtualServiceResource;
  readonly addresses: readonly AssignedAddress[];
}

/**
 * Adds the accepted addresses to the records, which say for each VIP which VirtualServices use it (`holders`), and on
 * which ports. Unchanged entries keep their identity, and so does the result if nothing changes.
 * @param keepsFormer whether a VirtualService keeps the record of an address that it no longer requests
 */
export function recordAccepted(
  records: AddressRecords,
  accepted: readonly AcceptedAddresses[],
  keepsFormer: boolean,
): AddressRecords {
  const changed = new Map<string, VirtualAddressSpec>();
  for (const { resource, addresses } of accepted) {
    const { namespace, name } = resource.metadata;
    for (const { ip, pool, namedPool } of addresses) {
      const record = changed.get(ip) ?? records[ip];
      const lastHolder = record?.holders.find(
        (holder) => holder.namespace === namespace && holder.name === name,
      );
      // If the spec names another pool than the record, the holder stores it. Otherwise it keeps what it has stored.
      const isRecordPool =
        namedPool === undefined || namedPool === (record === undefined ? pool : record.pool);
      const holderPool = isRecordPool ? lastHolder?.pool : namedPool;
      if (
        lastHolder !== undefined &&
        lastHolder.releasedAt === undefined &&
        lastHolder.pool === holderPool &&
        isSamePorts(lastHolder.ports, resource)
      )
        continue;
      // `since` is the time of the allocation. `served` means that clients may know the address: a director has served
      // it, or the Kubernetes Service behind this VirtualService already had it or asked for it. Both survive an edit.
      const { since, served } = lastHolder ?? {};
      const holder = {
        namespace,
        name,
        ...(since === undefined ? {} : { since }),
        ...(served === undefined ? {} : { served }),
        ...(holderPool === undefined ? {} : { pool: holderPool }),
        ports: portsOf(resource),
        ...findOriginalPort(lastHolder, resource),
      };
      const oldHolders = record?.holders ?? [];
      const holders =
        lastHolder === undefined
          ? oldHolders.concat(holder)
          : oldHolders.with(oldHolders.indexOf(lastHolder), holder);
      // A spread would give each new record its own hidden class, which makes the ledger slow to serialize.
      const created = pool === undefined ? { holders } : { pool, holders };
      changed.set(ip, record === undefined ? created : { ...record, holders });
    }
  }
  const next = changed.size === 0 ? records : { ...records, ...Object.fromEntries(changed) };
  return keepsFormer ? next : withoutFormerHolders(next, accepted);
}

/**
 * Stores in the record of each accepted address which pool announces it, and how (`lastPool`). The address is still
 * announced that way after it has left the pool. Returns the same object if nothing changes.
 */
export function recordLastPools(
  records: AddressRecords,
  accepted: readonly AcceptedAddresses[],
  findLastPoolOf: (ip: IpAddress) => VirtualAddressSpec['lastPool'],
): AddressRecords {
  const changed: Record<string, VirtualAddressSpec> = {};
  for (const { ip } of accepted.flatMap(({ addresses }) => addresses)) {
    const [record, lastPool] = [records[ip], findLastPoolOf(ip)];
    if (record === undefined || isEqualJson(record.lastPool, lastPool)) continue;
    const { lastPool: _outdated, ...rest } = record;
    changed[ip] = lastPool === undefined ? rest : { ...rest, lastPool };
  }
  return Object.keys(changed).length === 0 ? records : { ...records, ...changed };
}

/**
 * Returns the port that a VirtualService had alone before others were added, if it still has that port. Target ports
 * without a name keep belonging to it.
 * @param last the record of the VirtualService before this version
 */
export function findOriginalPort(
  last: AddressHolder | undefined,
  { spec }: VirtualServiceResource,
): { readonly originalPort?: number } {
  const originalPort = last?.ports.length === 1 ? last.ports[0]?.port : last?.originalPort;
  const isAmongOthers =
    spec.ports.length > 1 && spec.ports.filter(({ port }) => port === originalPort).length === 1;
  return originalPort !== undefined && isAmongOthers ? { originalPort } : {};
}

function withoutFormerHolders(
  records: AddressRecords,
  accepted: readonly AcceptedAddresses[],
): AddressRecords {
  const addresses = new Map(
    accepted.map(({ resource, addresses: assigned }) => [ownerName(resource), assigned.map(({ ip }) => ip)]),
  );
  const isFormer = (ip: string, holder: AddressHolder) =>
    addresses.get(objectKey(holder))?.includes(ip as IpAddress) === false;
  const entries = Object.entries(records);
  if (!entries.some(([ip, { holders }]) => holders.some((holder) => isFormer(ip, holder)))) return records;
  return Object.fromEntries(
    entries
      .map(([ip, record]) => {
        const holders = record.holders.filter((holder) => !isFormer(ip, holder));
        return [ip, { ...record, holders }] as const;
      })
      .filter(([, { holders }]) => holders.length > 0),
  );
}

function portsOf({ spec }: VirtualServiceResource): AddressHolder['ports'] {
  return spec.ports.map(({ name, protocol, port, endPort }) => {
    const single = name === undefined ? { protocol, port } : { name, protocol, port };
    return endPort === undefined ? single : { ...single, endPort };
  });
}

function isSamePorts(ports: AddressHolder['ports'], { spec }: VirtualServiceResource): boolean {
  return (
    ports.length === spec.ports.length &&
    ports.every((port, i) => {
      const other = spec.ports[i];
      return (
        port.name === other?.name &&
        port.protocol === other?.protocol &&
        port.port === other.port &&
        port.endPort === other.endPort
      );
    })
  );
}
