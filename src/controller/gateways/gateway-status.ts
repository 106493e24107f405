import {
  isRealServerWarning,
  readVirtualServiceStatus,
  isProgress,
  readWarnings,
  warningsCondition,
  withProgress,
  isStalled,
  type VirtualServiceResource,
  type VirtualServiceStatus,
  type Blocker,
} from '#api';
import { isEqualJson, type Problem, type Reason } from '#base';
import type {
  GatewayAddress,
  GatewayListener,
  GatewayRecord,
  GatewayStatus,
  ListenerSetRecord,
  ListenerStatus,
} from '#cluster';
import { isIngressRoute, lacksPublicAddress, needsSwitch, type AttachedListener } from '#gateway';
import { annotationKey, readAnnotations } from '../services/annotations.ts';
import { addressNotKept } from '../addresses/assign-addresses.ts';
import { uninstalled } from '../status/uninstalled.ts';
import {
  checkClientCas,
  checkListenerCertificates,
  isUnused,
  clientCertificateConditions,
  remarkOnCertificates,
  type CertificateWorld,
} from './certificate-status.ts';
import { routabilityProblems } from './gateway-addresses.ts';
import { obstacleOf, type ClusterParts } from './listener-obstacles.ts';
import { fails, holds, withConditions, type DesiredCondition } from './own-conditions.ts';

export interface GatewayStatusInput {
  /** The result of `clientPreservingMethod`. @default DR */
  readonly method?: string;
  readonly gateway: GatewayRecord;
  /** They include those of its ListenerSets, whose problems do not show in the Gateway's status. */
  readonly listeners: readonly AttachedListener[];
  /** Why the spec as a whole is not accepted. */
  readonly problems: readonly Problem[];
  /** The desired spec of the VirtualService, or undefined if the Gateway needs none. */
  readonly wanted: VirtualServiceResource['spec'] | undefined;
  /** Messages about the parts of its policy that L7 switches do not support. */
  readonly limits: readonly string[];
  /** The stored VirtualService, if there is one. */
  readonly virtualService: VirtualServiceResource | undefined;
  /** Why the API server does not store the generated objects. */
  readonly rejection: Problem | undefined;
  readonly cluster: ClusterParts;
  readonly certificates: CertificateWorld;
  /** RFC 3339 */
  readonly now: string;
}

/** Computes the status of a Gateway, and preserves the conditions of other controllers. */
export function gatewayStatus(input: GatewayStatusInput): GatewayStatus {
  const { gateway, listeners, now } = input;
  const { generation, status } = gateway;
  const isClosed = lacksPublicAddress(gateway);
  const accepted = acceptedCondition(input);
  const served = input.virtualService && readVirtualServiceStatus(input.virtualService);
  const ofDirectors = programmedCondition(input, accepted, served);
  const programmed = (ofDirectors.status === 'True' ? unlessListening(input) : undefined) ?? ofDirectors;
  const clients = (served?.conditions ?? [])
    .filter(({ type }) => type === 'ClientsServed')
    .map(({ type, reason, message }) => fails(type, reason, message));
  const desired = [
    accepted,
    programmed,
    ...clients,
    ...warningsCondition([
      ...(isClosed ? [] : routabilityProblems(gateway)),
      ...readWarnings(served?.conditions ?? []).filter(isOfGateway),
    ]),
    ...clientCertificateConditions(gateway, input.certificates),
  ];
  const serving =
    accepted.status === 'True' ? listeners.filter((one) => !isOwn(one) && !isSilent(one, input)) : [];
  const attachedListenerSets = new Set(serving.map(({ listener }) => listener.origin?.set)).size;
  const conditions = withConditions(status.conditions, desired, { generation, now }).filter(
    ({ type }) =>
      !passingTypes.includes(type) || desired.some((desiredCondition) => desiredCondition.type === type),
  );
  const failed = [accepted, programmed].find((one) => one.status !== 'True');
  // The Gateway API asks for the reason Invalid even if the certificate is about to be issued.
  const isAwaiting = ofDirectors.status === 'True' && awaitsCertificate(input);
  const obstacle = failed && {
    ...toObstacle(isAwaiting ? { ...failed, reason: 'Pending' } : failed, served),
    observedGeneration: generation,
  };
  return {
    conditions: withProgress(conditions, obstacle, { stored: status.conditions, now }),
    addresses: isClosed ? [] : addressesOf(status.addresses, served),
    listeners: listeners
      .filter(isOwn)
      .map((listener) => listenerStatus(listener, ofDirectors, input, gateway)),
    ...((attachedListenerSets > 0 || 'attachedListenerSets' in status) && { attachedListenerSets }),
  };
}

