import type { DesiredRealServer } from '../types.ts';

/**
 * Sends new clients to the last resorts of a service while no other real server takes any (KEP-1669, as in kube-proxy).
 * A last resort is, for example, a pod that is terminating but still ready; `endpoint-state.ts` defines which servers
 * qualify. Called when the desired state is computed, and again after health checks have changed the weights.
 *
 * @param isUp whether a real server passes its health check, by `formatRealServerKey`
 * @returns whether any last resort serves
 */
export function activateLastResorts(
  realServers: Map<string, DesiredRealServer>,
  isUp: (key: string) => boolean = () => true,
): boolean {
  // An entry with `refuses` is no server: the director itself refuses its clients.
  for (const { intent, config, refuses } of realServers.values())
    if (intent === 'Serving' && config.weight > 0 && refuses !== true) return false;
  let isAnyActivated = false;
  for (const [key, server] of realServers) {
    if (server.lastResort === undefined || !isUp(key)) continue;
    isAnyActivated = true;
    realServers.set(key, {
      ...server,
      config: server.lastResort,
      intent: 'Serving',
      drainDeadlineMs: undefined,
    });
  }
  return isAnyActivated;
}
