/**
 * Decides which hosts get `ssl-passthrough`. Their TLS connections go to the backend undecrypted and bypass all HTTP
 * rules, so a host gets it only if no other Ingress or route serves that host.
 */
import { objectKey, type Problem } from '#base';
import type { GatewayRecord } from '#cluster';
import { isIngressRoute, type IngressRoute, type ServedRoute } from './attachment.ts';
import { clientValidationOf } from './client-certificates.ts';
import { commonHostnames, matchingHostPatterns } from './hostnames.ts';
import type { IngressAdmission } from './ingress-hosts.ts';
import { isAcmeChallenge } from './ingress-paths.ts';
import { reservesHostnames, type ValidatedListener } from './listeners.ts';

interface ListenerRoutes extends ValidatedListener {
  readonly routes: readonly ServedRoute[];
  readonly ingresses?: IngressAdmission;
}

/**
 * Records for each listener which routes get passthrough. A route whose passthrough is rejected keeps its HTTP rules.
 * They have no backend, so its requests fail.
 */
export function admitPassthrough(
  gateway: GatewayRecord,
  listeners: readonly ListenerRoutes[],
): readonly ListenerRoutes[] {
  return listeners.map((attached) => {
    const { listener, routes, ingresses } = attached;
    if (ingresses === undefined) return attached;
    const requestingRoutes = routes.filter(isIngressRoute).filter(({ ingress }) => ingress.passthrough);
    if (requestingRoutes.length === 0) return attached;
    const portHostnames = new Set(
      listeners
        // A listener reserves its hosts if it is valid, or if it serves nobody only because we cannot apply its
        // protection.
        .filter(reservesHostnames)
        .flatMap(({ listener: { port, hostname = '*' } }) => (port === listener.port ? hostname : [])),
    );
    const hostUses = routes
      .filter((route) => !isAcmeSolver(route))
      .flatMap((route) =>
        'hostnames' in route
          ? commonHostnames(listener.hostname, route.hostnames).map((host) => ({ host, route }))
          : [],
      );
    const byHost = Map.groupBy(hostUses, ({ host }) => host);
    const problems = new Map(ingresses.problems);
    const passthroughRoutes = new Map<string, IngressRoute>();
    for (const route of requestingRoutes) {
      const [host = ''] = route.hostnames;
      // Only the most specific listener of the port gets the connections of this host.
      if (
        matchingHostPatterns(host).find((pattern) => portHostnames.has(pattern)) !==
        (listener.hostname ?? '*')
      )
        continue;
      if (clientValidationOf(gateway, listener) !== undefined)
        problems.set(route, describeRejection(host, `the client certificates of port ${listener.port}`));
      else if (
        byHost
          .get(host)
          ?.some(({ route: other }) => !isIngressRoute(other) || objectKey(other) !== objectKey(route))
      )
        problems.set(route, describeRejection(host, 'the other Ingresses and routes of this host'));
      else if (!passthroughRoutes.has(host)) passthroughRoutes.set(host, route);
    }
    return { ...attached, ingresses: { ...ingresses, problems, passthroughRoutes } };
  });
}

/**
 * Whether the route only serves ACME challenges, and has no annotation that makes other paths of the host fail
 * (`hostClosure`). cert-manager adds such an Ingress at each renewal. It needs only HTTP, so it does not prevent
 * passthrough.
 */
function isAcmeSolver(route: ServedRoute): boolean {
  return (
    isIngressRoute(route) &&
    !route.ingress.hostClosure &&
    route.rules.every(({ ingressPath }) => ingressPath && isAcmeChallenge(ingressPath))
  );
}

function describeRejection(host: string, bypassed: string): Problem {
  const message = `Its requests for ${host} fail, because the annotation ssl-passthrough would bypass ${bypassed}.`;
  return { reason: 'HostClosed', message };
}
