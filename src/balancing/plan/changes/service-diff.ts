import { schedulerTraits } from '#api';
import {
  isSameRealServerConfig,
  isSameVirtualServiceConfig,
  serviceFlags,
  type ObservedRealServer,
  type ObservedVirtualService,
  type VirtualServiceConfig,
} from '#ipvs/pure';
import { formatEntry } from '../format-entry.ts';
import {
  hasOwnerFlag,
  type ChangeReason,
  type DesiredRealServer,
  type DesiredVirtualService,
} from '../types.ts';
import { refusesAtWeightZero } from './exits.ts';
import { drainOrDelete, isDeadWithConnections, type DiffContext } from './leaving-servers.ts';
import { ipvsChange } from './order.ts';

/**
 * Adds a service that the kernel does not have. Real servers that drain are not added.
 * In this file, each change goes into one of the `phases`, which are applied in a fixed order. The reason `Drift` means
 * that the desired state is unchanged, so another program has changed the kernel. A server is quiesced if it has weight
 * 0.
 */
export function addService(key: string, desired: DesiredVirtualService, context: DiffContext): void {
  const { phases, input } = context;
  const isDrift = input.previous?.services.has(key) ?? false;
  const reason: ChangeReason = isDrift ? 'Drift' : 'New';
  const serversToAdd = [...desired.realServers.values()].filter((server) => belongsInKernel(server, desired));
  const config = withFallback(
    desired.config,
    serversToAdd.some((server) => server.config.weight === 0),
  );
  // Clients reach a node's own address at once, so a service on it is added only after its SNAT rules.
  const phase = desired.isOnNode ? phases.afterRules : phases.newServices;
  phase.push(ipvsChange({ type: 'addVirtualService', service: desired.key, config }, reason, desired.owner));
  for (const server of serversToAdd) {
    phase.push(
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
  // If this process has served the service before, a missing owner flag means that another program has cleared it. Any
  // other service without that flag is adopted.
  const isAdopted = !hasOwnerFlag(observed.config) && context.input.previous?.services.has(key) !== true;
  const methods = new Set(Array.from(observed.realServers.values(), ({ config }) => config.forwarding));
  let hasQuiesced = false;
  for (const [serverKey, server] of desired.realServers) {
    const observedServer = observed.realServers.get(serverKey);
    const weight = diffRealServer({
      key,
      desired,
      server,
      serverKey,
      observedServer,
      isAdopted,
      methods,
      context,
    });
    hasQuiesced ||= weight === 0;
  }
  for (const [serverKey, observedServer] of observed.realServers) {
    if (desired.realServers.has(serverKey)) continue;
    const weight = drainOrDelete({
      key,
      service: observed,
      serverKey,
      observed: observedServer,
      desired,
      context,
    });
    hasQuiesced ||= weight === 0;
  }
  diffServiceConfig({ key, desired, observed, isAdopted, hasQuiesced, context });
}

/** Whether the kernel has exactly the desired service, so that there is nothing to add, edit or drain. */
export function isUpToDate(observed: ObservedVirtualService, desired: DesiredVirtualService): boolean {
  let hasQuiesced = false;
  let expectedServerCount = 0;
  for (const [key, server] of desired.realServers) {
    if (!belongsInKernel(server, desired)) continue;
    const observedServer = observed.realServers.get(key);
    if (observedServer === undefined || !isSameRealServerConfig(observedServer.config, server.config))
      return false;
    if (isDeadWithConnections(server, observedServer)) return false;
    hasQuiesced ||= server.config.weight === 0;
    expectedServerCount++;
  }
  if (observed.realServers.size !== expectedServerCount) return false;
  return isSameVirtualServiceConfig(observed.config, withFallback(desired.config, hasQuiesced));
}

/**
 * Removes one of our services that is no longer desired: its real servers drain, and it is deleted when it has none.
 */
export function removeService(key: string, observed: ObservedVirtualService, context: DiffContext): void {
  const { input, phases } = context;
  let isEmpty = true;
  const quiescedBefore = phases.quiesced.length;
  // When every weight is 0, the kernel replies to new clients with "port unreachable", as it would without the service.
  for (const [serverKey, observedServer] of observed.realServers) {
    const weight = drainOrDelete({
      key,
      service: observed,
      serverKey,
      observed: observedServer,
      desired: undefined,
      context,
    });
    isEmpty &&= weight === undefined;
  }
  // After a change of `portGrouping`, a new service replaces this one. Some servers of this one keep their weight until
  // the new iptables rules are written (`awaitsRules`). The others have weight 0 already, so `mh` and `sh` need their
  // fallback flag.
  const config = withFallback(
    observed.config,
    phases.quiesced.slice(quiescedBefore).some((change) => 'awaitsRules' in change),
  );
  if (!isSameVirtualServiceConfig(observed.config, config))
    phases.serviceEdits.push(
      ipvsChange(
        { type: 'editVirtualService', service: observed.key, config },
        'FallbackWhileQuiesced',
        undefined,
      ),
    );
  // Nothing is deleted until every kind of object has been read completely (`isComplete`).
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
  readonly observedServer: ObservedRealServer | undefined;
  readonly isAdopted: boolean;
  /** The forwarding methods that the service has in the kernel. */
  readonly methods: ReadonlySet<string>;
  readonly context: DiffContext;
}

/** @returns the weight of the server in the kernel after the reconcile, or undefined if it is not in the kernel. */
function diffRealServer(difference: RealServerDiffInput): number | undefined {
  const { key, desired, server, serverKey, observedServer, isAdopted, methods, context } = difference;
  const { phases, input } = context;
  const service = desired.key;
  if (!belongsInKernel(server, desired) || isDeadWithConnections(server, observedServer)) {
    return (
      observedServer &&
      drainOrDelete({ key, service: desired, serverKey, observed: observedServer, desired, context })
    );
  }
  const previousServer = input.previous?.services.get(key)?.realServers.get(serverKey);
  const isDrift =
    previousServer !== undefined && isSameRealServerConfig(previousServer.config, server.config);
  const { config } = server;
  if (observedServer !== undefined && isSameRealServerConfig(observedServer.config, config))
    return config.weight;
  const isQuiesced = observedServer !== undefined && config.weight === 0 && observedServer.config.weight > 0;
  let reason: ChangeReason = 'Changed';
  if (observedServer === undefined)
    reason = isDrift && previousServer.intent === server.intent && !server.fault ? 'Drift' : 'New';
  else if (isAdopted) reason = 'Adopted';
  // `Restored` is the reason for a server that was draining and is desired again.
  else if (context.previousDrains.has(formatEntry(key, serverKey))) reason = 'Restored';
  else if (isDrift) reason = 'Drift';
  else if (isQuiesced) reason = 'Quiesced';
  const type = observedServer === undefined ? 'addRealServer' : 'editRealServer';
  const change = ipvsChange({ type, service, realServer: server.key, config }, reason, server.owner);
  // A forwarding method that is new to the service needs its iptables rules first, such as SNAT for NAT servers.
  if (isQuiesced) phases.quiesced.push(change);
  else if (methods.size === 0 || methods.has(config.forwarding)) phases.realServers.push(change);
  else phases.afterRules.push(config.forwarding === 'NAT' ? { ...change, awaitsRules: true } : change);
  return config.weight;
}

/**
 * Whether a real server belongs in the kernel; all others drain. Any `intent` other than `Serving` is a reason to
 * leave, such as a failed check. Under a scheduler that refuses clients at weight 0 (`dh`), a server with weight 0 does
 * not belong there, except during maintenance, when new clients should be refused.
 */
function belongsInKernel(server: DesiredRealServer, { config }: DesiredVirtualService): boolean {
  const mayStayInKernel = server.config.weight > 0 || server.isInMaintenance === true;
  return server.intent === 'Serving' && (mayStayInKernel || !refusesAtWeightZero(config));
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
  const endsFallback =
    isFallbackOn(observed.config) && !isFallbackOn(desiredConfig) && canFallBack(desiredConfig);
  const interimConfig = endsFallback
    ? { ...desiredConfig, flags: (desiredConfig.flags | serviceFlags.SCHED1) >>> 0 }
    : desiredConfig;
  if (!isSameVirtualServiceConfig(observed.config, interimConfig)) {
    phases.serviceEdits.push(edit(interimConfig, serviceReason(input, interimConfig)));
  }
  if (endsFallback) phases.fallbackOff.push(edit(desiredConfig, 'FallbackWhileQuiesced'));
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
  const previousService = input.previous?.services.get(key);
  return previousService !== undefined && isSameVirtualServiceConfig(previousService.config, desired.config)
    ? 'Drift'
    : 'Changed';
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

function canFallBack({ scheduler }: VirtualServiceConfig): boolean {
  return schedulerTraits(scheduler)?.atWeightZero === 'Fallback';
}

function isFallbackOn(config: VirtualServiceConfig): boolean {
  return canFallBack(config) && (config.flags & serviceFlags.SCHED1) !== 0;
}
