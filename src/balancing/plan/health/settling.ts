/** Whether the new servers of a service can take clients yet. A bridged edit, the quorum and a new VIP wait for that. */
import type { CheckState } from '#health/pure';
import type { DesiredRealServer, DesiredVirtualService } from '../types.ts';
import type { ServerHealth, ServiceHealth } from './health-types.ts';

/** A probe that cannot run, for example without its Secret, is not awaited for longer. */
const firstProbeMs = 5000;

/** Whether a server should get clients according to its object. Only these servers count for the quorum. */
export function isMember({ config, isSorry, refuses }: DesiredRealServer): boolean {
  return config.weight > 0 && !isSorry && refuses !== true;
}

/** Whether a server is a node with `deliverTo: Node`, and not a pod that a bridged edit keeps beside it. */
export function isNode(server: DesiredRealServer | undefined): boolean {
  return server?.members !== undefined;
}

/**
 * Returns when the nodes of a new service start to get clients, or undefined if they do now. The delay begins when the
 * first node is up; until then the result is Infinity. Nodes that the kernel already uses are not new.
 */
export function findStart(
  { policy: { startDelayMs } }: DesiredVirtualService,
  before: ServiceHealth | undefined,
  nodes: readonly { readonly isUp: boolean; readonly isInUse: boolean }[],
  nowMs: number,
): number | undefined {
  const wasToNodes = before?.base.policy.startDelayMs !== undefined;
  const isNew = wasToNodes ? before.startsAtMs !== undefined : !nodes.some(({ isInUse }) => isInUse);
  if (startDelayMs === undefined || !isNew) return undefined;
  if (!nodes.some(({ isUp }) => isUp)) return Infinity;
  const { startsAtMs = Infinity } = before ?? {};
  if (startsAtMs === Infinity) return nowMs + startDelayMs;
  return nowMs >= startsAtMs ? undefined : startsAtMs;
}

/**
 * Returns by when a new server takes clients at the latest, or undefined if it is not awaited.
 * @param startsAtMs the result of `findStart`, for a node
 */
export function findUsableAt(
  state: CheckState | undefined,
  startsAtMs: number | undefined,
  nowMs: number,
): number | undefined {
  if (startsAtMs !== undefined && startsAtMs !== Infinity) return startsAtMs;
  // A node is awaited although it fails, because it refuses probes until kube-proxy has opened its health port.
  const isAwaited = state?.isUp === false && (!state.isProven || startsAtMs !== undefined);
  return isAwaited && nowMs < state.sinceMs + firstProbeMs ? state.sinceMs + firstProbeMs : undefined;
}

/**
 * Whether a service awaits new servers: it has no other that takes clients, or it counts them for a quorum or a panic
 * threshold. A server that `servers` lacks is about to be checked for the first time.
 */
export function isSettling(
  { realServers, policy }: DesiredVirtualService,
  servers: ReadonlyMap<string, Pick<ServerHealth, 'isUp' | 'usableAtMs'>> | undefined,
): boolean {
  let [isAnyAwaited, isAnyUsable] = [false, false];
  for (const [key, server] of realServers) {
    if (!isMember(server)) continue;
    const known = servers?.get(key);
    const isAwaited = known
      ? known.usableAtMs !== undefined
      : isNode(server) || server.check?.initialState === 'Down';
    isAnyAwaited ||= isAwaited;
    isAnyUsable ||= !isAwaited && known?.isUp !== false;
  }
  return isAnyAwaited && (!isAnyUsable || policy.hasOwnQuorum || policy.panicThresholdPercent > 0);
}
