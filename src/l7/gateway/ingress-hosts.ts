/**
 * Decides which namespace owns a hostname. Only the Ingresses of that namespace may serve the host and present a
 * certificate for it, unless their class lets namespaces share hosts.
 */
import { objectKey, type Problem } from '#base';
import { defaultQuotas, type GatewayListener, type HttpRoute, type Quotas } from '#cluster';
import { isIngressRoute, type IngressRoute, type ServedRoute } from './attachment.ts';
import { compareAge } from './compare-age.ts';
import { commonHostnames, matchingHostPatterns } from './hostnames.ts';
import { matchesIngressHost } from './ingress-routes.ts';

interface ListenerRoutes {
  readonly listener: GatewayListener;
  readonly routes: readonly ServedRoute[];
}

type AdmitsNamespace = (listener: GatewayListener, namespace: string) => boolean;

/** The result of admitting Ingresses to one listener. */
export interface IngressAdmission {
  /** The hosts for which the listener presents each Secret, by `namespace/name`. */
  readonly secrets: ReadonlyMap<string, readonly string[]>;
  /** The problem of each route whose host belongs to another namespace, or whose certificate is not presented. */
  readonly problems: ReadonlyMap<IngressRoute, Problem>;
  /** For `ssl-passthrough`: the route that gets the undecrypted TLS connections of each host. */
  readonly passthroughRoutes?: ReadonlyMap<string, IngressRoute>;
}

/** Removes the routes of Ingresses that would take a host from another namespace. */
export function admitIngresses<Listener extends ListenerRoutes>(
  listeners: readonly Listener[],
  admits: AdmitsNamespace,
  quotas: Quotas = defaultQuotas,
): readonly (Listener & { readonly ingresses?: IngressAdmission })[] {
  if (!listeners.some(({ routes }) => routes.some(isIngressRoute))) return listeners;
  const states = listeners.map((attached) => ({
    attached,
    rejectedRoutes: new Set<ServedRoute>(),
    secrets: new Map<string, string[]>(),
    problems: new Map<IngressRoute, Problem>(),
  }));
  // A host has one owner on all ports, so that nobody serves by HTTP what another serves by HTTPS.
  const reservationRankOf = rankReservations(listeners, admits);
  const hostUses = states
    .flatMap((state) => state.attached.routes.map((route) => ({ state, route })))
    .flatMap(({ state, route }) => {
      if (!('hostnames' in route) || (!isIngressRoute(route) && onlyRedirectsToHttps(route))) return [];
      const hosts = commonHostnames(state.attached.listener.hostname, route.hostnames);
      return hosts.map((host) => ({ state, route, host, rank: reservationRankOf(host, route.namespace) }));
    })
    .toSorted((a, b) => b.rank - a.rank || compareAge(a.route, b.route));
  const owners = new HostOwners();
  for (const { state, route, host, rank } of hostUses) {
    const owner = owners.find(host);
    const isForeign = owner !== undefined && owner.namespace !== route.namespace;
    const isShared =
      isForeign &&
      sharesHosts(route) &&
      !owner.isExclusive &&
      rank >= reservationRankOf(host, owner.namespace);
    if (isIngressRoute(route) && isForeign && !isShared) {
      state.rejectedRoutes.add(route);
      state.problems.set(route, describeTakenHost(route, host));
      continue;
    }
    owners.register(host, route, route.hostnames.length === 0 && host.startsWith('*'));
    // A listener with `hasIngressCertificates` presents the certificates of its Ingresses.
    if (!isIngressRoute(route) || state.attached.listener.tls?.hasIngressCertificates !== true) continue;
    const { namespace, ingress } = route;
    if (ingress.secretName === undefined) continue;
    const secret = objectKey({ namespace, name: ingress.secretName });
    const rejectionText = owners.admitCertificate(host, route, secret, quotas.namespace.certificates);
    if (rejectionText === undefined)
      state.secrets.set(secret, [...new Set(state.secrets.get(secret)).add(host)]);
    else
      state.problems.set(route, {
        reason: 'CertificateUnused',
        message: `Secret ${secret} is not used${rejectionText}`,
      });
  }
  return states.map(({ attached, rejectedRoutes, secrets, problems }) => ({
    ...attached,
    routes: attached.routes.filter((route) => !rejectedRoutes.has(route)),
    ingresses: { secrets, problems },
  }));
}

/** Whether the route comes from an Ingress whose class lets namespaces share a host. */
export function sharesHosts(route: ServedRoute): boolean {
  return isIngressRoute(route) && route.ingress.sharesHosts === true;
}

function describeTakenHost({ rules, ingress }: IngressRoute, host: string): Problem {
  const paths = [
    ...new Set(rules.flatMap(({ ingressPath }) => (ingressPath?.isProtected ? ingressPath.path : []))),
  ];
  const listed = paths.slice(0, 4).join(', ') + (paths.length > 4 ? ' and more' : '');
  const message =
    `An Ingress or route of another namespace has the requests for ${host === '*' ? 'unknown hosts' : host}.` +
    (paths.length > 0
      ? ` The protection of this Ingress does not apply to them: that namespace may serve ${listed} without the ${ingress.protections?.join(' and ')}.`
      : '') +
    (ingress.sharesHosts === true
      ? ''
      : ' The chart value ingress.allowSharedHosts lets namespaces share a host.');
  return { reason: 'HostTaken', message };
}

