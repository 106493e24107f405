import type { AddressRequest, VirtualServiceResource } from '#api';
import { objectKey } from '#base';
import { compareByAge, type AddressRecords, type AddressRequestMatcher } from '#plan';
import { findStrongComponents } from './connected-groups.ts';

/**
 * Finds cycles of VirtualServices that wait for each other's addresses. Each keeps its address until it gets the new
 * one, so they would deadlock unless the newest releases its address first.
 * @param waiting the VirtualServices with their latest, not yet accepted specs
 * @returns each cycle with its newest member last. A cycle comes after the cycles that it waits for.
 */
export function findWaitCycles(
  waiting: readonly VirtualServiceResource[],
  requestMatcher: AddressRequestMatcher,
): readonly (readonly VirtualServiceResource[])[] {
  const byKey = new Map(waiting.map((resource) => [objectKey(resource.metadata), resource]));
  const requests = new Map<string, AddressRequest>();
  const waitsFor = new Map<string, readonly string[]>();
  for (const [key, resource] of byKey) {
    const missing = requestMatcher
      .listUnsatisfied(resource)
      .map((request) => [JSON.stringify(request), request] as const);
    for (const [text, request] of missing) requests.set(text, request);
    waitsFor.set(
      key,
      missing.map(([text]) => text),
    );
  }
  // Thousands may request the same pool, so each request is a graph node between its requesters and the services that
  // abandon a fitting address (they still have it, but no longer request it).
  const abandoned = [...byKey].flatMap(([key, resource]) =>
    requestMatcher.listAbandoned(resource).map((address) => ({ key, address })),
  );
  const byIp = Map.groupBy(abandoned, ({ address }) => address.ip);
  for (const [text, request] of requests) {
    const candidates = request.kind === 'fixed' ? (byIp.get(request.ip) ?? []) : abandoned;
    const found = candidates.filter(({ address }) => requestMatcher.canSatisfy(request, address));
    waitsFor.set(
      text,
      found.map(({ key }) => key),
    );
  }
  return findStrongComponents(waitsFor)
    .map((group) => group.flatMap((key) => byKey.get(key) ?? []))
    .filter(({ length }) => length > 1)
    .map((members) => members.toSorted(compareByAge));
}

/**
 * Returns the address records (specs of VirtualAddress objects) as they would be if all members of a cycle released
 * their addresses at once.
 */
export function recordsWithoutCycleMembers(
  records: AddressRecords,
  members: readonly VirtualServiceResource[],
): AddressRecords {
  const keys = new Set(members.map(({ metadata }) => objectKey(metadata)));
  return Object.fromEntries(
    Object.entries(records).flatMap(([ip, record]) => {
      const holders = record.holders.filter((holder) => !keys.has(objectKey(holder)));
      return holders.length === 0 ? [] : [[ip, { ...record, holders }]];
    }),
  );
}
