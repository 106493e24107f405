/** An Ingress has no conditions, so its state comes from its spec, its address and its recent events. */
import { formatObjectRef, type ObjectRef } from '#api';
import { compareText, type Problem } from '#base';
import { ruleOf, type BackendRef, type Ingress, type IngressClassRecord } from '#cluster';
import { findLastingWarnings } from '#controller';
import { findIngressClass, ingressController, translateIngress, type IngressRoute } from '#gateway';
import type { ExplainedState, OverviewEvent, ReportedProblem } from '#overview';
import { parentRefTo } from './describe-routes.ts';
import { problemOf, stateOfProblems } from './findings.ts';
import { listBackends, type RouteRecord } from './records.ts';

export interface IngressContext {
  /** Undefined if the IngressClasses cannot be read. */
  readonly classes: readonly IngressClassRecord[] | undefined;
  readonly events: readonly (OverviewEvent & { readonly object: ObjectRef })[];
  readonly nowMs: number;
}

type StateAndProblems = NonNullable<RouteRecord['derived']>;

/**
 * The reasons of problems that follow from the spec of an Ingress. They are computed here, so events with these reasons
 * are ignored. Those events do count for a canary Ingress, whose problems also depend on its main Ingress, and for an
 * Ingress that needs client addresses, which SNAT may hide. `IngressClosed` and `PathClosed` mean that all requests of
 * the Ingress, or of one path, fail.
 */
const specReasons: ReadonlySet<string> = new Set(['IngressClosed', 'PathClosed', 'AnnotationIgnored']);

/** The reasons for which an Ingress may have no address. */
const admissionReasons: ReadonlySet<string> = new Set([
  'HostTaken',
  'LimitExceeded',
  'NoMatchingParent',
  'NotAllowedByListeners',
]);

/** Remedies for an Ingress. The general remedies for these reasons name fields of routes, which an Ingress lacks. */
const remedies: Readonly<Record<string, string>> = {
  AnnotationIgnored: 'Follow the message, or look the annotation up in docs/http/ingress-reference.md.',
  BackendNotFound: 'Create the Service, or correct its name and port in the Ingress.',
  ClassNotFound: 'Set ingressClassName to a class that "kubectl get ingressclasses" lists.',
  NoMatchingParent: 'Create the Gateway, or correct the parameters of the IngressClass.',
  NoReadyPods: "Check that the Service's selector matches pods, and why they are not ready.",
  NotAllowedByListeners:
    "Ask the Gateway's administrator for a listener that admits this namespace and host.",
};

/**
 * Returns each Ingress in the shape of a route. Only those of our IngressClasses have a parent Gateway. The state and
 * the problems are in `derived`.
 */
export function routesOfIngresses(
  ingresses: readonly Ingress[],
  { classes, events, nowMs }: IngressContext,
): readonly RouteRecord[] {
  const eventsOf = Map.groupBy(events, ({ object }) => formatObjectRef(object));
  return ingresses.map((ingress) => {
    const { namespace, name, className, createdAt, rules } = ingress;
    const object = { kind: 'Ingress', namespace, name };
    // The events of a deleted Ingress of the same name outlive it.
    const ingressEvents = (eventsOf.get(formatObjectRef(object)) ?? []).filter(
      ({ at }) => Date.parse(at) >= Date.parse(createdAt),
    );
    const warnings = findLastingWarnings(ingressEvents, nowMs).toSorted((a, b) =>
      compareText(a.message, b.message),
    );
    const ingressClass = classes && findIngressClass(className, classes);
    const isOurClass = ingressClass?.controller === ingressController;
    const parentRefs =
      isOurClass && ingressClass.gateway !== undefined ? [parentRefTo(ingressClass.gateway)] : [];
    const derived = isOurClass
      ? deriveStateOfIngress(object, ingress, ingressClass, warnings)
      : classes === undefined
        ? deriveStateFromEvents(object, warnings)
        : deriveStateOfForeignIngress(object, ingress, ingressClass);
    const hostnames = [...new Set(rules.map(({ host = '*' }) => host))];
    const backends = listBackends(backendRefsOf(ingress));
    return { ...ingress, kind: 'Ingress', parentRefs, parents: [], hostnames, ...backends, derived };
  });
}

