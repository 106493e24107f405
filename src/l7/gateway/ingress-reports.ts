import { objectKey, type Problem } from '#base';
import type { HttpRoute } from '#cluster';
import type { AttachedListener } from './attached-listeners.ts';
import { isIngressRoute, type IngressRoute, type ServedRoute } from './attachment.ts';
import { canaryWarning, isCanary } from './ingress-canaries.ts';
import { matchesIngressHost } from './ingress-routes.ts';
import type { RoutesOverQuota } from './route-limits.ts';

/** What has become of an Ingress at its Gateway. */
export interface IngressReport {
  /** Whether a listener has one of its routes. */
  readonly isServed: boolean;
  /** The Secrets that listeners present for it, as `namespace/name`. */
  readonly secrets: readonly string[];
  readonly problems: readonly Problem[];
  /**
   * Set only for a canary Ingress, which takes a part of the requests of another Ingress, the main one. It lists the
   * canary's routes, whose backends depend on the main Ingress.
   */
  readonly canaries?: readonly IngressRoute[];
}

const harmlessReasons: ReadonlySet<string> = new Set([
  'AnnotationIgnored',
  'CertificateUnused',
  'DiffersFromNginx',
  'NoDefaultCertificate',
]);

/** Whether the rules of an Ingress with this problem still reach their servers. */
export function isServedDespite({ reason }: Pick<Problem, 'reason'>): boolean {
  return harmlessReasons.has(reason);
}

/**
 * Reports for each Ingress whether a Gateway serves it, and its problems.
 * @param routes all routes that name the Gateway as their parent
 * @param listeners the Gateway's listeners, with the routes that are attached to them before quotas are applied
 * @param routesOverQuota the routes that exceed a quota
 * @returns the reports by the `namespace/name` of each Ingress that has routes
 */
export function reportIngresses(
  routes: readonly ServedRoute[],
  listeners: readonly AttachedListener[],
  routesOverQuota?: RoutesOverQuota,
): ReadonlyMap<string, IngressReport> {
  const validListeners = listeners.filter(({ problem }) => problem === undefined);
  const attached = validListeners.map((listener) => ({ ...listener, routeSet: new Set(listener.routes) }));
  const reportRoute = (route: IngressRoute): IngressReport => {
    const { namespace, ingress } = route;
    const servingListeners = attached.filter(({ routeSet }) => routeSet.has(route));
    const problems = validListeners.flatMap(({ ingresses }) => ingresses?.problems.get(route) ?? []);
    const secret = objectKey({ namespace, name: ingress.secretName ?? '' });
    const isPresented = servingListeners.some(({ ingresses }) => ingresses?.secrets.has(secret));
    if (problems.length === 0 && servingListeners.length === 0) problems.push(describeMissingListener(route));
    else if (
      problems.length === 0 &&
      ingress.secretName !== undefined &&
      ingress.protocol !== 'HTTP' &&
      !isPresented
    ) {
      const message = `Secret ${secret} is not used, because no HTTPS listener of its host has the option for the certificates of Ingresses.`;
      problems.push({ reason: 'CertificateUnused', message });
    }
    if (servingListeners.length > 0) problems.push(...(ingress.problems ?? []));
    if (
      ingress.hasTls === true &&
      ingress.secretName === undefined &&
      servingListeners.some((listener) => lacksCertificate(listener, route))
    )
      problems.push(describeMissingCertificate(route));
    const rejection = routesOverQuota?.get(route);
    return {
      isServed: servingListeners.length > 0 && rejection === undefined,
      secrets: isPresented && !ingress.passthrough ? [secret] : [],
      problems: rejection === undefined ? problems : [...problems, rejection],
    };
  };
  const served = validListeners
    .flatMap((listener) => listener.routes)
    .filter((route) => routesOverQuota?.has(route) !== true);
  const servedCanaries = new Set(served.filter(isIngressRoute).flatMap(listCanaries));
  return new Map(
    [...Map.groupBy(routes.filter(isIngressRoute), objectKey)].map(
      ([key, ingressRoutes]): [string, IngressReport] => {
        if (ingressRoutes.some(isCanary)) return [key, reportCanary(ingressRoutes, servedCanaries.has(key))];
        // A route for a server alias of ingress-nginx (`isAlias`) only makes protected paths fail, and is not reported.
        const reports = ingressRoutes.filter(({ ingress }) => ingress.isAlias !== true).map(reportRoute);
        const problems = new Map(
          reports.flatMap((item) => item.problems).map((item) => [item.message, item]),
        );
        const secrets = [...new Set(reports.flatMap((report) => report.secrets))];
        return [
          key,
          { isServed: reports.some(({ isServed }) => isServed), secrets, problems: [...problems.values()] },
        ];
      },
    ),
  );
}

function listCanaries({ rules }: IngressRoute): readonly string[] {
  return rules.flatMap((record) => (record.kind === 'supported' && record.canary?.ingress) || []);
}

function reportCanary(canaries: readonly IngressRoute[], isServed: boolean): IngressReport {
  const all = canaries.flatMap(({ ingress }) => ingress.problems ?? []);
  const problems = [...new Map(all.map((problem) => [problem.message, problem])).values()];
  const why = canaries.some(({ backendRefs }) => backendRefs.length > 0)
    ? 'is not served'
    : 'has the same backends';
  if (!isServed && problems.length === 0)
    problems.push(canaryWarning(`gets no requests, because its main Ingress ${why}`));
  return { isServed, secrets: [], problems, canaries };
}

function lacksCertificate(
  { listener, ingresses }: AttachedListener,
  { hostnames: [host = ''] }: IngressRoute,
): boolean {
  if (listener.tls?.certificateRefs.length !== 0) return false;
  return ![...(ingresses?.secrets.values() ?? [])].flat().some((name) => matchesIngressHost(name, host));
}

function describeMissingCertificate({ hostnames }: IngressRoute): Problem {
  const message =
    `HTTPS fails for ${hostnames.join()}, because tls has no secretName and the Gateway has no default certificate. ` +
    'Name a Secret, or set the chart value ingress.defaultCertificate or the certificateRefs of the listener.';
  return { reason: 'NoDefaultCertificate', message };
}

function describeMissingListener({ namespace, hostnames, parentRefs, ingress }: HttpRoute): Problem {
  const message =
    `Gateway ${parentRefs.map(objectKey).join()} has no ${ingress?.protocol ?? 'HTTP or HTTPS'} listener that ` +
    `admits namespace ${namespace}${hostnames.map((host) => ` and host ${host}`).join('')}.`;
  return { reason: 'NotAllowedByListeners', message };
}
