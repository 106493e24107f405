import { createHash } from 'node:crypto';
import type { AddressHolder, VirtualAddressSpec } from '#api';
import { Caches, cacheSlot, isRecord, isSameList, LvsError } from '#base';
import type { VipBinding } from '#host-network/pure';
import type { Allocations, ChangePlan, DrainRecord } from '#plan';
import { vipBindingSchema } from '#restart';
import { checkSchema, stored, type StoredFormat } from '#runtime';
import { migrateAllocations, type NamedPoolFinder } from './ledger-migration.ts';
import type { Maintenance } from './maintenance.ts';

/**
 * The ledger (state file) lists the entries that this director has created on its host. It is written before the kernel
 * is changed, so after a crash an entry may be listed without existing, but never exist without being listed. Changes
 * that affect only drains are written shortly afterwards.
 */
export interface Ledger {
  /** Owned services by `formatVirtualServiceKey`, sorted. */
  readonly services: readonly string[];
  readonly vips: readonly VipBinding[];
  readonly drains: readonly DrainRecord[];
  readonly drainSettings?: ChangePlan['drainSettings'];
  readonly allocations: Allocations;
  /** The values of sysctls before a director wrote them for the first time, for `cleanup`. */
  readonly sysctlsBefore: Readonly<Record<string, string>>;
  /** The original values of the IPVS timeouts that the configuration has set, for `cleanup`. */
  readonly timeoutsBefore?: Readonly<Record<string, number>> | undefined;
  /** Whether the director's netfilter chains may exist. */
  readonly hasPacketRules: boolean;
  /** The current maintenance, if any. */
  readonly maintenance: Maintenance | undefined;
}

const { flag, ip, list, map, number, object, oneOf, optional, text } = stored;
const protocol = oneOf('TCP', 'UDP', 'SCTP');

const holderSchema = object<AddressHolder>({
  namespace: text,
  name: text,
  since: optional(text),
  served: optional(flag),
  pool: optional(text),
  ports: list(object({ name: optional(text), protocol, port: number, endPort: optional(number) })),
  originalPort: optional(number),
  releasedAt: optional(text),
  releasedVersion: optional(text),
});

const drainSettingsSchema = object<DrainRecord['settings']>({
  timeoutMs: number,
  settleMs: number,
  udpMs: number,
});

const drainSchema = object<DrainRecord>({
  service: text,
  realServer: text,
  sinceMs: number,
  deadlineMs: number,
  idleSinceMs: optional(number),
  settings: drainSettingsSchema,
  ownDeadlineMs: optional(number),
  reason: oneOf('Removed', 'Drained', 'ServiceRemoved'),
});

const schema = object<Ledger>({
  services: list(text),
  vips: list(vipBindingSchema),
  drains: list(drainSchema),
  drainSettings: optional(map(drainSettingsSchema)),
  allocations: object<Allocations>({
    addresses: map(
      object<VirtualAddressSpec>({
        pool: optional(text),
        lastPool: optional(object({ name: text, announce: text })),
        adopting: optional(flag),
        holders: list(holderSchema),
      }),
    ),
    marks: map(
      object<Allocations['marks'][string]>({
        mark: number,
        vip: ip,
        claims: list(object({ protocol, port: number, endPort: number })),
      }),
    ),
  }),
  sysctlsBefore: map(text),
  timeoutsBefore: optional(map(number)),
  hasPacketRules: flag,
  maintenance: optional(object<Maintenance>({ sinceMs: number, reason: optional(text) })),
});

const envelopeSchema = object({ checksum: text, body: map(stored.anything) });
/** Version 1 was released in two layouts. The first has `portOwners`, and `migrateAllocations` converts it. */
const version = 1;

/** @param findNamedPool called only for a ledger in the layout of the first release */
export function ledgerFormat(findNamedPool: NamedPoolFinder = () => undefined): StoredFormat<Ledger> {
  return {
    version,
    migrate(document) {
      const { checksum, body } = checkSchema(envelopeSchema, document);
      if (checksum !== checksumOf(JSON.stringify(body)))
        throw new LvsError('LVS_LEDGER_INVALID', 'it does not match its checksum');
      const { allocations } = body;
      const isFirstLayout = isRecord(allocations) && 'portOwners' in allocations;
      return isFirstLayout ? { ...body, allocations: migrateAllocations(allocations, findNamedPool) } : body;
    },
    schema,
    fallback:
      "The director's entries are recognised by their marks in the kernel, drains start again, and the earlier values of sysctls are unknown.",
  };
}

/**
 * Returns the ledger as one JSON document, with the format version, a checksum of the body's text, and the body.
 * @param caches keeps the JSON text of unchanged address records, because a new service waits for this write
 */
export function encodeLedger(ledger: Ledger, caches = new Caches()): string {
  const { addresses, marks } = ledger.allocations;
  const records = `"addresses":{${encodeRecords(addresses, caches)}}`;
  const rest = { ...ledger, services: ledger.services.toSorted(), allocations: { addresses: {}, marks } };
  // The placeholder cannot occur inside a string value, where its quotes would be escaped.
  const body = JSON.stringify(rest).replace('"addresses":{}', () => records);
  return `{"schemaVersion":${version},"checksum":"${checksumOf(body)}","body":${body}}\n`;
}

/** The JSON of the address records is cached in blocks of this many, so that an edit formats only one block again. */
const recordsPerBlock = 128;

const lastBlocks = cacheSlot<readonly { ips: string[]; records: unknown[]; json: string }[]>();

function encodeRecords(addresses: Allocations['addresses'], caches: Caches): string {
  const all = Object.keys(addresses);
  const slot = caches.slot(lastBlocks);
  slot.last = Array.from({ length: Math.ceil(all.length / recordsPerBlock) }, (_, block) => {
    const ips = all.slice(block * recordsPerBlock, (block + 1) * recordsPerBlock);
    const records = ips.map((address) => addresses[address]);
    const last = slot.last?.[block];
    if (last !== undefined && isSameList(last.ips, ips) && isSameList(last.records, records)) return last;
    return {
      ips,
      records,
      json: ips.map((address, at) => `${JSON.stringify(address)}:${JSON.stringify(records[at])}`).join(),
    };
  });
  return slot.last.map(({ json }) => json).join();
}

function checksumOf(body: string): string {
  return `sha256:${createHash('sha256').update(body).digest('hex')}`;
}
