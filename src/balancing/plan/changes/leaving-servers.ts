/** Takes a real server out of the kernel: it gets weight 0, drains, and is deleted. `exitOf` decides how. */
import type { ObjectRef } from '#api';
import {
  isSameRealServerConfig,
  serviceFlags,
  type ObservedRealServer,
  type ObservedVirtualService,
  type RealServerConfig,
} from '#ipvs/pure';
import { isReturnedToHost } from '../addresses/kept-addresses.ts';
import { formatEntry } from '../format-entry.ts';
import {
  defaultDrainSettings,
  type ChangeReason,
  type ChangesInput,
  type DesiredRealServer,
  type DesiredVirtualService,
  type DrainIndex,
  type DrainRecord,
} from '../types.ts';
import { countUdpPorts, nextDrainRecord, isUdpService, stepDrain, type DrainInput } from './drain.ts';
import { exitOf, refusesAtWeightZero, type LeaveReason, type ServerExit } from './exits.ts';
import { ipvsChange, type ChangePhases } from './order.ts';
import { findSuccessorService } from './regrouped.ts';

/** The input and the results of one comparison with the IPVS table. */
export interface DiffContext {
  readonly input: ChangesInput;
  /** The drain records of earlier reconciles, by the keys of service and server (`formatEntry`). */
  readonly previousDrains: DrainIndex;
  /** The changes collected so far, grouped by the step of the reconcile in which they are applied. */
  readonly phases: ChangePhases;
  /** Drain records after this reconcile. */
  readonly drains: DrainRecord[];
  /**
   * The services with a server that stays at weight 0 for its connections, without a drain record. Their connection
   * counts must still be read.
   */
  readonly servicesToRecount: Set<string>;
  /** Whether a real server that may have open connections is permanently deleted. */
  hasCutConnections: boolean;
  /**
   * Whether a failing or departing server stays in the kernel with TCP connection entries. If a client reuses its
   * source port, such an entry would send its SYN to that server.
   */
  hasConnectionsToLostServer: boolean;
  /** The VirtualServices with a drained server that should keep its persistent clients. */
  readonly ownersKeepingClients: Set<ObjectRef>;
  /** Whether persistent clients must leave a server of weight 0. The kernel has one sysctl for all services. */
  mustMoveClients: boolean;
}

interface LeavingServer {
  /** The key of the kernel service (`formatVirtualServiceKey`). */
  readonly key: string;
  readonly service: Pick<ObservedVirtualService, 'key' | 'config'>;
  readonly serverKey: string;
  readonly observed: ObservedRealServer;
  /** The desired service, if it stays. */
  readonly desired: DesiredVirtualService | undefined;
  readonly context: DiffContext;
}

/**
 * How long TCP connections may finish before their server is deleted to move its UDP flows. The kernel counts both
 * half-closed connections and UDP flows as inactive, so they cannot be told apart.
 */
const closeGraceMs = 3000;

/**
 * Drains a real server that is being removed, or deletes it when its drain has ended.
 * @returns its weight after the reconcile, or undefined if it is deleted
 */
