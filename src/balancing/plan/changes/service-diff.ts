import { schedulerTraits, type ObjectRef } from '#api';
import {
  isSameRealServerConfig,
  isSameVirtualServiceConfig,
  serviceFlags,
  type ObservedRealServer,
  type ObservedVirtualService,
  type RealServerConfig,
  type VirtualServiceConfig,
} from '#ipvs/pure';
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
import { formatEntry } from '../format-entry.ts';
import {
  defaultDrainSettings,
  hasOwnerFlag,
  type ChangeReason,
  type ChangesInput,
  type DesiredRealServer,
  type DesiredVirtualService,
  type DrainIndex,
  type DrainRecord,
} from '../types.ts';
import { isParked } from './parked.ts';
import { findRegrouped, hasFailed, isLost, mustFreeFlows } from './staying-clients.ts';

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
  /** Whether a server that has failed or is going away stays with entries, which would capture a client's next SYN. */
  hasLostEntries: boolean;
  /** The VirtualServices with a drained server that should keep its persistent clients. */
  readonly keepingClients: Set<ObjectRef>;
  /** Whether persistent clients must leave a server of weight 0. The kernel has one sysctl for all services. */
  mustMoveClients: boolean;
}

/** Adds a service that the kernel does not have. Real servers that drain are not added. */
export function addService(key: string, desired: DesiredVirtualService, context: DiffContext): void {
  const { phases, input } = context;
  const isDrift = input.previous?.services.has(key) ?? false;
  const reason: ChangeReason = isDrift ? 'Drift' : 'New';
  const entering = [...desired.realServers.values()].filter((server) => isProgrammed(server, desired));
  const config = withFallback(
    desired.config,
    entering.some((server) => server.config.weight === 0),
  );
  phases.newServices.push(
    ipvsChange({ type: 'addVirtualService', service: desired.key, config }, reason, desired.owner),
  );
  for (const server of entering) {
    phases.newServices.push(
      ipvsChange(
        { type: 'addRealServer', service: desired.key, realServer: server.key, config: server.config },
        reason,
        server.owner,
      ),
    );
  }
}

/** Changes a service in place: edits what differs, adds missing real servers, drains the superfluous ones. */
export function editService(
  key: string,
  desired: DesiredVirtualService,
  observed: ObservedVirtualService,
  context: DiffContext,
): void {
  if (isUpToDate(observed, desired)) return;
  // If this process has served the service, another program cleared our flag. Any other service without it is adopted.
  const isAdopted = !hasOwnerFlag(observed.config) && context.input.previous?.services.has(key) !== true;
  const methods = new Set(Array.from(observed.realServers.values(), ({ config }) => config.forwarding));
  let hasQuiesced = false;
  for (const [serverKey, server] of desired.realServers) {
    const there = observed.realServers.get(serverKey);
    const weight = diffRealServer({ key, desired, server, serverKey, there, isAdopted, methods, context });
    hasQuiesced ||= weight === 0;
  }
  for (const [serverKey, there] of observed.realServers) {
    if (desired.realServers.has(serverKey)) continue;
    const weight = drainOrDelete({ key, service: observed, serverKey, there, desired, context });
    hasQuiesced ||= weight === 0;
  }
  diffServiceConfig({ key, desired, observed, isAdopted, hasQuiesced, context });
}

/** Whether the kernel has exactly the desired service, so that there is nothing to add, edit or drain. */
export function isUpToDate(observed: ObservedVirtualService, desired: DesiredVirtualService): boolean {
  let hasQuiesced = false;
  let expected = 0;
  for (const [key, server] of desired.realServers) {
    if (!isProgrammed(server, desired)) continue;
    const there = observed.realServers.get(key);
    if (there === undefined || !isSameRealServerConfig(there.config, server.config)) return false;
    hasQuiesced ||= server.config.weight === 0;
    expected++;
  }
  if (observed.realServers.size !== expected) return false;
  return isSameVirtualServiceConfig(observed.config, withFallback(desired.config, hasQuiesced));
}

