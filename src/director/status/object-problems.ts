/** Sorts the problems of a director by the object in the cluster that has to show them. */
import { formatObjectRef, parseObjectRef, type DirectorRejection } from '#api';
import { inTurns, lookUpReason, objectKey, type Problem } from '#base';
import { reportVipFaults } from '#plan';
import { canServe } from '../health/describe-trouble.ts';
import { findDeadLinkIn } from '../host/uplink-monitor.ts';
import type { ProblemStatus } from '../source/desired-source.ts';
import { describeCutAddresses, findCutAddresses, noLink } from './dead-links.ts';
import type { Emptiness } from './empty-services.ts';
import { findDownPorts, listRefusedServers, ownersOfVip } from './port-faults.ts';
import { collectProblems, listServerErrors, summarizeHealth, type ReconcileResult } from './status-parts.ts';
import { describeVirtualServices, noRealServers } from './virtual-service-status.ts';

export interface SortedProblems {
  readonly refused: readonly DirectorRejection[];
  readonly warnings: readonly DirectorRejection[];
  /** The problems of the director itself, such as those of its settings. */
  readonly own: readonly Problem[];
}

const longestMessage = 1024;

export function sortProblems(pass: ReconcileResult, ofPeers: readonly ProblemStatus[]): SortedProblems {
  const problems = [...collectProblems(pass), ...ofPeers];
  const named = (severity: ProblemStatus['severity']): readonly DirectorRejection[] =>
    problems.flatMap(({ object, ...one }) =>
      object !== undefined && one.severity === severity ? { ...one, object } : [],
    );
  const ofServers = listRefusedServers(pass).map((one) => ({ ...one, object: formatObjectRef(one.owner) }));
  const errors = [...named('error'), ...listUnbound(pass), ...ofServers.filter(({ isClosed }) => isClosed)];
  const known = new Set(errors.map(({ object }) => object));
  const withoutLink = [...listCutOff(pass), ...listBehindDeadLinks(pass)];
  const { Unused: unused = [], NoServers: withoutServers = [] } = listEmpty(pass);
  return {
    refused: shareRoom([...errors, ...withoutLink.filter(({ object }) => !known.has(object))]),
    // The controller knows by itself of the services without endpoints, so they get only the room that is left.
    warnings: shareRoom([
      ...[...findDownPorts(pass)].map(([object, fault]) => ({ ...fault, object })),
      ...unused,
      ...ofServers.filter(({ isClosed }) => !isClosed),
      ...named('warning'),
    ]).concat(withoutServers),
    own: problems.flatMap(({ object, where, reason, message }) =>
      object === undefined ? { reason, message: `${message} (${where})` } : [],
    ),
  };
}

/** The lists are limited, so faults come before advice, and the problems of one tenant do not hide another's. */
function shareRoom(problems: readonly DirectorRejection[]): readonly DirectorRejection[] {
  const isAdvice = ({ reason }: Problem): number => Number(lookUpReason(reason).severity === 'advice');
  return inTurns(
    inTurns(problems, ({ object }) => object),
    ({ object }) => parseObjectRef(object)?.namespace,
  )
    .toSorted((a, b) => isAdvice(a) - isAdvice(b))
    .map(({ object, reason, message }) => ({
      object,
      reason,
      message: message.length <= longestMessage ? message : `${message.slice(0, longestMessage - 1)}…`,
    }));
}

function listUnbound({ failures, desired }: ReconcileResult): readonly DirectorRejection[] {
  return [...failures.values()].flatMap((failure) =>
    ownersOfVip(failure, desired).map((owner) => ({
      object: formatObjectRef(owner),
      reason: failure.error.code,
      message: failure.error.message,
    })),
  );
}

function listCutOff(pass: ReconcileResult): readonly DirectorRejection[] {
  return reportVipFaults(
    pass.desired,
    [...findCutAddresses(pass)].map(([ip, device]) => ({
      ip,
      severity: 'error',
      reason: noLink,
      message: describeCutAddresses([[ip, device]]),
    })),
  ).map((one) => ({ ...one, object: formatObjectRef(one.object) }));
}

/** Lists the services without a server, unless health checks or maintenance are the cause, whose reports say more. */
function listEmpty(pass: ReconcileResult): Partial<Record<Emptiness, readonly DirectorRejection[]>> {
  if (pass.maintenance !== undefined) return {};
  const failing = new Set(
    summarizeHealth(pass).services.flatMap((one) => (canServe(one.fault) ? [] : one.object)),
  );
  const rejecting = new Set(
    listServerErrors(pass).map(({ virtualService }) => `VirtualService ${virtualService}`),
  );
  const empty = [...pass.emptyServices.keys()].flatMap((object) =>
    failing.has(object) ? [] : { ...noRealServers, object },
  );
  return Object.groupBy(empty, ({ object }) =>
    rejecting.has(object) ? 'Unused' : (pass.emptyServices.get(object) ?? 'NoServers'),
  );
}

function listBehindDeadLinks(pass: ReconcileResult): readonly DirectorRejection[] {
  const deadLinkTo = findDeadLinkIn(pass.host);
  const suspects = new Set<string>();
  for (const { owner, realServers } of pass.desired.services.values())
    for (const { key, config } of realServers.values()) {
      if (config.weight === 0) continue;
      if (deadLinkTo(key.rip) !== undefined) suspects.add(objectKey(owner));
      break;
    }
  if (suspects.size === 0) return [];
  const resources = pass.desired.accepted.virtualServices.filter(({ metadata }) =>
    suspects.has(objectKey(metadata)),
  );
  return describeVirtualServices(pass, resources).flatMap((one) =>
    one.reason === noLink ? { ...one, object: formatObjectRef(one.object) } : [],
  );
}
