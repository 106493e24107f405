/** Checks manifests as the controller would, without asking a cluster. */
import {
  apiVersion,
  formatObjectRef,
  listNodeAddresses,
  objectRefOf,
  parseResource,
  requestedAddresses,
  warnOfEmptySelector,
  warnOfPool,
  type AddressPoolResource,
  type ChartValues,
  type FieldPath,
  type ObjectRef,
  type Resource,
  type VirtualServiceResource,
} from '#api';
import { formatCount, isRecord, parseCidr, parseIpRange, type Problem } from '#base';
import { parseService, type ServiceRecord } from '#cluster';
import type { KubeObject } from '#kube';
import {
  formatPosition,
  groupResources,
  type ManifestObject,
  type ManifestReading,
  type Severity,
} from '#manifests';
import {
  compilePools,
  computeDesiredState,
  listChecksOfSeveralPorts,
  listMixedFamilies,
  listSharedServers,
  type ServicePods,
} from '#plan';
import { judgeIngresses, type IngressVerdict } from './gateways/ingress-verdicts.ts';
import { isOnNode, isOurService, objectsOf } from './services/service-objects.ts';
import { strayAnnotations } from './services/annotations.ts';
import { hintAtGroups } from './weights/group-hint.ts';

export interface ClusterProblem extends Problem {
  /** `FILE:LINE:COLUMN` */
  readonly where: string;
  readonly object: string | undefined;
  readonly severity: Severity;
}

/** An object, and what the user has written for it: itself, or a Service. */
interface Written {
  readonly resource: Resource;
  readonly source: ObjectRef;
  readonly locate: ManifestObject['locate'];
}

type Report = (
  place: Omit<Written, 'resource'>,
  path: FieldPath,
  found: Problem & { severity: Severity },
) => void;

const noCluster = { nodeAddresses: [], podCidrs: [], serviceCidrs: [], apiServerAddresses: [] };

/** @param values without them, a closed Ingress is no error: it may be for another controller, or be allowed */
export function validateForCluster(
  reading: ManifestReading,
  values?: ChartValues,
): {
  readonly ingresses: readonly { readonly object: string; readonly verdict: IngressVerdict['verdict'] }[];
  readonly problems: readonly ClusterProblem[];
  readonly summary: string;
} {
  const problems: ClusterProblem[] = [...reading.problems, ...reading.notices]
    // The cluster has the programs for the other kinds.
    .filter(({ reason }) => reason !== 'ForeignKind')
    .map(({ object, severity, reason, message, ...position }) => ({
      where: formatPosition(position),
      object: object && formatObjectRef(object),
      severity,
      reason,
      message,
    }));
  const report: Report = ({ source, locate }, path, found) => {
    const object = formatObjectRef(source);
    const { severity, reason, message } = found;
    problems.push({
      where: formatPosition(locate(path)),
      object,
      severity,
      reason,
      message: `${object}: ${message}`,
    });
  };
  const all = new Map<string, Written>(
    [...reading.objects].map(([key, one]) => [
      key,
      { resource: one.resource, source: one.ref, locate: (path) => one.locate(path) },
    ]),
  );
  addServices(reading, all, report);
  for (const written of all.values()) {
    const { kind, metadata, spec } = written.resource;
    const ofPool = kind === 'AddressPool' ? warnOfPool({ metadata, spec }, true) : [];
    for (const warning of kind === 'RealServer' ? [warnOfEmptySelector(spec) ?? []].flat() : ofPool)
      report(written, ['spec'], { ...warning, severity: 'warning' });
    if (kind !== 'RealServer' || spec.virtualServiceRef !== undefined) continue;
    const message =
      'spec.virtualServiceRef is required in a cluster; write { name: … } with the name of its VirtualService.';
    report(written, ['spec'], { severity: 'error', reason: 'MissingField', message });
  }
  const resources = groupResources(all.values(), reading.brokenObjects.values());
  const hasPools = resources.addressPools.length > 0;
  const desired = computeDesiredState({
    ...resources,
    ...(hasPools
      ? { addressPools: resources.addressPools.map(admitBySelector) }
      : assumePool(resources.virtualServices)),
    facts: {
      ownAddresses: [],
      uplinks: [],
      unavailableSchedulers: [],
      reservedCidrs: [],
      // Only the cluster knows its nodes.
      cluster: { ...noCluster, nodes: { '': { addresses: listNodeAddresses(resources.addressPools) } } },
    },
    allocations: { addresses: {}, marks: {} },
  });
  const notes = [
    ...listSharedServers(desired, listServicePods(reading)),
    ...listMixedFamilies(desired),
    ...listChecksOfSeveralPorts(desired),
  ].map((one) => ({ ...one, severity: 'note' as const }));
  for (const { object, path, ...found } of [...desired.rejections, ...hintAtGroups(resources), ...notes]) {
    const written = all.get(formatObjectRef(object));
    // The VirtualService has its own message.
    if (written === undefined || found.reason === 'VirtualServiceNotAccepted') continue;
    // The cluster may have it already.
    report(
      written,
      path,
      found.reason === 'VirtualServiceNotFound' ? { ...found, severity: 'warning' } : found,
    );
  }
  const ofLoss = values ? 'error' : 'warning';
  const severities = { Served: 'note', Differs: 'warning', Closed: ofLoss, Unprotected: ofLoss } as const;
  const ingresses = judgeIngresses(resources, values ?? {}).map(({ resource, verdict, findings }) => {
    const object = formatObjectRef(objectRefOf(resource));
    const written = all.get(object);
    if (written !== undefined)
      for (const one of findings)
        report(written, ['metadata', 'name'], { ...one, severity: severities[one.verdict] });
    return { object, verdict };
  });
  const objects = formatCount(reading.objects.size + (reading.services?.length ?? 0), 'object');
  const unchecked =
    hasPools || resources.virtualServices.length === 0 ? '' : ', without an AddressPool to check addresses';
  return {
    problems,
    ingresses,
    summary: `${objects} in ${formatCount(reading.files.length, 'file')}${unchecked}`,
  };
}

