import type { DirectorOverview } from './overview.ts';

/**
 * Returns the VRRP role with the reason for its priority, such as "Backup: drained", or undefined if either is missing.
 */
export function formatRoleWithReason({
  role,
  rankReason,
}: Pick<DirectorOverview, 'role' | 'rankReason'>): string | undefined {
  return role === undefined || rankReason === undefined ? undefined : `${role}: ${rankReason}`;
}
