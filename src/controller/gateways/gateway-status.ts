import {
  isRealServerWarning,
  readVirtualServiceStatus,
  isProgressCondition,
  readWarnings,
  warningsCondition,
  withReconcilingOrStalled,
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
import { uninstalledCondition } from '../status/uninstalled.ts';
import {
  checkClientCas,
  checkListenerCertificates,
  isUnusedTlsListener,
  clientCertificateConditions,
  describeCertificateWarnings,
  type CertificateLookup,
} from './certificate-status.ts';
import { routabilityProblems } from './gateway-addresses.ts';
import { findMissingPrerequisite, type ListenerPrerequisites } from './listener-blockers.ts';
import { falseCondition, trueCondition, withConditions, type DesiredCondition } from './own-conditions.ts';

export interface GatewayStatusInput {
  /** The forwarding method that would keep client addresses, for advice in messages. @default DR */
  readonly clientIpMethod?: string;
  readonly gateway: GatewayRecord;
  /** All listeners, including those of its ListenerSets, whose problems do not show in the Gateway's status. */
  readonly listeners: readonly AttachedListener[];
  /** Why the spec as a whole is not accepted. */
  readonly problems: readonly Problem[];
  /** The desired spec of the VirtualService, or undefined if the Gateway needs none. */
  readonly desiredSpec: VirtualServiceResource['spec'] | undefined;
  /** Messages about the parts of its policy that L7 switches do not support. */
  readonly unsupportedSettings: readonly string[];
  /** The stored VirtualService, if there is one. */
  readonly virtualService: VirtualServiceResource | undefined;
  /** Why the API server does not store the generated objects. */
  readonly writeRejection: Problem | undefined;
  /** What listeners need from the cluster, such as the CRDs of routes and ready L7 switches. */
  readonly cluster: ListenerPrerequisites;
  readonly certificates: CertificateLookup;
  /** RFC 3339 */
  readonly now: string;
}

/** Computes the status of a Gateway, and preserves the conditions of other controllers. */
export function gatewayStatus(input: GatewayStatusInput): GatewayStatus {
  const { gateway, listeners, now } = input;
  const { generation, status } = gateway;
  const hasNoPublicAddress = lacksPublicAddress(gateway);
  const accepted = acceptedCondition(input);
  const serviceStatus = input.virtualService && readVirtualServiceStatus(input.virtualService);
  // `Programmed` as far as the directors are concerned. It ignores whether the L7 switches listen yet.
  const directorsCondition = programmedCondition(input, accepted, serviceStatus);
  const programmed =
    (directorsCondition.status === 'True' ? findNotListeningCondition(input) : undefined) ??
    directorsCondition;
  const clientsServedConditions = (serviceStatus?.conditions ?? [])
    .filter(({ type }) => type === 'ClientsServed')
    .map(({ type, reason, message }) => falseCondition(type, reason, message));
  const desired = [
    accepted,
    programmed,
    ...clientsServedConditions,
    ...warningsCondition([
      ...(hasNoPublicAddress ? [] : routabilityProblems(gateway)),
      ...readWarnings(serviceStatus?.conditions ?? []).filter(isGatewayWideWarning),
    ]),
    ...clientCertificateConditions(gateway, input.certificates),
  ];
  const servingSetListeners =
    accepted.status === 'True'
      ? listeners.filter((attached) => !isInGatewaySpec(attached) && !isListenerBroken(attached, input))
      : [];
  const attachedListenerSets = new Set(servingSetListeners.map(({ listener }) => listener.origin?.set)).size;
  const conditions = withConditions(status.conditions, desired, { generation, now }).filter(
    ({ type }) =>
      !transientTypes.includes(type) || desired.some((desiredCondition) => desiredCondition.type === type),
  );
  const failed = [accepted, programmed].find((condition) => condition.status !== 'True');
  // The Gateway API asks for the reason Invalid even if the certificate is about to be issued.
  const isAwaitingCertificate = directorsCondition.status === 'True' && awaitsCertificate(input);
  // The blocker is what keeps the Gateway from working. `withReconcilingOrStalled` turns it into the condition Reconciling
  // or Stalled.
  const blocker = failed && {
    ...toBlocker(isAwaitingCertificate ? { ...failed, reason: 'Pending' } : failed, serviceStatus),
    observedGeneration: generation,
  };
  return {
    conditions: withReconcilingOrStalled(conditions, blocker, { stored: status.conditions, now }),
    addresses: hasNoPublicAddress ? [] : addressesOf(status.addresses, serviceStatus),
    listeners: listeners
      .filter(isInGatewaySpec)
      .map((listener) => listenerStatus(listener, directorsCondition, input, gateway)),
    ...((attachedListenerSets > 0 || 'attachedListenerSets' in status) && { attachedListenerSets }),
  };
}

/** Returns a function that computes the status of a listener of a ListenerSet. */
export function createListenerStatusOf(input: GatewayStatusInput) {
  const serviceStatus = input.virtualService && readVirtualServiceStatus(input.virtualService);
  const directorsCondition = programmedCondition(input, acceptedCondition(input), serviceStatus);
  return (attached: AttachedListener, set: ListenerSetRecord) =>
    listenerStatus(attached, directorsCondition, input, set);
}

/**
 * Whether a warning of the VirtualService belongs in the Gateway's status. Listeners and routes report the faults of
 * single ports and backends themselves.
 */
function isGatewayWideWarning(warning: Problem): boolean {
  return !isRealServerWarning(warning) && warning.reason !== 'PortDown';
}

/** Whether a listener is in the Gateway's own spec, and not in a ListenerSet. */
function isInGatewaySpec({ listener }: AttachedListener): boolean {
  return listener.origin === undefined;
}

/** Whether a listener accepts no clients until a user repairs it. */
export function isListenerBroken(
  attached: AttachedListener,
  { gateway, certificates }: Pick<GatewayStatusInput, 'gateway' | 'certificates'>,
): boolean {
  const certificateProblem = checkListenerCertificates(gateway, attached, certificates);
  return (
    attached.problem !== undefined ||
    (certificateProblem?.hasNoCertificate === true && certificateProblem.status === 'False')
  );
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
  const ourAddresses = virtualService && readVirtualServiceStatus(virtualService).addresses;
  if (!status.addresses.some(({ value }) => ourAddresses?.some(({ ip }) => ip === value) ?? true))
    return undefined;
  const desiredCondition = falseCondition('Programmed', 'Pending', 'lvs-operator no longer serves it.');
  const conditions = withConditions(status.conditions, [desiredCondition], { generation, now });
  // The next controller would never remove Reconciling or Stalled.
  return {
    conditions: conditions.filter((condition) => !isProgressCondition(condition)),
    addresses: [],
    listeners: [],
  };
}

/**
 * The conditions that a Gateway has only at times: while something is unfinished or wrong, or while its spec has the
 * setting that they concern.
 */
const transientTypes: readonly string[] = [
  'ClientsServed',
  'Warnings',
  'ResolvedRefs',
  'InsecureFrontendValidationMode',
];

/**
 * Decides whether a failed condition may end by itself (Reconciling) or needs a user (Stalled). The Gateway API has few
 * reasons, so if the message comes from the VirtualService, that object's own Reconciling or Stalled decides.
 */
function toBlocker({ reason, message }: Problem, serviceStatus: VirtualServiceStatus | undefined): Blocker {
  const cause = serviceStatus?.conditions.find(
    (condition) => isProgressCondition(condition) && condition.message === message,
  );
  const mayEnd =
    cause === undefined ? reason === 'Pending' || reason === 'NoResources' : cause.type === 'Reconciling';
  return { reason, message, needsUserAction: !mayEnd };
}

function awaitsCertificate({ gateway, listeners, certificates }: GatewayStatusInput): boolean {
  return listeners
    .filter((attached) => attached.problem === undefined && isInGatewaySpec(attached))
    .some((attached) => checkListenerCertificates(gateway, attached, certificates)?.isAwaited === true);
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
    return falseCondition(type, first.reason, message);
  }
  const gatewayListeners = listeners.filter(isInGatewaySpec);
  const rejected = gatewayListeners.filter(({ problem }) => problem !== undefined);
  const broken = gatewayListeners.filter((attached) => isListenerBroken(attached, { gateway, certificates }));
  if (broken.length === 0) return trueCondition(type, 'Accepted', 'All listeners are accepted.');
  const names = broken.map(({ listener }) => listener.name).join(', ');
  const causes = new Set(rejected.map(({ problem }) => problem?.message));
  const why = causes.size === 0 ? '; see its conditions.' : `. ${[...causes].join(' ')}`;
  const message = `Listener ${names} of Gateway ${gateway.name} accepts no clients${why}`;
  return listeners.some(({ problem }) => problem === undefined)
    ? trueCondition(type, 'ListenersNotValid', message)
    : falseCondition(type, 'ListenersNotValid', message);
}

