import type { DirectorOverview } from './overview.ts';

/** Returns the VRRP role with the reason for its rank, such as "Backup: drained". */
export function formatRole({
  role,
  rankReason,
}: Pick<DirectorOverview, 'role' | 'rankReason'>): string | undefined {
  return role === undefined || rankReason === undefined ? role : `${role}: ${rankReason}`;
}
