import type { ObjectRef } from '#api';
import { Caches } from '#base';
import type { ObservedVirtualService } from '#ipvs/pure';
import {
  conntrackPath,
  expireNodestConnPath,
  expireQuiescentTemplatePath,
  hasTrait,
  isSamePacketRules,
  type PacketRules,
  type SysctlProfile,
} from '#host-network/pure';
import { formatEntry } from '../format-entry.ts';
import { compareTables, type TableComparison } from './compare-tables.ts';
import { collectDrainSettings, nextDrainCheckMs } from './drain.ts';
import { computeDesiredRules } from './desired-rules.ts';
import type { DiffContext } from './leaving-servers.ts';
import { emptyPhases, inOrder, type Phases } from './order.ts';
import { holdBackOwnPods } from './own-pods.ts';
import { computeVipOwnership, formatBinding, type VipOwnership } from './ownership.ts';
import { pruneAllocations } from './prune-allocations.ts';
import { addService, editService, removeService } from './service-diff.ts';
import { withoutStrongerSysctls, type SysctlValues } from './stronger-sysctls.ts';
import type { ChangePlan, ChangesInput, DesiredVirtualService, Rejection } from '../types.ts';
import { vipOrMarkOf, leadsTo } from '../addresses/mark-allocation.ts';
import { withInterceptions } from './intercept-actions.ts';

/**
 * Computes the changes of one reconcile in a safe order (see `Phases`), and what the state file must contain before the
 * first change.
 *
 * Equal states give no change. Our entries are edited in place, never deleted and recreated. Foreign entries are never
 * touched. Nothing is removed until every kind has been read once. Real servers drain before they are deleted, services
 * are deleted when they are empty, and addresses are released when no service uses them. An object that is missing from
 * the desired state counts as deleted: `evaluateRemoval` has already checked that.
 * @param sysctlsBefore the values before a director first wrote them, from the state file
 */
export function computeChanges(
  input: ChangesInput,
  sysctlsBefore: SysctlValues = {},
  caches = new Caches(),
): ChangePlan {
  const phases = emptyPhases();
  const before = new Map(
    input.drains.map((record) => [formatEntry(record.service, record.realServer), record]),
  );
  const context: DiffContext = {
    input,
    before,
    phases,
    drains: [],
    hasCutConnections: false,
    recounted: new Set(),
    hasLostEntries: false,
    keepingClients: new Set(),
    mustMoveClients: false,
  };
  const services = compareTables(input.desired.services, input.observed.table, caches);
  diffTable(context, services);
  const vips = computeVipOwnership(input, caches);
  const rules = computeDesiredRules(
    {
      ...input.desired.ruleSources,
      host: withInterceptions(input.desired.ruleSources.host, input),
      services: input.desired.services,
      table: input.observed.table,
      stray: vips.stray.map(({ vip }) => vip),
      inForce: input.observed.packetRules,
      marks: input.desired.allocations.marks,
    },
    caches,
  );
  const sysctls = desiredSysctls(context, rules, sysctlsBefore);
  diffPacketRules(rules, input, phases);
  diffSysctls(sysctls, rules, context);
  const hasMovedVip = diffVips(context, vips, caches);
  const mayFreeOwnPods = input.desired.nodePaths !== undefined && phases.deletedServers.length > 0;

  return {
    changes: inOrder(phases),
    packetRules: rules,
    sysctls,
    drains: context.drains,
    drainSettings: collectDrainSettings(input, services.leftover, caches),
    recounted: [...context.recounted, ...caches.map(ifDeadAtZero, input.desired.services).keys()],
    warnings: context.mustMoveClients ? [...context.keepingClients].map(warnOfMovedClients) : [],
    wakeAtMs: earliest(context.drains.map((record) => nextDrainCheckMs(record, input.nowMs))),
    // iptables rules and addresses depend on services, and the default reject rule of an address depends on the
    // address.
    isFollowedUp:
      phases.deletedServices.length > 0 || phases.releasedVips.length > 0 || hasMovedVip || mayFreeOwnPods,
    allocations: pruneAllocations(input, vips, caches),
    ownedServices: services.owned,
    ownedVips: vips.owned,
  };
}

/** Selects the services with a dead server that has a written weight of 0. */
function ifDeadAtZero({ realServers }: DesiredVirtualService): true | undefined {
  return [...realServers.values()].some(({ fault, intent }) => fault && intent === 'Serving') || undefined;
}

function diffTable(context: DiffContext, { outdated, leftover }: TableComparison): void {
  const { desired, observed } = context.input;
  for (const key of outdated) {
    const service = desired.services.get(key);
    if (service === undefined) continue;
    const there = observed.table.get(key);
    if (there === undefined) addService(key, service, context);
    else editService(key, holdBackOwnPods(service, there, desired.nodePaths), there, context);
  }
  for (const key of leftover) {
    const there = observed.table.get(key);
    if (there !== undefined) removeService(key, there, context);
  }
}