function programmedCondition(
  { gateway, listeners, desiredSpec, virtualService, writeRejection, cluster }: GatewayStatusInput,
  accepted: DesiredCondition,
  status: VirtualServiceStatus | undefined,
): DesiredCondition {
  const type = 'Programmed';
  if (accepted.status === 'False') return falseCondition(type, 'Invalid', accepted.message);
  if (writeRejection !== undefined) return falseCondition(type, 'NoResources', writeRejection.message);
  const blockers = listeners
    .filter(({ problem }) => problem === undefined)
    .map((listener) => findMissingPrerequisite(listener, cluster));
  const [blocker] = blockers;
  if (blocker !== undefined && !blockers.includes(undefined))
    return falseCondition(
      type,
      blocker.reason,
      [...new Set(blockers.map((problem) => problem?.message))].join(' '),
    );
  if (
    status === undefined ||
    status.observedGeneration !== virtualService?.metadata.generation ||
    !isEqualJson(virtualService?.spec, desiredSpec)
  )
    return falseCondition(type, 'Pending', 'The directors have not programmed the current listeners yet.');
  const failed = status.conditions.filter(({ status: conditionStatus }) => conditionStatus === 'False');
  const rejection = failed.find((condition) => condition.type === 'Accepted');
  if (rejection !== undefined)
    return falseCondition(type, reasonOfRejection(rejection.reason, gateway), rejection.message);
  const unassigned = failed.find((condition) => condition.type === 'AddressAssigned');
  if (unassigned?.reason === 'AddressNotStored')
    return falseCondition(type, 'AddressNotAssigned', unassigned.message);
  const pending = failed.find((condition) => condition.type === 'Programmed');
  if (pending?.reason === 'DirectorsPending' && isStalled(status.conditions))
    return falseCondition(type, 'Pending', pending.message);
  if ((status.counts?.programmed ?? 0) > 0)
    return trueCondition(type, 'Programmed', 'Directors have programmed its listeners.');
  if (pending?.reason === 'NoDirectors') return falseCondition(type, 'NoResources', pending.message);
  const last = gateway.status.conditions.find((condition) => condition.type === type);
  // Directors keep serving the previous version until they have programmed a new pod or weight.
  const isChanging =
    pending?.reason === 'DirectorsPending' && last?.observedGeneration === gateway.generation;
  if (isChanging && last?.status === 'True') return trueCondition(type, last.reason, last.message);
  return falseCondition(type, 'Pending', pending?.message ?? 'No director has reported yet.');
}

