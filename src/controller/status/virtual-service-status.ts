import {
  withVirtualServiceSummaries,
  listVipsOrNetworks,
  noBgpSessionReason,
  findUnmetReadyCondition,
  warningsCondition,
  withReconcilingOrStalled,
  listAnnotationWarnings,
  type RealServerResource,
  type UndatedCondition,
  type VirtualServiceConditionType,
  type VirtualServiceStatus,
  type VirtualServiceResource,
} from '#api';
import { compareText, type Reason } from '#base';
import { directorLabel } from '#cluster';
import { describeContestedVip } from '#plan';
import type { WeightStatus } from '../weights/weight-loop.ts';
import { mergeConditions } from '../conditions.ts';
import { describeReady, listWarnings, withoutRemedy } from './readiness.ts';
import { faultsOfRealServer } from './server-faults.ts';
import { endpointsNotStoredCondition, realServersAvailable } from './servers-available.ts';
import { uninstalledCondition } from './uninstalled.ts';
import type { VirtualServiceDecision } from '../decide.ts';
import { isUninstalling, type AbsentDirector } from '../directors/absent-directors.ts';
import { describeUnservedClients } from '../directors/fleet-clients.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import type { ProgrammingState } from '../directors/programming.ts';

type DesiredCondition = Omit<UndatedCondition<VirtualServiceConditionType>, 'observedGeneration'>;

/** The inputs of a VirtualService's status that are not part of the decision. */
export interface StatusContext {
  /** The state of load-based weights, or undefined if the VirtualService has none. */
  readonly weights?: WeightStatus | 'unknown' | undefined;
  /** Why the API server does not store endpoints of a RealServer. */
  readonly getSliceRejection?: string | undefined;
  /**
   * The metadata of the VirtualService, for warnings about its annotations. A change of them causes no new decision.
   */
  readonly metadata?: VirtualServiceResource['metadata'] | undefined;
  /** The RealServers that name it, with their statuses. */
  readonly realServers?: readonly RealServerResource[];
}

/**
 * Computes the status of a VirtualService from the controller's decision about it.
 * @param now RFC 3339, for conditions that change
 */
