import { formatObjectRef, objectRefOf } from '../../api/index.ts';
import type {
  HttpRouteParent,
  RequestRoute,
  TlsRouteResource,
  VirtualServiceResource,
} from '../../api/index.ts';
import { compareText } from '../../base/index.ts';
import type { Refusal } from '../../plan/index.ts';
import { commonHostnames, findRivals } from '../../gateway/pure.ts';
import { addListener, openGateways } from './gateways.ts';
import type { GatewayInput, OpenListener } from './gateways.ts';
import { SwitchPorts, isSwitchable, keyOf } from './switch-ports.ts';
import type { FileRoute, Finding, HostListener, PortInput, SwitchPort } from './switch-ports.ts';

export interface ListenerInput extends GatewayInput, PortInput {
  readonly httpRoutes: readonly RequestRoute[];
  readonly tlsRoutes: readonly TlsRouteResource[];
}

/** Finds the ports that this switch serves, and the routes of each of their listeners. */
export function attachRoutes(
  input: ListenerInput,
  refuse: (refusal: Refusal) => void,
): readonly SwitchPort[] {
  const ports = new SwitchPorts(input);
  const gateways = openGateways(input, ports, refuse);
  const virtualServices = new Map(input.virtualServices.map((one) => [keyOf(one), one]));
  const routes: readonly FileRoute[] = [...input.httpRoutes, ...input.tlsRoutes];
  const ordered = routes
    .map((route) => [keyOf(route), route] as const)
    .toSorted(([a], [b]) => compareText(a, b));
  for (const [, route] of ordered) {
    const { namespace } = route.metadata;
    route.spec.parentRefs.forEach((parent, index) => {
      const report = ({ path = [], ...finding }: Finding): void =>
        refuse({
          object: objectRefOf(route),
          severity: 'error',
          ...finding,
          path: ['spec', 'parentRefs', index, ...path],
        });
      const { kind, name } = parent;
      if ((parent.namespace ?? namespace) !== namespace) {
        const message = `A route and its ${kind} need the same namespace, here ${namespace}.`;
        report({ path: ['namespace'], reason: 'NotAllowedByListeners', message });
        return;
      }
      const key = `${namespace}/${name}`;
      const gateway = kind === 'Gateway' ? gateways.get(key) : undefined;
      const virtualService = kind === 'VirtualService' ? virtualServices.get(key) : undefined;
      if (gateway !== undefined) attachToGateway(route, parent, gateway, report);
      else if (virtualService !== undefined && route.kind !== 'TLSRoute')
        attachToVirtualService(route, parent, virtualService, { ports, report });
      else {
        const message = `There is no ${kind} ${name} in namespace ${namespace}; make it, or correct the name.`;
        report({ path: ['name'], reason: 'NoMatchingParent', message });
      }
    });
  }
  const served = ports.list();
  for (const { listeners } of served)
    for (const { hostname, routes } of listeners.values())
      for (const [{ route }, rival] of findRivals([...routes].map(withHostnames), hostname)) {
        routes.delete(route);
        const message = `${formatObjectRef(objectRefOf(rival.route))} has a host name of this route; an HTTPRoute and a GRPCRoute cannot share one.`;
        const object = objectRefOf(route);
        refuse({
          object,
          severity: 'error',
          path: ['spec', 'hostnames'],
          reason: 'HostnameConflict',
          message,
        });
      }
  return served;
}

function withHostnames(route: FileRoute) {
  return { kind: route.kind, hostnames: route.spec.hostnames, route };
}

/** Listeners that are not served have said why. */
function attachToGateway(
  route: FileRoute,
  parent: Pick<HttpRouteParent, 'name' | 'sectionName' | 'port'>,
  gateway: readonly OpenListener[],
  report: (finding: Finding) => void,
): void {
  const named = gateway.filter(
    ({ listener }) =>
      (parent.sectionName ?? listener.name) === listener.name &&
      (parent.port ?? listener.port) === listener.port,
  );
  if (named.length === 0) {
    report({ reason: 'NoMatchingParent', message: `Gateway ${parent.name} has no such listener.` });
    return;
  }
  const isForTls = route.kind === 'TLSRoute';
  const ofKind = named.filter(({ listener }) => (listener.protocol === 'TLS') === isForTls);
  if (ofKind.length === 0) {
    const protocols = isForTls ? 'TLS' : 'HTTP or HTTPS';
    const message = `A ${route.kind} needs a listener of ${protocols}, and Gateway ${parent.name} has none that it names.`;
    report({ reason: 'NotAllowedByListeners', message });
    return;
  }
  const fitting = ofKind.filter(
    ({ listener }) => commonHostnames(listener.hostname, route.spec.hostnames).length > 0,
  );
  if (fitting.length === 0) {
    const message = `No host name of this route fits a listener of Gateway ${parent.name} that it names.`;
    report({ reason: 'NoMatchingListenerHostname', message });
  }
  for (const { hostListeners } of fitting) for (const { routes } of hostListeners) routes.add(route);
}

/** Without a Gateway, a port is one listener for all hosts. */
function attachToVirtualService(
  route: RequestRoute,
  parent: HttpRouteParent,
  virtualService: VirtualServiceResource,
  { ports, report }: { readonly ports: SwitchPorts; readonly report: (finding: Finding) => void },
): void {
  const named = virtualService.spec.ports.filter(
    ({ name, port }) => (parent.sectionName ?? name) === name && (parent.port ?? port) === port,
  );
  const fitting = named.filter((port) => isSwitchable(virtualService, port));
  if (fitting.length === 0) {
    const message =
      virtualService.spec.portGrouping === 'Together' && named.length > 0
        ? `VirtualService ${parent.name} has portGrouping Together, so its ports arrive as one; use Separate.`
        : `VirtualService ${parent.name} has no such TCP port.`;
    report({ reason: 'NoMatchingParent', message });
  }
  const owner = `VirtualService ${keyOf(virtualService)}`;
  for (const port of fitting) {
    const opened = ports.open(virtualService, port);
    const outcome = 'listeners' in opened ? findOwnListener(opened, owner) : opened;
    if ('routes' in outcome) outcome.routes.add(route);
    else report(outcome);
  }
}

function findOwnListener(port: SwitchPort, owner: string): HostListener | Finding {
  const known = port.listeners.get('*');
  if (known?.owner === owner) return known;
  const added = addListener(port, {
    hostname: '*',
    way: 'HTTP',
    owner,
    certificates: [],
    policy: undefined,
    routes: new Set(),
  });
  if ('routes' in added) return added;
  const [first] = port.listeners.values();
  const message = `Port ${port.port.port} belongs to ${first?.owner}; name it in parentRefs, with its kind.`;
  return { reason: added.reason, message };
}
