/** Services and Gateways. Each is shown with what its generated VirtualService says, if it has one. */
import type { Condition, ObjectRef } from '../api/index.ts';
import type { GatewayClassRecord, GatewayRecord, ServiceRecord } from '../cluster/index.ts';
import { loadBalancerClass } from '../controller/index.ts';
import { gatewayController } from '../gateway/index.ts';
import type { Finding, Problem, RouteOverview, ServiceOverview } from '../overview/index.ts';
import { formatPort, type DescribedService } from './describe-virtual-service.ts';
import { conditionOf, findingOf, notReconciled, problemOf } from './findings.ts';
import type { RouteRecord } from './records.ts';

const served = { reason: 'Ready', message: 'Clients are served.' };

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
  return { service: { ...base, object, addresses, conditions, ...findingOf(problems, served) }, problems };
}

function problemsOfService(
  object: ObjectRef,
  { accepted, ready }: ServiceRecord,
  generated: DescribedService | undefined,
): readonly Problem[] {
  if (generated === undefined) {
    const verdict = accepted?.status === 'False' ? accepted : (ready ?? accepted);
    if (verdict === undefined) return [notReconciled(object)];
    return verdict.status === 'True' ? [] : [problemOf('error', object, verdict)];
  }
  const refusals = accepted?.status === 'False' ? [problemOf('error', object, accepted)] : [];
  // The user corrects the Service, not the objects that are generated from it.
  const inherited = generated.problems
    .filter(({ reason }) => refusals[0]?.reason !== reason)
    .map((problem) =>
      ready?.reason === 'NoReadyPods' && isWithoutPods.has(problem.reason)
        ? problemOf('error', object, ready)
        : { ...problem, object },
    );
  return [...refusals, ...inherited];
}

/** The Service's own condition says the same in its terms. */
const isWithoutPods: ReadonlySet<string> = new Set([
  'NoReadyPods',
  'NoEndpointServes',
  'NoEndpoints',
  'NoRealServers',
  'NoneServing',
]);

export interface GatewaySurroundings {
  /** Undefined if they cannot be read. */
  readonly classes: readonly GatewayClassRecord[] | undefined;
  readonly routes: readonly RouteRecord[];
}

export function describeGateway(
  gateway: GatewayRecord,
  generated: DescribedService | undefined,
  { classes, routes }: GatewaySurroundings,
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
      ? ofAnother(
          base,
          status.addresses.length > 0,
          'ClassNotFound',
          `There is no GatewayClass ${className}.`,
        )
      : ofAnother(base, true, 'OtherClass', `Its GatewayClass ${className} belongs to ${controller}.`);
  }
  // Without the classes, a Gateway that works and has no VirtualService is known to be another controller's.
  if (
    generated === undefined &&
    classes === undefined &&
    conditionOf(status.conditions, 'Programmed', 'True')
  )
    return ofAnother(base, true, 'OtherClass', `Another controller serves its GatewayClass ${className}.`);
  const own = problemsOfGateway(object, gateway, generated?.problems ?? []);
  const listeners = gateway.listeners.map(({ name: listener, hostname, ...port }) => {
    const { conditions = [], attachedRoutes } = status.listeners.find((one) => one.name === listener) ?? {};
    return { name: listener, port: formatPort(port), hostname, attachedRoutes, ...findingOfPart(conditions) };
  });
  const attached = routes.flatMap((route) => describeRoute(route, gateway));
  // A listener repeats the Gateway's error, unless it has a fault of its own.
  const errors = own.filter(({ severity }) => severity === 'error');
  const parts = listeners.filter(
    ({ reason, message }) =>
      errors.length === 0 ||
      (reason !== 'Pending' && reason !== 'Invalid' && !errors.some((one) => one.message.includes(message))),
  );
  const problems = [
    ...own,
    ...parts
      .filter(isFailed)
      .map((one) =>
        problemOf('warning', object, { ...one, message: `Listener ${one.name}: ${one.message}` }),
      ),
    ...attached.filter(isFailed).map((one) => problemOf('warning', one.object, one)),
  ];
  const { conditions } = status;
  return {
    service: { ...base, object, conditions, listeners, routes: attached, ...findingOf(problems, served) },
    problems,
  };
}

