/**
 * Describes Services and Gateways. Each is shown with the state of the VirtualService that is generated from it, if it
 * has one.
 */
import type { ObjectRef } from '#api';
import { objectKey, type Reason } from '#base';
import {
  gatewayControllerName,
  type GatewayClassRecord,
  type GatewayRecord,
  type ListenerSetRecord,
  type ServiceRecord,
} from '#cluster';
import { loadBalancerClass } from '#controller';
import { needsSwitch } from '#gateway';
import type { ReportedProblem, ServiceOverview } from '#overview';
import { describeListenerSet } from './describe-listener-sets.ts';
import { describeListeners, describeRoute, gatewaysOf } from './describe-routes.ts';
import { formatPort, type DescribedService } from './describe-virtual-service.ts';
import { findCondition, stateOfProblems, notReconciledProblem, problemOf } from './findings.ts';
import { noPodReasons, problemsOfGateway } from './gateway-problems.ts';
import type { RouteRecord } from './records.ts';

const noProblem = { reason: 'Ready', message: 'No problem is known.' } as const;

/**
 * Describes a LoadBalancer Service.
 * @param generated the description of the VirtualService that is generated from it, if there is one
 */
export function describeService(
  record: ServiceRecord,
  generated: DescribedService | undefined,
): DescribedService {
  const { namespace, name, accepted, ready, loadBalancerClass: className, loadBalancerIP } = record;
  const object = { kind: 'Service', namespace, name };
  const base =
    generated?.service ??
    unservedOverview(object, loadBalancerIP === undefined ? [] : [loadBalancerIP], record.ports);
  if (generated === undefined && accepted === undefined && className !== loadBalancerClass) {
    const hasAddress = record.ingress.length > 0;
    return className === undefined
      ? describeForeignService(
          base,
          hasAddress,
          'NoClass',
          `It has no loadBalancerClass, and the controller has not taken it. Ours is ${loadBalancerClass}.`,
        )
      : describeForeignService(
          base,
          hasAddress,
          'OtherClass',
          `Its loadBalancerClass is ${className}. Ours is ${loadBalancerClass}.`,
        );
  }
  const problems = problemsOfService(object, record, generated);
  const conditions = [
    ...[accepted, ready].filter((condition) => condition !== undefined),
    ...base.conditions,
  ];
  const addresses =
    generated === undefined
      ? record.ingress.flatMap(({ ip }) => (ip === undefined ? [] : { ip }))
      : base.addresses;
  return {
    service: { ...base, object, addresses, conditions, ...stateOfProblems(problems, noProblem) },
    problems,
  };
}

function problemsOfService(
  object: ObjectRef,
  { accepted, ready }: ServiceRecord,
  generated: DescribedService | undefined,
): readonly ReportedProblem[] {
  if (generated === undefined) {
    const condition = accepted?.status === 'False' ? accepted : (ready ?? accepted);
    if (condition === undefined) return [notReconciledProblem(object)];
    return condition.status === 'True' ? [] : [problemOf('error', object, condition)];
  }
  const rejections = accepted?.status === 'False' ? [problemOf('error', object, accepted)] : [];
  // The user corrects the Service, not the objects that are generated from it.
  const inherited = generated.problems
    .filter(({ reason }) => rejections[0]?.reason !== reason)
    .map((problem) =>
      ready?.reason === 'NoReadyPods' && noPodReasons.has(problem.reason)
        ? problemOf('error', object, ready)
        : { ...problem, object },
    );
  return [...rejections, ...inherited];
}

export interface GatewayContext {
  /** Undefined if the GatewayClasses cannot be read. */
  readonly classes: readonly GatewayClassRecord[] | undefined;
  readonly routes: readonly RouteRecord[];
  readonly listenerSets: readonly ListenerSetRecord[];
}