/**
 * Removes one of our services that is no longer desired: its real servers drain, and it is deleted when it has none.
 */
export function removeService(key: string, observed: ObservedVirtualService, context: DiffContext): void {
  const { input, phases } = context;
  let isEmpty = true;
  // When every weight is 0, the kernel replies to new clients with "port unreachable", as it would without the service.
  for (const [serverKey, there] of observed.realServers) {
    const weight = drainOrDelete({ key, service: observed, serverKey, there, desired: undefined, context });
    isEmpty &&= weight === undefined;
  }
  if (!isEmpty || !input.isComplete) return;
  phases.deletedServices.push(
    ipvsChange(
      { type: 'deleteVirtualService', service: observed.key },
      'Removed',
      input.previous?.services.get(key)?.owner,
    ),
  );
}

interface RealServerDiffInput {
  readonly key: string;
  readonly desired: DesiredVirtualService;
  readonly server: DesiredRealServer;
  readonly serverKey: string;
  readonly there: ObservedRealServer | undefined;
  readonly isAdopted: boolean;
  /** The forwarding methods that the service has in the kernel. */
  readonly methods: ReadonlySet<string>;
  readonly context: DiffContext;
}

/** @returns the weight of the server in the kernel after the reconcile, or undefined if it is not in the kernel. */
function diffRealServer(difference: RealServerDiffInput): number | undefined {
  const { key, desired, server, serverKey, there, isAdopted, context } = difference;
  const { phases, input } = context;
  const service = desired.key;
  if (!isProgrammed(server, desired)) {
    if (there === undefined) return undefined;
    return drainOrDelete({
      key,
      service: desired,
      serverKey,
      there,
      desired,
      desiredServer: server,
      context,
    });
  }
  const desiredServer = input.previous?.services.get(key)?.realServers.get(serverKey);
  const isDrift = desiredServer !== undefined && isSameRealServerConfig(desiredServer.config, server.config);
  const { config } = server;
  const { methods } = difference;
  const raised =
    methods.size === 0 || methods.has(config.forwarding) ? phases.realServers : phases.otherMethods;
  if (there === undefined) {
    raised.push(
      ipvsChange(
        { type: 'addRealServer', service, realServer: server.key, config },
        isDrift && desiredServer.isDrained === server.isDrained ? 'Drift' : 'New',
        server.owner,
      ),
    );
    return config.weight;
  }
  if (isSameRealServerConfig(there.config, config)) return config.weight;
  const isQuiesced = config.weight === 0 && there.config.weight > 0;
  let reason: ChangeReason = 'Changed';
  if (isAdopted) reason = 'Adopted';
  else if (context.before.has(formatEntry(key, serverKey))) reason = 'Restored';
  else if (isDrift) reason = 'Drift';
  else if (isQuiesced) reason = 'Quiesced';
  const change = ipvsChange(
    { type: 'editRealServer', service, realServer: server.key, config },
    reason,
    server.owner,
  );
  (isQuiesced ? phases.quiesced : raised).push(change);
  return config.weight;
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
function drainOrDelete(input: LeavingServer): number | undefined {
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
    context.hasLostEntries ||= connectionsOf(there) > 0;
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
  context.hasLostEntries ||=
    isLost(server) && connectionsOf(there) > 0 && !isUdpService(service.key, pass.desired.allocations.marks);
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
  const { nowMs, desired: state } = context.input;
  const start = drainStart({ key, serverKey, desiredServer, desired, context });
  const ownDeadlineMs = start.isUdp && hasFailed(server) ? 0 : server?.drainDeadlineMs;
  const before = context.before.get(formatEntry(key, serverKey));
  const { record, end } = stepDrain(
    drainRecord({ ...start, ownDeadlineMs }, before),
    there,
    nowMs,
    keepsClients,
  );
  if (start.isUdp) return { record, end };
  if (server?.isDrained === false) return { record, end: end === 'Drained' ? end : undefined };
  const isCutShort =
    hasUdp(service.key, state.allocations.marks) && mustFreeFlows(server, there.connections, record, nowMs);
  return { record, end: end ?? (isCutShort ? 'DrainDeadline' : undefined) };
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

function connectionsOf({ connections: { active, inactive } }: ObservedRealServer): number {
  return active + inactive;
}

function deleteReason(end: DrainEnd): ChangeReason {
  return end === 'Drained' ? 'Drained' : 'DrainDeadline';
}

/**
 * Whether the kernel should keep a real server; all others drain. During maintenance, real servers with weight 0 stay,
 * so that the kernel rejects new clients.
 */
function isProgrammed(server: DesiredRealServer, { config }: DesiredVirtualService): boolean {
  const isServed = server.config.weight > 0 || server.isInMaintenance === true;
  return !server.isDrained && (isServed || !refusesAtZero(config));
}

interface ServiceConfigInput {
  readonly key: string;
  readonly desired: DesiredVirtualService;
  readonly observed: ObservedVirtualService;
  readonly isAdopted: boolean;
  readonly hasQuiesced: boolean;
  readonly context: DiffContext;
}

function diffServiceConfig(input: ServiceConfigInput): void {
  const { desired, observed, hasQuiesced, context } = input;
  const { phases } = context;
  const desiredConfig = withFallback(desired.config, hasQuiesced);
  if (isSameVirtualServiceConfig(observed.config, desiredConfig)) return;
  const edit = (config: VirtualServiceConfig, reason: ChangeReason) =>
    ipvsChange({ type: 'editVirtualService', service: desired.key, config }, reason, desired.owner);

  // The fallback stays on while this reconcile quiesces and deletes servers.
  const isRelaxed =
    isFallbackOn(observed.config) && !isFallbackOn(desiredConfig) && canFallBack(desiredConfig);
  const first = isRelaxed
    ? { ...desiredConfig, flags: (desiredConfig.flags | serviceFlags.SCHED1) >>> 0 }
    : desiredConfig;
  if (!isSameVirtualServiceConfig(observed.config, first)) {
    phases.serviceEdits.push(edit(first, serviceReason(input, first)));
  }
  if (isRelaxed) phases.relaxedServices.push(edit(desiredConfig, 'FallbackWhileQuiesced'));
}

function serviceReason(
  { key, desired, observed, isAdopted, context: { input } }: ServiceConfigInput,
  desiredConfig: VirtualServiceConfig,
): ChangeReason {
  if (isAdopted) return 'Adopted';
  const withoutFallback = { ...desiredConfig, flags: (desiredConfig.flags & ~serviceFlags.SCHED1) >>> 0 };
  if (isFallbackOn(desiredConfig) && isSameVirtualServiceConfig(observed.config, withoutFallback)) {
    return 'FallbackWhileQuiesced';
  }
  const before = input.previous?.services.get(key);
  return before !== undefined && isSameVirtualServiceConfig(before.config, desired.config)
    ? 'Drift'
    : 'Changed';
}

/**
 * dh rejects every client that it hashes to a real server of weight 0 (ip_vs_dh_schedule), so it cannot quiesce one.
 */
function refusesAtZero({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Refused';
}

/**
 * mh and sh find no destination for a client that they hash to a quiesced server, unless their fallback flag is set
 * (ip_vs_mh_get_fallback, ip_vs_sh_get_fallback). SCHED1 is that flag for both.
 */
function withFallback(config: VirtualServiceConfig, hasQuiesced: boolean): VirtualServiceConfig {
  return hasQuiesced && canFallBack(config)
    ? { ...config, flags: (config.flags | serviceFlags.SCHED1) >>> 0 }
    : config;
}

function canFallBack({ scheduler }: Pick<VirtualServiceConfig, 'scheduler'>): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Fallback';
}

function isFallbackOn(config: VirtualServiceConfig): boolean {
  return canFallBack(config) && (config.flags & serviceFlags.SCHED1) !== 0;
}
