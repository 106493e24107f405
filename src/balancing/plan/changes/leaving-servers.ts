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
import { countUdpPorts, drainRecord, isUdpService, stepDrain, type DrainStart } from './drain.ts';
import { exitOf, refusesAtZero, type Departure, type Exit } from './exits.ts';
import { ipvsChange, type Phases } from './order.ts';
import { findRegrouped } from './regrouped.ts';

/** The input and the results of one comparison with the IPVS table. */
export interface DiffContext {
  readonly input: ChangesInput;
  /** Drain records of earlier reconciles. */
  readonly before: DrainIndex;
  readonly phases: Phases;
  /** Drain records after this reconcile. */
  readonly drains: DrainRecord[];
  /** The services with a server that stays for its connections, without a drain. */
  readonly recounted: Set<string>;
  /** Whether a real server that may have open connections is permanently deleted. */
  hasCutConnections: boolean;
  /** Whether a lost server stays with entries, which would capture a client's next SYN. */
  hasLostEntries: boolean;
  /** The VirtualServices with a drained server that should keep its persistent clients. */
  readonly keepingClients: Set<ObjectRef>;
  /** Whether persistent clients must leave a server of weight 0. The kernel has one sysctl for all services. */
  mustMoveClients: boolean;
}

interface LeavingServer {
  readonly key: string;
  readonly service: Pick<ObservedVirtualService, 'key' | 'config'>;
  readonly serverKey: string;
  readonly there: ObservedRealServer;
  /** The desired service, if it stays. */
  readonly desired: DesiredVirtualService | undefined;
  readonly context: DiffContext;
}

/** A half-closed connection counts like a UDP flow, and gets this long to finish. */
const closingMs = 3000;

/**
 * Drains a real server that is being removed, or deletes it when its drain has ended.
 * @returns its weight after the reconcile, or undefined if it is deleted
 */
export function drainOrDelete(leaving: LeavingServer): number | undefined {
  const { key, service, serverKey, there, desired, context } = leaving;
  const { input, phases } = context;
  const before = context.before.get(formatEntry(key, serverKey));
  const server = desired?.realServers.get(serverKey);
  const previous = input.previous?.services.get(key)?.realServers.get(serverKey);
  const owner = server?.owner ?? previous?.owner;
  if (server === undefined && !input.isComplete) {
    if (before !== undefined) context.drains.push(before);
    return there.config.weight;
  }
  const found = findExit(leaving, before);
  const { exit, start } = found;
  const { active, inactive, persistent } = there.connections;
  const isPersistent = (service.config.flags & serviceFlags.PERSISTENT) !== 0;
  const keepsClients = isPersistent && desired !== undefined && exit.stickyClients === 'Stay';
  const { record, end } = advanceDrain(leaving, { ...found, keepsClients }, before);
  const target = { service: service.key, realServer: there.key };
  if (end !== undefined && input.isComplete) {
    context.hasCutConnections ||= exit.tcp === 'Cut' || end !== 'Drained' || active + inactive > 0;
    phases.deletedServers.push(ipvsChange({ type: 'deleteRealServer', ...target }, end, owner));
    return undefined;
  }
  if (record !== undefined) context.drains.push(record);
  else if (active + inactive > 0) context.recounted.add(key);
  context.hasLostEntries ||= exit.isLost && active + inactive > 0 && !start.isUdp;
  // The counts are current only once the server has weight 0.
  const mayHaveClients = isPersistent && desired !== undefined && (there.config.weight > 0 || persistent > 0);
  context.mustMoveClients ||= mayHaveClients && exit.stickyClients === 'Move';
  if (keepsClients) context.keepingClients.add(desired.owner);
  const config: RealServerConfig = { ...(server?.config ?? there.config), weight: 0 };
  if (record === undefined || isSameRealServerConfig(there.config, config)) return 0;
  const isUnedited = !server || !previous || isSameRealServerConfig(previous.config, server.config);
  const reason = before && isUnedited ? 'Drift' : there.config.weight > 0 ? 'Quiesced' : 'Changed';
  const change = ipvsChange({ type: 'editRealServer', ...target, config }, reason, owner);
  phases.quiesced.push(found.why === 'Moved' ? { ...change, awaitsRules: true } : change);
  return 0;
}

