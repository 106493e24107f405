import {
  withRealServerSummaries,
  drainsAddress,
  joinFirstEntries,
  formatWeightRange,
  healthCheckTypeOf,
  readRealServerStatus,
  findUnmetReadyCondition,
  warningsCondition,
  withReconcilingOrStalled,
  type HealthCheckType,
  type Condition,
  type UndatedCondition,
  type RealServerConditionType,
  type RealServerResource,
  type RealServerStatus,
  type RealServerStatusEndpoint,
  type VirtualServiceResource,
} from '#api';
import { formatCount, type Problem, type Reason } from '#base';
import type { RealServerSummary, Rejection } from '#plan';
import { describeProbes, type RealServerHealth } from '../directors/fleet-health.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import { uninstalledCondition } from './uninstalled.ts';
import type { RejectedEndpoint, Resolution, ResolvedEndpoint } from '../endpoints/resolve-endpoints.ts';
import type { EndpointWeight } from '#weight-pools';
import { mergeConditions } from '../conditions.ts';
import { hasServingEndpoints, areAllServersDown } from '../endpoints/virtual-service-needs.ts';

export interface RealServerStatusInput {
  readonly realServer: RealServerResource;
  readonly virtualService: VirtualServiceResource | undefined;
  /** The endpoints that were found, those that are rejected (`refused`), and why there are none (`whyEmpty`). */
  readonly resolution: Resolution;
  /** The load-based weights by address, if there are any. */
  readonly weights?: ReadonlyMap<string, EndpointWeight> | undefined;
  /** The weights that `plan` has changed from the configured one, by address. */
  readonly changedWeights?: RealServerSummary['changedWeights'] | undefined;
  /** Set if the API server has rejected the write of a RealServerSlice, so that directors do not get the endpoints. */
  readonly writeRejection?: string | undefined;
  /** The rejections from `plan`, which considers all other objects too. */
  readonly rejections: readonly Rejection[];
  /** The health reports of the directors, or undefined if none reports a failure. */
  readonly health: RealServerHealth | undefined;
  /** The other problems that directors report. @default none */
  readonly reported?: readonly Problem[] | undefined;
  /** The number of directors that serve and have reported. */
  readonly directorCount: number;
  /** Whether lvs-operator is being uninstalled. */
  readonly isWithdrawn?: boolean | undefined;
  /** The conditions that were written last, if the object in the store is older. */
  readonly lastConditions?: readonly Condition[] | undefined;
  /** RFC 3339 */
  readonly now: string;
}

/** The limit on `status.endpoints`, which is only informational. `counts` includes all endpoints. */
const maxListedEndpoints = 50;

/** The status of a RealServer. Every message says what to do, or what the controller waits for. */
export function computeRealServerStatus(input: RealServerStatusInput): RealServerStatus {
  const { realServer, lastConditions, now, health, directorCount } = input;
  const { generation } = realServer.metadata;
  const endpointGroups = groupEndpoints(input);
  const accepted = acceptedCondition(input);
  const resolved = resolvedEndpointsCondition(input, endpointGroups);
  const desired = [
    desiredCondition(
      'Ready',
      input.isWithdrawn === true
        ? { isTrue: false, ...uninstalledCondition }
        : readyCondition(input, { accepted, resolved, endpointGroups }),
      generation,
    ),
    desiredCondition('Accepted', accepted, generation),
    desiredCondition('ResolvedEndpoints', resolved, generation),
    ...healthConditions(input, endpointGroups).map((healthy) =>
      desiredCondition('Healthy', healthy, generation),
    ),
    ...misconfiguredConditions(input).map((warning) =>
      desiredCondition('Misconfigured', warning, generation),
    ),
    ...warningsCondition(listWarnings(input)).map((warning) =>
      desiredCondition('Warnings', { ...warning, isTrue: true }, generation),
    ),
  ];
  const stored = lastConditions ?? storedConditions(realServer);
  const conditions = mergeConditions(stored, desired, now);
  const { refused, draining, serving } = endpointGroups;
  const failures = describeFailures(health);
  const failing = serving.filter(({ address }) => failures.has(address));
  const passing = serving.filter(({ address }) => !failures.has(address));
  const podNames = new Map<string, string | undefined>(
    failing.map(({ address, pod }) => [address, pod?.name]),
  );
  const failingNames = new Set([...failures.keys()].map((address) => podNames.get(address) ?? address));
  return withRealServerSummaries({
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    // Adds Reconciling or Stalled if the RealServer is not Ready.
    conditions: withReconcilingOrStalled(conditions, findUnmetReadyCondition(conditions), { stored, now }),
    counts: {
      endpoints: refused.length + draining.length + serving.length,
      serving: serving.length,
      draining: draining.length,
      ...(health === undefined ? {} : { failing: health.failing }),
    },
    ...(health === undefined
      ? {}
      : { directorsHealthy: `${directorCount - health.failingOn.length}/${directorCount}` }),
    check: checkOf(input),
    weightRange: describeWeights(
      input,
      accepted.isTrue || accepted.reason === 'TooManyEntries' ? serving : [],
    ),
    ...(failures.size > 0 && { failingList: joinFirstEntries([...failingNames].toSorted(), 3) }),
    endpoints: [
      ...refused.slice(0, maxListedEndpoints).map(describeRejected),
      ...draining.slice(0, maxListedEndpoints).map((endpoint) => describeEndpoint(endpoint, input.weights)),
      ...failing.map((endpoint) => describeFailing(endpoint, failures.get(endpoint.address), input)),
      ...passing.slice(0, maxListedEndpoints).map((endpoint) => describeEndpoint(endpoint, input.weights)),
    ].slice(0, maxListedEndpoints),
  });
}

