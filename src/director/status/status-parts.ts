import { formatObjectRef, objectRefOf, virtualServiceKeyOf } from '#api';
import { formatErrorForUser, formatTime, memoize, createMapSum, type LvsError, type Problem } from '#base';
import type { BgpState } from '#bgp';
import {
  describeHealth,
  type ContestedVip,
  type DesiredState,
  type DesiredVirtualService,
  type HealthSummary,
} from '#plan';
import type { ApplyResult, ChangeFailure } from '../host/apply.ts';
import type {
  DesiredSource,
  SourceSnapshot,
  ObservedVersions,
  ProblemStatus,
} from '../source/desired-source.ts';
import type { Evidence } from '../evidence/evidence.ts';
import type { HealthState } from '../health/director-health.ts';
import type { VipSharingState } from '../host/shared-connections.ts';
import type { HostState } from '../host/host-state.ts';
import type { Ledger } from '../state/ledger.ts';
import type { MaintenanceProgress } from '../state/maintenance.ts';
import { listBgpProblems } from './bgp-status.ts';
import {
  maxListLength,
  type WithVirtualService,
  type DrainStatus,
  type FailingStatus,
} from './director-status.ts';
import type { EmptyReason } from './empty-services.ts';

/** The result of a reconcile, from which statuses and metrics are derived. */
export interface ReconcileResult {
  /** Why the director leaves its clients to the others. */
  readonly unfitReason?: Problem | undefined;
  /** The objects as their source has supplied them. */
  readonly sourceSnapshot: SourceSnapshot;
  /** The object versions that are fully programmed in the kernel; see `ProgrammedVersions`. */
  readonly programmed: ObservedVersions;
  readonly desired: DesiredState;
  readonly health: HealthState;
  readonly host: HostState;
  /** The VirtualServices for which the kernel has no server with a weight, by `formatObjectRef`. */
  readonly emptyServices: ReadonlyMap<string, EmptyReason>;
  readonly ledger: Ledger;
  /** The changes that were sent to the kernel, and what became of them. */
  readonly applyResult: ApplyResult;
  readonly failures: ReadonlyMap<string, ChangeFailure>;
  /** The VIPs that other hosts hold, in addition to or instead of this director. */
  readonly contestedVips: readonly ContestedVip[];
  /** Describes another program that modifies this director's entries, if there is one. */
  readonly conflictingWriter: string | undefined;
  /** Why a bound VIP could not be announced by ARP or NDP. */
  readonly announcementProblem: LvsError | undefined;
  /** Undefined if this director does not share its VIPs. */
  readonly failover?: VipSharingState | undefined;
  /** Undefined if BGP is not in use. */
  readonly bgp?: BgpState | undefined;
  /** Settings of the director's configuration that do not take effect as they are written. */
  readonly settingProblems?: readonly ProblemStatus[] | undefined;
  /** The progress of the current maintenance, if any. */
  readonly maintenance: MaintenanceProgress | undefined;
  /** Returns where a field of an object is written in the source, for messages. */
  readonly locate: DesiredSource['locate'];
  /** What traffic shows about the services. `StatusReporter` adds it, because no reconcile reads it. */
  readonly evidence?: Evidence | undefined;
}

/** Everything that is not served as configured. */
export function collectProblems(
  reconcile: Pick<
    ReconcileResult,
    | 'sourceSnapshot'
    | 'desired'
    | 'failures'
    | 'health'
    | 'locate'
    | 'contestedVips'
    | 'failover'
    | 'bgp'
    | 'settingProblems'
  >,
): readonly ProblemStatus[] {
  const { sourceSnapshot, desired, failures, health, locate } = reconcile;
  const rejections = desired.rejections.map((rejection) => ({
    where: locate(rejection.object, rejection.path) ?? formatObjectRef(rejection.object),
    object: formatObjectRef(rejection.object),
    severity: rejection.severity,
    reason: rejection.reason,
    message: rejection.message,
  }));
  const checkProblems = health.problems.map(({ object, reason, message }) => ({
    where: locate(object, ['spec', 'healthCheck']) ?? formatObjectRef(object),
    object: formatObjectRef(object),
    severity: 'error' as const,
    reason,
    message,
  }));
  const kernelErrors = [...failures.values()].map((failure) => ({
    where: (failure.owner === undefined ? undefined : locate(failure.owner, [])) ?? failure.key,
    object: failure.owner === undefined ? undefined : formatObjectRef(failure.owner),
    severity: 'error' as const,
    reason: failure.error.code,
    message: formatErrorForUser(failure.error),
  }));
  const gateways = listContestedGateways(reconcile).map(({ hardwareAddress, ip }) => ({
    where: 'failover.gatewayAddresses',
    object: undefined,
    severity: 'warning' as const,
    reason: 'AddressInUse' as const,
    message:
      `${ip} is claimed by the host with the hardware address ${hardwareAddress} as well, ` +
      'so some replies from real servers go to that host. Remove the address from one of the two.',
  }));
  return [
    ...sourceSnapshot.problems,
    ...rejections,
    ...checkProblems,
    ...kernelErrors,
    ...gateways,
    ...describeSyncProblem(reconcile),
    ...listBgpProblems(reconcile.bgp, locate),
    ...(reconcile.settingProblems ?? []),
  ];
}

