import {
  describeVirtualServiceStatus,
  listDestinations,
  noBgpSession,
  findBlocker,
  warningsCondition,
  withProgress,
  warnOfAnnotations,
  type RealServerResource,
  type UndatedCondition,
  type VirtualServiceConditionType,
  type VirtualServiceStatus,
  type VirtualServiceResource,
} from '#api';
import { compareText, type Reason } from '#base';
import { directorLabel } from '#cluster';
import { describeContestedVip } from '#plan';
import type { WeightVerdict } from '../weights/weight-loop.ts';
import { mergeConditions } from '../conditions.ts';
import { describeReady, listWarnings, withoutRemedy } from './readiness.ts';
import { faultsOfRealServer } from './server-faults.ts';
import { notStored, realServersAvailable } from './servers-available.ts';
import { uninstalled } from './uninstalled.ts';
import type { VirtualServiceDecision } from '../decide.ts';
import { areWithdrawn, type AbsentDirector } from '../directors/absent-directors.ts';
import { describeUnservedClients } from '../directors/fleet-clients.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import type { ProgrammingState } from '../directors/programming.ts';

type DesiredCondition = Omit<UndatedCondition<VirtualServiceConditionType>, 'observedGeneration'>;

export interface KnownBeside {
  /** The state of load-based weights, or undefined if the VirtualService has none. */
  readonly weights?: WeightVerdict | 'unknown' | undefined;
  /** Why the API server does not store endpoints of a RealServer. */
  readonly sliceRejection?: string | undefined;
  /** The RealServers that name it, with their statuses. */
  /** Decisions do not follow its annotations. */
  readonly metadata?: VirtualServiceResource['metadata'] | undefined;
  readonly realServers?: readonly RealServerResource[];
}

/** @param now RFC 3339, for conditions that change */
export function virtualServiceStatus(
  decision: VirtualServiceDecision,
  stored: Pick<VirtualServiceStatus, 'conditions'>,
  now: string,
  { weights, ...ofServers }: KnownBeside = {},
): VirtualServiceStatus {
  const { generation, assignment, endpoints, programming, health, check, weightPolicy, weightRange } =
    decision;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const current = stored.conditions.filter((one) => one.observedGeneration === generation);
  const desired = [
    ...virtualServiceConditions(decision, ofServers, sourceConditions(weights, current)),
    ...weightConditions(weights, stored.conditions),
  ].map((verdict) => ({ ...verdict, ...observed }));
  const conditions = mergeConditions(stored.conditions, desired, now);
  const found = findBlocker(conditions);
  const obstacle = found && { ...found, message: withoutRemedy(found.message), isFinal: isRefused(decision) };
  return describeVirtualServiceStatus({
    ...observed,
    conditions: withProgress(conditions, obstacle, { stored: stored.conditions, now }),
    addresses: assignment?.addresses ?? [],
    ...(assignment?.intercept && { intercept: assignment.intercept }),
    ports: assignment?.ports ?? [],
    check,
    weightPolicy,
    weightRange,
    counts: {
      ...endpoints,
      failing: health?.failing ?? 0,
      directors: programming.directors,
      programmed: programming.programmed,
      inMaintenance: programming.inMaintenance.length,
    },
  });
}

/** The conditions that follow from the decision, with `Ready` first. */
export function virtualServiceConditions(
  decision: VirtualServiceDecision,
  { sliceRejection, realServers = [], metadata }: KnownBeside = {},
  ofLoad: readonly DesiredCondition[] = [],
): readonly DesiredCondition[] {
  const faults = realServers
    .toSorted((a, b) => compareText(a.metadata.name, b.metadata.name))
    .flatMap(faultsOfRealServer);
  const conditions = [
    accepted(decision),
    addressAssigned(decision),
    programmed(decision),
    sliceRejection === undefined
      ? realServersAvailable(decision, realServers.length === 0 ? undefined : faults)
      : notStored(sliceRejection),
    ...(decision.unserved === undefined ? [] : [describeUnservedClients(decision.unserved)]),
    ...addressInUse(decision),
    ...ofLoad,
  ];
  const warnings = [
    ...listWarnings(decision, conditions),
    ...faults,
    ...(metadata ? warnOfAnnotations('VirtualService', metadata) : []),
  ];
  return [describeReady(decision, conditions, warnings), ...conditions, ...warningsCondition(warnings)];
}

/** The pool may come later in the same apply, or from the controller that completes the chart. */
const lacksPool: readonly Reason[] = ['PoolNotFound', 'NoDefaultPool', 'AddressNotInPool'];

/** Whether only a user can solve the problem. */
function isRefused({ acceptance, assignment, programming: { verdict } }: VirtualServiceDecision): boolean {
  if (acceptance.kind !== 'accepted')
    return acceptance.kind === 'refused' && !lacksPool.includes(acceptance.reason);
  // A new session or election takes some seconds, and another program may hold the lock of iptables for as long.
  return (
    assignment !== undefined &&
    verdict.kind === 'refused' &&
    verdict.reason !== noBgpSession &&
    verdict.reason !== 'NoElection' &&
    verdict.reason !== 'CheckReferenceNotFound' &&
    verdict.reason !== 'LVS_NETFILTER_UNAVAILABLE'
  );
}

function accepted({ acceptance }: VirtualServiceDecision): DesiredCondition {
  const type = 'Accepted';
  return acceptance.kind === 'accepted'
    ? { type, status: 'True', reason: 'Accepted', message: 'Addresses and ports are accepted.' }
    : { type, status: 'False', reason: acceptance.reason, message: acceptance.message };
}

