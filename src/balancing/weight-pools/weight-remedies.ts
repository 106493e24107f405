import { metricsOf, type WeightPolicySpec } from '#api';
import type { ContainerResources } from '#cluster';
import type { WeightAdvice, WeightBasis } from '#weight';

interface Server {
  readonly isServing: boolean;
  readonly podName: string | undefined;
  readonly resources: ContainerResources | undefined;
}

/**
 * Adds to the status message of the weights (`basis`) what the `weight` module cannot know: which container of a pod
 * counts, and what a user can change.
 */
export function withRemedies(
  advice: WeightAdvice,
  policy: WeightPolicySpec | undefined,
  servers: readonly Server[],
): WeightBasis {
  const { basis } = advice;
  const serving = servers.filter(({ isServing }) => isServing);
  if (serving.length === 0) return basis;
  const parts = [
    basis.message,
    remedyOf(advice, policy, serving),
    describeCpuRequests(policy, serving),
    describeContainer(policy, serving),
  ];
  return { ...basis, message: parts.filter((part) => part !== undefined).join(' ') };
}

function remedyOf(
  { basis: { reason }, weights, hasFewFreshMetrics }: WeightAdvice,
  policy: WeightPolicySpec | undefined,
  servers: readonly Server[],
): string | undefined {
  if (reason === 'NoCPULimit')
    return servers.some(({ podName }) => podName !== undefined)
      ? 'Set a CPU limit or request.'
      : 'No server is a pod; configure the weights, or use InFlight.';
  if (reason === 'NoResponseTimes')
    return 'Add a health check that the application responds to, such as http.';
  if (reason === 'SlowerThanBefore') return 'If this repeats, use the policy Static or CPULimit.';
  const metrics = metricsOf(policy);
  if (metrics === undefined || reason === 'NoConnectionReadings') return undefined;
  if (hasFewFreshMetrics && metrics.endpoint !== undefined)
    return `Check that the servers report on port ${metrics.endpoint.port}; the log of a director has the errors.`;
  const isMeasured = [...weights.values()].every(({ metricAgeMs }) => metricAgeMs !== undefined);
  return reason === 'StartWeight' && isMeasured && !hasFewFreshMetrics
    ? 'So far, there were too few connections, or they used too little CPU.'
    : undefined;
}

/**
 * Warns if LVSDynamicFeedback measures pods against their CPU requests. Its formula has an absolute target, so pods
 * that exceed a small request all look overloaded.
 */
function describeCpuRequests(
  policy: WeightPolicySpec | undefined,
  servers: readonly Server[],
): string | undefined {
  const { source, prometheus } = metricsOf(policy) ?? {};
  const isInCores = source === 'PodMetrics' || prometheus?.unit === 'Cores';
  const isByRequests =
    servers.some(({ resources }) => resources?.cpuLimit === undefined) &&
    servers.every(({ resources }) => resources?.cpuRequest !== undefined);
  return policy?.type === 'LVSDynamicFeedback' && isInCores && isByRequests
    ? 'Without CPU limits, a pod counts as full at its request; set limits, or use CapacityEstimate.'
    : undefined;
}

/**
 * Says which container is measured in pods that have several. The message names no pod, so that a rollout does not
 * change it.
 */
function describeContainer(
  policy: WeightPolicySpec | undefined,
  servers: readonly Server[],
): string | undefined {
  const chosenContainer = policy?.container;
  const measuredContainers = new Set(
    servers.flatMap(({ resources }) =>
      // `isDefault` says whether the measured container is the pod's default one. It is absent if the pod has only one
      // container.
      resources?.isDefault === undefined ? [] : (resources.container ?? []),
    ),
  );
  const [otherContainer] = [...measuredContainers].filter((name) => name !== chosenContainer).toSorted();
  if (otherContainer === undefined) return undefined;
  return chosenContainer === undefined
    ? `In pods with several containers, ${otherContainer} counts; weightPolicy.container chooses another.`
    : `Some pods have no container ${chosenContainer}, so ${otherContainer} counts; correct weightPolicy.container.`;
}
