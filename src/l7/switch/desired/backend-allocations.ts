import { compareText, isSameList } from '#base';
import { hashText } from '../configuration/balancing.ts';
import { leftOut, type BackendSection } from '../configuration/configuration.ts';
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

/** The spare sections for RealServers that are added later. Each costs 10 kB, and a reload takes longer with many. */
const spares = { fewest: 16, share: 1 / 20 };
export const fewestSlots = 8;
/** Sections keep the slots of servers that have gone, which saves reloads, until this many are in sparse sections. */
const mostSparseSlots = 16_384;
/** Free sections stay, which saves reloads, until there are this many beyond the spare ones. */
const mostSurplus = 256;

/**
 * Assigns each backend a section. The existing sections suffice as long as new backends consist only of servers, and
 * HAProxy then needs no reload.
 * @param changing the numbers of the used sections that may change. `backends` may then lack those of the others.
 */
export function allocateBackends(
  last: readonly BackendAllocation[],
  backends: readonly Backend[],
  changing: readonly number[] = last.map((_, index) => index + 1),
): readonly BackendAllocation[] {
  const desired = new Map(backends.map((backend) => [backend.key, backend]));
  const kept = [...last];
  for (const number of changing) {
    const allocation = last[number - 1];
    if (allocation?.key === undefined) continue;
    const backend = desired.get(allocation.key);
    desired.delete(allocation.key);
    kept[number - 1] =
      backend === undefined
        ? { ...allocation, ...nobody, slots: allocation.slots.map(() => undefined) }
        : { ...allocation, ...ownerOf(backend), slots: slotsOf(backend, allocation.slots) };
  }
  if (desired.size === 0 && last.length > 0) return kept;
  // A section that has only just become free may still have in-flight requests, so it is not reused yet.
  const free = [...last.keys()].filter((index) => last[index]?.key === undefined);
  const homeless = [...desired.values()].filter((backend) => {
    const fitting = free.findIndex((index) => fits(kept[index], backend));
    const [index] = fitting < 0 ? [] : free.splice(fitting, 1);
    const allocation = index === undefined ? undefined : kept[index];
    if (index === undefined || allocation === undefined) return true;
    kept[index] = { ...allocation, ...ownerOf(backend), slots: slotsOf(backend, allocation.slots) };
    return false;
  });
  if (homeless.length === 0 && last.length > 0) return kept;
  // A reload is needed anyway, so free sections can be redefined.
  const unused = new Set(free);
  const allocations: BackendAllocation[] = kept.map((allocation, index) =>
    unused.has(index)
      ? (occupy(homeless.shift()) ??
        (isLeftOut(allocation) || ofIngresses.some((lines) => isSameList(lines, allocation.lines))
          ? allocation
          : spare))
      : allocation,
  );
  allocations.push(...homeless.flatMap((backend) => occupy(backend) ?? []));
  return withSpares(allocations);
}

/** Removes the free sections from HAProxy after many backends have gone. That takes a reload. */
export function releaseSections(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const free = allocations.filter((one) => one.key === undefined && !isLeftOut(one));
  if (free.length <= countSpares(allocations) + mostSurplus) return allocations;
  // In-flight requests stay in the old worker, so even a section that has only just become free can go.
  return withSpares(allocations.map((one) => (one.key === undefined ? gap : one)));
}

/** The backends of Ingresses set headers, so they have spare sections of their own. */
function withSpares(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const used = allocations.filter(({ key }) => key !== undefined);
  const groups = Map.groupBy(
    used,
    ({ lines }) => ofIngresses.find((start) => start.every((line, at) => line === lines[at])) ?? spare.lines,
  );
  const missing = [...new Map([[spare.lines, []], ...groups])].flatMap(([lines, own]) => {
    const present = allocations.filter((one) => one.key === undefined && isSameList(one.lines, lines));
    return Array.from({ length: countSpares(own) - present.length }, () => ({ ...spare, lines }));
  });
  return [...allocations.map((one) => (isLeftOut(one) ? (missing.shift() ?? one) : one)), ...missing];
}

const ofIngresses = [false, true].map(formatIngressHeaders);

function countSpares(allocations: readonly BackendAllocation[]): number {
  const used = allocations.filter(({ key }) => key !== undefined).length;
  return Math.max(spares.fewest, Math.ceil(used * spares.share));
}

function isLeftOut({ lines }: BackendAllocation): boolean {
  return lines[0] === leftOut;
}

/**
 * Gives the sections of a running HAProxy the servers of a state that needs a reload. Their number, directives and slot
 * counts stay. If the filters of a section are about to change, it follows its servers under their new key.
 */
export function withServersOf(
  running: readonly BackendAllocation[],
  desired: readonly BackendAllocation[],
): readonly BackendAllocation[] {
  const byKey = new Map(desired.map((one) => [one.key, one]));
  const byServers = new Map(desired.map((one) => [one.pool, one]));
  return running.map((old) => {
    const next = byKey.get(old.key) ?? (old.pool === undefined ? undefined : byServers.get(old.pool));
    if (old.key === undefined || next === undefined || next === old) return old;
    const { length } = old.slots;
    const servers = next.slots.filter((server) => server !== undefined);
    const slots =
      next.slots.length === length ? next.slots : assignSlots(old.slots, servers).slice(0, length);
    return { ...old, slots, weights: next.weights };
  });
}

/** Returns memory after many servers have gone. A section that hashes to its slots is never sparse. */
export function shrinkSections(allocations: readonly BackendAllocation[]): readonly BackendAllocation[] {
  const serversOf = ({ slots }: BackendAllocation) => slots.filter((server) => server !== undefined);
  const sparse = allocations.filter(
    (one) => one.slots.length > 2 * fewestSlots && serversOf(one).length <= one.slots.length / 4,
  );
  if (sparse.reduce((sum, { slots }) => sum + slots.length, 0) <= mostSparseSlots) return allocations;
  const shrinking = new Set(sparse);
  return allocations.map((one) =>
    shrinking.has(one) ? { ...one, slots: assignSlots(spare.slots, serversOf(one)) } : one,
  );
}

/** The slots of a new section. With hashing, at most half of them are used, which keeps collisions rare. */
export function countSlots(servers: number, isHashed = false): number {
  return 2 ** Math.ceil(Math.log2(Math.max(servers, fewestSlots))) * (isHashed ? 2 : 1);
}

const nobody = { key: undefined, pool: undefined, name: undefined, weights: undefined };
const spare: BackendAllocation = { ...nobody, lines: [], slots: emptySlots(fewestSlots) };
const gap: BackendAllocation = { ...nobody, lines: [leftOut], slots: [] };

function ownerOf({
  key,
  pool,
  name,
  weights,
}: Backend): Pick<BackendAllocation, 'key' | 'pool' | 'name' | 'weights'> {
  return { key, pool, name, weights };
}

function occupy(backend: Backend | undefined): BackendAllocation | undefined {
  if (backend === undefined) return undefined;
  // The first servers of an empty backend need no reload either.
  const slots = slotsOf(backend, backend.pool === undefined ? [] : spare.slots);
  return { ...ownerOf(backend), lines: backend.lines, slots };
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
