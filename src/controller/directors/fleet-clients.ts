import type { UndatedCondition, DirectorUnservedService } from '#api';
import type { ObjectKey } from '#base';
import { describeDirectors, type LiveDirector } from './live-directors.ts';

/**
 * The worst report of clients that arrive at a VirtualService and are not served. `outage` says that no real server
 * serves one of its ports.
 */
export interface UnservedClients extends Omit<DirectorUnservedService, 'object'> {
  /** The directors that report the same reason, by name. */
  readonly directors: readonly string[];
}

/**
 * Combines the directors' reports of failing clients for one VirtualService. The worst director counts, because its
 * clients are affected whatever the others do.
 */
export function findUnservedClients(
  directors: readonly LiveDirector[],
  key: ObjectKey,
): UnservedClients | undefined {
  const reports = directors.flatMap(({ name, unservedServices }) => {
    const report = unservedServices?.get(key);
    return report === undefined ? [] : { ...report, name };
  });
  const worst = reports.find((report) => report.outage) ?? reports[0];
  if (worst === undefined) return undefined;
  const { reason, message, outage } = worst;
  const sameReports = reports.filter((report) => report.reason === reason && report.outage === outage);
  return { reason, message, outage, directors: sameReports.map(({ name }) => name) };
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
