import { isFaultCondition, readRankReason } from '#api';
import type { DirectorOverview } from '#overview';
import type { DirectorCondition } from './director-status.ts';

/** Sums up the conditions of a director. */
export function describeState(
  conditions: readonly DirectorCondition[],
): Pick<DirectorOverview, 'state' | 'reason' | 'message' | 'role' | 'rankReason'> {
  const ready = conditions.find(({ type }) => type === 'Ready');
  const owner = conditions.find(({ type }) => type === 'Owner');
  const rankReason = readRankReason(owner);
  const { reason = 'Starting', message = '' } = ready ?? {};
  // With `Incomplete`, the director serves all other objects.
  const isServing = ready?.status === 'True' || reason === 'Incomplete';
  return {
    state: isServing ? (conditions.some(isFaultCondition) ? 'Degraded' : 'Ready') : 'NotReady',
    reason,
    message,
    ...(owner && { role: owner.status === 'True' ? 'Master' : 'Backup' }),
    ...(rankReason !== undefined && { rankReason }),
  };
}
