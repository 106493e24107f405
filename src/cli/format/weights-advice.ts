/** Which scheduler and which weightPolicy a service needs. docs/guides/weights.md shows the same lines. */
export const weightsAdvice = `\
Which scheduler and which weightPolicy for my service? The first yes decides.

1. Must a client stay with its server?              mh,   Static
2. Are the servers transparent caches?              lblc, Static
3. Does the program use one core, whatever its      sed,  Static
   CPU limit is?
4. Do servers differ in ways that limits do not     sed,  CapacityEstimate
   show: old CPUs, busy nodes, noisy neighbours?    (without metrics: InFlight)
5. All others                                       sed,  CPULimit
`;