/** Adds the objects that the controller would make of the Services. */
function addServices(reading: ManifestReading, all: Map<string, Written>, report: Report): void {
  const pools = compilePools(groupResources(all.values(), []).addressPools.map(admitBySelector), undefined);
  for (const { value, position } of reading.services ?? []) {
    const written = parseService({ ...value, metadata: value['metadata'] ?? {} } as KubeObject);
    const service = withDefaults(written);
    // Without a class, only our annotations tell that it is meant for us.
    if (!isOurService(service, Object.keys(service.annotations).length > 0)) continue;
    const { namespace, name } = service;
    const place = { source: { kind: 'Service', namespace, name }, locate: () => position };
    for (const warning of strayAnnotations(service, 'Service'))
      report(place, [], { ...warning, severity: 'warning' });
    const isLocalOnNode = service.externalTrafficPolicy === 'Local' && isOnNode(service, { pools });
    const translated = objectsOf(service, undefined, undefined, isLocalOnNode);
    if (translated.kind === 'refused')
      for (const problem of translated.problems) report(place, [], { ...problem, severity: 'error' });
    for (const { type, written: spec } of translated.kind === 'served' ? translated.objects : []) {
      const parsed = parseResource({ apiVersion, kind: type.kind, metadata: { namespace, name }, spec });
      if (!parsed.ok) continue;
      const key = formatObjectRef(objectRefOf(parsed.resource));
      const message = `It needs the name of ${key}, which is among the files; rename one of them.`;
      if (all.has(key)) report(place, [], { severity: 'error', reason: 'NameTaken', message });
      else all.set(key, { ...place, resource: parsed.resource });
    }
  }
}

function listServicePods({ services = [] }: ManifestReading): ReadonlyMap<string, ServicePods> {
  const fieldsOf = (value: unknown) => (isRecord(value) ? value : {});
  return new Map(
    services.map(({ value }) => {
      const [{ namespace = 'default', name }, { selector, ports }] = [
        fieldsOf(value['metadata']),
        fieldsOf(value['spec']),
      ];
      const targets = (Array.isArray(ports) ? ports : []).map(fieldsOf);
      const targetPorts = new Map(
        targets.map((one) => [
          typeof one['name'] === 'string' ? one['name'] : '',
          one['targetPort'] ?? one['port'],
        ]),
      );
      return [`${String(namespace)}/${String(name)}`, { selector: selector ?? undefined, targetPorts }];
    }),
  );
}

/** Fills in what the API server would. Manifests of dual-stack Services seldom list both families. */
function withDefaults(service: ServiceRecord): ServiceRecord {
  const { namespace, ipFamilies, ipFamilyPolicy } = service;
  const added = ipFamilyPolicy === 'SingleStack' ? [] : (['IPv4', 'IPv6'] as const);
  return {
    ...service,
    namespace: namespace || 'default',
    ipFamilies: [...new Set([...ipFamilies, ...added])],
  };
}

/** Only the cluster knows the labels of its namespaces. */
function admitBySelector(pool: AddressPoolResource): AddressPoolResource {
  const { namespaceSelector, ...spec } = pool.spec;
  return namespaceSelector === undefined ? pool : { ...pool, spec: { ...spec, namespaces: ['*'] } };
}

/** Pools usually belong to another team. One that allows everything lets the checks go on beyond the addresses. */
function assumePool(services: readonly VirtualServiceResource[]): {
  readonly addressPools: readonly AddressPoolResource[];
  readonly virtualServices: readonly VirtualServiceResource[];
} {
  const spec = { addresses: ['198.18.0.0/15', '2001:2::/64'], namespaces: ['*'], default: true };
  const parsed = parseResource({ apiVersion, kind: 'AddressPool', metadata: { name: 'assumed' }, spec });
  const named = services
    .flatMap((service) => requestedAddresses(service.spec))
    .flatMap((request) => (request.kind === 'fixed' ? parseIpRange(`${request.ip}-${request.ip}`) : []));
  const pools = parsed.ok && parsed.resource.kind === 'AddressPool' ? [parsed.resource] : [];
  const realServerCIDRs = ['0.0.0.0/0', '::/0'].map((text) => parseCidr(text));
  const ports = (['TCP', 'UDP', 'SCTP'] as const).map((protocol) => ({ protocol, port: 1, endPort: 65_535 }));
  const intercept = { sourceRanges: realServerCIDRs, networks: realServerCIDRs, ports };
  return {
    addressPools: pools.map((pool) => ({
      ...pool,
      spec: { ...pool.spec, addresses: [...pool.spec.addresses, ...named], realServerCIDRs, intercept },
    })),
    virtualServices: services.map((service) => {
      const addresses = service.spec.addresses?.map((one) =>
        one.pool === undefined ? one : { ...one, pool: 'assumed' },
      );
      return addresses === undefined ? service : { ...service, spec: { ...service.spec, addresses } };
    }),
  };
}
