/** Collects the problems of a Gateway. Each cause is reported once, in terms of the objects that the user wrote. */
import type { ObjectRef } from '#api';
import { isSwitchServer, type GatewayRecord } from '#cluster';
import { needsSwitch } from '#gateway';
import { isDueToMissingCertificate, type ListenerOverview, type ReportedProblem } from '#overview';
import { isFailed } from './describe-routes.ts';
import { findCondition, notReconciledProblem, problemOf } from './findings.ts';

export interface GatewayParts {
  readonly listeners: readonly ListenerOverview[];
  /** The problems of its routes, Ingresses and ListenerSets. */
  readonly routeProblems: readonly ReportedProblem[];
  /** The problems of its VirtualService and RealServers. */
  readonly generatedObjectProblems: readonly ReportedProblem[];
}

/** The reasons with which a VirtualService or RealServer only says that there are no pods. */
export const noPodReasons: ReadonlySet<string> = new Set([
  'NoReadyPods',
  'NoEndpointServes',
  'NoEndpoints',
  'NoRealServers',
  'NoneServing',
]);

export function problemsOfGateway(
  object: ObjectRef,
  gateway: GatewayRecord,
  parts: GatewayParts,
): readonly ReportedProblem[] {
  const gatewayProblems = ownProblems(object, gateway, parts);
  // A listener that only repeats an error of the Gateway is left out.
  const errors = gatewayProblems.filter(({ severity }) => severity === 'error');
  const failedListeners = parts.listeners
    .filter(isFailed)
    .filter(
      ({ reason, message }) =>
        errors.length === 0 ||
        (reason !== 'Pending' &&
          reason !== 'Invalid' &&
          !errors.some((error) => error.message.includes(message))),
    );
  const listenerProblems = [...Map.groupBy(failedListeners, ({ message }) => message).values()].flatMap(
    (sameMessage) =>
      sameMessage.slice(0, 1).map(({ reason, message }) => {
        const names = sameMessage.map(({ name }) => name).join(', ');
        return problemOf('warning', object, { reason, message: `Listener ${names}: ${message}` });
      }),
  );
  // If a listener already reports that the L7 switch is not enabled (UnsupportedProtocol), the L7 routes need not
  // repeat it.
  const lacksSwitch = hasFailedSwitchListener(parts.listeners, ['UnsupportedProtocol']);
  const routeProblems = parts.routeProblems.filter(
    ({ object: route, reason }) =>
      !lacksSwitch ||
      reason !== 'UnsupportedProtocol' ||
      route?.kind === 'TCPRoute' ||
      route?.kind === 'UDPRoute',
  );
  return [...gatewayProblems, ...listenerProblems, ...routeProblems];
}

function hasFailedSwitchListener(
  listeners: readonly ListenerOverview[],
  reasons: readonly string[],
): boolean {
  return listeners.some(
    (listener) =>
      isFailed(listener) &&
      reasons.includes(listener.reason) &&
      needsSwitch({ protocol: listener.port.split('/')[1] ?? '' }),
  );
}

/**
 * Returns the problems of the Gateway itself, including those that it inherits from its VirtualService and RealServers.
 */
function ownProblems(
  object: ObjectRef,
  { generation, status }: GatewayRecord,
  parts: GatewayParts,
): readonly ReportedProblem[] {
  const programmed = findCondition(status.conditions, 'Programmed');
  if (programmed === undefined || (programmed.observedGeneration ?? 0) < generation)
    return [notReconciledProblem(object)];
  const inherited = parts.generatedObjectProblems
    .filter(
      (problem) =>
        !isReportedElsewhere(problem, parts) &&
        !isDueToMissingCertificate(problem, parts.generatedObjectProblems, parts.listeners),
    )
    .map((problem) => ({ ...problem, ...reword(problem), object }));
  const rejection = findCondition(status.conditions, 'Accepted', 'False');
  if (rejection !== undefined) return [problemOf('error', object, rejection), ...inherited];
  // The reasons of the VirtualService and of a listener are more exact than those of the Gateway API.
  if (programmed.status === 'True' || inherited.some(({ message }) => message === programmed.message))
    return inherited;
  const { reason, message } =
    parts.listeners.find(
      (listener) => isFailed(listener) && listener.message.startsWith(programmed.message),
    ) ?? programmed;
  return [problemOf('error', object, { ...programmed, reason, message }), ...inherited];
}

/**
 * Whether a listener or a route already names the cause of a problem of the Gateway's VirtualService or RealServers.
 */
function isReportedElsewhere(
  { object, reason, severity }: ReportedProblem,
  { listeners, routeProblems }: GatewayParts,
): boolean {
  const isAboutSwitchPods = object !== undefined && isSwitchServer(object);
  const isSwitchUnavailable = hasFailedSwitchListener(listeners, [
    'UnsupportedProtocol',
    'NoResources',
    'Pending',
  ]);
  if (
    isSwitchUnavailable &&
    (isAboutSwitchPods || reason === 'NoneUp' || reason === 'PortDown' || noPodReasons.has(reason))
  )
    return true;
  if (isAboutSwitchPods) return false;
  // The route reports a backend without pods, because only it knows whether clients need that backend.
  if (noPodReasons.has(reason))
    return severity === 'warning' || routeProblems.some((problem) => problem.severity === 'error');
  return routeProblems.some((problem) => problem.reason === reason);
}

/**
 * Rewords a problem of a generated object for the user of a Gateway, who writes no RealServer and does not run the pods
 * of the L7 switch.
 */
function reword({ object, reason, message }: ReportedProblem): Partial<ReportedProblem> {
  if (object !== undefined && isSwitchServer(object))
    return {
      message: `L7 switch: ${message}`,
      remedy: 'Check the pods of the Deployment lvs-switch, and that directors can reach them.',
    };
  if (reason !== 'NoRealServers') return {};
  return {
    message: 'No route or L7 switch gives it an endpoint.',
    remedy:
      'Attach a route to a Service with ready pods. For HTTP and TLS, check that an L7 switch is ready.',
  };
}
