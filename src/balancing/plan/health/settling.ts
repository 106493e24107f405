/**
 * Decides whether the new servers of a service can take clients yet. Until they can, the service is settling: old
 * servers stay through an edit (`bridgeEdits`), the quorum is not lost, and a new VIP is not bound.
 */
import type { CheckState } from '#health/pure';
import type { DesiredRealServer, DesiredVirtualService } from '../types.ts';
import type { ServerHealth, ServiceHealth } from './health-types.ts';

/** The longest wait for the first probe of a server. A probe may be unable to run, for example without its Secret. */
const firstProbeWaitMs = 5000;

/**
 * Whether a server should get clients according to its object. Only these servers count for the quorum. An entry with
 * `refuses` is no server: the director itself refuses its clients.
 */
export function isQuorumMember({ config, isSorry, refuses }: DesiredRealServer): boolean {
  return config.weight > 0 && !isSorry && refuses !== true;
}

/**
 * Whether a server is a node (`deliverTo: Node`); only a node has a count of `endpointCount`. During a change to that mode,
 * `bridgeEdits` may keep pods beside the nodes.
 */
export function isNode(server: DesiredRealServer | undefined): boolean {
  return server?.endpointCount !== undefined;
}

/**
 * Returns when the nodes of a new service start to get clients, or undefined if they do now. They wait for
 * `startDelayMs`, in which kube-proxy installs its rules. The delay begins when the first node is up; until then the
 * result is Infinity. Nodes that the kernel already uses are not new.
 * @param before the service's health in the last reconcile. Its `declared` is the service as the objects described it then.
 */
export function findNodeStartTime(
  { policy: { startDelayMs } }: DesiredVirtualService,
  before: ServiceHealth | undefined,
  nodes: readonly { readonly isUp: boolean; readonly isInUse: boolean }[],
  nowMs: number,
): number | undefined {
  const hadNodeServers = before?.declared.policy.startDelayMs !== undefined;
  const isNew = hadNodeServers ? before.startsAtMs !== undefined : !nodes.some(({ isInUse }) => isInUse);
  if (startDelayMs === undefined || !isNew) return undefined;
  if (!nodes.some(({ isUp }) => isUp)) return Infinity;
  const { startsAtMs = Infinity } = before ?? {};
  if (startsAtMs === Infinity) return nowMs + startDelayMs;
  return nowMs >= startsAtMs ? undefined : startsAtMs;
}

/**
 * Returns by when a new server takes clients at the latest, or undefined if it is not awaited.
 * @param startsAtMs the result of `findNodeStartTime`, for a node
 */
export function findUsableAt(
  state: CheckState | undefined,
  startsAtMs: number | undefined,
  nowMs: number,
): number | undefined {
  if (startsAtMs !== undefined && startsAtMs !== Infinity) return startsAtMs;
  // A server is awaited until its first probe has decided whether it is up (`isProven`). A node of a new service is
  // awaited although its probe fails, because it refuses probes until kube-proxy has opened its health port.
  const isAwaited = state?.isUp === false && (!state.isProven || startsAtMs !== undefined);
  return isAwaited && nowMs < state.sinceMs + firstProbeWaitMs ? state.sinceMs + firstProbeWaitMs : undefined;
}

/**
 * Whether a service awaits new servers. It does if some are not usable yet, and either no other server takes clients,
 * or the service counts its servers for a quorum or a panic threshold. A server that `servers` lacks is about to be
 * checked for the first time.
 */
export function isSettling(
  { realServers, policy }: DesiredVirtualService,
  servers: ReadonlyMap<string, Pick<ServerHealth, 'isUp' | 'usableAtMs'>> | undefined,
): boolean {
  let [isAnyAwaited, isAnyUsable] = [false, false];
  for (const [key, server] of realServers) {
    if (!isQuorumMember(server)) continue;
    const health = servers?.get(key);
    const isAwaited = health
      ? health.usableAtMs !== undefined
      : isNode(server) || server.check?.initialState === 'Down';
    isAnyAwaited ||= isAwaited;
    isAnyUsable ||= !isAwaited && health?.isUp !== false;
  }
  return isAnyAwaited && (!isAnyUsable || policy.hasConfiguredQuorum || policy.panicThresholdPercent > 0);
}