export function drainOrDelete(leaving: LeavingServer): number | undefined {
  const { key, service, serverKey, observed, desired, context } = leaving;
  const { input, phases } = context;
  const previousDrain = context.previousDrains.get(formatEntry(key, serverKey));
  const server = desired?.realServers.get(serverKey);
  const previous = input.previous?.services.get(key)?.realServers.get(serverKey);
  const owner = server?.owner ?? previous?.owner;
  // While the list of objects may be incomplete, a server that is missing from it stays as it is.
  if (server === undefined && !input.isComplete) {
    if (previousDrain !== undefined) context.drains.push(previousDrain);
    return observed.config.weight;
  }
  const exitDecision = findExit(leaving, previousDrain);
  const { exit, drainStart } = exitDecision;
  const { active, inactive, persistent } = observed.connections;
  const isPersistent = (service.config.flags & serviceFlags.PERSISTENT) !== 0;
  // A server that the user has drained keeps its persistent clients (`Stay`). A failing or terminating one must lose
  // them (`Move`).
  const keepsClients = isPersistent && desired !== undefined && exit.stickyClients === 'Stay';
  const { record, end } = advanceDrain(leaving, { ...exitDecision, keepsClients }, previousDrain);
  const target = { service: service.key, realServer: observed.key };
  if (end !== undefined && input.isComplete) {
    context.hasCutConnections ||= exit.tcp === 'Cut' || end !== 'Drained' || active + inactive > 0;
    phases.deletedServers.push(ipvsChange({ type: 'deleteRealServer', ...target }, end, owner));
    return undefined;
  }
  if (record !== undefined) context.drains.push(record);
  else if (active + inactive > 0) context.servicesToRecount.add(key);
  // `exit.isLost` means that the server is failing or going away.
  context.hasConnectionsToLostServer ||= exit.isLost && active + inactive > 0 && !drainStart.isUdp;
  // The connection counts are current only once the server has weight 0. Until then, assume that it has persistent
  // clients.
  const mayHaveClients =
    isPersistent && desired !== undefined && (observed.config.weight > 0 || persistent > 0);
  context.mustMoveClients ||= mayHaveClients && exit.stickyClients === 'Move';
  if (keepsClients) context.ownersKeepingClients.add(desired.owner);
  const config: RealServerConfig = { ...(server?.config ?? observed.config), weight: 0 };
  if (record === undefined || isSameRealServerConfig(observed.config, config)) return 0;
  // If a server that was already draining differs from its unchanged desired config, another program has edited it
  // (`Drift`).
  const isDesiredUnchanged = !server || !previous || isSameRealServerConfig(previous.config, server.config);
  const reason =
    previousDrain && isDesiredUnchanged ? 'Drift' : observed.config.weight > 0 ? 'Quiesced' : 'Changed';
  const change = ipvsChange({ type: 'editRealServer', ...target, config }, reason, owner);
  // A server that has `Moved` to the successor of its service keeps its weight until the iptables rules lead clients
  // there.
  phases.quiesced.push(exitDecision.leaveReason === 'Moved' ? { ...change, awaitsRules: true } : change);
  return 0;
}

/** Finds out why a server leaves, how it does so (`exitOf`), and with which settings and deadline its drain starts. */
function findExit(
  { key, service, serverKey, observed, desired, context: { input } }: LeavingServer,
  previousDrain: DrainRecord | undefined,
): {
  readonly leaveReason: LeaveReason;
  readonly exit: ServerExit;
  readonly drainStart: DrainInput;
  readonly hasUdpFlows: boolean;
} {
  const { desired: desiredNow, previous, nowMs } = input;
  // After a change of `portGrouping`, another kernel service succeeds a service that is no longer desired.
  const findSuccessorIn = (desiredState = desiredNow) =>
    desired ? undefined : findSuccessorService(service.key, observed.key, desiredState);
  const successor = findSuccessorIn();
  const server = desired ? desired.realServers.get(serverKey) : successor?.server;
  const previousService = previous?.services.get(key);
  const drain =
    desired?.drain ??
    previousDrain?.settings ??
    (previousService ?? successor?.service ?? findSuccessorIn(previous)?.service)?.drain ??
    input.drainSettings?.[key] ??
    defaultDrainSettings;
  // A server is inherited if it is at weight 0 without a drain record, and the last reconcile did not want it. A new
  // VRRP master adds such servers for the connections that it takes over from the old master.
  const isInherited =
    !previousDrain && observed.config.weight === 0 && previousService?.realServers.has(serverKey) === false;
  const intent: LeaveReason = server?.intent ?? (isInherited ? 'Inherited' : 'Removed');
  const udpPorts = countUdpPorts(service.key, desiredNow.allocations.marks);
  // Only TCP connections count as active. A mark service can still have some after its TCP port has moved to another
  // service, and then does not drain like a pure UDP service.
  const hasTcp = service.key.kind === 'mark' && observed.connections.active > 0;
  const isUdp = !hasTcp && isUdpService(service.key, desiredNow.allocations.marks);
  const hasUdpFlows = udpPorts > 0 && observed.connections.inactive > 0;
  const leaveReason = intent === 'Serving' && !desired ? 'Moved' : intent;
  // If the service was on a port of the node's own address, and the pool no longer lists that port, its servers go at
  // once. During a drain, IPVS would keep clients from the host's own program on that port.
  const exit = exitOf(
    isReturnedToHost(service.key, desiredNow) ? 'ForceRemoved' : leaveReason,
    server?.fault,
    {
      config: (desired ?? successor?.service ?? service).config,
      drain,
      udpPorts,
      hasFlows: hasUdpFlows,
      hasOtherServers:
        !desired ||
        (udpPorts > 0 && [...desired.realServers.values()].some(({ config }) => config.weight > 0)),
    },
  );
  const reason = desired === undefined ? 'ServiceRemoved' : server === undefined ? 'Removed' : 'Drained';
  // A deadline in the past ends the drain at once.
  const ownDeadlineMs = isUdp && exit.udp === 'Cut' ? 0 : server?.drainDeadlineMs;
  return {
    leaveReason,
    exit,
    hasUdpFlows,
    drainStart: { service: key, realServer: serverKey, reason, settings: drain, ownDeadlineMs, isUdp, nowMs },
  };
}

