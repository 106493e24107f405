/** Services and Gateways. Each is shown with what its generated VirtualService says, if it has one. */
import type { ObjectRef } from '#api';
import { objectKey, type Reason } from '#base';
import {
  gatewayController,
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
import { conditionOf, stateOf, notReconciled, problemOf } from './findings.ts';
import { noPodReasons, problemsOfGateway } from './gateway-problems.ts';
import type { RouteRecord } from './records.ts';

const served = { reason: 'Ready', message: 'No problem is known.' } as const;

export function describeService(
  record: ServiceRecord,
  generated: DescribedService | undefined,
): DescribedService {
  const { namespace, name, accepted, ready, loadBalancerClass: className, loadBalancerIP } = record;
  const object = { kind: 'Service', namespace, name };
  const base =
    generated?.service ??
    unserved(object, loadBalancerIP === undefined ? [] : [loadBalancerIP], record.ports);
  if (generated === undefined && accepted === undefined && className !== loadBalancerClass) {
    const hasAddress = record.ingress.length > 0;
    return className === undefined
      ? ofAnother(
          base,
          hasAddress,
          'NoClass',
          `It has no loadBalancerClass, and the controller has not taken it. Ours is ${loadBalancerClass}.`,
        )
      : ofAnother(
          base,
          hasAddress,
          'OtherClass',
          `Its loadBalancerClass is ${className}. Ours is ${loadBalancerClass}.`,
        );
  }
  const problems = problemsOfService(object, record, generated);
  const conditions = [...[accepted, ready].filter((one) => one !== undefined), ...base.conditions];
  const addresses =
    generated === undefined
      ? record.ingress.flatMap(({ ip }) => (ip === undefined ? [] : { ip }))
      : base.addresses;
  return { service: { ...base, object, addresses, conditions, ...stateOf(problems, served) }, problems };
}

function problemsOfService(
  object: ObjectRef,
  { accepted, ready }: ServiceRecord,
  generated: DescribedService | undefined,
): readonly ReportedProblem[] {
  if (generated === undefined) {
    const condition = accepted?.status === 'False' ? accepted : (ready ?? accepted);
    if (condition === undefined) return [notReconciled(object)];
    return condition.status === 'True' ? [] : [problemOf('error', object, condition)];
  }
  const refusals = accepted?.status === 'False' ? [problemOf('error', object, accepted)] : [];
  // The user corrects the Service, not the objects that are generated from it.
  const inherited = generated.problems
    .filter(({ reason }) => refusals[0]?.reason !== reason)
    .map((problem) =>
      ready?.reason === 'NoReadyPods' && noPodReasons.has(problem.reason)
        ? problemOf('error', object, ready)
        : { ...problem, object },
    );
  return [...refusals, ...inherited];
}

export interface GatewaySurroundings {
  /** Undefined if they cannot be read. */
  readonly classes: readonly GatewayClassRecord[] | undefined;
  readonly routes: readonly RouteRecord[];
  readonly listenerSets: readonly ListenerSetRecord[];
}

export function describeGateway(
  gateway: GatewayRecord,
  generated: DescribedService | undefined,
  { classes, routes, listenerSets }: GatewaySurroundings,
): DescribedService {
  const { namespace, name, className, status } = gateway;
  const object = { kind: 'Gateway', namespace, name };
  const base =
    generated?.service ??
    unserved(
      object,
      gateway.addresses.map(({ value }) => value),
      gateway.listeners,
    );
  const controller = classes?.find((one) => one.name === className)?.controllerName;
  if (generated === undefined && classes !== undefined && controller !== gatewayController) {
    return controller === undefined
      ? withoutClass(base, gateway, classes)
      : ofAnother(base, true, 'OtherClass', `Its GatewayClass ${className} belongs to ${controller}.`);
  }
  // Without the classes, a Gateway that works and has no VirtualService is known to be another controller's.
  if (
    generated === undefined &&
    classes === undefined &&
    conditionOf(status.conditions, 'Programmed', 'True')
  )
    return ofAnother(base, true, 'OtherClass', `Another controller serves its GatewayClass ${className}.`);
  const own = describeListeners(gateway);
  const sets = listenerSets.filter((set) => set.gateway === objectKey(gateway)).map(describeListenerSet);
  // The listeners of a rejected ListenerSet have no status, and are not the Gateway's.
  const added = sets.flatMap(({ set }) =>
    set.listeners
      .filter(({ state }) => state !== 'Unknown')
      .map((one) => ({ ...one, name: `${objectKey(set.object)}/${one.name}`, listenerSet: set.object })),
  );
  const listeners = [...own, ...added];
  const described = routes
    .filter((route) => gatewaysOf(route).some((one) => one.namespace === namespace && one.name === name))
    .map((route) => describeRoute(route, object));
  const attached = described.map(({ route }) => route);
  const problems = problemsOfGateway(object, gateway, {
    listeners: own,
    ofRoutes: [...sets, ...described].flatMap((one) => one.problems),
    generated: generated?.problems ?? [],
  });
  // A route that fails leaves the Gateway Degraded as long as it has others, which may be in namespaces not read.
  const hasOthers =
    attached.some(({ state }) => state === 'Ready' || state === 'Degraded') ||
    listeners.some(({ attachedRoutes = 0 }) => attachedRoutes > attached.length);
  const explained = stateOf(problems, served);
  const isServing = hasOthers && !problems.some((one) => one.severity === 'error' && one.object === object);
  const state = explained.state === 'NotReady' && isServing ? 'Degraded' : explained.state;
  const { conditions } = status;
  const switched = gateway.listeners.filter(needsSwitch).length;
  const countsSwitches = switched === 0 ? undefined : switched === own.length ? 'Only' : 'Some';
  return {
    service: {
      ...base,
      object,
      conditions,
      listeners,
      routes: attached,
      countsSwitches,
      ...explained,
      state,
    },
    problems,
  };
}

/** The chart leaves its GatewayClass out if the CRDs of the Gateway API come after it. */
function withoutClass(
  base: ServiceOverview,
  gateway: GatewayRecord,
  classes: readonly GatewayClassRecord[],
): DescribedService {
  const message = `There is no GatewayClass ${gateway.className}.`;
  const { service, problems } = ofAnother(
    base,
    gateway.status.addresses.length > 0,
    'ClassNotFound',
    message,
  );
  const ours = classes
    .filter(({ controllerName }) => controllerName === gatewayController)
    .map(({ name }) => name);
  const remedy =
    ours.length === 0
      ? 'Run "helm upgrade --reset-then-reuse-values": the chart creates its GatewayClass only if the CRDs of the Gateway API are installed. Without Helm, create the class.'
      : `Set gatewayClassName to ${ours.join(' or ')}, or create the GatewayClass.`;
  return { service, problems: problems.map((problem) => ({ ...problem, remedy })) };
}

function unserved(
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

/** An object that is not ours is a problem only if nothing else serves it. */
function ofAnother(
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
