import { apiGroup, routeRangesAnnotation } from '#api';
import { gatewayController, type GatewayRecord, type ParentRef, type RouteParent } from '#cluster';
import { isEqualJson, objectKey } from '#base';
import {
  listAppProtocolWarnings,
  shadowedAdvice,
  shadowedType,
  type Attachment,
  type Backend,
  type ServedRoute,
} from '#gateway';
import { backendsReadyConditions, type BackendReadiness } from './backend-readiness.ts';
import { fails, holds, withConditions, type DesiredCondition } from './own-conditions.ts';

/** A parent that is one of our Gateways, with the route's result there. */
export interface EvaluatedParent {
  readonly parentRef: ParentRef;
  readonly attachment: Attachment;
  readonly isGatewayRejected: boolean;
  /** Whether the L7 switches see directors instead of the Gateway's clients. */
  readonly isBehindNat: boolean;
  /** The result of `clientPreservingMethod`. @default DR */
  readonly method?: string;
  /** The older route that has all its clients, by listener name. */
  readonly winners: ReadonlyMap<string, string>;
  readonly backends: readonly Backend[];
  readonly readiness: BackendReadiness;
  /** A note added to backend errors, which says why a rejected share goes to the other backends here. */
  readonly remark: string | undefined;
}

/** Whether the status of a Gateway says that it is not accepted. Its routes then point to it. */
export function isRejected({ status }: GatewayRecord): boolean {
  return status.conditions.some((condition) => condition.type === 'Accepted' && condition.status === 'False');
}

/**
 * Returns `status.parents` of a route: our entries, and those of other controllers unchanged.
 * @param undecided parents with a missing GatewayClass. Their entries stay, because they are served as before.
 */
export function routeParents(
  route: ServedRoute,
  evaluated: readonly EvaluatedParent[],
  { undecided, now }: { readonly undecided: readonly ParentRef[]; readonly now: string },
): readonly RouteParent[] {
  const { generation, parents } = route;
  const others = parents.filter(
    ({ controllerName, parentRef }) =>
      controllerName !== gatewayController ||
      undecided.some(({ written }) => isEqualJson(written, parentRef)),
  );
  const own = evaluated.map((parent): RouteParent => {
    const { parentRef, backends, readiness, remark } = parent;
    const { written } = parentRef;
    const stored = parents.find(
      ({ controllerName, parentRef: known }) =>
        controllerName === gatewayController && isEqualJson(known, written),
    );
    const refused = messagesOfRules(route);
    const desired = [
      withRanges(acceptedCondition(parent, refused), route, parent),
      resolvedRefsCondition(backends, remark ?? shares[route.kind], [
        ...readiness.unready,
        ...listAppProtocolWarnings(route.kind, backends),
      ]),
      ...partiallyInvalidConditions(refused),
      ...(isShadowed(parent) && !refused.isAll
        ? [holds(shadowedType, shadowedType, 'Older routes have all its clients.')]
        : []),
      ...(hasClients(parent)
        ? backendsReadyConditions(
            readiness,
            (readiness.hasDeadRule ? undefined : remark) ??
              (route.kind === 'HTTPRoute' ? 'Its requests get status 503.' : shares[route.kind]),
          )
        : []),
    ];
    const known = stored?.conditions.filter(({ type }) =>
      desired.some((desiredCondition) => desiredCondition.type === type),
    );
    return {
      parentRef: written,
      controllerName: gatewayController,
      conditions: withConditions(known ?? [], desired, { generation, now }),
    };
  });
  return [...others, ...own];
}

function isShadowed(parent: EvaluatedParent): boolean {
  return !hasClients(parent) && hasClients({ ...parent, winners: new Map() });
}

function hasClients({ attachment, winners }: EvaluatedParent): boolean {
  return (
    attachment.kind === 'attached' &&
    attachment.listeners.some(({ listener, problem }) => problem === undefined && !winners.has(listener.name))
  );
}