/**
 * A listener that has a hostname and admits only some namespaces reserves its hosts for them. Precedence by age is not
 * enough, because an old route can be edited to name any host and keeps its age. The listeners of ListenerSets reserve
 * nothing, since tenants write them.
 * @returns a function that tells how specific the reservation of a host for a namespace is, or 0 without one
 */
function rankReservations(listeners: readonly ListenerRoutes[], admits: AdmitsNamespace) {
  const reserving = listeners
    .map(({ listener }) => listener)
    .filter(
      ({ origin, hostname, allowedNamespaces }) => !origin && hostname && allowedNamespaces.from !== 'All',
    );
  const byHostname = Map.groupBy(reserving, ({ hostname }) => hostname);
  return (host: string, namespace: string): number => {
    const hostname =
      reserving.length === 0
        ? undefined
        : matchingHostPatterns(host).find((pattern) => byHostname.has(pattern));
    if (hostname === undefined || !byHostname.get(hostname)?.some((listener) => admits(listener, namespace)))
      return 0;
    return 2 * hostname.split('.').length + (hostname.startsWith('*') ? 0 : 1);
  };
}

interface HostOwner {
  readonly namespace: string;
  /**
   * For a wildcard, which hosts below it are owned too: none, those with one more label (as for an Ingress), or all (as
   * for a route).
   */
  reach: 'None' | 'OneLabel' | 'All';
  /** Whether the host has an Ingress whose class shares no hosts. */
  isExclusive?: boolean;
}

/**
 * Records the owner of each host. The first route that is registered for a host wins, so routes must be registered in
 * the order of their precedence.
 */
class HostOwners {
  readonly #owners = new Map<string, HostOwner>();
  /**
   * By wildcard and then by namespace: the first route with a host directly below the wildcard, such as `a.example.org`
   * below `*.example.org`.
   */
  readonly #routesBelowWildcard = new Map<string, Map<string, ServedRoute>>();
  readonly #secretsByNamespace = new Map<string, Set<string>>();

  /** Returns the owner of the most specific hostname or wildcard that covers the host. */
  find(host: string): HostOwner | undefined {
    for (const pattern of [host, ...matchingHostPatterns(host)]) {
      const owner = this.#owners.get(pattern);
      const reach = matchesIngressHost(pattern, host) ? 'OneLabel' : 'All';
      if (owner !== undefined && (pattern === host || owner.reach === 'All' || owner.reach === reach))
        return owner;
    }
    return undefined;
  }

  /** @param isCatchAll whether the route names no host. It then owns only what no other route names. */
  register(host: string, route: ServedRoute, isCatchAll: boolean): void {
    const { namespace } = route;
    const reach = isCatchAll ? 'None' : isIngressRoute(route) ? 'OneLabel' : 'All';
    const owner = this.#owners.get(host) ?? { namespace, reach };
    if (owner.namespace === namespace && (owner.reach === 'None' || reach === 'All')) owner.reach = reach;
    owner.isExclusive ||= isIngressRoute(route) && !sharesHosts(route);
    this.#owners.set(host, owner);
    if (host.startsWith('*')) return;
    const wildcard = host.replace(/^[^.]+/, '*');
    const below = this.#routesBelowWildcard.get(wildcard) ?? new Map<string, ServedRoute>();
    this.#routesBelowWildcard.set(wildcard, below.set(namespace, below.get(namespace) ?? route));
  }

  /**
   * Counts a Secret towards the quota of its namespace. If it must not be presented for the host, returns the reason as
   * text that continues "Secret … is not used".
   */
  admitCertificate(host: string, route: ServedRoute, secret: string, maxSecrets: number): string | undefined {
    const { namespace } = route;
    const routesBelow = [...(this.#routesBelowWildcard.get(host)?.values() ?? [])].filter(
      (other) => !sharesHosts(other) || !sharesHosts(route),
    );
    if (routesBelow.some((other) => other.namespace !== namespace && compareAge(other, route) < 0))
      return ` for ${host}, because it would also be presented for an older host of another namespace.`;
    const secrets = this.#secretsByNamespace.get(namespace) ?? new Set<string>();
    if (!secrets.has(secret) && secrets.size >= maxSecrets)
      return `, because it comes after the first ${maxSecrets} certificates of its namespace.`;
    this.#secretsByNamespace.set(namespace, secrets.add(secret));
    return undefined;
  }
}

/**
 * Whether a route only redirects to HTTPS. Such a route owns no host, because it usually covers the hosts of all
 * tenants and serves none of them.
 */
function onlyRedirectsToHttps(route: ServedRoute): boolean {
  const isToHttps = (record: HttpRoute['rules'][number]) =>
    record.kind === 'supported' &&
    record.rule.filters.some(
      ({ requestRedirect: to }) => to?.scheme === 'https' && (to.hostname ?? to.path) === undefined,
    );
  return 'rules' in route && route.rules.every(isToHttps);
}
