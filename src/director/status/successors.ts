/** Finds the services whose clients would fail if another standalone director took over from this one. */
import { formatObjectRef } from '#api';
import { canServeDespite } from '../health/describe-degradation.ts';
import type { PeerStatus } from './director-status.ts';
import { summarizeHealth, type ReconcileResult } from './status-parts.ts';

/** The names of objects are cut, so that a director's report to its peers fits into one packet. */
const maxNameLength = 80;

/** Names the objects that this director rejects, or for which it has no working servers. */
export function listUnservedObjects(reconcile: ReconcileResult | undefined): readonly string[] {
  if (reconcile === undefined) return [];
  if (reconcile.health.memory.isolation !== undefined) return ['the services whose servers it cannot reach'];
  const down = summarizeHealth(reconcile).services.flatMap(({ object, fault: reason }) =>
    canServeDespite(reason) ? [] : object,
  );
  const rejected = reconcile.desired.rejections.flatMap(({ object, severity }) =>
    severity === 'error' ? formatObjectRef(object) : [],
  );
  return [...new Set([...down, ...rejected].map((name) => name.slice(0, maxNameLength)))];
}

/** Warns of each other director that cannot serve objects which this one serves. */
export function warnOfUnfitPeers(
  peers: readonly PeerStatus[],
  reconcile: ReconcileResult | undefined,
): readonly string[] {
  const unservedHere = new Set(listUnservedObjects(reconcile));
  return peers.flatMap(({ address, isResponding, report }) => {
    const unservedByPeerOnly = report?.unserved?.filter((name) => !unservedHere.has(name)) ?? [];
    return isResponding && unservedByPeerOnly.length > 0
      ? `The director ${address} cannot serve ${unservedByPeerOnly.join(', ')}, so its clients may fail.`
      : [];
  });
}
