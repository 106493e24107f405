import type { UndatedCondition, DirectorUnservedService } from '#api';
import type { ObjectKey } from '#base';
import { describeDirectors, type LiveDirector } from './live-directors.ts';

/** The worst report of clients that arrive at a VirtualService and are not served. */
export interface UnservedClients extends Omit<DirectorUnservedService, 'object'> {
  /** The directors that report the same reason, by name. */
  readonly directors: readonly string[];
}

/** The worst director counts, because its clients are affected whatever the others do. */
export function findUnservedClients(
  directors: readonly LiveDirector[],
): ReadonlyMap<ObjectKey, UnservedClients> {
  const found = new Map<ObjectKey, UnservedClients>();
  for (const { name, isServing, isInMaintenance, unservedServices = [] } of directors) {
    if (!isServing || isInMaintenance) continue;
    for (const [key, { reason, message, outage }] of unservedServices) {
      const known = found.get(key);
      if (known === undefined || (outage && !known.outage))
        found.set(key, { reason, message, outage, directors: [name] });
      else if (known.reason === reason && known.outage === outage)
        found.set(key, { ...known, directors: [...known.directors, name] });
    }
  }
  return found;
}

export function describeUnservedClients({
  reason,
  message,
  directors,
}: UnservedClients): UndatedCondition<'ClientsServed'> {
  const shared = directors.length > 1 ? ' Several directors see this, so check first what they share.' : '';
  return {
    type: 'ClientsServed',
    status: 'False',
    reason,
    message: `On ${describeDirectors(directors)}: ${message}${shared}`,
  };
}