/**
 * Returns why a Gateway that directors serve is not Programmed: a new listener does not accept connections yet, or no
 * listener does. A listener that a user must repair does not hold back the others.
 */
function findNotListeningCondition(input: GatewayStatusInput): DesiredCondition | undefined {
  const problems = input.listeners
    .filter((attached) => attached.problem === undefined && isInGatewaySpec(attached))
    .filter((attached) => !isUnusedTlsListener(attached))
    .map((listener) => findListenerProblem(listener, input));
  const firstProblem =
    problems.find((problem) => problem?.reason === 'Pending') ??
    (problems.includes(undefined) ? undefined : problems[0]);
  return firstProblem && falseCondition('Programmed', firstProblem.reason, firstProblem.message);
}

/** Returns why a valid listener accepts no connections, even if directors have programmed it. */
function findListenerProblem(
  attached: AttachedListener,
  { gateway, certificates, cluster }: GatewayStatusInput,
): Problem | undefined {
  const { listener } = attached;
  const certificateProblem = checkListenerCertificates(gateway, attached, certificates);
  if (certificateProblem?.hasNoCertificate === true)
    return {
      reason: certificateProblem.status === 'Unknown' ? 'Pending' : 'Invalid',
      message: certificateProblem.message,
    };
  const shouldBeOpen = needsSwitch(listener) && !isUnusedTlsListener(attached);
  return (
    findMissingPrerequisite(attached, cluster) ??
    (shouldBeOpen ? cluster.closedPorts.get(listener.port) : undefined)
  );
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
  // The controller prefers the published addresses when it first assigns addresses to the VirtualService, so they stay
  // until it has decided. They also stay if it could not keep them (`addressNotKept`), because clients know them.
  const accepted = status?.conditions.find(({ type }) => type === 'Accepted');
  if (status === undefined || accepted === undefined || accepted.reason === addressNotKept) return published;
  const { addresses, conditions, counts } = status;
  if (conditions.some(({ reason }) => reason === uninstalledCondition.reason)) return [];
  const isServed = (counts?.programmed ?? 0) > 0;
  return addresses
    .filter(({ ip }) => isServed || published.some(({ value }) => value === ip))
    .map(({ ip }) => ({ type: 'IPAddress', value: ip }));
}

