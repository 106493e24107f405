/** Decides what happens to the clients of a real server that leaves a kernel service. */
import { schedulerTraits } from '#api';
import type { VirtualServiceConfig } from '#ipvs/pure';
import { defaultDrainSettings, type DrainSettings, type ServerIntent, type ServerFault } from '../types.ts';

/**
 * Why a real server leaves. Most reasons are the `ServerIntent` of a server that is still in the desired state, such as
 * `Failed`, `Unready`, `Terminating`, `Drained` (by the user), `Standby` (not needed now) or `ForceRemoved` (without a
 * drain). `Serving` means that it is configured with weight 0, and must leave because it fails its check or its
 * scheduler cannot skip it. The other reasons are:
 * - `Moved`: it goes on serving in another kernel service, as after a change of `portGrouping`.
 * - `Removed`: no object has it any more.
 * - `Inherited`: it had left before a failover, and the new VRRP master has added it again at weight 0, for the
 *   connections that it has taken over from the old master.
 */
export type LeaveReason = ServerIntent | 'Moved' | 'Removed' | 'Inherited';

/**
 * What happens to the open connections of a leaving server:
 * - `Keep`: they may go on without a time limit.
 * - `Drain`: they may go on until the drain timeout of the service.
 * - `Close`: they get three seconds to finish.
 * - `Cut`: they end at once.
 */
export type ConnectionHandling = 'Keep' | 'Drain' | 'Close' | 'Cut';

/** How a real server leaves a kernel service. */
export interface ServerExit {
  readonly tcp: ConnectionHandling;
  readonly udp: Exclude<ConnectionHandling, 'Close'>;
  /**
   * Whether the server stays in the kernel at weight 0 even without connections, to keep its place in the hash table of
   * `sh`.
   */
  readonly keepsPlace: boolean;
  /** Where its persistent clients go with their next connection. Undefined if either will do. */
  readonly stickyClients: 'Stay' | 'Move' | undefined;
  /**
   * Whether the server is failing or going away. A client that reuses its source port must then get another server,
   * although its old connection entry points to this one.
   */
  readonly isLost: boolean;
  /**
   * In a mark service with both TCP and UDP ports: whether the server's UDP flows must move to other servers after
   * `drain.udpSeconds`, and not only at the end of the TCP drain.
   */
  readonly endsMixedFlows: boolean;
}

export interface ExitContext {
  readonly config: Pick<VirtualServiceConfig, 'scheduler'>;
  readonly drain: DrainSettings;
  /** The number of UDP ports of the kernel service. A mark service can have several. */
  readonly udpPorts: number;
  /** Whether the server has inactive connection entries that may be UDP flows. */
  readonly hasFlows: boolean;
  /** Whether another server could take over its UDP flows. */
  readonly hasOtherServers: boolean;
}

/**
 * Decides how a real server leaves: what happens to its TCP connections, UDP flows and persistent clients. IPVS moves a
 * UDP flow to another server only when its server is deleted.
 * @param fault how the server fails its check: its port is closed (`Refusing`), it sends no packets (`Silent`), or its
 * response is wrong (`Broken`). Undefined if it passes, or if its response says that it wants no clients, which shows
 * that it is alive.
 */
export function exitOf(
  reason: LeaveReason,
  fault: ServerFault | undefined,
  context: ExitContext,
): ServerExit {
  const { config, drain } = context;
  const mayReturn = reason === 'Failed' || reason === 'Unready';
  const hasFailed = mayReturn || fault !== undefined;
  // If a service has several UDP ports, a refused check does not prove the server dead, because its other ports may
  // still work.
  const isDead = fault !== undefined && (fault !== 'Refusing' || context.udpPorts <= 1);
  const losesFlows = reason === 'Inherited' || ((isDead || reason === 'Unready') && context.hasOtherServers);
  // An unready pod keeps its connections, as behind kube-proxy, unless the user has chosen a drain timeout.
  const keepsTcp =
    reason === 'Serving' ||
    reason === 'Moved' ||
    (reason === 'Unready' && drain.timeoutMs === defaultDrainSettings.timeoutMs);
  // A server that sends no packets (`Silent`) and has UDP flows is deleted without waiting for its TCP connections,
  // because only the deletion moves its flows to other servers.
  const closesTcp = losesFlows && context.hasFlows && fault === 'Silent';
  const isCut = reason === 'ForceRemoved' || (refusesAtWeightZero(config) && reason !== 'Moved');
  return {
    tcp: isCut ? 'Cut' : closesTcp ? 'Close' : keepsTcp ? 'Keep' : 'Drain',
    // A moved server stays in its old service while it has UDP flows, because a VRRP backup can attach the synchronised
    // flows only to a server of that service.
    udp: isCut || losesFlows ? 'Cut' : reason === 'Moved' && !hasFailed ? 'Keep' : 'Drain',
    // Under `sh`, a failed server stays at weight 0, because its removal would move the clients of other servers. Under
    // `mh` it leaves: that hash table depends on the server's last weight above 0, which not every director has seen.
    keepsPlace: mayReturn && config.scheduler === 'sh',
    stickyClients: stickyClientsByReason[reason],
    isLost: hasFailed || ['Removed', 'Inherited', 'Terminating', 'ForceRemoved'].includes(reason),
    endsMixedFlows: hasFailed || reason === 'Removed',
  };
}

const stickyClientsByReason: Partial<Record<LeaveReason, ServerExit['stickyClients']>> = {
  Drained: 'Stay',
  Serving: 'Move',
  Standby: 'Move',
  Terminating: 'Move',
  Unready: 'Move',
  Failed: 'Move',
  ForceRemoved: 'Move',
};

/**
 * Whether the scheduler refuses each client that it hashes to a server of weight 0, as `dh` does (ip_vs_dh_schedule).
 * Such a server cannot drain, and must be deleted at once.
 */
export function refusesAtWeightZero({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atWeightZero === 'Refused';
}
