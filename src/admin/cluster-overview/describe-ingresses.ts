/** An Ingress has no conditions, so its state comes from its spec, its address and its recent events. */
import { formatObjectRef, type ObjectRef } from '#api';
import { compareText, type Problem } from '#base';
import { ruleOf, type BackendRef, type Ingress, type IngressClassRecord } from '#cluster';
import { findLastingWarnings } from '#controller';
import { findIngressClass, ingressController, translateIngress, type IngressRoute } from '#gateway';
import type { ExplainedState, OverviewEvent, ReportedProblem } from '#overview';
import { parentRefTo } from './describe-routes.ts';
import { problemOf, stateOf } from './findings.ts';
import { listBackends, type RouteRecord } from './records.ts';

export interface IngressSurroundings {
  /** Undefined if they cannot be read. */
  readonly classes: readonly IngressClassRecord[] | undefined;
  readonly events: readonly (OverviewEvent & { readonly object: ObjectRef })[];
  readonly nowMs: number;
}

type StateAndProblems = NonNullable<RouteRecord['derived']>;

/** The reasons that the spec alone gives, and that need no event unless they depend on SNAT or a main Ingress. */
const ofSpec: ReadonlySet<string> = new Set(['IngressClosed', 'PathClosed', 'AnnotationIgnored']);

/** The reasons for which an Ingress may have no address. */
const ofAdmission: ReadonlySet<string> = new Set([
  'HostTaken',
  'LimitExceeded',
  'NoMatchingParent',
  'NotAllowedByListeners',
]);

/** The usual remedies of these reasons are about fields that an Ingress lacks. */
const remedies: Readonly<Record<string, string>> = {
  AnnotationIgnored: 'Follow the message, or look the annotation up in docs/http/ingress-reference.md.',
  BackendNotFound: 'Create the Service, or correct its name and port in the Ingress.',
  ClassNotFound: 'Set ingressClassName to a class that "kubectl get ingressclasses" lists.',
  NoMatchingParent: 'Create the Gateway, or correct the parameters of the IngressClass.',
  NoReadyPods: "Check that the Service's selector matches pods, and why they are not ready.",
  NotAllowedByListeners:
    "Ask the Gateway's administrator for a listener that admits this namespace and host.",
};

/** Returns each Ingress in the shape of a route. Only those of our classes have a parent. */
export function routesOfIngresses(
  ingresses: readonly Ingress[],
  { classes, events, nowMs }: IngressSurroundings,
): readonly RouteRecord[] {
  const eventsOf = Map.groupBy(events, ({ object }) => formatObjectRef(object));
  return ingresses.map((ingress) => {
    const { namespace, name, className, createdAt, rules } = ingress;
    const object = { kind: 'Ingress', namespace, name };
    // The events of a deleted Ingress of the same name outlive it.
    const own = (eventsOf.get(formatObjectRef(object)) ?? []).filter(
      ({ at }) => Date.parse(at) >= Date.parse(createdAt),
    );
    const warnings = findLastingWarnings(own, nowMs).toSorted((a, b) => compareText(a.message, b.message));
    const found = classes && findIngressClass(className, classes);
    const isOurs = found?.controller === ingressController;
    const parentRefs = isOurs && found.gateway !== undefined ? [parentRefTo(found.gateway)] : [];
    const derived = isOurs
      ? examine(object, ingress, found, warnings)
      : classes === undefined
        ? byEventsAlone(object, warnings)
        : ofOtherClass(object, ingress, found);
    const hostnames = [...new Set(rules.map(({ host = '*' }) => host))];
    const backends = listBackends(backendRefsOf(ingress));
    return { ...ingress, kind: 'Ingress', parentRefs, parents: [], hostnames, ...backends, derived };
  });
}

/** An Ingress that only differs from ingress-nginx is served as it is written. */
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

function examine(
  object: ObjectRef,
  ingress: Ingress,
  { gateway = '', permissions }: IngressClassRecord,
  warnings: readonly Problem[],
): StateAndProblems {
  const { routes, problems: own } = translateIngress(ingress, gateway, permissions);
  const isCanary = routes.some((route) => route.ingress.canary);
  const isKnown = !isCanary && !routes.some(needsClientAddresses);
  const recorded = warnings.filter(
    ({ reason, message }) => !(isKnown && ofSpec.has(reason)) && !own.some((one) => one.message === message),
  );
  const isOut = ingress.addresses.length === 0;
  const problems = [...recorded, ...own]
    .filter(isFault)
    .map((one) =>
      report(
        object,
        one,
        one.reason === 'IngressClosed' || (isOut && (isCanary || ofAdmission.has(one.reason))),
      ),
    );
  const explained = stateOf(problems, { reason: 'Accepted', message: '' });
  if (!isOut || explained.state === 'NotReady') return { explained, problems };
  const cause: Problem =
    routes.length === 0
      ? { reason: 'NoRules', message: 'None of its rules gets requests.' }
      : { reason: 'Pending', message: `It has no address from Gateway ${gateway}.` };
  return { explained: { state: 'NotReady', ...cause }, problems: [...problems, report(object, cause)] };
}

/** A tenant usually may not read the classes. Only an event of our controller then shows that an Ingress is ours. */
function byEventsAlone(object: ObjectRef, warnings: readonly Problem[]): StateAndProblems {
  const problems = warnings.filter(isFault).map((one) => report(object, one, one.reason === 'IngressClosed'));
  const unknown: ExplainedState = {
    state: 'Unknown',
    reason: 'ClassUnknown',
    message: 'No problem is reported, but only the IngressClasses tell which controller serves it.',
  };
  return { explained: problems.length === 0 ? unknown : stateOf(problems, unknown), problems };
}

/** An Ingress without a class is a problem only if nothing serves it. */
function ofOtherClass(
  object: ObjectRef,
  { className, addresses }: Ingress,
  found: IngressClassRecord | undefined,
): StateAndProblems {
  const missing = className === '' ? 'default IngressClass' : `IngressClass ${className}`;
  const cause: Problem = found
    ? {
        reason: 'OtherClass',
        message: `Its IngressClass ${found.name} belongs to ${found.controller}.`,
      }
    : { reason: 'ClassNotFound', message: `There is no ${missing}.` };
  const problems = found === undefined && addresses.length === 0 ? [report(object, cause)] : [];
  return { explained: { state: 'Unknown', ...cause }, problems };
}

function report(object: ObjectRef, { reason, message }: Problem, isError = false): ReportedProblem {
  return {
    ...problemOf(isError ? 'error' : 'warning', object, { reason, message }),
    remedy: remedies[reason],
  };
}
