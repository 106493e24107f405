/** Decides what happens to the clients of a real server that leaves a kernel service. */
import { schedulerTraits } from '#api';
import type { VirtualServiceConfig } from '#ipvs/pure';
import { defaultDrainSettings, type DrainSettings, type Intent, type ServerFault } from '../types.ts';

/**
 * Besides the intents of a desired server, a server leaves for these reasons:
 * - `Moved`: it goes on serving in another kernel service, as after a change of `portGrouping`.
 * - `Removed`: no object has it any more.
 * - `Inherited`: a new master has added it for the connections of a server that had left before.
 */
export type Departure = Intent | 'Moved' | 'Removed' | 'Inherited';

/** `Keep` has no time limit, `Drain` has that of the service, `Close` has three seconds, and `Cut` has none. */
export type Fate = 'Keep' | 'Drain' | 'Close' | 'Cut';

export interface Exit {
  readonly tcp: Fate;
  readonly udp: Exclude<Fate, 'Close'>;
  /** Whether a server without connections stays at weight 0. */
  readonly keepsPlace: boolean;
  /** Where its persistent clients go with their next connection. Undefined if either will do. */
  readonly stickyClients: 'Stay' | 'Move' | undefined;
  /** Whether it is failing or going away, so that a client that keeps its source port needs another server. */
  readonly isLost: boolean;
  /** Whether its UDP flows leave after `udpSeconds` even if they share the service with TCP. */
  readonly endsMixedFlows: boolean;
}

export interface ExitContext {
  readonly config: Pick<VirtualServiceConfig, 'scheduler'>;
  readonly drain: DrainSettings;
  readonly udpPorts: number;
  /** Whether the server has entries that may be UDP flows. */
  readonly hasFlows: boolean;
  readonly hasOtherServers: boolean;
}

/** @param fault undefined if the server passes its check, or declines it and so is alive */
export function exitOf(why: Departure, fault: ServerFault | undefined, context: ExitContext): Exit {
  const { config, drain } = context;
  const mayReturn = why === 'Failed' || why === 'Unready';
  const hasFailed = mayReturn || fault !== undefined;
  // A refused check ends no flows of a group with several UDP ports, because its other ports may still work.
  const isDead = fault !== undefined && (fault !== 'Refusing' || context.udpPorts <= 1);
  const losesFlows = why === 'Inherited' || ((isDead || why === 'Unready') && context.hasOtherServers);
  // An unready pod keeps its connections, as behind kube-proxy, unless the user has chosen a drain timeout.
  const isKept =
    why === 'Serving' ||
    why === 'Moved' ||
    (why === 'Unready' && drain.timeoutMs === defaultDrainSettings.timeoutMs);
  // A silent server with UDP flows is deleted without waiting for its TCP connections, because only that moves flows.
  const isClosed = losesFlows && context.hasFlows && fault === 'Silent';
  const isCut = why === 'ForceRemoved' || (refusesAtZero(config) && why !== 'Moved');
  return {
    tcp: isCut ? 'Cut' : isClosed ? 'Close' : isKept ? 'Keep' : 'Drain',
    // A moved server stays in its old service while it has flows, because a VRRP backup can bind them only to that.
    udp: isCut || losesFlows ? 'Cut' : why === 'Moved' && !hasFailed ? 'Keep' : 'Drain',
    // Under `sh`, a failed server stays at weight 0, because its removal would move the clients of other servers.
    // Under `mh` it leaves, because that table depends on the last weight above 0, which not every director has seen.
    keepsPlace: mayReturn && config.scheduler === 'sh',
    stickyClients: stickyClients[why],
    isLost: hasFailed || ['Removed', 'Inherited', 'Terminating', 'ForceRemoved'].includes(why),
    endsMixedFlows: hasFailed || why === 'Removed',
  };
}

const stickyClients: Partial<Record<Departure, Exit['stickyClients']>> = {
  Drained: 'Stay',
  Serving: 'Move',
  Standby: 'Move',
  Terminating: 'Move',
  Unready: 'Move',
  Failed: 'Move',
  ForceRemoved: 'Move',
};

/** dh rejects each client that it hashes to a server of weight 0 (ip_vs_dh_schedule), so it cannot quiesce one. */
export function refusesAtZero({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Refused';
}
