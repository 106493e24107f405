/** The problems of a director, grouped by the object in the cluster that has to show them. */
import { formatObjectRef, parseObjectRef, type DirectorRejection } from '#api';
import { interleaveByKey, lookUpReason, objectKey, type Problem } from '#base';
import { reportVipFaults } from '#plan';
import { canServeDespite } from '../health/describe-degradation.ts';
import { createDeadLinkFinder } from '../host/uplink-monitor.ts';
import type { ProblemStatus } from '../source/desired-source.ts';
import { describeMissingLinks, findAddressesWithoutLink, noLinkReason } from './dead-links.ts';
import type { EmptyReason } from './empty-services.ts';
import { findDownPorts, listFailedServerChanges, ownersOfUnboundVip } from './port-faults.ts';
import { collectProblems, listServerErrors, summarizeHealth, type ReconcileResult } from './status-parts.ts';
import { describeVirtualServices, noRealServers } from './virtual-service-status.ts';

export interface GroupedProblems {
  /** The errors, which keep an object from being served. */
  readonly refused: readonly DirectorRejection[];
  readonly warnings: readonly DirectorRejection[];
  /** The problems of the director itself, such as those of its settings. */
  readonly ofDirector: readonly Problem[];
}

const maxMessageLength = 1024;

export function groupProblems(
  reconcile: ReconcileResult,
  peerProblems: readonly ProblemStatus[],
): GroupedProblems {
  const problems = [...collectProblems(reconcile), ...peerProblems];
  const listOfSeverity = (severity: ProblemStatus['severity']): readonly DirectorRejection[] =>
    problems.flatMap(({ object, ...problem }) =>
      object !== undefined && problem.severity === severity ? { ...problem, object } : [],
    );
  // The changes of real servers that the kernel has rejected. `isClosed` means that the port is left without a server
  // that gets clients.
  const serverFaults = listFailedServerChanges(reconcile).map((fault) => ({
    ...fault,
    object: formatObjectRef(fault.owner),
  }));
  const errors = [
    ...listOfSeverity('error'),
    ...listUnboundVipErrors(reconcile),
    ...serverFaults.filter(({ isClosed }) => isClosed),
  ];
  const objectsWithErrors = new Set(errors.map(({ object }) => object));
  const withoutLink = [...listVipsWithoutLink(reconcile), ...listServicesBehindDeadLinks(reconcile)];
  const { Unused: unused = [], NoServers: withoutServers = [] } = listEmptyServices(reconcile);
  return {
    refused: orderFairly([...errors, ...withoutLink.filter(({ object }) => !objectsWithErrors.has(object))]),
    // The list has a size limit. Services without endpoints come last, because the controller already knows of them.
    warnings: orderFairly([
      ...[...findDownPorts(reconcile)].map(([object, fault]) => ({ ...fault, object })),
      ...unused,
      ...serverFaults.filter(({ isClosed }) => !isClosed),
      ...listOfSeverity('warning'),
    ]).concat(withoutServers),
    ofDirector: problems.flatMap(({ object, where, reason, message }) =>
      object === undefined ? { reason, message: `${message} (${where})` } : [],
    ),
  };
}

/**
 * Orders problems for a list with a size limit. Faults come before advice, and objects and namespaces take turns, so
 * that the problems of one tenant do not hide another's.
 */
function orderFairly(problems: readonly DirectorRejection[]): readonly DirectorRejection[] {
  const isAdvice = ({ reason }: Problem): number => Number(lookUpReason(reason).severity === 'advice');
  return interleaveByKey(
    interleaveByKey(problems, ({ object }) => object),
    ({ object }) => parseObjectRef(object)?.namespace,
  )
    .toSorted((a, b) => isAdvice(a) - isAdvice(b))
    .map(({ object, reason, message }) => ({
      object,
      reason,
      message: message.length <= maxMessageLength ? message : `${message.slice(0, maxMessageLength - 1)}…`,
    }));
}

function listUnboundVipErrors({ failures, desired }: ReconcileResult): readonly DirectorRejection[] {
  return [...failures.values()].flatMap((failure) =>
    ownersOfUnboundVip(failure, desired).map((owner) => ({
      object: formatObjectRef(owner),
      reason: failure.error.code,
      message: failure.error.message,
    })),
  );
}

function listVipsWithoutLink(reconcile: ReconcileResult): readonly DirectorRejection[] {
  return reportVipFaults(
    reconcile.desired,
    [...findAddressesWithoutLink(reconcile)].map(([ip, device]) => ({
      ip,
      severity: 'error',
      reason: noLinkReason,
      message: describeMissingLinks([[ip, device]]),
    })),
  ).map((rejection) => ({ ...rejection, object: formatObjectRef(rejection.object) }));
}

/**
 * Lists the services without a server, unless health checks or maintenance are the cause, whose reports say more. Under
 * `NoServers` are those that have no endpoints, and under `Unused` those whose servers are rejected or get no clients.
 */
function listEmptyServices(
  reconcile: ReconcileResult,
): Partial<Record<EmptyReason, readonly DirectorRejection[]>> {
  if (reconcile.maintenance !== undefined) return {};
  const failing = new Set(
    summarizeHealth(reconcile).services.flatMap((service) =>
      canServeDespite(service.fault) ? [] : service.object,
    ),
  );
  const withRejectedServers = new Set(
    listServerErrors(reconcile).map(({ virtualService }) => `VirtualService ${virtualService}`),
  );
  const empty = [...reconcile.emptyServices.keys()].flatMap((object) =>
    failing.has(object) ? [] : { ...noRealServers, object },
  );
  return Object.groupBy(empty, ({ object }) =>
    withRejectedServers.has(object) ? 'Unused' : (reconcile.emptyServices.get(object) ?? 'NoServers'),
  );
}

/** Lists the VirtualServices whose real servers are all behind an interface without a link. */
function listServicesBehindDeadLinks(reconcile: ReconcileResult): readonly DirectorRejection[] {
  const deadLinkTo = createDeadLinkFinder(reconcile.host);
  const affectedServices = new Set<string>();
  for (const { owner, realServers } of reconcile.desired.services.values())
    for (const { key, config } of realServers.values()) {
      if (config.weight === 0) continue;
      if (deadLinkTo(key.rip) !== undefined) affectedServices.add(objectKey(owner));
      break;
    }
  if (affectedServices.size === 0) return [];
  const resources = reconcile.desired.accepted.virtualServices.filter(({ metadata }) =>
    affectedServices.has(objectKey(metadata)),
  );
  return describeVirtualServices(reconcile, resources).flatMap((status) =>
    status.reason === noLinkReason ? { ...status, object: formatObjectRef(status.object) } : [],
  );
}
