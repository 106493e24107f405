import type { DirectorOverview } from './overview.ts';

/** Returns words such as "Backup: drained", or undefined if nothing is to be said about its rank. */
export function formatRank({
  role,
  rankReason,
}: Pick<DirectorOverview, 'role' | 'rankReason'>): string | undefined {
  return role === undefined || rankReason === undefined ? undefined : `${role}: ${rankReason}`;
}
