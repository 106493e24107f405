import {
  hasAdvisedWeights,
  metricsOf,
  objectRefOf,
  type AddressPoolResource,
  type RealServerResource,
  type VirtualServiceResource,
  type VirtualServiceSpec,
} from '#api';
import type { DirectorFacts, ObjectProblem } from './types.ts';

/** Returns false if the objects come from files, in which case there is no controller. */
export function hasCluster({ cluster }: Pick<DirectorFacts, 'cluster'>): boolean {
  return cluster !== undefined;
}

/** Rejects a RealServer that selects pods or a Service, because neither exists without a cluster. */
export function rejectStandalonePods(resource: RealServerResource): ObjectProblem | undefined {
  const { podSelector, serviceRef } = resource.spec;
  if (podSelector === undefined && serviceRef === undefined) return undefined;
  const field = podSelector === undefined ? 'serviceRef' : 'podSelector';
  return {
    object: objectRefOf(resource),
    path: ['spec', field],
    reason: 'NeedsCluster',
    message: `${field} needs a cluster, and this director runs from files; list the servers under addresses.`,
  };
}

/** Without a cluster namespaces have no labels, so the namespaceSelector of a pool has no effect. */
export function checkStandaloneNamespaceSelector(pool: AddressPoolResource): ObjectProblem | undefined {
  if (pool.spec.namespaceSelector === undefined) return undefined;
  return {
    object: objectRefOf(pool),
    path: ['spec', 'namespaceSelector'],
    reason: 'NeedsCluster',
    message:
      'namespaceSelector needs a cluster, and this director runs from files; list the names under namespaces.',
  };
}

/** Rejects `deliverTo: Node`, because only a cluster knows which pods run on a node. */
export function rejectStandaloneNodeDelivery(resource: VirtualServiceResource): ObjectProblem | undefined {
  if (resource.spec.forwarding.deliverTo !== 'Node') return undefined;
  return {
    object: objectRefOf(resource),
    path: ['spec', 'forwarding', 'deliverTo'],
    reason: 'NeedsCluster',
    message:
      'deliverTo: Node needs a cluster, and this director runs from files; list the addresses of the nodes in a RealServer.',
  };
}

export function rejectStandaloneNamedPorts(resource: VirtualServiceResource): ObjectProblem | undefined {
  const index = resource.spec.ports.findIndex(({ targetPort }) => typeof targetPort === 'string');
  if (index < 0) return undefined;
  return {
    object: objectRefOf(resource),
    path: ['spec', 'ports', index, 'targetPort'],
    reason: 'NeedsCluster',
    message:
      'The name of a container port needs a cluster, and this director runs from files; write its number.',
  };
}

/** Whether a standalone director computes the weights. It knows neither the CPU limits nor the metrics of pods. */
export function followsLoadWithoutCluster(spec: Pick<VirtualServiceSpec, 'weightPolicy'>): boolean {
  const { weightPolicy } = spec;
  const needsPods = weightPolicy?.type === 'CPULimit' || metricsOf(weightPolicy)?.source === 'PodMetrics';
  return hasAdvisedWeights(spec) && !needsPods;
}

/** Warns about a policy that needs pods. The configured weights apply. */
export function warnOfStandaloneWeights(resource: VirtualServiceResource): ObjectProblem | undefined {
  const { spec } = resource;
  if (!hasAdvisedWeights(spec) || followsLoadWithoutCluster(spec)) return undefined;
  const isByLimits = spec.weightPolicy?.type === 'CPULimit';
  const [subject, remedy] = isByLimits
    ? ['CPULimit', 'Use the type InFlight, or set the weights']
    : ['The metrics source PodMetrics, which is the default,', 'Use the source Endpoint or Prometheus'];
  return {
    object: objectRefOf(resource),
    path: ['spec', 'weightPolicy', isByLimits ? 'type' : 'metrics'],
    reason: 'NeedsCluster',
    message: `${subject} needs a cluster; this director runs from files and uses the weights as they are written. ${remedy}.`,
  };
}

/** Warns if the weights need Prometheus. It is for a standalone director that has none configured. */
export function warnOfMissingPrometheus(resource: VirtualServiceResource): ObjectProblem | undefined {
  if (metricsOf(resource.spec.weightPolicy)?.source !== 'Prometheus') return undefined;
  return {
    object: objectRefOf(resource),
    path: ['spec', 'weightPolicy', 'metrics', 'source'],
    reason: 'NoPrometheus',
    message:
      'The source Prometheus needs prometheus.url in the director configuration (--config); without it, weights ' +
      'follow no metrics.',
  };
}