/** Returns a function that computes the status of a listener of a ListenerSet. */
export function listenerStatuses(input: GatewayStatusInput) {
  const served = input.virtualService && readVirtualServiceStatus(input.virtualService);
  const ofDirectors = programmedCondition(input, acceptedCondition(input), served);
  return (attached: AttachedListener, set: ListenerSetRecord) =>
    listenerStatus(attached, ofDirectors, input, set);
}

/** Listeners and routes report the faults of single ports and backends themselves. */
function isOfGateway(warning: Problem): boolean {
  return !isRealServerWarning(warning) && warning.reason !== 'PortDown';
}

function isOwn({ listener }: AttachedListener): boolean {
  return listener.origin === undefined;
}

/** Whether a listener accepts no clients until a user repairs it. */
export function isSilent(
  attached: AttachedListener,
  { gateway, certificates }: Pick<GatewayStatusInput, 'gateway' | 'certificates'>,
): boolean {
  const trouble = checkListenerCertificates(gateway, attached, certificates);
  return attached.problem !== undefined || (trouble?.isWithout === true && trouble.status === 'False');
}

/**
 * Returns the status of a Gateway that we no longer serve.
 * @returns undefined if it shows no address of ours, for example because another controller has written it since
 */
export function withoutAddresses(
  { status, generation }: GatewayRecord,
  virtualService: VirtualServiceResource | undefined,
  now: string,
): GatewayStatus | undefined {
  const own = virtualService && readVirtualServiceStatus(virtualService).addresses;
  if (!status.addresses.some(({ value }) => own?.some(({ ip }) => ip === value) ?? true)) return undefined;
  const desiredCondition = fails('Programmed', 'Pending', 'lvs-operator no longer serves it.');
  const conditions = withConditions(status.conditions, [desiredCondition], { generation, now });
  // The next controller would never remove Reconciling or Stalled.
  return { conditions: conditions.filter((one) => !isProgress(one)), addresses: [], listeners: [] };
}

/** The conditions that exist only while something is unfinished or wrong, or with a setting. */
const passingTypes: readonly string[] = [
  'ClientsServed',
  'Warnings',
  'ResolvedRefs',
  'InsecureFrontendValidationMode',
];

/** The reasons of the Gateway API are few. Where the message is that of the VirtualService, its verdict is more exact. */
function toObstacle({ reason, message }: Problem, served: VirtualServiceStatus | undefined): Blocker {
  const cause = served?.conditions.find((one) => isProgress(one) && one.message === message);
  const mayEnd =
    cause === undefined ? reason === 'Pending' || reason === 'NoResources' : cause.type === 'Reconciling';
  return { reason, message, isFinal: !mayEnd };
}

function awaitsCertificate({ gateway, listeners, certificates }: GatewayStatusInput): boolean {
  return listeners
    .filter((one) => one.problem === undefined && isOwn(one))
    .some((one) => checkListenerCertificates(gateway, one, certificates)?.isAwaited === true);
}

function acceptedCondition({
  gateway,
  listeners,
  problems,
  certificates,
}: GatewayStatusInput): DesiredCondition {
  const type = 'Accepted';
  const [first] = problems;
  if (first !== undefined) {
    const message = problems.map((problem) => problem.message).join(' ');
    return fails(type, first.reason, message);
  }
  const own = listeners.filter(isOwn);
  const refused = own.filter(({ problem }) => problem !== undefined);
  const silent = own.filter((attached) => isSilent(attached, { gateway, certificates }));
  if (silent.length === 0) return holds(type, 'Accepted', 'All listeners are accepted.');
  const names = silent.map(({ listener }) => listener.name).join(', ');
  const causes = new Set(refused.map(({ problem }) => problem?.message));
  const why = causes.size === 0 ? '; see its conditions.' : `. ${[...causes].join(' ')}`;
  const message = `Listener ${names} of Gateway ${gateway.name} accepts no clients${why}`;
  return listeners.some(({ problem }) => problem === undefined)
    ? holds(type, 'ListenersNotValid', message)
    : fails(type, 'ListenersNotValid', message);
}

