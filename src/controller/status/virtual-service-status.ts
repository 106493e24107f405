import {
  describeVirtualServiceStatus,
  listDestinations,
  noBgpSession,
  findObstacle,
  withProgress,
  type UndatedCondition,
  type VirtualServiceConditionType,
  type VirtualServiceStatus,
} from '#api';
import { directorLabel } from '#cluster';
import { describeContestedVip } from '#plan';
import type { WeightVerdict } from '../weights/weight-loop.ts';
import { mergeConditions } from '../conditions.ts';
import { endpointsNotStored } from './real-server-status.ts';
import { uninstalled } from './uninstalled.ts';
import type { VirtualServiceDecision } from '../decide.ts';
import { areWithdrawn, type AbsentDirector } from '../directors/absent-directors.ts';
import { describeUnservedClients } from '../directors/fleet-clients.ts';
import { describeServiceHealth } from '../directors/fleet-health.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import type { ProgrammingState } from '../directors/programming.ts';

type DesiredCondition = Omit<UndatedCondition<VirtualServiceConditionType>, 'observedGeneration'>;

export interface KnownBeside {
  /** The state of load-based weights, or undefined if the VirtualService has none. */
  readonly weights?: WeightVerdict | 'unknown' | undefined;
  /** Why the API server does not store endpoints of a RealServer. */
  readonly sliceRejection?: string | undefined;
}

/** @param now RFC 3339, for conditions that change */
export function virtualServiceStatus(
  decision: VirtualServiceDecision,
  stored: Pick<VirtualServiceStatus, 'conditions'>,
  now: string,
  { weights, sliceRejection }: KnownBeside = {},
): VirtualServiceStatus {
  const { generation, assignment, endpoints, programming, health, check, weightPolicy, weightRange } =
    decision;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const desired = [
    ...virtualServiceConditions(decision, sliceRejection),
    ...addressInUse(decision),
    ...weightConditions(weights, stored.conditions),
    ...sourceConditions(
      weights,
      stored.conditions.filter((one) => one.observedGeneration === generation),
    ),
  ].map((verdict) => ({ ...verdict, ...observed }));
  const conditions = mergeConditions(stored.conditions, desired, now);
  const found = findObstacle(conditions);
  const obstacle = found && { ...found, isFinal: isRefused(decision) };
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

/** The conditions, with `Ready` first. */
export function virtualServiceConditions(
  decision: VirtualServiceDecision,
  sliceRejection?: string,
): readonly DesiredCondition[] {
  const steps = [
    accepted(decision),
    addressAssigned(decision),
    programmed(decision),
    sliceRejection === undefined ? realServersAvailable(decision) : notStored(sliceRejection),
  ];
  const clients = decision.unserved && describeUnservedClients(decision.unserved);
  const all = clients === undefined ? steps : [...steps, clients];
  // Any host can send SYNs, so only evidence that a stranger cannot fake stands in the way of Ready.
  const obstacle = (decision.unserved?.outage === true ? all : steps).find(({ status }) => status !== 'True');
  if (obstacle === undefined) {
    const reason = clients === undefined ? 'Ready' : 'Degraded';
    return [
      { type: 'Ready', status: 'True', reason, message: clients?.message ?? describeServed(decision) },
      ...all,
    ];
  }
  const { reason, message } = obstacle;
  return [{ type: 'Ready', status: 'False', reason, message }, ...all];
}

function describeServed({ programming: { inMaintenance } }: VirtualServiceDecision): string {
  return inMaintenance.length === 0
    ? 'Clients are served on every director.'
    : `Clients are served on every director that is not in maintenance, as is ${describeDirectors(inMaintenance)}.`;
}

/** Whether only a user can solve the problem. */
function isRefused({ acceptance, assignment, programming: { verdict } }: VirtualServiceDecision): boolean {
  if (acceptance.kind !== 'accepted') return acceptance.kind === 'refused';
  // A new session takes some seconds.
  return assignment !== undefined && verdict.kind === 'refused' && verdict.reason !== noBgpSession;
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
      return { status: 'True', reason: 'Programmed', message: 'Every director serves it.' };
    case 'noDirectors':
      return {
        status: 'False',
        reason: 'NoDirectors',
        message:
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
          `No director takes new clients: ${describeDirectors(verdict.directors)}, all of them, in maintenance. ` +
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

function realServersAvailable({
  assignment,
  endpoints,
  warnings,
  health,
}: VirtualServiceDecision): DesiredCondition {
  const type = 'RealServersAvailable';
  const { realServers, serving } = endpoints;
  if (serving > 0 && health !== undefined) {
    // The worst director counts, because its clients are affected whatever the others do.
    const isServed = ['Degraded', 'HealthIgnored'].includes(health.worst.reason);
    return {
      type,
      status: isServed ? 'True' : 'False',
      reason: health.worst.reason,
      message: describeServiceHealth(health),
    };
  }
  if (serving > 0) {
    const other = warnings.filter(({ reason }) => reason !== 'OutsidePool').map(({ message }) => message);
    return {
      type,
      status: 'True',
      reason: other.length === 0 ? 'Serving' : 'ServingWithWarnings',
      message: ['Real servers take connections.', ...new Set(other)].join(' '),
    };
  }
  return realServers === 0
    ? {
        type,
        status: 'False',
        reason: 'NoRealServers',
        message:
          assignment === undefined
            ? 'Its real servers are not used until it has an address.'
            : 'It has no endpoints. Create a RealServer with a virtualServiceRef to it, or check the status of its ' +
              'RealServers.',
      }
    : {
        type,
        status: 'False',
        reason: 'NoneServing',
        message: 'No endpoint gets new connections: all are not ready, draining or have weight 0.',
      };
}

function notStored(why: string): DesiredCondition {
  return {
    type: 'RealServersAvailable',
    status: 'False',
    reason: endpointsNotStored,
    message: `The API server does not store its endpoints, so directors keep the previous ones: ${why}`,
  };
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