function addressAssigned({ acceptance, assignment, warnings }: VirtualServiceDecision): DesiredCondition {
  const type = 'AddressAssigned';
  if (assignment === undefined) {
    return acceptance.kind === 'accepted'
      ? { type, status: 'False', reason: 'Pending', message: 'No address is assigned yet.' }
      : { type, status: 'False', reason: acceptance.reason, message: acceptance.message };
  }
  const outside = warnings.filter(({ reason }) => reason === 'OutsidePool');
  if (outside.length > 0) {
    const message = outside.map((warning) => warning.message).join(' ');
    return { type, status: 'True', reason: 'OutsidePool', message };
  }
  const list = listDestinations(assignment)
    .map(({ ip, pool }) => (pool === undefined ? ip : `${ip} of AddressPool ${pool}`))
    .join(', ');
  const before = acceptance.kind === 'accepted' ? '' : ', as accepted for an earlier generation';
  return { type, status: 'True', reason: 'Assigned', message: `It has ${list}${before}.` };
}

/** Returns the AddressInUse condition, which exists only while it is true. */
function addressInUse({ addressesInUse }: VirtualServiceDecision): readonly DesiredCondition[] {
  if (addressesInUse.length === 0) return [];
  const messages = addressesInUse.map(
    ({ director, bound, ...report }) =>
      `Director ${director}: ${describeContestedVip({ ...report, isHeld: bound })}`,
  );
  const reason = addressesInUse.some(({ bound }) => bound) ? 'ClaimedByAnotherHost' : 'HeldByAnotherHost';
  return [{ type: 'AddressInUse', status: 'True', reason, message: messages.join(' ') }];
}

function programmed({ acceptance, assignment, programming }: VirtualServiceDecision): DesiredCondition {
  const type = 'Programmed';
  if (assignment === undefined) {
    const reason = acceptance.kind === 'waiting' ? acceptance.reason : 'NoAddress';
    const message = 'The VirtualService has no address yet.';
    return { type, status: 'False', reason, message };
  }
  return { type, ...describeProgramming(programming.verdict) };
}

function describeProgramming(verdict: ProgrammingState): Omit<DesiredCondition, 'type'> {
  switch (verdict.kind) {
    case 'programmed':
      return { status: 'True', reason: 'Programmed', message: 'The active directors have applied it.' };
    case 'noDirectors':
      return {
        status: 'False',
        reason: 'NoDirectors',
        message:
          (verdict.nodes ? `Only node ${verdict.nodes.join(' and ')} has its address. ` : '') +
          `No director serves it. Directors run on nodes that have the label ${directorLabel} and are ready. If there is ` +
          'such a node, look at its pod in the namespace of the directors.',
      };
    case 'absent':
      if (areWithdrawn(verdict.directors)) return uninstalled;
      return { status: 'False', reason: 'DirectorAbsent', message: describeAbsent(verdict.directors) };
    case 'inMaintenance':
      return {
        status: 'False',
        reason: 'DirectorsInMaintenance',
        message:
          `Every working director that may take its clients is in maintenance: ${describeDirectors(verdict.directors)}. ` +
          'Open connections continue. "lvs-operator undrain director NAME" ends the maintenance of one.',
      };
    case 'pending':
      return {
        status: 'False',
        reason: 'DirectorsPending',
        message: `Waiting for ${describeDirectors(verdict.directors)} to report that it is programmed.`,
      };
    case 'refused':
      return {
        status: 'False',
        reason: verdict.reason,
        message: `Director ${verdict.director}: ${verdict.message}`,
      };
  }
}

function describeAbsent([first, ...others]: readonly AbsentDirector[]): string {
  const nodes = others.map(({ node }) => node);
  const more = nodes.length === 0 ? '' : ` The same is true of ${describeDirectors(nodes)}.`;
  return (
    `Clients that reach node ${first?.node} may be sent to removed real servers, because no director works there. ` +
    `${first?.message}${more}`
  );
}

/** A new leader keeps the stored condition until it knows the load. */
function weightConditions(
  weights: WeightVerdict | 'unknown' | undefined,
  conditions: VirtualServiceStatus['conditions'],
): readonly DesiredCondition[] {
  const type = 'WeightsFromLoad';
  if (weights === undefined) return [];
  if (weights !== 'unknown') {
    const { isFromLoad, reason, message } = weights;
    return [{ type, status: isFromLoad ? 'True' : 'False', reason, message }];
  }
  const known = conditions.find((condition) => condition.type === type);
  if (known !== undefined) {
    const { status, reason, message } = known;
    return [{ type, status, reason, message }];
  }
  const message = 'The load is not known yet, so the start weights are used.';
  return [{ type, status: 'Unknown', reason: 'StartWeight', message }];
}

/** A new leader keeps a stored fault until it has heard from the sources itself. */
function sourceConditions(
  weights: KnownBeside['weights'],
  stored: VirtualServiceStatus['conditions'],
): readonly DesiredCondition[] {
  const type = 'LoadSourcesAvailable';
  const { fault, awaitsSources }: Partial<WeightVerdict> =
    weights === 'unknown' ? { awaitsSources: true } : (weights ?? {});
  const shown = fault ?? (awaitsSources === true ? stored.find((one) => one.type === type) : undefined);
  return shown === undefined ? [] : [{ type, status: 'False', reason: shown.reason, message: shown.message }];
}