function programmedCondition(
  { gateway, listeners, wanted, virtualService, rejection: ofWrite, cluster }: GatewayStatusInput,
  accepted: DesiredCondition,
  status: VirtualServiceStatus | undefined,
): DesiredCondition {
  const type = 'Programmed';
  if (accepted.status === 'False') return fails(type, 'Invalid', accepted.message);
  if (ofWrite !== undefined) return fails(type, 'NoResources', ofWrite.message);
  const obstacles = listeners
    .filter(({ problem }) => problem === undefined)
    .map((listener) => obstacleOf(listener, cluster));
  const [obstacle] = obstacles;
  if (obstacle !== undefined && !obstacles.includes(undefined))
    return fails(type, obstacle.reason, [...new Set(obstacles.map((one) => one?.message))].join(' '));
  if (
    status === undefined ||
    status.observedGeneration !== virtualService?.metadata.generation ||
    !isEqualJson(virtualService?.spec, wanted)
  )
    return fails(type, 'Pending', 'The directors have not programmed the current listeners yet.');
  const own = status.conditions.filter(({ status: holding }) => holding === 'False');
  const rejection = own.find((condition) => condition.type === 'Accepted');
  if (rejection !== undefined)
    return fails(type, reasonOfRejection(rejection.reason, gateway), rejection.message);
  const unassigned = own.find((condition) => condition.type === 'AddressAssigned');
  if (unassigned?.reason === 'AddressNotStored') return fails(type, 'AddressNotAssigned', unassigned.message);
  const pending = own.find((condition) => condition.type === 'Programmed');
  if (pending?.reason === 'DirectorsPending' && isStalled(status.conditions))
    return fails(type, 'Pending', pending.message);
  if ((status.counts?.programmed ?? 0) > 0)
    return holds(type, 'Programmed', 'Directors have programmed its listeners.');
  if (pending?.reason === 'NoDirectors') return fails(type, 'NoResources', pending.message);
  const last = gateway.status.conditions.find((condition) => condition.type === type);
  // Directors keep serving the previous version until they have programmed a new pod or weight.
  const isChanging =
    pending?.reason === 'DirectorsPending' && last?.observedGeneration === gateway.generation;
  if (isChanging && last?.status === 'True') return holds(type, last.reason, last.message);
  return fails(type, 'Pending', pending?.message ?? 'No director has reported yet.');
}

/**
 * Returns why a Gateway that directors serve is not Programmed: a new listener does not accept connections yet, or no
 * listener does. One that needs a repair does not hold back the others.
 */
function unlessListening(input: GatewayStatusInput): DesiredCondition | undefined {
  const troubles = input.listeners
    .filter((attached) => attached.problem === undefined && isOwn(attached))
    .filter((attached) => !isUnused(attached))
    .map((listener) => troubleOf(listener, input));
  const trouble =
    troubles.find((one) => one?.reason === 'Pending') ??
    (troubles.includes(undefined) ? undefined : troubles[0]);
  return trouble && fails('Programmed', trouble.reason, trouble.message);
}

/** Returns why a valid listener accepts no connections, even if directors have programmed it. */
function troubleOf(
  attached: AttachedListener,
  { gateway, certificates, cluster }: GatewayStatusInput,
): Problem | undefined {
  const { listener } = attached;
  const trouble = checkListenerCertificates(gateway, attached, certificates);
  if (trouble?.isWithout === true)
    return { reason: trouble.status === 'Unknown' ? 'Pending' : 'Invalid', message: trouble.message };
  const shouldBeOpen = needsSwitch(listener) && !isUnused(attached);
  return obstacleOf(attached, cluster) ?? (shouldBeOpen ? cluster.closedPorts.get(listener.port) : undefined);
}

/** The address-related rejections of the VirtualService that may clear without a change to the Gateway. */
const notAssignedYet: ReadonlySet<string> = new Set([
  'AddressNotFree',
  'NamespaceLimitReached',
  'NoDefaultPool',
  'PoolExhausted',
  'PoolNotFound',
]);

/** Maps a rejection to the Gateway API's reasons, which distinguish an unassigned address from an unusable one. */
function reasonOfRejection(reason: Reason, { addresses }: GatewayRecord): Reason {
  if (notAssignedYet.has(reason)) return 'AddressNotAssigned';
  const isNamed = addresses.some(({ value }) => value !== '');
  if (reason === 'NamespaceNotAdmitted' && !isNamed) return 'AddressNotAssigned';
  const isOfAddress =
    reason.startsWith('Address') || reason === 'NamespaceNotAdmitted' || reason === 'Conflicted';
  return isOfAddress ? 'AddressNotUsable' : 'Invalid';
}

/**
 * Returns the addresses to publish. As for Services, a published address stays while the VirtualService has it, because
 * directors come and go.
 */
