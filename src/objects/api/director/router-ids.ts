/** The VRIDs that follow from those of a DirectorConfiguration. */
const largestId = 255;

/**
 * Returns the VRID of the instance that moves no VIP. It elects the routed master, the one director that never
 * withdraws routed VIPs.
 * @param firstId the VRID of the default group, which has the VIPs without a preferred director
 */
export function routedMasterId(firstId: number): number {
  return (firstId % largestId) + 1;
}

/** Returns the VRID that compares the priorities for an instance, unless another instance has it. */
export function preferenceId(virtualRouterId: number): number {
  return ((virtualRouterId + 127) % largestId) + 1;
}
