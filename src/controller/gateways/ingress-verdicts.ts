/** Tells before a move which events each Ingress would get, by the functions that the controller uses. */
import { validateIngress, type ChartValues, type IngressResource } from '#api';
import { objectKey, type Problem } from '#base';
import { parseIngress } from '#cluster';
import {
  attachRoutes,
  findBackends,
  findRoutesOverQuota,
  findSnatRemedy,
  isServedDespite,
  joinIngresses,
  keepsClientAddresses,
  listPasswordSecrets,
  reportIngresses,
  translateIngress,
  validateListeners,
  type IngressRoute,
} from '#gateway';
import type { GroupedResources } from '#manifests';
import { asObject, AssumedCluster } from './assumed-cluster.ts';
import { noClientAddresses, noGateway } from './ingress-reconciler.ts';

interface Finding extends Problem {
  /**
   * With `Closed`, some or all requests fail. With `Unprotected`, another namespace gets those that it should protect.
   * `Served` marks what only the cluster can tell.
   */
  readonly verdict: 'Served' | 'Differs' | 'Closed' | 'Unprotected';
}

export interface IngressVerdict extends Pick<Finding, 'verdict'> {
  readonly resource: IngressResource;
  readonly findings: readonly Finding[];
}

export function judgeIngresses(resources: GroupedResources, values: ChartValues): readonly IngressVerdict[] {
  const cluster = new AssumedCluster(resources, values);
  const pools = [
    ...resources.addressPools.map(({ spec }) => spec),
    ...Object.values(values.addressPools ?? {}),
  ];
  const known = pools.flatMap((pool) => (pool ? (pool.announce?.node ? 'NAT' : 'DR') : []));
  const methods = known.includes('NAT') ? known : ['DR'];
  const advised = methods.includes('DR') ? 'DR' : 'NAT';
  const snatRemedyOf = (key: string): string | undefined => {
    const gateway = cluster.gateway(key);
    return findSnatRemedy(gateway, methods.find((one) => keepsClientAddresses(gateway, one)) ?? advised);
  };
  const translated = resources.ingresses.flatMap(
    (resource) => translate(resource, cluster, snatRemedyOf) ?? [],
  );
  const gateways = [...Map.groupBy(translated, ({ key }) => key)].map(([key, own]) => {
    const gateway = cluster.gateway(key);
    const routes = joinIngresses(
      own.flatMap((one) => one.routes),
      cluster,
    );
    const options = {
      listeners: validateListeners(gateway, { hasSwitches: true }),
      labelsOf: cluster.labelsOf,
    };
    return { gateway, own, routes, listeners: attachRoutes(gateway, routes, options) };
  });
  const excess = findRoutesOverQuota(gateways, cluster.quotas);
  return gateways.flatMap((at) => {
    const reports = reportIngresses(at.routes, at.listeners, excess.get(at));
    return at.own.map(({ resource, key, routes, problems }): IngressVerdict => {
      const report = reports.get(objectKey(resource.metadata));
      const isBlind = snatRemedyOf(key) !== undefined && routes.some(({ sourceRanges }) => sourceRanges);
      const events = [
        ...problems,
        ...(report?.problems ?? []),
        ...(isBlind ? [noClientAddresses(advised)] : []),
      ];
      const all = [
        ...events.map((problem) => judge(problem, report?.canaries && !report.isServed ? [] : routes)),
        ...(report?.canaries ?? routes).flatMap((route) => checkBackends(route, cluster)),
        ...checkSecrets(resource, [...(report?.secrets ?? []), ...listPasswordSecrets(routes)], values),
      ];
      const worst = (['Unprotected', 'Closed', 'Differs'] as const).find((one) =>
        all.some(({ verdict }) => verdict === one),
      );
      const findings = [...new Map(all.map((one) => [one.message, one])).values()];
      return { resource, findings, verdict: worst ?? 'Served' };
    });
  });
}

interface Translated extends ReturnType<typeof translateIngress> {
  readonly resource: IngressResource;
  /** That of its Gateway. */
  readonly key: string;
}

function translate(
  resource: IngressResource,
  cluster: AssumedCluster,
  snatRemedyOf: (gateway: string) => string | undefined,
): Translated | undefined {
  const { uid, creationTimestamp = 'never' } = resource.metadata;
  // An API server has accepted an object with a uid.
  const mistakes = uid === undefined ? validateIngress(resource).map(({ message }) => `${message}.`) : [];
  const ingress = { ...parseIngress(asObject(resource)), createdAt: creationTimestamp, mistakes };
  const ingressClass = cluster.classOf(ingress);
  if (ingressClass === undefined) return undefined;
  const { gateway: key, permissions } = ingressClass;
  if (key === undefined) return { resource, key: '', routes: [], problems: [noGateway(ingressClass)] };
  return {
    resource,
    key,
    ...translateIngress(ingress, key, { ...permissions, snatRemedy: snatRemedyOf(key) }),
  };
}

/** A host without a certificate is served, but its clients fail in the handshake. */
function judge(problem: Problem, routes: readonly IngressRoute[]): Finding {
  const isProtected = routes.some(({ rules }) => rules.some((rule) => rule.isProtected));
  if (problem.reason === 'HostTaken' && isProtected) return { ...problem, verdict: 'Unprotected' };
  const isServed = routes.length > 0 && isServedDespite(problem) && problem.reason !== 'NoDefaultCertificate';
  return { ...problem, verdict: isServed ? 'Differs' : 'Closed' };
}

function checkBackends(route: IngressRoute, cluster: AssumedCluster): readonly Finding[] {
  return route.backendRefs
    .flatMap((ref) => findBackends({ ...route, backendRefs: [ref] }, cluster.worldOf(ref)))
    .flatMap((backend): readonly Finding[] => {
      if (backend.kind === 'invalid') return [{ ...backend, verdict: 'Closed' }];
      if (backend.externalName === undefined) return [];
      const message = `Its requests fail unless the addresses of ${backend.externalName} lie in the realServerCIDRs of an AddressPool, and are no VIPs.`;
      return [{ reason: 'EndpointsRefused', message, verdict: 'Differs' }];
    });
}

function checkSecrets(
  { metadata: { namespace } }: IngressResource,
  secrets: readonly string[],
  values: ChartValues,
): readonly Finding[] {
  if (secrets.length === 0 || values.switch?.certificateNamespaces?.includes(namespace) === true) return [];
  const message = `The L7 switch must read Secret ${secrets.join(', ')}. List ${namespace} in the chart value switch.certificateNamespaces, unless a RoleBinding allows it.`;
  return [{ reason: 'SecretNeeded', message, verdict: 'Served' }];
}
