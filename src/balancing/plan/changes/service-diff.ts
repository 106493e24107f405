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
import { refusesAtZero } from './exits.ts';
import { drainOrDelete, isDeadWithConnections, type DiffContext } from './leaving-servers.ts';
import { ipvsChange } from './order.ts';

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
  // Clients reach the address of a node at once, so its service must follow its SNAT rules.
  const phase = desired.isOnNode ? phases.otherMethods : phases.newServices;
  phase.push(ipvsChange({ type: 'addVirtualService', service: desired.key, config }, reason, desired.owner));
  for (const server of entering) {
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
    if (isDeadWithConnections(server, there)) return false;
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
  const earlier = phases.quiesced.length;
  // When every weight is 0, the kernel replies to new clients with "port unreachable", as it would without the service.
  for (const [serverKey, there] of observed.realServers) {
    const weight = drainOrDelete({ key, service: observed, serverKey, there, desired: undefined, context });
    isEmpty &&= weight === undefined;
  }
  // A regrouped service gets the hash fallback, because it serves with some servers until the new rules are written.
  const config = withFallback(
    observed.config,
    phases.quiesced.slice(earlier).some((one) => 'awaitsRules' in one),
  );
  if (!isSameVirtualServiceConfig(observed.config, config))
    phases.serviceEdits.push(
      ipvsChange(
        { type: 'editVirtualService', service: observed.key, config },
        'FallbackWhileQuiesced',
        undefined,
      ),
    );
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
  const { key, desired, server, serverKey, there, isAdopted, methods, context } = difference;
  const { phases, input } = context;
  const service = desired.key;
  if (!isProgrammed(server, desired) || isDeadWithConnections(server, there)) {
    return there && drainOrDelete({ key, service: desired, serverKey, there, desired, context });
  }
  const desiredServer = input.previous?.services.get(key)?.realServers.get(serverKey);
  const isDrift = desiredServer !== undefined && isSameRealServerConfig(desiredServer.config, server.config);
  const { config } = server;
  if (there !== undefined && isSameRealServerConfig(there.config, config)) return config.weight;
  const isQuiesced = there !== undefined && config.weight === 0 && there.config.weight > 0;
  let reason: ChangeReason = 'Changed';
  if (there === undefined)
    reason = isDrift && desiredServer.intent === server.intent && !server.fault ? 'Drift' : 'New';
  else if (isAdopted) reason = 'Adopted';
  else if (context.before.has(formatEntry(key, serverKey))) reason = 'Restored';
  else if (isDrift) reason = 'Drift';
  else if (isQuiesced) reason = 'Quiesced';
  const type = there === undefined ? 'addRealServer' : 'editRealServer';
  const change = ipvsChange({ type, service, realServer: server.key, config }, reason, server.owner);
  if (isQuiesced) phases.quiesced.push(change);
  else if (methods.size === 0 || methods.has(config.forwarding)) phases.realServers.push(change);
  else phases.otherMethods.push(config.forwarding === 'NAT' ? { ...change, awaitsRules: true } : change);
  return config.weight;
}

/**
 * Whether the kernel should keep a real server; all others drain. During maintenance, real servers with weight 0 stay,
 * so that the kernel rejects new clients.
 */
function isProgrammed(server: DesiredRealServer, { config }: DesiredVirtualService): boolean {
  const isServed = server.config.weight > 0 || server.isInMaintenance === true;
  return server.intent === 'Serving' && (isServed || !refusesAtZero(config));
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
 * mh and sh find no destination for a client that they hash to a quiesced server, unless their fallback flag is set
 * (ip_vs_mh_get_fallback, ip_vs_sh_get_fallback). SCHED1 is that flag for both.
 */
function withFallback(config: VirtualServiceConfig, hasQuiesced: boolean): VirtualServiceConfig {
  return hasQuiesced && canFallBack(config)
    ? { ...config, flags: (config.flags | serviceFlags.SCHED1) >>> 0 }
    : config;
}

function canFallBack({ scheduler }: VirtualServiceConfig): boolean {
  return schedulerTraits(scheduler)?.atZero === 'Fallback';
}

function isFallbackOn(config: VirtualServiceConfig): boolean {
  return canFallBack(config) && (config.flags & serviceFlags.SCHED1) !== 0;
}
