/** Finds the problems that a route's status would report in a cluster, each with the field that a user must change. */
import { routeRangesAnnotation, type FieldPath, type HttpRouteFilter, type HttpRouteRule } from '#api';
import { objectKey } from '#base';
import type { BackendRef, GatewayListener, GatewayRecord, ParentRef } from '#cluster';
import {
  attach,
  findBackends,
  isListenerSet,
  validateListeners,
  type Backend,
  type ValidatedListener,
} from '#gateway';
import type { Rejection } from '#plan';
import { isHost } from '../configuration/filters.ts';
import type { SwitchWorld } from '../desired/switch-world.ts';
import { Tally, type Step } from '../routes/tally.ts';
import { locate, type FolderWorld, type RouteObjectProblem } from './folder-world.ts';
import { virtualServiceOf, type FolderRecords, type Route } from './records.ts';
import type { VirtualPorts } from './virtual-ports.ts';

/** Checks the parents of routes. A port of a VirtualService is opened only when a route attaches to it. */
export class RouteParents {
  readonly #records: FolderRecords;
  readonly #ports: VirtualPorts;
  readonly #labelsOf: SwitchWorld['labelsOf'];
  readonly #listeners = new Map<GatewayRecord, readonly ValidatedListener[]>();
  /** The ports of VirtualServices that routes attach to, with the problems of opening them. */
  readonly #opened = new Tally<readonly RouteObjectProblem[]>();

  constructor(records: FolderRecords, ports: VirtualPorts, labelsOf: SwitchWorld['labelsOf']) {
    this.#records = records;
    this.#ports = ports;
    this.#labelsOf = labelsOf;
  }