/**
 * Starts or continues the drain of a server, and decides whether it ends now. `exit` says for TCP and UDP whether
 * connections may go on without a limit (`Keep`) or until the deadline (`Drain`), get `closeGraceMs` to finish
 * (`Close`), or end at once (`Cut`). With `exit.keepsPlace`, even an idle server stays, to keep its place in the hash
 * table of `sh`.
 * @returns no record for a server that stays at weight 0 without a deadline, and an `end` for one to delete now
 */
function advanceDrain(
  { service, desired, observed }: LeavingServer,
  {
    exit,
    drainStart,
    hasUdpFlows,
    keepsClients,
  }: ReturnType<typeof findExit> & { readonly keepsClients: boolean },
  previousDrain: DrainRecord | undefined,
): { readonly record?: DrainRecord; readonly end?: ChangeReason | undefined } {
  const { active, inactive } = observed.connections;
  const { isUdp, nowMs, settings } = drainStart;
  const isKept = (isUdp ? exit.udp : exit.tcp) === 'Keep';
  const staysWithoutDeadline =
    (isUdp ? inactive : active) > 0 ? isKept : exit.keepsPlace && desired !== undefined && !hasUdpFlows;
  if (staysWithoutDeadline && observed.config.weight === 0 && exit.tcp !== 'Cut') return {};
  const { record, end } = stepDrain(
    nextDrainRecord(drainStart, previousDrain),
    observed,
    nowMs,
    keepsClients,
  );
  const immediateEndReason = drainStart.reason === 'Drained' ? 'Drained' : 'Removed';
  if (exit.tcp === 'Cut')
    return {
      record,
      end: refusesAtWeightZero((desired ?? service).config) ? immediateEndReason : 'DrainDeadline',
    };
  const { sinceMs, idleSinceMs = Infinity } = record;
  // In a service with both TCP and UDP, flows move only when the server is deleted. They must move at once (`Cut`), or
  // after `udpMs` (`endsMixedFlows`). The server is then deleted `closeGraceMs` after its last active TCP connection,
  // or with `Close`, that long after the start of the drain.
  const mustMoveUdpFlows =
    hasUdpFlows &&
    !isUdp &&
    (exit.udp === 'Cut' || (exit.endsMixedFlows && nowMs - sinceMs >= settings.udpMs));
  const isCutShort =
    mustMoveUdpFlows && nowMs - (exit.tcp === 'Close' ? sinceMs : idleSinceMs) >= closeGraceMs;
  if (isCutShort) return { record, end: end ?? 'DrainDeadline' };
  // In the first reconcile of a drain, the connection counts may be stale, so nothing that depends on them may end it.
  // Even the deadline depends on them if the server may keep its place, or if only the counts show that a mark service
  // has no TCP connections.
  const dependsOnCounts = end === 'Drained' || exit.keepsPlace || (isUdp && service.key.kind === 'mark');
  const isOver = (end === 'Drained' || !isKept) && (previousDrain !== undefined || !dependsOnCounts);
  return { record, end: isOver ? end : undefined };
}

/**
 * Whether a server fails its check and still has connections. Such a server must leave the kernel even if its
 * configured weight of 0 would keep it there, because nothing else moves its clients to other servers.
 */
export function isDeadWithConnections(server: DesiredRealServer, observed?: ObservedRealServer): boolean {
  return (
    server.fault !== undefined &&
    observed !== undefined &&
    observed.connections.active + observed.connections.inactive > 0
  );
}
