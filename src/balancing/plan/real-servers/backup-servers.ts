/** A RealServer with `backup` provides sorry servers, which get clients only while too few regular servers are up. */
import { objectRefOf, type RealServerResource } from '#api';
import type { ObjectProblem, VirtualServicePlan } from '../types.ts';
import type { RealServerEntry } from './server-maker.ts';

/**
 * Turns the entry of a real server into that of a sorry server. Its `config` keeps the weight that it gets when it is
 * needed. Until then, the `intent` Standby gives it weight 0. A server that would be only a last resort, such as one on
 * a cordoned node, becomes an ordinary sorry server.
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

/** Warns that `panicThresholdPercent` keeps a backup RealServer from replacing the servers that fail. */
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