/** Collects what `exitOf` and a drain need to know. */
function findExit(
  { key, service, serverKey, there, desired, context: { input } }: LeavingServer,
  before: DrainRecord | undefined,
): { readonly why: Departure; readonly exit: Exit; readonly start: DrainStart; readonly hasFlows: boolean } {
  const { desired: state, previous, nowMs } = input;
  const heirIn = (one = state) => (desired ? undefined : findRegrouped(service.key, there.key, one));
  const heir = heirIn();
  const server = desired ? desired.realServers.get(serverKey) : heir?.server;
  const last = previous?.services.get(key);
  const drain =
    desired?.drain ??
    before?.settings ??
    (last ?? heir?.service ?? heirIn(previous)?.service)?.drain ??
    input.drainSettings?.[key] ??
    defaultDrainSettings;
  const isInherited = !before && there.config.weight === 0 && last?.realServers.has(serverKey) === false;
  const intent: Departure = server?.intent ?? (isInherited ? 'Inherited' : 'Removed');
  const udpPorts = countUdpPorts(service.key, state.allocations.marks);
  // Only TCP connections are active. They stay in a group after their port has moved to another service.
  const hasTcp = service.key.kind === 'mark' && there.connections.active > 0;
  const isUdp = !hasTcp && isUdpService(service.key, state.allocations.marks);
  const hasFlows = udpPorts > 0 && there.connections.inactive > 0;
  const why = intent === 'Serving' && !desired ? 'Moved' : intent;
  const exit = exitOf(isReturnedToHost(service.key, state) ? 'ForceRemoved' : why, server?.fault, {
    config: (desired ?? heir?.service ?? service).config,
    drain,
    udpPorts,
    hasFlows,
    hasOtherServers:
      !desired || (udpPorts > 0 && [...desired.realServers.values()].some(({ config }) => config.weight > 0)),
  });
  const reason = desired === undefined ? 'ServiceRemoved' : server === undefined ? 'Removed' : 'Drained';
  const ownDeadlineMs = isUdp && exit.udp === 'Cut' ? 0 : server?.drainDeadlineMs;
  return {
    why,
    exit,
    hasFlows,
    start: { service: key, realServer: serverKey, reason, settings: drain, ownDeadlineMs, isUdp, nowMs },
  };
}

/** @returns no record for a server that stays at weight 0 without a deadline, and an `end` for one to delete now */
function advanceDrain(
  { service, desired, there }: LeavingServer,
  { exit, start, hasFlows, keepsClients }: ReturnType<typeof findExit> & { readonly keepsClients: boolean },
  before: DrainRecord | undefined,
): { readonly record?: DrainRecord; readonly end?: ChangeReason | undefined } {
  const { active, inactive } = there.connections;
  const { isUdp, nowMs, settings } = start;
  const isKept = (isUdp ? exit.udp : exit.tcp) === 'Keep';
  const stays =
    (isUdp ? inactive : active) > 0 ? isKept : exit.keepsPlace && desired !== undefined && !hasFlows;
  if (stays && there.config.weight === 0 && exit.tcp !== 'Cut') return {};
  const { record, end } = stepDrain(drainRecord(start, before), there, nowMs, keepsClients);
  const cutReason = start.reason === 'Drained' ? 'Drained' : 'Removed';
  if (exit.tcp === 'Cut')
    return { record, end: refusesAtZero((desired ?? service).config) ? cutReason : 'DrainDeadline' };
  const { sinceMs, idleSinceMs = Infinity } = record;
  const mustFreeFlows =
    hasFlows && !isUdp && (exit.udp === 'Cut' || (exit.endsMixedFlows && nowMs - sinceMs >= settings.udpMs));
  const isCutShort = mustFreeFlows && nowMs - (exit.tcp === 'Close' ? sinceMs : idleSinceMs) >= closingMs;
  if (isCutShort) return { record, end: end ?? 'DrainDeadline' };
  // The counts of a new drain may be stale, so only its deadline can end it. In a group, that depends on the counts.
  const needsCounts = end === 'Drained' || exit.keepsPlace || (isUdp && service.key.kind === 'mark');
  const isOver = (end === 'Drained' || !isKept) && (before !== undefined || !needsCounts);
  return { record, end: isOver ? end : undefined };
}

/** Whether a dead server with a written weight of 0 must leave the kernel, because nothing else frees its clients. */
export function isDeadWithConnections(server: DesiredRealServer, there?: ObservedRealServer): boolean {
  return (
    server.fault !== undefined &&
    there !== undefined &&
    there.connections.active + there.connections.inactive > 0
  );
}