/** Returns notes for the user about an L7 listener, such as that servers see a director's address, not the client's. */
function listenerNotes(
  listener: GatewayListener,
  {
    gateway,
    unsupportedSettings,
    clientIpMethod = 'DR',
  }: Pick<GatewayStatusInput, 'gateway' | 'unsupportedSettings' | 'clientIpMethod'>,
): readonly string[] {
  if (!needsSwitch(listener)) return [];
  const annotation = annotationKey('forwarding');
  const snatNote = `X-Forwarded-For has an address of a director. With the annotation ${annotation}: ${clientIpMethod} it has the client's.`;
  const keepsClientIps = readAnnotations(gateway).forwarding !== undefined;
  const hasNoHeaders = listener.protocol === 'TLS';
  const { options = [] } = listener.tls ?? {};
  const unsupportedOptions =
    options.length === 0 ? [] : [`The L7 switch does not support tls.options ${options.join(', ')}.`];
  return [
    ...(keepsClientIps || hasNoHeaders ? [] : [snatNote]),
    ...unsupportedOptions,
    ...unsupportedSettings,
  ];
}

function withType(
  type: string,
  { status, reason, message }: Omit<DesiredCondition, 'type'>,
): DesiredCondition {
  return { type, status, reason, message };
}

function listenerStatus(
  attached: AttachedListener,
  directorsCondition: DesiredCondition,
  input: GatewayStatusInput,
  { generation, status }: GatewayRecord | ListenerSetRecord,
): ListenerStatus {
  const { gateway, certificates, cluster, now } = input;
  const { listener, supportedKinds, hasInvalidKinds, problem, routes } = attached;
  const blocker = findListenerProblem(attached, input);
  // The listener's port cannot open before directors serve the Gateway, so the directors' reason is reported instead of
  // the closed port.
  const isCausedByDirectors =
    directorsCondition.status !== 'True' && blocker === cluster.closedPorts.get(listener.port);
  const conditionWithoutBlocker =
    directorsCondition.status === 'True' && isUnusedTlsListener(attached)
      ? trueCondition(
          'Programmed',
          'NoIngressWithTLS',
          'It accepts clients as soon as an Ingress has a certificate.',
        )
      : directorsCondition;
  const programmed =
    blocker === undefined || isCausedByDirectors
      ? conditionWithoutBlocker
      : falseCondition('Programmed', blocker.reason, blocker.message);
  const [{ protocol }, { name }] = [listener, listener.origin ?? listener];
  const clientCaProblem = checkClientCas(gateway, listener, certificates);
  const cannotVerifyClients =
    clientCaProblem?.hasNoCertificate === true && clientCaProblem.status === 'False';
  const rejection =
    problem ?? (cannotVerifyClients ? { ...clientCaProblem, reason: 'NoValidCACertificate' } : undefined);
  const certificateProblem = checkListenerCertificates(gateway, attached, certificates);
  const certificateWarnings = describeCertificateWarnings(gateway, listener, certificates);
  const isConflicted = problem?.reason === 'ProtocolConflict' || problem?.reason === 'HostnameConflict';
  const desired = [
    rejection === undefined
      ? trueCondition(
          'Accepted',
          'Accepted',
          ['The listener is accepted.', ...listenerNotes(listener, input)].join(' '),
        )
      : falseCondition('Accepted', rejection.reason, rejection.message),
    isConflicted
      ? trueCondition('Conflicted', problem.reason, problem.message)
      : falseCondition('Conflicted', 'NoConflicts', 'No other listener has its port.'),
    hasInvalidKinds
      ? falseCondition(
          'ResolvedRefs',
          'InvalidRouteKinds',
          `allowedRoutes.kinds lists route kinds that are incompatible with ${protocol}.`,
        )
      : certificateProblem === undefined
        ? trueCondition('ResolvedRefs', 'ResolvedRefs', `All references are resolved.${certificateWarnings}`)
        : {
            ...withType('ResolvedRefs', certificateProblem),
            message: certificateProblem.message + certificateWarnings,
          },
    problem !== undefined
      ? falseCondition('Programmed', isConflicted ? problem.reason : 'Invalid', problem.message)
      : programmed,
  ];
  const stored = status.listeners.find((storedListener) => storedListener.name === name);
  return {
    name,
    supportedKinds,
    attachedRoutes: routes.filter((route) => !isIngressRoute(route)).length,
    conditions: withConditions(stored?.conditions ?? [], desired, { generation, now }),
  };
}