/** Parses only the conditions, because the list of endpoints costs several times as much. */
export function storedConditions({ status }: RealServerResource): readonly Condition[] {
  return readRealServerStatus({ status: { conditions: status?.['conditions'] } }).conditions;
}

interface EndpointGroups {
  /** `message` is a complete sentence. */
  readonly refused: readonly (Omit<RejectedEndpoint, 'why'> & { readonly message: string })[];
  readonly draining: readonly ResolvedEndpoint[];
  readonly serving: readonly ResolvedEndpoint[];
}

/** Groups the endpoints by state. Rejections come from both endpoint resolution and `plan`. */
function groupEndpoints({ realServer, resolution, rejections }: RealServerStatusInput): EndpointGroups {
  const { name } = realServer.metadata;
  const rejectionByAddress = new Map(
    rejections.flatMap((rejection) =>
      rejection.endpoint === undefined || rejection.severity === 'warning'
        ? []
        : [[rejection.endpoint, rejection] as const],
    ),
  );
  const isAccepted = ({ address }: ResolvedEndpoint): boolean => !rejectionByAddress.has(address);
  return {
    refused: [
      ...resolution.refused.map((endpoint) => ({
        ...endpoint,
        message: `${endpoint.address} ${endpoint.why}, so RealServer ${name} cannot use it.`,
      })),
      ...resolution.endpoints.flatMap(({ address, nodeName, pod }) => {
        const rejection = rejectionByAddress.get(address);
        if (rejection === undefined) return [];
        const { reason, message } = rejection;
        return [{ address, reason, message, nodeName, podName: pod?.name }];
      }),
    ],
    draining: resolution.endpoints.filter(
      (endpoint) => endpoint.phase === 'Draining' && isAccepted(endpoint),
    ),
    serving: resolution.endpoints.filter((endpoint) => endpoint.phase === 'Serving' && isAccepted(endpoint)),
  };
}

/**
 * The reason of a condition if the API server has rejected the write of a RealServerSlice. Directors keep using the
 * stored slices.
 */
export const endpointsNotStored = 'EndpointsNotStored';
/** The reason for endpoints that exist but are not allowed. */
export const endpointsRejectedReason = 'EndpointsRefused';

interface PartialCondition {
  readonly isTrue: boolean;
  readonly reason: Reason;
  readonly message: string;
}

function acceptedCondition({
  realServer,
  virtualService,
  rejections,
}: RealServerStatusInput): PartialCondition {
  const { virtualServiceRef } = realServer.spec;
  if (virtualServiceRef === undefined) {
    const message =
      'It has no virtualServiceRef. Only a standalone L7 switch can use it; name a VirtualService.';
    return { isTrue: false, reason: 'VirtualServiceMissing', message };
  }
  const { name } = virtualServiceRef;
  if (virtualService === undefined) {
    const message = `Namespace ${realServer.metadata.namespace} has no VirtualService ${name}.`;
    return { isTrue: false, reason: 'VirtualServiceNotFound', message };
  }
  const rejection = rejections.find(
    // `TooManyEntries` concerns the whole RealServer, although it names the first endpoint that it leaves out.
    ({ severity, endpoint, reason }) =>
      severity === 'error' && (endpoint === undefined || reason === 'TooManyEntries'),
  );
  if (rejection !== undefined) return { isTrue: false, reason: rejection.reason, message: rejection.message };
  return { isTrue: true, reason: 'Accepted', message: `It belongs to VirtualService ${name}.` };
}

