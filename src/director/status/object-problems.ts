/** Sorts the problems of a director by the object in the cluster that has to show them. */
import { formatObjectRef, parseObjectRef, type DirectorRejection } from '#api';
import { inTurns, lookUpReason, objectKey, type Problem } from '#base';
import { reportVipFaults } from '#plan';
import { findDeadLinkIn } from '../host/uplink-monitor.ts';
import type { ProblemStatus } from '../source/desired-source.ts';
import { describeCutAddresses, findCutAddresses, noLink } from './dead-links.ts';
import { findDownPorts, listRefusedServers, ownersOfVip } from './port-faults.ts';
import { collectProblems, listServerErrors, type ReconcileResult } from './status-parts.ts';
import { describeVirtualServices } from './virtual-service-status.ts';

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
  const stranded = describeStranded(pass);
  const withoutLink = [...listCutOff(pass), ...stranded.filter(({ reason }) => reason === noLink)];
  return {
    refused: shareRoom([...errors, ...withoutLink.filter(({ object }) => !known.has(object))]),
    warnings: shareRoom([
      ...[...findDownPorts(pass)].map(([object, fault]) => ({ ...fault, object })),
      ...stranded.filter(({ reason }) => reason === 'NoRealServers'),
      ...ofServers.filter(({ isClosed }) => !isClosed),
      ...named('warning'),
    ]),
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

/** The state of the VirtualServices whose servers this director may be unable to use, unknown to the controller. */
function describeStranded(pass: ReconcileResult): readonly DirectorRejection[] {
  const suspects = new Set(listServerErrors(pass).map(({ virtualService }) => virtualService));
  const deadLinkTo = findDeadLinkIn(pass.host);
  for (const { owner, realServers } of pass.desired.services.values()) {
    const [first] = realServers.values();
    if (first !== undefined && deadLinkTo(first.key.rip) !== undefined) suspects.add(objectKey(owner));
  }
  if (suspects.size === 0) return [];
  const resources = pass.desired.accepted.virtualServices.filter(({ metadata }) =>
    suspects.has(objectKey(metadata)),
  );
  return describeVirtualServices(pass, resources).map((one) => ({
    ...one,
    object: formatObjectRef(one.object),
  }));
}
