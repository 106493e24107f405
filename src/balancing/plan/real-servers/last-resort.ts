import type { DesiredRealServer } from '../types.ts';

/**
 * Sends new clients to real servers that are terminating but still ready, while no other real server of the service
 * takes any (KEP-1669, as in kube-proxy). `endpoint-state.ts` defines which servers qualify. Called when the desired
 * state is computed, and again after health checks have changed the weights.
 *
 * @param isUp whether a real server passes its health check, by `formatRealServerKey`
 * @returns whether any last resort serves
 */
export function enterLastResorts(
  realServers: Map<string, DesiredRealServer>,
  isUp: (key: string) => boolean = () => true,
): boolean {
  for (const { intent, config, refuses } of realServers.values())
    if (intent === 'Serving' && config.weight > 0 && refuses !== true) return false;
  let isEntered = false;
  for (const [key, server] of realServers) {
    if (server.lastResort === undefined || !isUp(key)) continue;
    isEntered = true;
    realServers.set(key, {
      ...server,
      config: server.lastResort,
      intent: 'Serving',
      drainDeadlineMs: undefined,
    });
  }
  return isEntered;
}
