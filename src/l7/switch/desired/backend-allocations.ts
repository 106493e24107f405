import { compareText, isSameList } from '#base';
import { hashText } from '../configuration/balancing.ts';
import { omittedSectionLine, type BackendSection } from '../configuration/configuration.ts';
import { formatIngressHeaders } from '../configuration/ingress-actions.ts';
import type { Backend } from './backends.ts';

/**
 * An HAProxy backend section and the backend that occupies it. A backend keeps its number, and a server its slot, as
 * long as it is in use, because in-flight requests refer to them.
 */
export interface BackendAllocation extends BackendSection {
  /** The key of the backend, or undefined if the section is free. */
  readonly key: string | undefined;
  /** The display name of the backend. */
  readonly name: string | undefined;
}

/**
 * How many free sections are kept in reserve, so that a new backend needs no reload: at least `min`, or this share of
 * the used ones. Each costs 10 kB, and a reload takes longer with many.
 */
const reserve = { min: 16, share: 1 / 20 };
/** A slot is a `server` line of a section. Its address can change without a reload, but the number of slots cannot. */
export const minSlots = 8;
/**
 * Sections keep the slots of servers that have gone, which saves reloads. They shrink once the mostly empty sections
 * together have more slots than this.
 */
const maxSparseSlots = 16_384;
/** Free sections stay, which saves reloads, until there are this many beyond the reserve. */
const maxSurplusSections = 256;

/**
 * Assigns each backend a section. A new backend takes a free section that has the same directives and enough slots, and
 * HAProxy then needs no reload.
 * @param changingSections the numbers of the used sections that may change. `backends` need not contain the backends of the
 * other sections.
 */
export function allocateBackends(
  previousAllocations: readonly BackendAllocation[],
  backends: readonly Backend[],
  changingSections: readonly number[] = previousAllocations.map((_, index) => index + 1),
): readonly BackendAllocation[] {
  const unassigned = new Map(backends.map((backend) => [backend.key, backend]));
  const updated = [...previousAllocations];
  for (const number of changingSections) {
    const allocation = previousAllocations[number - 1];
    if (allocation?.key === undefined) continue;
    const backend = unassigned.get(allocation.key);
    unassigned.delete(allocation.key);
    updated[number - 1] =
      backend === undefined
        ? { ...allocation, ...noBackend, slots: allocation.slots.map(() => undefined) }
        : { ...allocation, ...backendFieldsOf(backend), slots: slotsOf(backend, allocation.slots) };
  }
  if (unassigned.size === 0 && previousAllocations.length > 0) return updated;
  // A section that has only just become free may still have in-flight requests, so it is not reused yet.
  const free = [...previousAllocations.keys()].filter(
    (index) => previousAllocations[index]?.key === undefined,
  );
  const unplaced = [...unassigned.values()].filter((backend) => {
    const freePosition = free.findIndex((index) => fits(updated[index], backend));
    const [index] = freePosition < 0 ? [] : free.splice(freePosition, 1);
    const allocation = index === undefined ? undefined : updated[index];
    if (index === undefined || allocation === undefined) return true;
    updated[index] = {
      ...allocation,
      ...backendFieldsOf(backend),
      slots: slotsOf(backend, allocation.slots),
    };
    return false;
  });
  if (unplaced.length === 0 && previousAllocations.length > 0) return updated;
  // A reload is needed anyway, so free sections can be redefined.
  const unused = new Set(free);
  const allocations: BackendAllocation[] = updated.map((allocation, index) =>
    unused.has(index)
      ? (newSectionFor(unplaced.shift()) ??
        (isOmitted(allocation) || ingressHeaderLines.some((lines) => isSameList(lines, allocation.lines))
          ? allocation
          : reserveSection))
      : allocation,
  );
  allocations.push(...unplaced.flatMap((backend) => newSectionFor(backend) ?? []));
  return withReserveSections(allocations);
}

/** Removes the free sections from HAProxy after many backends have gone. That takes a reload. */
export function releaseSections(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const free = allocations.filter((section) => section.key === undefined && !isOmitted(section));
  if (free.length <= reserveSizeFor(allocations) + maxSurplusSections) return allocations;
  // In-flight requests stay in the old worker, so even a section that has only just become free can go.
  return withReserveSections(
    allocations.map((section) => (section.key === undefined ? omittedSection : section)),
  );
}

/**
 * Adds free sections up to the reserve. The backends of Ingresses have directives that set headers, so they have a
 * reserve of their own.
 */
function withReserveSections(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const used = allocations.filter(({ key }) => key !== undefined);
  const groups = Map.groupBy(
    used,
    ({ lines }) =>
      ingressHeaderLines.find((start) => start.every((line, index) => line === lines[index])) ??
      reserveSection.lines,
  );
  const missing = [...new Map([[reserveSection.lines, []], ...groups])].flatMap(([lines, usedSections]) => {
    const present = allocations.filter(
      (section) => section.key === undefined && isSameList(section.lines, lines),
    );
    return Array.from({ length: reserveSizeFor(usedSections) - present.length }, () => ({
      ...reserveSection,
      lines,
    }));
  });
  return [
    ...allocations.map((section) => (isOmitted(section) ? (missing.shift() ?? section) : section)),
    ...missing,
  ];
}

/** The directives with which the backends of Ingresses begin, without and with trusted proxies. */
const ingressHeaderLines = [false, true].map(formatIngressHeaders);