export function virtualServiceStatus(
  decision: VirtualServiceDecision,
  stored: Pick<VirtualServiceStatus, 'conditions'>,
  now: string,
  { weights, ...context }: StatusContext = {},
): VirtualServiceStatus {
  const { generation, assignment, endpoints, programming, health, check, weightPolicy, weightRange } =
    decision;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const current = stored.conditions.filter((condition) => condition.observedGeneration === generation);
  const desired = [
    ...virtualServiceConditions(decision, context, loadSourceConditions(weights, current)),
    ...weightConditions(weights, stored.conditions),
  ].map((condition) => ({ ...condition, ...observed }));
  const conditions = mergeConditions(stored.conditions, desired, now);
  const found = findUnmetReadyCondition(conditions);
  // The blocker is what keeps the service from being Ready. `withReconcilingOrStalled` turns it into the condition
  // Reconciling, or into Stalled if it is final.
  const blocker = found && {
    ...found,
    message: withoutRemedy(found.message),
    needsUserAction: needsUserAction(decision),
  };
  return withVirtualServiceSummaries({
    ...observed,
    conditions: withReconcilingOrStalled(conditions, blocker, { stored: stored.conditions, now }),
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
  { getSliceRejection, realServers = [], metadata }: StatusContext = {},
  loadConditions: readonly DesiredCondition[] = [],
): readonly DesiredCondition[] {
  const faults = realServers
    .toSorted((a, b) => compareText(a.metadata.name, b.metadata.name))
    .flatMap(faultsOfRealServer);
  const conditions = [
    accepted(decision),
    addressAssigned(decision),
    programmed(decision),
    getSliceRejection === undefined
      ? realServersAvailable(decision, realServers, faults)
      : endpointsNotStoredCondition(getSliceRejection),
    // `unserved` is the directors' report of clients that arrive and are not served.
    ...(decision.unserved === undefined ? [] : [describeUnservedClients(decision.unserved)]),
    ...addressInUse(decision),
    ...loadConditions,
  ];
  const warnings = [
    ...listWarnings(decision, conditions),
    ...faults,
    ...(metadata ? listAnnotationWarnings('VirtualService', metadata) : []),
  ];
  return [describeReady(decision, conditions, warnings), ...conditions, ...warningsCondition(warnings)];
}

/**
 * The rejections that may end without a user, because the pool may come later in the same apply, or be created by the
 * controller from the Helm values.
 */
const missingPoolReasons: readonly Reason[] = ['PoolNotFound', 'NoDefaultPool', 'AddressNotInPool'];

/** Whether only a user can solve the problem. */
function needsUserAction({
  acceptance,
  assignment,
  programming: { verdict: state },
}: VirtualServiceDecision): boolean {
  if (acceptance.kind !== 'accepted')
    return acceptance.kind === 'refused' && !missingPoolReasons.includes(acceptance.reason);
  // Some rejections by directors end by themselves. A new BGP session or VRRP election takes some seconds, and another
  // program may hold the iptables lock for as long.
  return (
    assignment !== undefined &&
    state.kind === 'refused' &&
    state.reason !== noBgpSessionReason &&
    state.reason !== 'NoElection' &&
    state.reason !== 'CheckReferenceNotFound' &&
    state.reason !== 'LVS_NETFILTER_UNAVAILABLE'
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
  // Each entry is a VIP or a network of the service.
  const list = listVipsOrNetworks(assignment)
    .map(({ ip, pool }) => (pool === undefined ? ip : `${ip} of AddressPool ${pool}`))
    .join(', ');
  const earlierGenerationNote =
    acceptance.kind === 'accepted' ? '' : ', as accepted for an earlier generation';
  return { type, status: 'True', reason: 'Assigned', message: `It has ${list}${earlierGenerationNote}.` };
}

/** Returns the AddressInUse condition, which exists only while it is true. */
function addressInUse({ addressesInUse }: VirtualServiceDecision): readonly DesiredCondition[] {
  if (addressesInUse.length === 0) return [];
  const messages = addressesInUse.map(
    ({ director, bound, ...report }) =>
      `Director ${director}: ${describeContestedVip({ ...report, isHeld: bound })}`,
  );
  // `bound` means that the director holds the VIP although another host uses it too.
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

function describeProgramming(state: ProgrammingState): Omit<DesiredCondition, 'type'> {
  switch (state.kind) {
    case 'programmed':
      return { status: 'True', reason: 'Programmed', message: 'The active directors have applied it.' };
    case 'noDirectors':
      return {
        status: 'False',
        reason: 'NoDirectors',
        message:
          (state.nodes ? `Only node ${state.nodes.join(' and ')} has its address. ` : '') +
          `No director serves it. Directors run on nodes that have the label ${directorLabel} and are ready. If there is ` +
          'such a node, look at its pod in the namespace of the directors.',
      };
    case 'absent':
      if (isUninstalling(state.directors)) return uninstalledCondition;
      return { status: 'False', reason: 'DirectorAbsent', message: describeAbsent(state.directors) };
    case 'inMaintenance':
      return {
        status: 'False',
        reason: 'DirectorsInMaintenance',
        message:
          `Every working director that may take its clients is in maintenance: ${describeDirectors(state.directors)}. ` +
          'Open connections continue. "lvs-operator undrain director NAME" ends the maintenance of one.',
      };
    case 'pending':
      return {
        status: 'False',
        reason: 'DirectorsPending',
        message: `Waiting for ${describeDirectors(state.directors)} to report that it is programmed.`,
      };
    case 'refused':
      return {
        status: 'False',
        reason: state.reason,
        message: `Director ${state.director}: ${state.message}`,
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

/**
 * Returns the condition WeightsFromLoad. A new leader keeps the stored condition until it knows the load (`unknown`).
 */
function weightConditions(
  weights: WeightStatus | 'unknown' | undefined,
  conditions: VirtualServiceStatus['conditions'],
): readonly DesiredCondition[] {
  const type = 'WeightsFromLoad';
  if (weights === undefined) return [];
  if (weights !== 'unknown') {
    const { isFromLoad, reason, message } = weights;
    return [{ type, status: isFromLoad ? 'True' : 'False', reason, message }];
  }
  const storedCondition = conditions.find((condition) => condition.type === type);
  if (storedCondition !== undefined) {
    const { status, reason, message } = storedCondition;
    return [{ type, status, reason, message }];
  }
  const message = 'The load is not known yet, so the start weights are used.';
  return [{ type, status: 'Unknown', reason: 'StartWeight', message }];
}

/**
 * Returns the condition LoadSourcesAvailable. A new leader keeps a stored fault until it has queried the load sources
 * itself.
 */
function loadSourceConditions(
  weights: StatusContext['weights'],
  stored: VirtualServiceStatus['conditions'],
): readonly DesiredCondition[] {
  const type = 'LoadSourcesAvailable';
  const { fault, awaitsSources }: Partial<WeightStatus> =
    weights === 'unknown' ? { awaitsSources: true } : (weights ?? {});
  const shown =
    fault ?? (awaitsSources === true ? stored.find((condition) => condition.type === type) : undefined);
  return shown === undefined ? [] : [{ type, status: 'False', reason: shown.reason, message: shown.message }];
}