  count(route: Route, step: Step): readonly Rejection[] {
    return route.parentRefs.flatMap((parent, index) =>
      locate(route.kind, route, ['parentRefs', index], this.#check(route, parent, step)),
    );
  }

  /** @returns whether the ports are certainly those of the last call. Route names decide who gets a contested one. */
  commit(): boolean {
    const { hasOtherKeys } = this.#opened.commit();
    const isContested = [...this.#opened.values.values()].flat().some(({ reason }) => reason === 'PortTaken');
    return !hasOtherKeys && !isContested;
  }

  #open(gateway: GatewayRecord, listener: GatewayListener, step: Step): readonly RouteObjectProblem[] {
    const key = `${objectKey(gateway)} ${listener.port}`;
    const problems = this.#opened.values.get(key) ?? this.#ports.add(gateway, listener);
    this.#opened.count(key, problems, step);
    return problems;
  }

  #check(route: Route, parent: ParentRef, step: Step): readonly RouteObjectProblem[] {
    const virtualService = virtualServiceOf(parent);
    const gateway = this.#records.parent(this.#records.gatewayKeyOf(parent));
    if (gateway === undefined) {
      const named = isListenerSet(parent)
        ? `ListenerSet ${parent.name} with a Gateway`
        : `Gateway ${parent.name}`;
      const what = virtualService === undefined ? named : `VirtualService ${virtualService}`;
      const message = `There is no ${what} in namespace ${parent.namespace}; create it, or correct the name.`;
      return [{ path: ['name'], reason: 'NoMatchingParent', message }];
    }
    const listeners = this.#listeners.get(gateway) ?? validateListeners(gateway, { hasSwitches: true });
    this.#listeners.set(gateway, listeners);
    const attachment = attach(route, parent, gateway, { listeners, labelsOf: this.#labelsOf });
    if (virtualService === undefined) return attachment.kind === 'refused' ? [attachment] : [];
    if (attachment.kind === 'attached')
      return attachment.listeners.flatMap(({ listener }) => this.#open(gateway, listener, step));
    const { reason } = attachment;
    return reason === 'NoMatchingParent'
      ? [
          {
            reason,
            message: `VirtualService ${virtualService} has no such TCP port, or it has portGrouping Together; use Separate.`,
          },
        ]
      : [
          {
            reason,
            path: ['namespace'],
            message: `A route and its VirtualService need the same namespace, here ${route.namespace}. A Gateway can admit other namespaces.`,
          },
        ];
  }
}

export function findBackendProblems(route: Route, world: FolderWorld): readonly Rejection[] {
  const rules = route.kind === 'TLSRoute' ? [route] : route.rules;
  return rules.flatMap((rule, ruleIndex) => {
    const check = (backendRefs: readonly BackendRef[], pathOf: (index: number) => FieldPath) =>
      findBackends({ ...route, backendRefs }, world).flatMap((backend, index) =>
        locate(route.kind, route, ['rules', ruleIndex, ...pathOf(index)], checkBackend(backend, world)),
      );
    return [
      ...check('backendRefs' in rule ? rule.backendRefs : [], (index) => ['backendRefs', index]),
      ...('rule' in rule ? check(rule.authRefs ?? [], (index) => listAuthPaths(rule.rule)[index] ?? []) : []),
    ];
  });
}

/** Where a rule names its authorization servers, in the order of `listExternalAuth`. */
function listAuthPaths({ filters, backendRefs }: HttpRouteRule): readonly FieldPath[] {
  const within = (own: readonly HttpRouteFilter[], owner: FieldPath) =>
    own.flatMap(({ externalAuth }, index) =>
      externalAuth ? [[...owner, 'filters', index, 'externalAuth', 'backendRef']] : [],
    );
  return [
    ...within(filters, []),
    ...backendRefs.flatMap((ref, at) => within(ref.filters, ['backendRefs', at])),
  ];
}

export function findRangeProblems({ kind, namespace, name, sourceRanges }: Route): readonly Rejection[] {
  const message = sourceRanges?.problem;
  if (message === undefined) return [];
  const path = ['metadata', 'annotations', routeRangesAnnotation];
  return [
    { object: { kind, namespace, name }, path, severity: 'error', reason: 'UnsupportedValue', message },
  ];
}

export function findFilterProblems(route: Route): readonly Rejection[] {
  return (route.kind === 'TLSRoute' ? [] : route.rules).flatMap((one, index) => {
    if (one.kind !== 'supported') return [];
    return locate(
      route.kind,
      route,
      ['rules', index],
      [
        ...checkFilters(one.rule.filters, []),
        ...one.rule.backendRefs.flatMap(({ filters }, at) => checkFilters(filters, ['backendRefs', at])),
      ],
    );
  });
}

function checkFilters(filters: readonly HttpRouteFilter[], owner: FieldPath): readonly RouteObjectProblem[] {
  return filters.flatMap(({ requestHeaderModifier }, index): readonly RouteObjectProblem[] => {
    const at = requestHeaderModifier?.remove.findIndex(isHost) ?? -1;
    if (at === -1) return [];
    const path = [...owner, 'filters', index, 'requestHeaderModifier', 'remove', at];
    const message = 'Host is not removed, because every request needs it. A URLRewrite filter can change it.';
    return [{ path, severity: 'warning', reason: 'UnsupportedValue', message }];
  });
}

export function checkBackend(backend: Backend, world: FolderWorld): readonly RouteObjectProblem[] {
  const { ref } = backend;
  const { addresses = [] } = world.records.realServers.get(objectKey(ref))?.spec ?? {};
  if (backend.kind === 'invalid') {
    if (backend.reason === 'RefNotPermitted') return [{ ...backend, path: ['namespace'] }];
    const isExplained =
      world.service(ref.namespace, ref.name)?.externalName !== undefined ||
      ref.needsTls === true ||
      ref.portName !== undefined;
    return [isExplained ? backend : explainMissing(ref, world)];
  }
  const problems = addresses.flatMap(
    (ip) => world.refusalOf(ref.namespace, { ip, port: backend.port.port }) ?? [],
  );
  const severity = problems.length === addresses.length ? 'error' : 'warning';
  return problems.map((problem) => ({ ...problem, severity, path: ['name'] }));
}

/** Explains why a RealServer yields no Service with this port. */
function explainMissing({ namespace, name, port }: BackendRef, { records }: FolderWorld): RouteObjectProblem {
  const realServer = records.realServers.get(objectKey({ namespace, name }));
  if (realServer === undefined)
    return {
      path: ['name'],
      reason: 'BackendNotFound',
      message: `There is no RealServer ${name} in namespace ${namespace}; create it, or correct the name.`,
    };
  if (realServer.spec.addresses === undefined)
    return {
      path: ['name'],
      reason: 'NoAddresses',
      message: `RealServer ${name} lists no addresses, and a standalone L7 switch cannot discover any.`,
    };
  return port === undefined
    ? {
        path: ['port'],
        reason: 'PortMissing',
        message: `The port is missing: RealServer ${name} does not list exactly one.`,
      }
    : { path: ['port'], reason: 'PortNotFound', message: `RealServer ${name} does not list port ${port}.` };
}