function resolvedEndpointsCondition(
  { realServer, resolution, writeRejection }: RealServerStatusInput,
  { refused, serving }: EndpointGroups,
): PartialCondition {
  if (writeRejection !== undefined) {
    const message = `The API server does not store the endpoints, so directors do not know the new ones: ${writeRejection}`;
    return { isTrue: false, reason: endpointsNotStored, message };
  }
  if (realServer.spec.refuse !== undefined)
    return {
      isTrue: true,
      reason: 'Refusing',
      message: 'There are none: the directors refuse these clients.',
    };
  const { endpoints, whyEmpty } = resolution;
  // On the address of a node, only that node's pods are used. Pods on other nodes are a fault only if no endpoint
  // serves.
  const first = refused.find(({ reason }) => reason !== 'PodOnOtherNode' || serving.length === 0);
  if (first !== undefined) {
    const others = refused.length === 1 ? '' : ` ${refused.length - 1} more are refused, too.`;
    return { isTrue: false, reason: endpointsRejectedReason, message: `${first.message}${others}` };
  }
  if (endpoints.length === 0) {
    return { isTrue: false, ...(whyEmpty ?? { reason: 'NoEndpoints', message: 'There are no endpoints.' }) };
  }
  return { isTrue: true, reason: 'Resolved', message: 'All endpoints are known.' };
}

function misconfiguredConditions({
  resolution: { warnings = [] },
}: RealServerStatusInput): readonly PartialCondition[] {
  const message = warnings.map((warning) => warning.message).join(' ');
  return warnings.slice(0, 1).map(({ reason }) => ({ isTrue: true, reason, message }));
}

/**
 * Returns the warnings of `plan` and of the directors. Directors' reports are left out if they repeat a rejection of
 * the controller, or only say that the director has not seen a new VirtualService yet.
 */
function listWarnings({ rejections, reported = [] }: RealServerStatusInput): readonly Problem[] {
  const repeatedReasons = new Set([...rejections.map(({ reason }) => reason), ...reasonsFromVirtualService]);
  return [
    ...rejections.filter(({ severity }) => severity === 'warning'),
    ...reported.filter(({ reason }) => !repeatedReasons.has(reason)),
  ];
}

/**
 * The reasons in the status of a RealServer that only repeat the state of its VirtualService. `NoneUp` means that all
 * servers of the VirtualService fail their checks.
 */
export const reasonsFromVirtualService: readonly Reason[] = [
  'VirtualServiceNotFound',
  'VirtualServiceNotAccepted',
  'Uninstalled',
  'NoneUp',
];

function checkOf({ realServer: { spec }, virtualService }: RealServerStatusInput): HealthCheckType {
  return spec.refuse === undefined
    ? healthCheckTypeOf(spec.healthCheck ?? virtualService?.spec.healthCheck)
    : 'none';
}

/** Returns no condition if there is no health check, or no director has reported yet. */
function healthConditions(
  input: RealServerStatusInput,
  { serving }: EndpointGroups,
): readonly PartialCondition[] {
  const { health, directorCount } = input;
  if (checkOf(input) === 'none' || directorCount === 0) return [];
  if (health === undefined) {
    const message =
      serving.length === 0
        ? 'No endpoint is in use, so no check fails.'
        : 'All endpoints pass their checks on every director.';
    return [{ isTrue: true, reason: 'Passing', message }];
  }
  const message =
    `The check fails for up to ${formatCount(health.failing, 'endpoint')} on ${describeDirectors(health.failingOn)}; ` +
    `see status.endpoints.${describeProbes(health.checks.map(({ reason }) => reason))}`;
  return [{ isTrue: false, reason: 'Failing', message }];
}