export function describeGateway(
  gateway: GatewayRecord,
  generated: DescribedService | undefined,
  { classes, routes, listenerSets }: GatewayContext,
): DescribedService {
  const { namespace, name, className, status } = gateway;
  const object = { kind: 'Gateway', namespace, name };
  const base =
    generated?.service ??
    unservedOverview(
      object,
      gateway.addresses.map(({ value }) => value),
      gateway.listeners,
    );
  const controller = classes?.find((gatewayClass) => gatewayClass.name === className)?.controllerName;
  if (generated === undefined && classes !== undefined && controller !== gatewayControllerName) {
    return controller === undefined
      ? describeClasslessGateway(base, gateway, classes)
      : describeForeignService(
          base,
          true,
          'OtherClass',
          `Its GatewayClass ${className} belongs to ${controller}.`,
        );
  }
  // The GatewayClasses cannot be read here. A Gateway that is programmed and has no VirtualService must still belong to
  // another controller.
  if (
    generated === undefined &&
    classes === undefined &&
    findCondition(status.conditions, 'Programmed', 'True')
  )
    return describeForeignService(
      base,
      true,
      'OtherClass',
      `Another controller serves its GatewayClass ${className}.`,
    );
  const ownListeners = describeListeners(gateway);
  const sets = listenerSets.filter((set) => set.gateway === objectKey(gateway)).map(describeListenerSet);
  // The listeners of a rejected ListenerSet have no status, and are not the Gateway's.
  const setListeners = sets.flatMap(({ set }) =>
    set.listeners
      .filter(({ state }) => state !== 'Unknown')
      .map((listener) => ({
        ...listener,
        name: `${objectKey(set.object)}/${listener.name}`,
        listenerSet: set.object,
      })),
  );
  const listeners = [...ownListeners, ...setListeners];
  const describedRoutes = routes
    .filter((route) =>
      gatewaysOf(route).some((parent) => parent.namespace === namespace && parent.name === name),
    )
    .map((route) => describeRoute(route, object));
  const routeOverviews = describedRoutes.map(({ route }) => route);
  const problems = problemsOfGateway(object, gateway, {
    listeners: ownListeners,
    routeProblems: [...sets, ...describedRoutes].flatMap((part) => part.problems),
    generatedObjectProblems: generated?.problems ?? [],
  });
  // A failed route makes the Gateway only Degraded, not NotReady, as long as it has other routes. Those may be in
  // namespaces that were not read.
  const hasOtherRoutes =
    routeOverviews.some(({ state }) => state === 'Ready' || state === 'Degraded') ||
    listeners.some(({ attachedRoutes = 0 }) => attachedRoutes > routeOverviews.length);
  const gatewayState = stateOfProblems(problems, noProblem);
  const isServing =
    hasOtherRoutes && !problems.some((problem) => problem.severity === 'error' && problem.object === object);
  const state = gatewayState.state === 'NotReady' && isServing ? 'Degraded' : gatewayState.state;
  const { conditions } = status;
  const l7ListenerCount = gateway.listeners.filter(needsSwitch).length;
  // Says what the figures of the Gateway count: connections to L7 switches (HAProxy) on all listeners (`Only`) or on
  // some (`Some`). It is undefined if all connections go straight to pods.
  const countsSwitches =
    l7ListenerCount === 0 ? undefined : l7ListenerCount === ownListeners.length ? 'Only' : 'Some';
  return {
    service: {
      ...base,
      object,
      conditions,
      listeners,
      routes: routeOverviews,
      countsSwitches,
      ...gatewayState,
      state,
    },
    problems,
  };
}

/**
 * Describes a Gateway whose GatewayClass does not exist. A usual cause is that the Gateway API's CRDs were installed
 * after the chart, which then has not created its class.
 */
function describeClasslessGateway(
  base: ServiceOverview,
  gateway: GatewayRecord,
  classes: readonly GatewayClassRecord[],
): DescribedService {
  const message = `There is no GatewayClass ${gateway.className}.`;
  const { service, problems } = describeForeignService(
    base,
    gateway.status.addresses.length > 0,
    'ClassNotFound',
    message,
  );
  const ourClassNames = classes
    .filter(({ controllerName }) => controllerName === gatewayControllerName)
    .map(({ name }) => name);
  const remedy =
    ourClassNames.length === 0
      ? 'Run "helm upgrade --reset-then-reuse-values": the chart creates its GatewayClass only if the CRDs of the Gateway API are installed. Without Helm, create the class.'
      : `Set gatewayClassName to ${ourClassNames.join(' or ')}, or create the GatewayClass.`;
  return { service, problems: problems.map((problem) => ({ ...problem, remedy })) };
}

/** Returns the overview of a Service or Gateway that has no VirtualService. */
function unservedOverview(
  object: ObjectRef,
  addresses: readonly string[],
  ports: readonly Parameters<typeof formatPort>[0][],
): ServiceOverview {
  return {
    object,
    virtualServices: [],
    state: 'Unknown',
    reason: 'NoReport',
    message: '',
    requested: { addresses, ports: ports.map(formatPort) },
    addresses: [],
    ports: [],
    conditions: [],
    directors: [],
  };
}

/** Describes a Service or Gateway that is not ours. It is a problem only if nothing else serves it. */
function describeForeignService(
  base: ServiceOverview,
  isServed: boolean,
  reason: Reason,
  message: string,
): DescribedService {
  return {
    service: { ...base, reason, message },
    problems: isServed ? [] : [problemOf('warning', base.object, { reason, message })],
  };
}