/** DiffersFromNginx is only a notice, because the Ingress is served as it is written. */
function isFault({ reason }: Problem): boolean {
  return reason !== 'DiffersFromNginx';
}

function backendRefsOf({ namespace, rules, defaultBackend }: Ingress): readonly BackendRef[] {
  return [...rules.flatMap(({ paths }) => paths.map(({ backend }) => backend)), defaultBackend]
    .filter((backend) => backend !== undefined)
    .map(({ port, ...target }) => ({
      ...target,
      namespace,
      weight: 1,
      ...(typeof port === 'string' ? { port: undefined, portName: port } : { port }),
    }));
}

function needsClientAddresses({ ingress, rules }: IngressRoute): boolean {
  return ingress.deniedRanges !== undefined || rules.some((rule) => ruleOf(rule)?.actions?.rateLimit);
}

/** Derives the state of an Ingress of our class from its spec, its address and its warning events. */
function deriveStateOfIngress(
  object: ObjectRef,
  ingress: Ingress,
  { gateway = '', permissions }: IngressClassRecord,
  warnings: readonly Problem[],
): StateAndProblems {
  const { routes, problems: specProblems } = translateIngress(ingress, gateway, permissions);
  const isCanary = routes.some((route) => route.ingress.canary);
  const isSpecSufficient = !isCanary && !routes.some(needsClientAddresses);
  const eventProblems = warnings.filter(
    ({ reason, message }) =>
      !(isSpecSufficient && specReasons.has(reason)) &&
      !specProblems.some((problem) => problem.message === message),
  );
  const hasNoAddress = ingress.addresses.length === 0;
  const problems = [...eventProblems, ...specProblems]
    .filter(isFault)
    .map((problem) =>
      ingressProblemOf(
        object,
        problem,
        problem.reason === 'IngressClosed' ||
          (hasNoAddress && (isCanary || admissionReasons.has(problem.reason))),
      ),
    );
  const ingressState = stateOfProblems(problems, { reason: 'Accepted', message: '' });
  if (!hasNoAddress || ingressState.state === 'NotReady') return { explainedState: ingressState, problems };
  const cause: Problem =
    routes.length === 0
      ? { reason: 'NoRules', message: 'None of its rules gets requests.' }
      : { reason: 'Pending', message: `It has no address from Gateway ${gateway}.` };
  return {
    explainedState: { state: 'NotReady', ...cause },
    problems: [...problems, ingressProblemOf(object, cause)],
  };
}

/**
 * Derives the state of an Ingress from its warning events alone, for a user who may not read IngressClasses, such as a
 * tenant. Only an event of our controller then shows that the Ingress is ours.
 */
function deriveStateFromEvents(object: ObjectRef, warnings: readonly Problem[]): StateAndProblems {
  const problems = warnings
    .filter(isFault)
    .map((warning) => ingressProblemOf(object, warning, warning.reason === 'IngressClosed'));
  const unknown: ExplainedState = {
    state: 'Unknown',
    reason: 'ClassUnknown',
    message: 'No problem is reported, but only the IngressClasses tell which controller serves it.',
  };
  return { explainedState: problems.length === 0 ? unknown : stateOfProblems(problems, unknown), problems };
}

/**
 * Derives the state of an Ingress whose class is another controller's or does not exist. A missing class is a problem
 * only if the Ingress has no address, so that nothing serves it.
 */
function deriveStateOfForeignIngress(
  object: ObjectRef,
  { className, addresses }: Ingress,
  ingressClass: IngressClassRecord | undefined,
): StateAndProblems {
  const missing = className === '' ? 'default IngressClass' : `IngressClass ${className}`;
  const cause: Problem = ingressClass
    ? {
        reason: 'OtherClass',
        message: `Its IngressClass ${ingressClass.name} belongs to ${ingressClass.controller}.`,
      }
    : { reason: 'ClassNotFound', message: `There is no ${missing}.` };
  const problems =
    ingressClass === undefined && addresses.length === 0 ? [ingressProblemOf(object, cause)] : [];
  return { explainedState: { state: 'Unknown', ...cause }, problems };
}

function ingressProblemOf(object: ObjectRef, { reason, message }: Problem, isError = false): ReportedProblem {
  return {
    ...problemOf(isError ? 'error' : 'warning', object, { reason, message }),
    remedy: remedies[reason],
  };
}