function readyCondition(
  { realServer, virtualService, resolution, health }: RealServerStatusInput,
  {
    accepted,
    resolved,
    endpointGroups,
  }: {
    readonly accepted: PartialCondition;
    readonly resolved: PartialCondition;
    readonly endpointGroups: EndpointGroups;
  },
): PartialCondition {
  if (!accepted.isTrue) return accepted;
  if (realServer.spec.state === 'Drained') {
    return {
      isTrue: true,
      reason: 'Drained',
      message: 'It takes no new connections, because of its spec.state.',
    };
  }
  if (resolved.reason === endpointsNotStored) return resolved;
  if (realServer.spec.refuse !== undefined)
    return {
      isTrue: true,
      reason: 'Refusing',
      message: 'The directors refuse the clients that are sent here.',
    };
  if (endpointGroups.serving.length > 0) {
    const stateText =
      realServer.spec.weight === 0
        ? 'are ready, but get no new connections with weight 0'
        : 'take new connections';
    if (health === undefined && realServer.spec.backup === true && realServer.spec.weight > 0)
      return {
        isTrue: true,
        reason: 'Standby',
        message: 'Endpoints take new connections while too few other servers are up.',
      };
    if (health === undefined) return { isTrue: true, reason: 'Serving', message: `Endpoints ${stateText}.` };
    const message = 'The directors have its endpoints, but health checks fail; see the condition Healthy.';
    // While other RealServers serve, this one's failure is a partial fault.
    return virtualService !== undefined && areAllServersDown(virtualService)
      ? { isTrue: false, reason: 'NoneUp', message }
      : { isTrue: true, reason: 'Degraded', message };
  }
  // A RealServer without pods, such as a canary that is scaled to zero, is Ready while others serve. Without other
  // servers it is not, so that a user can wait for the first pods of a service.
  const isIdle = resolution.whyEmpty?.hasNoPods === true && endpointGroups.refused.length === 0;
  if (isIdle && virtualService !== undefined && hasServingEndpoints(virtualService))
    return {
      isTrue: true,
      reason: 'Idle',
      message: `${resolved.message} Other RealServers take the clients.`,
    };
  if (!resolved.isTrue) return resolved;
  return {
    isTrue: false,
    reason: 'NoEndpointServes',
    message: 'All endpoints are terminating or not ready; see status.endpoints.',
  };
}

function desiredCondition(
  type: RealServerConditionType,
  { isTrue, reason, message }: PartialCondition,
  observedGeneration: number | undefined,
): UndatedCondition<RealServerConditionType> {
  return {
    type,
    status: isTrue ? 'True' : 'False',
    reason,
    message,
    ...(observedGeneration === undefined ? {} : { observedGeneration }),
  };
}

/** Returns a sentence for each address that fails its check. With `deliverTo: Node`, these are addresses of nodes. */
function describeFailures(health: RealServerHealth | undefined): ReadonlyMap<string, string> {
  const byAddress = Map.groupBy(health?.checks ?? [], ({ server }) =>
    server.replace(/^\[?(.*?)\]?:\d+$/, '$1'),
  );
  return new Map(
    [...byAddress].map(([address, checks]) => {
      const directors = describeDirectors([...new Set(checks.map(({ director }) => director))]);
      const cause = checks[0]?.cause;
      return [address, `Fails on ${directors}${cause === undefined ? '' : `: ${cause}`}.`];
    }),
  );
}

function describeWeights(
  { realServer: { spec }, weights, changedWeights }: RealServerStatusInput,
  serving: readonly ResolvedEndpoint[],
): string {
  return formatWeightRange(
    serving.map(({ address }) => {
      const planned = drainsAddress(spec, address) ? 0 : (changedWeights?.[address] ?? spec.weight);
      // `plan` learns of a new load-based weight only from the slice. It is taken from `weights` instead, which saves a
      // second status write.
      return planned === 0 ? 0 : (weights?.get(address)?.effectiveWeight ?? planned);
    }),
  );
}

function describeFailing(
  endpoint: ResolvedEndpoint,
  checkFailure: string | undefined,
  { weights, changedWeights }: RealServerStatusInput,
): RealServerStatusEndpoint {
  const described = { ...describeEndpoint(endpoint, weights), checkFailure };
  if (changedWeights?.[endpoint.address] !== 0) return described;
  return {
    ...described,
    phase: 'Excluded',
    reason: 'HealthCheckFailed',
    ...(weights && { effectiveWeight: 0 }),
  };
}

function describeEndpoint(
  { address, phase, reason, nodeName, pod }: ResolvedEndpoint,
  weights: ReadonlyMap<string, EndpointWeight> | undefined,
): RealServerStatusEndpoint {
  const weight = weights?.get(address);
  return {
    address,
    phase,
    ...(reason === undefined ? {} : { reason }),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(pod === undefined ? {} : { podName: pod.name }),
    ...(weight === undefined ? {} : describeWeight(weight)),
  };
}

function describeWeight({ configuredWeight, advisedWeight, effectiveWeight, reason }: EndpointWeight) {
  return {
    configuredWeight,
    ...(advisedWeight === undefined ? {} : { advisedWeight }),
    effectiveWeight,
    weightReason: reason,
  };
}

function describeRejected({
  address,
  reason,
  nodeName,
  podName,
}: EndpointGroups['refused'][number]): RealServerStatusEndpoint {
  return {
    address,
    phase: 'Excluded',
    reason,
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(podName === undefined ? {} : { podName }),
  };
}
