/** The servers of a RealServer with `backup` are sorry servers. */
import { objectRefOf, type RealServerResource } from '#api';
import type { ObjectProblem, VirtualServicePlan } from '../types.ts';
import type { RealServerEntry } from './server-maker.ts';

/**
 * Turns an entry into that of a backup. Like a sorry server, it is drained (`Standby`) until it is needed, and has the
 * weight that it gets then.
 */
export function asBackup({ realServer, ...entry }: RealServerEntry): RealServerEntry {
  const intent =
    realServer.config.weight > 0 || realServer.intent === 'LastResort' ? 'Standby' : realServer.intent;
  return { ...entry, realServer: { ...realServer, isSorry: true, intent, lastResort: undefined } };
}

/** Warns that a backup RealServer has a server in common with a regular one. */
export function warnOfSharedBackup(backup: RealServerResource, other: RealServerResource): ObjectProblem {
  return {
    object: objectRefOf(backup),
    path: ['spec', 'backup'],
    reason: 'SorryServerIsRealServer',
    message:
      `RealServer ${other.metadata.name} has some of these servers too, so they get clients at all times. ` +
      'Change the addresses, labels or ports, so that the two have no server in common.',
  };
}

export function warnOfPanicBesideBackup(
  { resource, owner }: VirtualServicePlan,
  served: readonly RealServerResource[],
): readonly ObjectProblem[] {
  const backup = served.find(({ spec }) => spec.backup === true);
  if (backup === undefined || resource.spec.panicThresholdPercent === 0) return [];
  const message =
    'panicThresholdPercent keeps the clients on servers that fail their checks, so the backup ' +
    `${backup.metadata.name} does not replace those. Remove one of the two.`;
  return [{ object: owner, path: ['spec', 'panicThresholdPercent'], reason: 'FieldIgnored', message }];
}
