/** What the clients of a standalone director would lose if its peers took over. */
import { formatObjectRef } from '#api';
import { canServe } from '../health/describe-trouble.ts';
import type { PeerStatus } from './director-status.ts';
import { summarizeHealth, type ReconcileResult } from './status-parts.ts';

/** Names are cut, so that a report fits into one packet. */
const longestName = 80;

export function listUnserved(pass: ReconcileResult | undefined): readonly string[] {
  if (pass === undefined) return [];
  if (pass.health.memory.isolation !== undefined) return ['the services whose servers it cannot reach'];
  const down = summarizeHealth(pass).services.flatMap(({ object, fault: trouble }) =>
    canServe(trouble) ? [] : object,
  );
  const rejected = pass.desired.rejections.flatMap(({ object, severity }) =>
    severity === 'error' ? formatObjectRef(object) : [],
  );
  return [...new Set([...down, ...rejected].map((name) => name.slice(0, longestName)))];
}

export function warnOfSuccessors(
  peers: readonly PeerStatus[],
  pass: ReconcileResult | undefined,
): readonly string[] {
  const own = new Set(listUnserved(pass));
  return peers.flatMap(({ address, isResponding, report }) => {
    const lost = report?.unserved?.filter((name) => !own.has(name)) ?? [];
    return isResponding && lost.length > 0
      ? `The director ${address} cannot serve ${lost.join(', ')}, so its clients may fail.`
      : [];
  });
}
