/** Decides which hosts get `ssl-passthrough`. Their connections bypass all rules, so no rule may need them. */
import { objectKey, type Problem } from '#base';
import type { GatewayRecord } from '#cluster';
import { isOfIngress, type IngressRoute, type ServedRoute } from './attachment.ts';
import { validationOf } from './client-certificates.ts';
import { commonHostnames, hostsAbove } from './hostnames.ts';
import type { IngressAdmission } from './ingress-hosts.ts';
import { isAcmeChallenge } from './ingress-paths.ts';
import { claimsHosts, type ValidatedListener } from './listeners.ts';

interface ListenerRoutes extends ValidatedListener {
  readonly routes: readonly ServedRoute[];
  readonly ingresses?: IngressAdmission;
}

/** A route that is refused keeps its rules, which have no backend. */
export function admitPassthrough(
  gateway: GatewayRecord,
  listeners: readonly ListenerRoutes[],
): readonly ListenerRoutes[] {
  return listeners.map((attached) => {
    const { listener, routes, ingresses } = attached;
    if (ingresses === undefined) return attached;
    const asking = routes.filter(isOfIngress).filter(({ ingress }) => ingress.passthrough);
    if (asking.length === 0) return attached;
    const ofPort = new Set(
      listeners
        .filter(claimsHosts)
        .flatMap(({ listener: { port, hostname = '*' } }) => (port === listener.port ? hostname : [])),
    );
    const claims = routes
      .filter((route) => !isSolver(route))
      .flatMap((route) =>
        'hostnames' in route
          ? commonHostnames(listener.hostname, route.hostnames).map((host) => ({ host, route }))
          : [],
      );
    const byHost = Map.groupBy(claims, ({ host }) => host);
    const problems = new Map(ingresses.problems);
    const passed = new Map<string, IngressRoute>();
    for (const route of asking) {
      const [host = ''] = route.hostnames;
      if (hostsAbove(host).find((one) => ofPort.has(one)) !== (listener.hostname ?? '*')) continue;
      if (validationOf(gateway, listener) !== undefined)
        problems.set(route, refuse(host, `the client certificates of port ${listener.port}`));
      else if (
        byHost
          .get(host)
          ?.some(({ route: other }) => !isOfIngress(other) || objectKey(other) !== objectKey(route))
      )
        problems.set(route, refuse(host, 'the other Ingresses and routes of this host'));
      else if (!passed.has(host)) passed.set(host, route);
    }
    return { ...attached, ingresses: { ...ingresses, problems, passed } };
  });
}

/** cert-manager adds such an Ingress for each renewal, and needs only HTTP. */
function isSolver(route: ServedRoute): boolean {
  return (
    isOfIngress(route) &&
    !route.ingress.hostClosure &&
    route.rules.every(({ written }) => written && isAcmeChallenge(written))
  );
}

function refuse(host: string, bypassed: string): Problem {
  const message = `Its requests for ${host} fail, because the annotation ssl-passthrough would bypass ${bypassed}.`;
  return { reason: 'HostClosed', message };
}