/** Adds its VirtualService to each problem of a VirtualService or RealServer. */
export function attributeProblems(
  problems: readonly ProblemStatus[],
  { sourceSnapshot }: Pick<ReconcileResult, 'sourceSnapshot'>,
): readonly (ProblemStatus & WithVirtualService)[] {
  if (problems.length === 0) return problems;
  const owners = new Map(
    sourceSnapshot.resources.realServers.map((realServer) => [
      formatObjectRef(objectRefOf(realServer)),
      virtualServiceKeyOf(realServer),
    ]),
  );
  return problems.map((problem) => {
    const { object = '' } = problem;
    const virtualService = /^VirtualService (.+)/.exec(object)?.[1] ?? owners.get(object);
    return virtualService === undefined ? problem : { ...problem, virtualService };
  });
}

/** The errors of RealServers, with their VirtualServices. */
export const listServerErrors = memoize(
  (reconcile: ReconcileResult): readonly (ProblemStatus & WithVirtualService)[] => {
    const errors = collectProblems(reconcile).filter(
      ({ object, severity }) => severity === 'error' && object?.startsWith('RealServer '),
    );
    return attributeProblems(errors, reconcile);
  },
);

function describeSyncProblem({ failover }: Pick<ReconcileResult, 'failover'>): readonly ProblemStatus[] {
  if (failover?.syncProblem === undefined) return [];
  const message = formatErrorForUser(failover.syncProblem);
  return [{ where: 'failover', object: undefined, severity: 'warning', reason: 'ConnectionSync', message }];
}

/**
 * Lists the `failover.gatewayAddresses` (default gateways of NAT servers) that this director holds and another host
 * claims.
 */
export function listContestedGateways({
  contestedVips,
  failover,
}: Pick<ReconcileResult, 'contestedVips' | 'failover'>): readonly ContestedVip[] {
  return contestedVips.filter(({ ip }) => failover?.gatewayAddresses.includes(ip) === true);
}

/** Lists the draining real servers, at most `maxLength`. */
export function describeDrains(
  { ledger, host }: ReconcileResult,
  maxLength = maxListLength,
): readonly DrainStatus[] {
  return ledger.drains.slice(0, maxLength).map((drain) => {
    const connections = host.table.get(drain.service)?.realServers.get(drain.realServer)?.connections;
    return {
      service: drain.service,
      realServer: drain.realServer,
      reason: drain.reason,
      active: connections?.active ?? 0,
      inactive: connections?.inactive ?? 0,
      persistent: connections?.persistent ?? 0,
      since: formatTime(drain.sinceMs),
      deadline: formatTime(drain.deadlineMs),
    };
  });
}

const summaryOf = memoize(({ memory }: HealthState) => describeHealth(memory));

/** The failing servers and services. Computed once for each state of health. */
export function summarizeHealth({ health }: Pick<ReconcileResult, 'health'>): HealthSummary {
  return summaryOf(health);
}

/** Lists the failing real servers. If there are more than `maxLength`, it lists those that have failed longest. */
export function describeFailing(
  { health }: Pick<ReconcileResult, 'health'>,
  maxLength = maxListLength,
  /**
   * Who reads the list. For `Cluster`, the cause of a failure is included only if the server is a pod of the service's
   * own tenant, because other tenants may be allowed to read Director objects.
   */
  reader: 'Host' | 'Cluster' = 'Host',
): readonly FailingStatus[] {
  const { failing } = summarizeHealth({ health });
  const listedServers =
    failing.length <= maxLength
      ? failing
      : failing.toSorted((a, b) => a.sinceMs - b.sinceMs).slice(0, maxLength);
  return listedServers.map(({ service, realServer, object, reason, cause, isOwnPod, sinceMs }) => ({
    service,
    realServer,
    object,
    reason,
    ...(cause !== undefined && (reader === 'Host' || isOwnPod) && { cause }),
    since: formatTime(sinceMs + health.clockOffsetMs),
  }));
}

const sumServices = createMapSum(({ isForProbes }: DesiredVirtualService) => isForProbes !== true);
const sumRealServers = createMapSum(({ realServers, isForProbes }: DesiredVirtualService) =>
  isForProbes === true ? 0 : realServers.size,
);

/** Counts the IPVS services for clients. Those that only forward health probes to one real server are left out. */
export function countServices(desired: DesiredState): number {
  return sumServices(desired.services);
}

/** Counts the real servers of the services that `countServices` counts. */
export function countRealServers(desired: DesiredState): number {
  return sumRealServers(desired.services);
}
