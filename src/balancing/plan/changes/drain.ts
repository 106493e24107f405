import type { VirtualPort } from '#api';
import { isEqualJson, keepIfEqual, type Caches } from '#base';
import type { ConnectionCounts, RealServerConfig, VirtualServiceKey } from '#ipvs/pure';
import {
  defaultDrainSettings,
  type Allocations,
  type ChangePlan,
  type ChangesInput,
  type DesiredVirtualService,
  type DrainRecord,
  type DrainSettings,
} from '../types.ts';

/** How often connection counts are read during a drain. */
export const drainRecheckMs = 1000;

/**
 * What is needed to start or continue the drain of a real server. `service` and `realServer` are their keys in the IPVS
 * table.
 */
export interface DrainInput {
  readonly service: string;
  readonly realServer: string;
  readonly reason: DrainRecord['reason'];
  readonly settings: DrainSettings;
  /** The deadline of the endpoint itself, for example the end of a pod's grace period. */
  readonly ownDeadlineMs: number | undefined;
  /** UDP flows never close, so only the deadline ends the drain of a UDP server. */
  readonly isUdp: boolean;
  readonly nowMs: number;
}

/**
 * Creates or continues the record of a draining real server. A record from an earlier reconcile, or from before a
 * restart, keeps its start. Its deadline moves only when the settings or the endpoint's own deadline have changed.
 */
export function nextDrainRecord(start: DrainInput, before: DrainRecord | undefined): DrainRecord {
  const { service, realServer, reason, settings, nowMs } = start;
  const sinceMs = before?.sinceMs ?? nowMs;
  const ownDeadlineMs = start.ownDeadlineMs ?? before?.ownDeadlineMs;
  return {
    service,
    realServer,
    sinceMs,
    deadlineMs: drainDeadlineMs(start, sinceMs, ownDeadlineMs),
    idleSinceMs: before?.idleSinceMs,
    settings,
    ...(ownDeadlineMs === undefined ? {} : { ownDeadlineMs }),
    reason,
  };
}

/**
 * An endpoint's own deadline (the end of a pod's grace period) takes precedence: cutting connections earlier is
 * needless, and afterwards the pod is gone. All other endpoints get the drain timeout of the VirtualService. UDP
 * servers get the shorter drain time for flows (`udpMs`), capped by their own deadline.
 */
function drainDeadlineMs(
  { settings, isUdp }: Pick<DrainInput, 'settings' | 'isUdp'>,
  sinceMs: number,
  ownDeadlineMs: number | undefined,
): number {
  const deadlineMs = ownDeadlineMs ?? sinceMs + settings.timeoutMs;
  return isUdp ? Math.min(sinceMs + settings.udpMs, ownDeadlineMs ?? Infinity) : deadlineMs;
}

/**
 * Collects the drain settings that differ from the defaults, by service. The state file keeps them, so that they still
 * apply after the VirtualService is deleted.
 * @param leftoverKeys the services that are no longer desired, which keep their stored settings
 */
export function collectDrainSettings(
  { desired, drainSettings }: ChangesInput,
  leftoverKeys: readonly string[],
  caches: Caches,
): ChangePlan['drainSettings'] {
  const desiredSettings = caches.memo(toRecord, caches.map(nonDefaultSettingsOf, desired.services), {});
  const leftoverSettings = leftoverKeys.flatMap((key) =>
    drainSettings?.[key] ? [[key, drainSettings[key]] as const] : [],
  );
  return leftoverSettings.length === 0
    ? desiredSettings
    : { ...desiredSettings, ...Object.fromEntries(leftoverSettings) };
}

function nonDefaultSettingsOf(
  { drain }: DesiredVirtualService,
  _key: string,
  _inputs: object,
  last?: DrainSettings,
): DrainSettings | undefined {
  return isEqualJson(drain, defaultDrainSettings) ? undefined : keepIfEqual(last, drain);
}

function toRecord(settings: ReadonlyMap<string, DrainSettings>): ChangePlan['drainSettings'] {
  return settings.size === 0 ? undefined : Object.fromEntries(settings);
}

/** Shifts a drain after the wall clock was set forward by `byMs`. */
export function shiftDrainTimes(record: DrainRecord, byMs: number): DrainRecord {
  const { sinceMs, deadlineMs, idleSinceMs, ownDeadlineMs } = record;
  return {
    ...record,
    sinceMs: sinceMs + byMs,
    deadlineMs: ownDeadlineMs === undefined ? deadlineMs + byMs : deadlineMs,
    idleSinceMs: idleSinceMs === undefined ? undefined : idleSinceMs + byMs,
  };
}

/** Why a drain has ended. */
type DrainEnd = 'Drained' | 'DrainDeadline';

interface DrainStep {
  readonly record: DrainRecord;
  readonly end: DrainEnd | undefined;
}

/**
 * Updates the record of a draining real server from its current connections. The drain ends when the deadline has
 * passed, when no connection is left, or when the server has had no active connection for `settleMs`. The kernel counts
 * a half-closed transfer as inactive although it may still move data, so inactive connections prolong the drain by that
 * time. Persistence templates count only if the server keeps its persistent clients (`keepsClients`). Otherwise the
 * kernel has chosen another server for them (ip_vs_check_template).
 *
 * Counts end a drain only if the server already had weight 0 when they were read. Otherwise a new connection may be on
 * its way.
 */
export function stepDrain(
  record: DrainRecord,
  observed: { readonly config: Pick<RealServerConfig, 'weight'>; readonly connections: ConnectionCounts },
  nowMs: number,
  keepsClients = false,
): DrainStep {
  const { active, inactive, persistent } = observed.connections;
  const isQuiesced = observed.config.weight === 0;
  const idleSinceMs = active === 0 && isQuiesced ? (record.idleSinceMs ?? nowMs) : undefined;
  const next = idleSinceMs === record.idleSinceMs ? record : { ...record, idleSinceMs };
  const hasPersistentClients = keepsClients && persistent > 0;
  if (isQuiesced && active + inactive === 0 && !hasPersistentClients) return { record: next, end: 'Drained' };
  if (!hasPersistentClients && idleSinceMs !== undefined && nowMs - idleSinceMs >= record.settings.settleMs) {
    return { record: next, end: 'Drained' };
  }
  return { record: next, end: nowMs >= record.deadlineMs ? 'DrainDeadline' : undefined };
}

/** When the drain has to be checked again. */
export function nextDrainCheckMs(record: DrainRecord, nowMs: number): number {
  const isPastDeadline = Math.max(record.deadlineMs, record.sinceMs) < nowMs;
  return Math.min(nowMs + drainRecheckMs, isPastDeadline ? Infinity : Math.max(record.deadlineMs, nowMs));
}

/** Whether a service carries only UDP. */
export function isUdpService(key: VirtualServiceKey, marks: Allocations['marks']): boolean {
  return listPorts(key, marks)?.every(({ protocol }) => protocol === 'UDP') === true;
}

export function countUdpPorts(key: VirtualServiceKey, marks: Allocations['marks']): number {
  const udp = listPorts(key, marks)?.filter(({ protocol }) => protocol === 'UDP') ?? [];
  return udp.reduce((sum, { port, endPort = port }) => sum + endPort - port + 1, 0);
}

function listPorts(
  key: VirtualServiceKey,
  marks: Allocations['marks'],
): readonly Pick<VirtualPort, 'protocol' | 'port' | 'endPort'>[] | undefined {
  return key.kind === 'address' ? [key] : Object.values(marks).find(({ mark }) => mark === key.mark)?.claims;
}