/** The VirtualService asks for a RealServer, which the user of a Gateway does not write. */
const withoutBackends = {
  message: 'No route or L7 switch gives it an endpoint.',
  remedy: 'Attach a route whose backend has ready pods. For HTTP and TLS, check that an L7 switch is ready.',
};

function problemsOfGateway(
  object: ObjectRef,
  { generation, status }: GatewayRecord,
  generated: readonly Problem[],
): readonly Problem[] {
  const programmed = conditionOf(status.conditions, 'Programmed');
  if (programmed === undefined || (programmed.observedGeneration ?? 0) < generation)
    return [notReconciled(object)];
  const inherited = generated.map((problem) => ({
    ...problem,
    object,
    ...(problem.reason === 'NoRealServers' && withoutBackends),
  }));
  const refusal = conditionOf(status.conditions, 'Accepted', 'False');
  if (refusal !== undefined) return [problemOf('error', object, refusal), ...inherited];
  // The reasons of the VirtualService are more exact than those of the Gateway API.
  const isTold =
    programmed.status === 'True' || inherited.some(({ message }) => message === programmed.message);
  return isTold ? inherited : [problemOf('error', object, programmed), ...inherited];
}

function describeRoute(route: RouteRecord, gateway: GatewayRecord): readonly RouteOverview[] {
  const { kind, namespace, name, hostnames, backends, parentRefs } = route;
  const isOfGateway = (parent: Readonly<Record<string, unknown>>): boolean =>
    (parent['kind'] ?? 'Gateway') === 'Gateway' &&
    parent['name'] === gateway.name &&
    (parent['namespace'] ?? namespace) === gateway.namespace;
  if (!parentRefs.some(({ written }) => isOfGateway(written))) return [];
  const conditions = conditionsOfRoute(route, isOfGateway);
  return [{ object: { kind, namespace, name }, hostnames, backends, ...findingOfPart(conditions) }];
}

/** Returns the problem of a route whose Gateway is not shown, as one in another namespace. */
export function problemsOfRoute(route: RouteRecord): readonly Problem[] {
  const { kind, namespace, name } = route;
  const finding = findingOfPart(conditionsOfRoute(route, () => true));
  return isFailed(finding) ? [problemOf('warning', { kind, namespace, name }, finding)] : [];
}

function conditionsOfRoute(
  { parents }: RouteRecord,
  isWanted: (parent: Readonly<Record<string, unknown>>) => boolean,
): readonly Condition[] {
  return parents
    .filter(({ controllerName, parentRef }) => controllerName === gatewayController && isWanted(parentRef))
    .flatMap(({ conditions }) => conditions);
}

/** The conditions of listeners and routes that mean trouble if they are true. */
const badIfTrue: ReadonlySet<string> = new Set(['Conflicted', 'PartiallyInvalid', 'OverlappingTLSConfig']);

function findingOfPart(conditions: readonly Condition[]): Finding {
  if (conditions.length === 0)
    return { state: 'Unknown', reason: 'NotReconciled', message: 'It has no status yet.' };
  const failed = conditions.filter(({ type, status }) => status === (badIfTrue.has(type) ? 'True' : 'False'));
  const [first] = failed.toSorted(
    (a, b) => Number(a.type === 'Programmed') - Number(b.type === 'Programmed'),
  );
  if (first === undefined) return { state: 'Ready', reason: 'Accepted', message: '' };
  const isOut = failed.some(({ type }) => type === 'Accepted' || type === 'Programmed');
  return { state: isOut ? 'NotReady' : 'Degraded', reason: first.reason, message: first.message };
}

function isFailed({ state }: Finding): boolean {
  return state === 'NotReady' || state === 'Degraded';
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
    reason: '',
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
  reason: string,
  message: string,
): DescribedService {
  return {
    service: { ...base, reason, message },
    problems: isServed ? [] : [problemOf('warning', base.object, { reason, message })],
  };
}
