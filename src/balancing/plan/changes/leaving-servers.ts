/** Takes a real server out of the kernel: it gets weight 0, drains, and is deleted. */
import { schedulerTraits, type ObjectRef } from '#api';
import {
  isSameRealServerConfig,
  serviceFlags,
  type ObservedRealServer,
  type ObservedVirtualService,
  type RealServerConfig,
  type VirtualServiceConfig,
} from '#ipvs/pure';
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
import {
  drainRecord,
  hasUdp,
  isUdpService,
  stepDrain,
  type DrainEnd,
  type DrainStart,
  type DrainStep,
} from './drain.ts';
import { ipvsChange, type Phases } from './order.ts';
import { isParked } from './parked.ts';
import { areFlowsStranded, findRegrouped, hasFailed, isLost, mustFreeFlows } from './staying-clients.ts';

/** The input and the results of one comparison with the IPVS table. */
export interface DiffContext {
  readonly input: ChangesInput;
  /** Drain records of earlier reconciles. */
  readonly before: DrainIndex;
  readonly phases: Phases;
  /** Drain records after this reconcile. */
  readonly drains: DrainRecord[];
  /** Whether a real server that may have open connections is permanently deleted. */
  hasCutConnections: boolean;
  /** The services in which a failed or departed server stays with entries, which would capture a client's next SYN. */
  readonly withLostEntries: Set<string>;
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
  /** The desired real server, if its object exists but takes it out of service. */
  readonly desiredServer?: DesiredRealServer;
  readonly context: DiffContext;
}

interface DrainStartInput {
  readonly key: string;
  readonly serverKey: string;
  readonly desiredServer: DesiredRealServer | undefined;
  readonly desired: DesiredVirtualService | undefined;
  readonly context: DiffContext;
}

function drainStart({
  key,
  serverKey,
  desiredServer,
  desired,
  context,
}: DrainStartInput): Omit<DrainStart, 'ownDeadlineMs'> {
  const { input, before } = context;
  const previous = input.previous?.services.get(key);
  const service = desired?.key ?? input.observed.table.get(key)?.key;
  return {
    service: key,
    realServer: serverKey,
    reason: desiredServer !== undefined ? 'Drained' : desired === undefined ? 'ServiceRemoved' : 'Removed',
    settings:
      desired?.drain ??
      before.get(formatEntry(key, serverKey))?.settings ??
      previous?.drain ??
      defaultDrainSettings,
    isUdp: service !== undefined && isUdpService(service, input.desired.allocations.marks),
    nowMs: input.nowMs,
  };
}

/**
 * Drains a real server that is being removed, or deletes it when its drain has ended.
 * @returns its weight after the reconcile, or undefined if it is deleted
 */
export function drainOrDelete(input: LeavingServer): number | undefined {
  const { key, service, serverKey, there, desired, desiredServer, context } = input;
  const { input: pass, phases } = context;
  const entry = formatEntry(key, serverKey);
  const before = context.before.get(entry);
  const previous = pass.previous?.services.get(key)?.realServers.get(serverKey);
  const owner = desiredServer?.owner ?? previous?.owner;
  const isAbsent = desiredServer === undefined;
  if (isAbsent && !pass.isComplete) {
    if (before !== undefined) context.drains.push(before);
    return there.config.weight;
  }
  const realServer = there.key;
  const remove = (reason: ChangeReason, isEmpty = false) => {
    context.hasCutConnections ||= !isEmpty;
    phases.deletedServers.push(
      ipvsChange({ type: 'deleteRealServer', service: service.key, realServer }, reason, owner),
    );
  };
  if (refusesAtZero(service.config) && pass.isComplete) {
    remove(desiredServer?.isDrained ? 'Drained' : 'Removed');
    return undefined;
  }
  const isPersistent = (service.config.flags & serviceFlags.PERSISTENT) !== 0;
  // The counts are current only once the server has weight 0.
  const mayHaveClients = isPersistent && (there.config.weight > 0 || there.connections.persistent > 0);
  const mustMoveClients = mayHaveClients && mustLoseClients(desiredServer);
  if (desired && desiredServer && isParked(desired, desiredServer, there, pass.desired)) {
    context.mustMoveClients ||= mustMoveClients;
    if (connectionsOf(there) > 0) context.withLostEntries.add(key);
    return 0;
  }
  const keepsClients = isPersistent && desiredServer?.keepsClients === true;
  const server = desired ? desiredServer : findRegrouped(service.key, realServer, pass.desired);
  const { record, end } = advanceDrain(input, server, keepsClients);
  // The director refreshes connection counts only for known drains. For a new drain, the count of a server at weight 0
  // may be stale.
  const mayPark = desiredServer?.absence !== undefined && canFallBack(service.config);
  const isCounted = before !== undefined || (end === 'DrainDeadline' && !mayPark);
  if (end !== undefined && isCounted && pass.isComplete) {
    // Without a drain, the count dates from the last read of the table, so the server may have connections.
    remove(deleteReason(end), end === 'Drained' && connectionsOf(there) === 0);
    return undefined;
  }
  context.drains.push(record);
  if (
    isLost(server) &&
    connectionsOf(there) > 0 &&
    !isUdpService(service.key, pass.desired.allocations.marks)
  )
    context.withLostEntries.add(key);
  context.mustMoveClients ||= mustMoveClients;
  if (keepsClients && desired !== undefined) context.keepingClients.add(desired.owner);
  const config: RealServerConfig = { ...(desiredServer?.config ?? there.config), weight: 0 };
  if (!isSameRealServerConfig(there.config, config)) {
    const isDrift = before !== undefined && isSameDesiredServer(desiredServer, previous);
    const isQuiesced = there.config.weight > 0;
    phases.quiesced.push(
      ipvsChange(
        { type: 'editRealServer', service: service.key, realServer, config },
        isDrift ? 'Drift' : isQuiesced ? 'Quiesced' : 'Changed',
        owner,
      ),
    );
  }
  return 0;
}

