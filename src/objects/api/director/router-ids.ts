/**
 * Derives the VRRP virtual router IDs (VRIDs) of helper instances from the configured ones. A helper instance has no
 * VIPs and only holds an election.
 */
const largestId = 255;

/**
 * Returns the VRID of the instance that elects the routed master: the one director that never withdraws routed VIPs.
 * @param firstId `failover.virtualRouterId`, the VRID of the instance with the VIPs that prefer no director
 */
export function routedMasterId(firstId: number): number {
  return (firstId % largestId) + 1;
}

/**
 * Returns the VRID of the helper instance that elects the director with the highest configured `priority` for an
 * instance. Another instance may already use this VRID, which the caller must check.
 */
export function preferenceId(virtualRouterId: number): number {
  return ((virtualRouterId + 127) % largestId) + 1;
}