function diffSysctls(
  profile: SysctlProfile,
  rules: PacketRules,
  { input, phases, hasCutConnections }: DiffContext,
): void {
  const was = input.observed.sysctls;
  for (const [path, value] of profile) {
    if (was.get(path) === value) continue;
    const isRepair = input.previousSysctls?.get(path) === value;
    // DR and TUN ports need their rules first. Without them, the host would masquerade or drop their tracked packets.
    const awaitsRules = path === conntrackPath && rules.directTracking !== undefined;
    (awaitsRules ? phases.packetRules : phases.sysctls).push({
      type: 'setSysctl',
      path,
      value,
      was: was.get(path),
      isRepair,
    });
  }
  // Connections to a permanently deleted server would hang until they time out. With this sysctl the kernel expires
  // them at once. It is turned off again afterwards, so that connections survive when a user deletes a server by
  // mistake.
  if (hasCutConnections && profile.get(expireNodestConnPath) === '0') {
    const change = { type: 'setSysctl', path: expireNodestConnPath, isRepair: false } as const;
    phases.deletedServers.unshift({ ...change, value: '1', was: '0' });
    phases.deletedServers.push({ ...change, value: '0', was: '1' });
  }
}

/** Adapts the profile to the host's own settings and to draining servers, which the desired state cannot know. */
function desiredSysctls(
  { input, keepingClients, mustMoveClients, hasLostEntries }: DiffContext,
  rules: PacketRules,
  before: SysctlValues,
): SysctlProfile {
  const profile = withoutStrongerSysctls(input.desired.sysctls, input.observed.sysctls, before);
  const mustReschedule = hasLostEntries || input.desired.hasHiddenRefusals === true;
  const edits = [
    ...(keepingClients.size > 0 && !mustMoveClients ? [[expireQuiescentTemplatePath, '0'] as const] : []),
    // A host with FTP keeps 0. With 1, a data connection would not reach the draining server of its control connection.
    ...(mustReschedule && !hasTrait(rules, 'ftp') ? [[expireNodestConnPath, '1'] as const] : []),
  ].filter(([path]) => profile.has(path));
  return edits.length === 0 ? profile : new Map([...profile, ...edits]);
}

function warnOfMovedClients(object: ObjectRef): Rejection {
  const message =
    'Persistent clients leave its drained real server at their next connection, because a server of a persistent ' +
    'service on this director is failing, unready or terminating, and IPVS has one setting for both. Open connections ' +
    'continue. To keep the clients, undrain the server and drain it later.';
  return {
    object,
    path: ['spec', 'persistence'],
    severity: 'warning',
    reason: 'PersistenceSuspended',
    message,
  };
}

function diffPacketRules(
  desiredRules: PacketRules,
  { observed, previousPacketRules }: ChangesInput,
  phases: Phases,
): void {
  const inForce = observed.packetRules;
  if (inForce !== undefined && isSamePacketRules(desiredRules, inForce)) return;
  // Compares the complete rules instead of `previous`: they change at the end of a drain, and the desired state does
  // not.
  const isRepair = previousPacketRules !== undefined && isSamePacketRules(desiredRules, previousPacketRules);
  phases.packetRules.push({ type: 'setPacketRules', rules: desiredRules, isRepair });
}

/** @returns whether a VIP moves to another device; the next reconcile removes the old binding. */
function diffVips(
  { input, phases }: DiffContext,
  { missing, stray, desiredVips }: VipOwnership,
  caches: Caches,
): boolean {
  const before = caches.keyed(formatBinding, input.previous?.vips ?? []);
  const entrances = caches.tally(entrancesOf, input.observed.table);
  for (const binding of missing)
    phases.bindVips.push({ type: 'bindVip', binding, isRepair: before.has(formatBinding(binding)) });
  if (!input.isComplete || stray.length === 0) return false;
  const unbound = new Set(missing.map(({ vip }) => vip));
  // An address stays while any service in the kernel uses it, even a foreign one.
  const isUsed = leadsTo(entrances, input.desired.allocations.marks);
  for (const binding of stray) {
    const isNeeded = desiredVips.has(binding.vip) ? unbound.has(binding.vip) : isUsed(binding.vip);
    if (!isNeeded) phases.releasedVips.push({ type: 'releaseVip', binding });
  }
  return stray.some(({ vip }) => unbound.has(vip));
}

const entrancesOf = (service: ObservedVirtualService) => [vipOrMarkOf(service)];

function earliest(times: readonly (number | undefined)[]): number | undefined {
  let first: number | undefined;
  for (const time of times) if (time !== undefined && (first === undefined || time < first)) first = time;
  return first;
}