/** @param server the desired one, which may be in another kernel service by now */
function advanceDrain(
  input: LeavingServer,
  server: DesiredRealServer | undefined,
  keepsClients: boolean,
): DrainStep {
  const { key, service, serverKey, there, desired, desiredServer, context } = input;
  const { nowMs, previous, desired: state } = context.input;
  const start = drainStart({ key, serverKey, desiredServer, desired, context });
  const hasFlows = hasUdp(service.key, state.allocations.marks);
  const before = context.before.get(formatEntry(key, serverKey));
  // A new master adds the departed servers of inherited flows with weight 0. Those have had their drain.
  const isLongGone =
    (server ?? before) === undefined &&
    there.config.weight === 0 &&
    previous?.services.get(key)?.realServers.has(serverKey) === false;
  const isStranded = hasFlows && (isLongGone || areFlowsStranded(server, desired));
  const ownDeadlineMs = start.isUdp && isStranded ? 0 : server?.drainDeadlineMs;
  const { record, end } = stepDrain(
    drainRecord({ ...start, ownDeadlineMs }, before),
    there,
    nowMs,
    keepsClients,
  );
  if (start.isUdp) {
    // A backup could bind the sync of these flows to no other service, and would keep them whatever their server does.
    const stays = server?.isDrained === false && !hasFailed(server);
    const isInUse = before === undefined || connectionsOf(there) > 0;
    return { record, end: stays && isInUse ? undefined : end };
  }
  const isCutShort = hasFlows && mustFreeFlows({ server, isStranded }, there.connections, record, nowMs);
  if (isCutShort) return { record, end: end ?? 'DrainDeadline' };
  // A server that stays has no deadline.
  return { record, end: server?.isDrained === false && end === 'DrainDeadline' ? undefined : end };
}

/**
 * Whether a draining server is failing or terminating, so that clients must not return to it. A server on a cordoned
 * node is healthy, and may be a last resort.
 */
function mustLoseClients(desiredServer: DesiredRealServer | undefined): boolean {
  if (desiredServer === undefined || desiredServer.keepsClients) return false;
  return desiredServer.lastResort === undefined || desiredServer.drainDeadlineMs !== undefined;
}

/** Whether the desired state of a draining real server is unchanged. If so, a difference in the kernel is drift. */
function isSameDesiredServer(
  desiredServer: DesiredRealServer | undefined,
  previous: DesiredRealServer | undefined,
): boolean {
  return (
    desiredServer === undefined ||
    previous === undefined ||
    isSameRealServerConfig(previous.config, desiredServer.config)
  );
}

/** Whether a dead server still has clients. One with a written weight of 0 leaves the kernel only to free those. */
export function holdsClientsInVain(
  { isDead }: DesiredRealServer,
  there: ObservedRealServer | undefined,
): boolean {
  return isDead === true && there !== undefined && connectionsOf(there) > 0;
}

function connectionsOf({ connections: { active, inactive } }: ObservedRealServer): number {
  return active + inactive;
}

function deleteReason(end: DrainEnd): ChangeReason {
  return end === 'Drained' ? 'Drained' : 'DrainDeadline';
}

/**
 * dh rejects every client that it hashes to a real server of weight 0 (ip_vs_dh_schedule), so it cannot quiesce one.
 */
export function refusesAtZero({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Refused';
}

export function canFallBack({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Fallback';
}
