import {
  explainEndpoints,
  formatObjectRef,
  objectRefOf,
  virtualServiceKeyOf,
  type DirectorStatus,
} from '#api';
import { formatShortList, withoutZeroPort } from '#base';
import { isSwitchServer } from '#cluster';
import type { ReportedProblem, RealServerOverview } from '#overview';
import { findCondition, problemOf, warningsOf } from './findings.ts';
import type { DirectorRecord, RealServerRecord } from './records.ts';

/** The failed health checks that directors report, by `formatObjectRef` of the RealServer. */
export type FailedChecks = ReadonlyMap<
  string,
  readonly (DirectorStatus['failing'][number] & { readonly director: string })[]
>;

/** Collects the failed checks of all directors, except those that have stopped reporting (`isAbsent`). */
export function collectFailedChecks(directors: readonly DirectorRecord[]): FailedChecks {
  return Map.groupBy(
    directors
      .filter(({ isAbsent }) => !isAbsent)
      .flatMap(({ name, status }) => status.failing.map((failed) => ({ ...failed, director: name }))),
    ({ object }) => object,
  );
}

/** Returns a row for each endpoint in the status. One that fails on any director is shown as failing. */
export function describeEndpoints(
  realServer: RealServerRecord,
  checks: FailedChecks,
  directors: readonly DirectorRecord[],
): readonly RealServerOverview[] {
  const object = objectRefOf(realServer);
  const failures = checks.get(formatObjectRef(object)) ?? [];
  return realServer.status.endpoints.map((endpoint) => {
    const { address, phase, podName, nodeName, effectiveWeight } = endpoint;
    const row = {
      address,
      object,
      isSwitch: isSwitchServer(object) || undefined,
      podName,
      nodeName,
      configuredWeight: realServer.spec.weight,
    };
    const failed = failures.filter(
      (failure) => failure.realServer.replace(/^\[?(.*?)\]?:\d+$/, '$1') === address,
    );
    const [first] = failed;
    if (first !== undefined && (phase === 'Serving' || endpoint.checkFailure !== undefined)) {
      const names = [...new Set(failed.map(({ director }) => director))].join(', ');
      const cause = first.cause === undefined ? '' : `: ${first.cause}`;
      const message = `fails its health check on ${names}${cause}`;
      return {
        ...row,
        state: 'Failing',
        reason: first.reason,
        message,
        health: { isUp: false, since: first.since },
      };
    }
    // SorryServer is keepalived's term for a backup server that is in use.
    if (realServer.spec.backup === true && phase === 'Serving')
      return usesBackup(realServer, directors)
        ? { ...row, state: 'Serving', reason: 'SorryServer' }
        : { ...row, state: 'Idle', reason: 'Standby' };
    const reason = endpoint.reason ?? endpoint.weightReason ?? 'Configured';
    return { ...row, state: phase === 'Excluded' ? 'Idle' : phase, weight: effectiveWeight, reason };
  });
}

function usesBackup(backup: RealServerRecord, directors: readonly DirectorRecord[]): boolean {
  const service = `VirtualService ${virtualServiceKeyOf(backup)}`;
  const reports = directors.flatMap(({ isAbsent, status }) =>
    isAbsent ? [] : (status.failingServices ?? []),
  );
  return reports.some(({ object, reason }) => object === service && reason === 'SorryServer');
}

/** Returns one problem for each reason for which health checks of a RealServer fail. */
export function problemsOfChecks(
  realServer: RealServerRecord,
  checks: FailedChecks,
  severity: ReportedProblem['severity'],
): readonly ReportedProblem[] {
  const object = objectRefOf(realServer);
  const byReason = Map.groupBy(
    checks.get(formatObjectRef(object)) ?? [],
    ({ reason, cause }) => `${reason} ${cause}`,
  );
  return [...byReason.values()].map((failed) => {
    const { reason = 'Failing', cause = reason } = failed[0] ?? {};
    const servers = [...new Set(failed.map((failure) => withoutZeroPort(failure.realServer)))];
    const directors = [...new Set(failed.map(({ director }) => director))];
    const message = `The health check of ${formatShortList(servers, 3)} fails on ${formatShortList(directors, 3)}: ${cause}.`;
    return { severity, object, directors, reason, message, since: failed[0]?.since };
  });
}

/** Returns why the endpoints of a RealServer are not used, or not all of them. */
export function problemsOfRealServer(
  realServer: RealServerRecord,
  severity: ReportedProblem['severity'],
): readonly ReportedProblem[] {
  const { conditions, endpoints } = realServer.status;
  const failed =
    findCondition(conditions, 'Ready', 'False') ?? findCondition(conditions, 'ResolvedEndpoints', 'False');
  // NoneUp means that all health checks fail, which `problemsOfChecks` reports in more detail.
  if (failed === undefined || failed.reason === 'NoneUp') return [];
  return [
    { ...problemOf(severity, objectRefOf(realServer), failed), ...explainEndpoints(failed, endpoints) },
  ];
}

export function warningsOfRealServer(realServer: RealServerRecord): readonly ReportedProblem[] {
  const misconfigured = findCondition(realServer.status.conditions, 'Misconfigured', 'True');
  const object = objectRefOf(realServer);
  return [
    ...(misconfigured === undefined ? [] : [problemOf('warning', object, misconfigured)]),
    ...warningsOf(object, realServer.status.conditions),
  ];
}
