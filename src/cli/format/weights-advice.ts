/** Which scheduler and which weightPolicy a service needs. docs/guides/weights.md shows the same lines. */
export const weightsAdvice = `\
Which scheduler and which weightPolicy for my service? The first yes decides.

1. Must a client stay with its server?              mh,   Static
2. Are the servers transparent caches?              lblc, Static
3. Do servers differ in ways that limits do not     wlc,  CapacityEstimate
   show: old CPUs, busy nodes, noisy neighbours?    (without metrics: InFlight)
4. Do their CPU limits differ, and can the program  wlc,  CPULimit
   use several cores?
5. Do most connections stay open for minutes?       wlc,  Static
6. All others                                       wrr,  Static
`;
