/**
 * Derives the VRRP virtual router IDs (VRIDs) of helper instances from the configured ones. A helper instance has no
 * VIPs and only holds an election.
 */
const maxVrid = 255;

/**
 * Returns the VRID of the helper instance that elects the one director that never withdraws routed VIPs, so that they
 * cannot disappear from all directors at once.
 * @param firstId `failover.virtualRouterId`, the VRID of the default instance
 */
export function routedElectionVrid(firstId: number): number {
  return (firstId % maxVrid) + 1;
}

/**
 * Returns the VRID of the helper instance that elects the director with the highest configured `priority` for an
 * instance. Another instance may already use this VRID, which the caller must check.
 */
export function priorityElectionVrid(virtualRouterId: number): number {
  return ((virtualRouterId + 127) % maxVrid) + 1;
}