/** What happens to the traffic share of an invalid backend, by route kind. */
const shares = {
  TCPRoute: 'Its connections are rejected.',
  UDPRoute: 'Its connections are rejected.',
  TLSRoute: 'Its connections are rejected.',
  HTTPRoute: 'Its requests get status 500.',
  GRPCRoute: 'Its calls fail with UNAVAILABLE.',
} as const;

interface RejectedRules {
  /** Why rules are left out, one text for each. */
  readonly messages: readonly string[];
  readonly isAll: boolean;
}

function messagesOfRules(route: ServedRoute): RejectedRules {
  const rules = 'rules' in route ? route.rules : [];
  const messages = rules.flatMap((rule) =>
    rule.kind === 'unsupported' ? [`${rule.message}${rule.closed ? '. Its requests fail' : ''}.`] : [],
  );
  return { messages, isAll: messages.length > 0 && messages.length === rules.length };
}

/** The Gateway API requires that this condition exists only while true, and that its message starts "Dropped Rule". */
function partiallyInvalidConditions({ messages, isAll }: RejectedRules): readonly DesiredCondition[] {
  if (messages.length === 0 || isAll) return [];
  return [holds('PartiallyInvalid', 'UnsupportedValue', `Dropped Rule: ${messages.join(' ')}`)];
}

function acceptedCondition(parent: EvaluatedParent, { messages, isAll }: RejectedRules): DesiredCondition {
  const { parentRef, attachment, winners, isGatewayRejected } = parent;
  const type = 'Accepted';
  if (attachment.kind === 'refused') return fails(type, attachment.reason, attachment.message);
  const { listeners } = attachment;
  const names = listeners.map(({ listener }) => listener.name).join(', ');
  // Only the Gateway's author can fix its listeners, so the route still counts as attached.
  if (listeners.every(({ problem }) => problem !== undefined))
    return holds(
      type,
      'Accepted',
      `It is attached to listener ${names}, which accepts no clients; see the Gateway's status.`,
    );
  if (isAll) return fails(type, 'UnsupportedValue', messages.join(' '));
  // The Gateway API counts a route as accepted even if an older one takes precedence.
  const lost = listeners.flatMap(({ listener: { name } }) =>
    winners.has(name)
      ? [` It gets no clients of listener ${name}: the older ${winners.get(name)} has them.`]
      : [],
  );
  const advice = hasClients(parent) ? '' : ` ${shadowedAdvice}`;
  const note = isGatewayRejected
    ? ` ${parentRef.kind} ${objectKey(parentRef)} is not accepted; see its status.`
    : '';
  return holds(type, 'Accepted', `It is attached to listener ${names}.${lost.join('')}${advice}${note}`);
}

/** Adds what keeps the allow-list of an accepted route from working. */
function withRanges(
  accepted: DesiredCondition,
  { kind, sourceRanges }: ServedRoute,
  { isBehindNat, method = 'DR' }: EvaluatedParent,
): DesiredCondition {
  if (sourceRanges === undefined || accepted.status !== 'True') return accepted;
  const remark = (text: string) => ({ ...accepted, message: `${accepted.message} ${text}` });
  if (kind === 'TCPRoute' || kind === 'UDPRoute')
    return remark(
      `The annotation ${routeRangesAnnotation} has no effect on a ${kind}; give it to the Gateway.`,
    );
  if (sourceRanges.problem !== undefined)
    return fails(accepted.type, 'UnsupportedValue', sourceRanges.problem);
  return isBehindNat
    ? remark(
        'Its source ranges refuse every client that no trusted proxy reports, because the Gateway sees only ' +
          `directors. Give the Gateway the annotation ${apiGroup}/forwarding: ${method}.`,
      )
    : accepted;
}

function resolvedRefsCondition(
  backends: readonly Backend[],
  share: string,
  remarks: readonly string[],
): DesiredCondition {
  const type = 'ResolvedRefs';
  const invalid = backends.flatMap((backend) => (backend.kind === 'invalid' ? [backend] : []));
  const [first] = invalid;
  if (first === undefined)
    return holds(type, 'ResolvedRefs', ['All backends are found.', ...remarks].join(' '));
  const messages = new Set(invalid.map(({ message }) => message));
  return fails(type, first.reason, [...messages, share].join(' '));
}