function addressesOf(
  published: readonly GatewayAddress[],
  status: VirtualServiceStatus | undefined,
): readonly GatewayAddress[] {
  // Its first address is taken from here, so it must still be here when that is decided.
  const desiredCondition = status?.conditions.find(({ type }) => type === 'Accepted');
  if (status === undefined || desiredCondition === undefined || desiredCondition.reason === addressNotKept)
    return published;
  const { addresses, conditions, counts } = status;
  if (conditions.some(({ reason }) => reason === uninstalled.reason)) return [];
  const isServed = (counts?.programmed ?? 0) > 0;
  return addresses
    .filter(({ ip }) => isServed || published.some(({ value }) => value === ip))
    .map(({ ip }) => ({ type: 'IPAddress', value: ip }));
}

/** Returns notes for the user about an L7 listener, such as that servers see a director's address, not the client's. */
function remarksOf(
  listener: GatewayListener,
  { gateway, limits, method = 'DR' }: Pick<GatewayStatusInput, 'gateway' | 'limits' | 'method'>,
): readonly string[] {
  if (!needsSwitch(listener)) return [];
  const annotation = annotationKey('forwarding');
  const address = `X-Forwarded-For has an address of a director. With the annotation ${annotation}: ${method} it has the client's.`;
  const isKept = readAnnotations(gateway).forwarding !== undefined;
  const hasNoHeaders = listener.protocol === 'TLS';
  const { options = [] } = listener.tls ?? {};
  const unread =
    options.length === 0 ? [] : [`The L7 switch does not support tls.options ${options.join(', ')}.`];
  return [...(isKept || hasNoHeaders ? [] : [address]), ...unread, ...limits];
}

function basisOf(
  type: string,
  { status, reason, message }: Omit<DesiredCondition, 'type'>,
): DesiredCondition {
  return { type, status, reason, message };
}

function listenerStatus(
  attached: AttachedListener,
  ofDirectors: DesiredCondition,
  input: GatewayStatusInput,
  { generation, status }: GatewayRecord | ListenerSetRecord,
): ListenerStatus {
  const { gateway, certificates, cluster, now } = input;
  const { listener, supportedKinds, hasInvalidKinds, problem, routes } = attached;
  const obstacle = troubleOf(attached, input);
  // Its port cannot open before directors serve the Gateway, so their reason is the cause.
  const isEffect = ofDirectors.status !== 'True' && obstacle === cluster.closedPorts.get(listener.port);
  const unhindered =
    ofDirectors.status === 'True' && isUnused(attached)
      ? holds('Programmed', 'NoIngressWithTLS', 'It accepts clients as soon as an Ingress has a certificate.')
      : ofDirectors;
  const programmed =
    obstacle === undefined || isEffect ? unhindered : fails('Programmed', obstacle.reason, obstacle.message);
  const [{ protocol }, { name }] = [listener, listener.origin ?? listener];
  const ofClients = checkClientCas(gateway, listener, certificates);
  const isUnchecked = ofClients?.isWithout === true && ofClients.status === 'False';
  const rejection = problem ?? (isUnchecked ? { ...ofClients, reason: 'NoValidCACertificate' } : undefined);
  const trouble = checkListenerCertificates(gateway, attached, certificates);
  const remark = remarkOnCertificates(gateway, listener, certificates);
  const isConflicted = problem?.reason === 'ProtocolConflict' || problem?.reason === 'HostnameConflict';
  const desired = [
    rejection === undefined
      ? holds('Accepted', 'Accepted', ['The listener is accepted.', ...remarksOf(listener, input)].join(' '))
      : fails('Accepted', rejection.reason, rejection.message),
    isConflicted
      ? holds('Conflicted', problem.reason, problem.message)
      : fails('Conflicted', 'NoConflicts', 'No other listener has its port.'),
    hasInvalidKinds
      ? fails(
          'ResolvedRefs',
          'InvalidRouteKinds',
          `allowedRoutes.kinds lists route kinds that are incompatible with ${protocol}.`,
        )
      : trouble === undefined
        ? holds('ResolvedRefs', 'ResolvedRefs', `All references are resolved.${remark}`)
        : { ...basisOf('ResolvedRefs', trouble), message: trouble.message + remark },
    problem !== undefined
      ? fails('Programmed', isConflicted ? problem.reason : 'Invalid', problem.message)
      : programmed,
  ];
  const stored = status.listeners.find((known) => known.name === name);
  return {
    name,
    supportedKinds,
    attachedRoutes: routes.filter((route) => !isIngressRoute(route)).length,
    conditions: withConditions(stored?.conditions ?? [], desired, { generation, now }),
  };
}