function reserveSizeFor(allocations: readonly BackendAllocation[]): number {
  const used = allocations.filter(({ key }) => key !== undefined).length;
  return Math.max(reserve.min, Math.ceil(used * reserve.share));
}

/**
 * Whether the section is only a placeholder, which is left out of the configuration file so that later sections keep
 * their numbers.
 */
function isOmitted({ lines }: BackendAllocation): boolean {
  return lines[0] === omittedSectionLine;
}

/**
 * For a desired state that needs a reload, returns what the running HAProxy can get meanwhile: its sections with the
 * new servers. Their numbers, directives and slot counts stay. A backend whose filters change gets a new key, so it is
 * then found by its `pool`, which identifies its group of servers.
 */
export function withServersOf(
  running: readonly BackendAllocation[],
  desired: readonly BackendAllocation[],
): readonly BackendAllocation[] {
  const byKey = new Map(desired.map((section) => [section.key, section]));
  const byPool = new Map(desired.map((section) => [section.pool, section]));
  return running.map((old) => {
    const next = byKey.get(old.key) ?? (old.pool === undefined ? undefined : byPool.get(old.pool));
    if (old.key === undefined || next === undefined || next === old) return old;
    const { length } = old.slots;
    const servers = next.slots.filter((server) => server !== undefined);
    const slots =
      next.slots.length === length ? next.slots : assignSlots(old.slots, servers).slice(0, length);
    return { ...old, slots, weights: next.weights };
  });
}

/**
 * Shrinks mostly empty sections to free memory after many servers have gone. The section of a backend that balances by
 * a hash is never that empty, because its slot count is always computed from its current number of servers.
 */
export function shrinkSections(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const serversOf = ({ slots }: BackendAllocation) => slots.filter((server) => server !== undefined);
  const sparse = allocations.filter(
    (section) => section.slots.length > 2 * minSlots && serversOf(section).length <= section.slots.length / 4,
  );
  if (sparse.reduce((sum, { slots }) => sum + slots.length, 0) <= maxSparseSlots) return allocations;
  const shrinking = new Set(sparse);
  return allocations.map((section) =>
    shrinking.has(section)
      ? { ...section, slots: assignSlots(reserveSection.slots, serversOf(section)) }
      : section,
  );
}

/** The slots of a new section. With hashing, at most half of them are used, which keeps collisions rare. */
export function countSlots(servers: number, isHashed = false): number {
  return 2 ** Math.ceil(Math.log2(Math.max(servers, minSlots))) * (isHashed ? 2 : 1);
}

const noBackend = { key: undefined, pool: undefined, name: undefined, weights: undefined };
const reserveSection: BackendAllocation = { ...noBackend, lines: [], slots: emptySlots(minSlots) };
const omittedSection: BackendAllocation = { ...noBackend, lines: [omittedSectionLine], slots: [] };

function backendFieldsOf({
  key,
  pool,
  name,
  weights,
}: Backend): Pick<BackendAllocation, 'key' | 'pool' | 'name' | 'weights'> {
  return { key, pool, name, weights };
}

function newSectionFor(backend: Backend | undefined): BackendAllocation | undefined {
  if (backend === undefined) return undefined;
  // A backend that can have servers (it has a `pool`) gets slots even while it is empty, so that its first servers need
  // no reload.
  const slots = slotsOf(backend, backend.pool === undefined ? [] : reserveSection.slots);
  return { ...backendFieldsOf(backend), lines: backend.lines, slots };
}

function fits(allocation: BackendAllocation | undefined, backend: Backend): boolean {
  if (allocation === undefined || !isSameList(allocation.lines, backend.lines)) return false;
  const { length } = allocation.slots;
  return backend.isHashed === true
    ? length === countSlots(backend.servers.length, true)
    : length >= backend.servers.length;
}

function slotsOf(
  { servers, isHashed }: Backend,
  last: BackendAllocation['slots'],
): BackendAllocation['slots'] {
  return isHashed === true ? hashSlots(servers) : assignSlots(last, servers);
}

/**
 * HAProxy hashes values to slot numbers. Slots therefore depend only on the addresses, and not on earlier assignments,
 * so that all L7 switches choose the same server and a change of servers moves few others.
 */
function hashSlots(servers: readonly string[]): BackendAllocation['slots'] {
  const slots: (string | undefined)[] = [...emptySlots(countSlots(servers.length, true))];
  const ordered = servers
    .map((server) => ({ server, hash: hashText(server) }))
    .toSorted((a, b) => a.hash - b.hash || compareText(a.server, b.server));
  for (const { server, hash } of ordered) {
    let slot = hash % slots.length;
    while (slots[slot] !== undefined) slot = (slot + 1) % slots.length;
    slots[slot] = server;
  }
  return slots;
}

/** Servers keep their slots. New ones get slots that were free before, if there are any. */
function assignSlots(
  last: readonly (string | undefined)[],
  servers: readonly string[],
): readonly (string | undefined)[] {
  const missing = new Set(servers);
  const slots = last.map((server) => (server !== undefined && missing.delete(server) ? server : undefined));
  const free = [...slots.keys()]
    .filter((index) => slots[index] === undefined)
    .toSorted((a, b) => Number(last[a] !== undefined) - Number(last[b] !== undefined) || a - b);
  for (const server of missing) slots[free.shift() ?? slots.length] = server;
  if (slots.length === 0 || slots.length <= last.length) return slots;
  return [...slots, ...emptySlots(countSlots(slots.length) - slots.length)];
}

function emptySlots(count: number): readonly undefined[] {
  return Array.from({ length: count }, () => undefined);
}
