import type { KubeObject, ListOptions, V1ContainerStatus, V1Pod, V1PodSpec, V1PodStatus } from '#kube';
import { asModel, fieldsOf, listOf, textOf, type Fields, type Unchecked } from '../read-fields.ts';

/** The pod that runs the director of a node. */
export interface DirectorPodRecord {
  readonly namespace: string;
  readonly name: string;
  /** The node that it runs on, or that it is meant for. */
  readonly nodeName: string | undefined;
  /** Whether the process of the director runs now. */
  readonly isRunning: boolean;
  /** Whether the director's container has restarted. */
  readonly hasRestarted: boolean;
  /** Why the director does not run, as far as Kubernetes says. */
  readonly trouble: DirectorPodFault | undefined;
}

export interface DirectorPodFault {
  /** `Withdrawn` means that the pod runs `cleanup` before an uninstall, instead of the director. */
  readonly kind: 'ImageNotPulled' | 'Crashing' | 'NotStarted' | 'NotScheduled' | 'Withdrawn';
  /** A description that is stable across the kubelet's attempts. */
  readonly detail: string;
}

/**
 * Selects the director pods, including failed ones.
 * @param namespace the namespace of the directors. The labels alone are not enough, because a tenant can set them in
 * other namespaces.
 */
export function directorPodSelector(namespace: string): ListOptions {
  return {
    namespace,
    labelSelector: 'app.kubernetes.io/name=lvs-operator,app.kubernetes.io/component=director',
  };
}

export function parseDirectorPod(object: KubeObject): DirectorPodRecord {
  const { metadata, spec, status } = asModel<V1Pod>(object);
  const container = directorContainer(listOf(fieldsOf(status).containerStatuses));
  // Before an uninstall the pods of the DaemonSet only clean up.
  const isWithdrawn = listOf(fieldsOf(spec).containers).some(
    (podContainer) => listOf(fieldsOf(podContainer).args)[0] === 'cleanup',
  );
  const isRunning =
    !isWithdrawn && container !== undefined && fieldsOf(container.state).running !== undefined;
  const { restartCount } = container ?? {};
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    nodeName: textOf(fieldsOf(spec).nodeName) ?? intendedNode(fieldsOf(spec)),
    isRunning,
    hasRestarted: typeof restartCount === 'number' && restartCount > 0,
    trouble: isWithdrawn
      ? { kind: 'Withdrawn', detail: '' }
      : isRunning
        ? undefined
        : readPodFault(fieldsOf(spec), fieldsOf(status), container),
  };
}

/** Finds the director's container by name, because clusters may inject sidecars. */
function directorContainer(
  containers: readonly Unchecked<V1ContainerStatus>[],
): Fields<V1ContainerStatus> | undefined {
  const statuses = containers.map(fieldsOf);
  return statuses.find(({ name }) => name === 'director') ?? statuses[0];
}

/** Reads the node affinity by which a DaemonSet pins a pod to its node, even while it cannot be scheduled. */
function intendedNode({ affinity }: Fields<V1PodSpec>): string | undefined {
  const { requiredDuringSchedulingIgnoredDuringExecution: required } = fieldsOf(
    fieldsOf(affinity).nodeAffinity,
  );
  const fields = listOf(fieldsOf(required).nodeSelectorTerms).flatMap((term) =>
    listOf(fieldsOf(term).matchFields).map(fieldsOf),
  );
  return textOf(listOf(fields.find(({ key }) => key === 'metadata.name')?.values)[0]);
}

const imageReasons = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'InvalidImageName',
  'ErrImageNeverPull',
  'ImageInspectError',
  'RegistryUnavailable',
]);

function readPodFault(
  spec: Fields<V1PodSpec>,
  { reason, conditions }: Fields<V1PodStatus>,
  container: Fields<V1ContainerStatus> | undefined,
): DirectorPodFault | undefined {
  const state = fieldsOf(container?.state);
  const waitingReason = textOf(fieldsOf(state.waiting).reason);
  if (waitingReason !== undefined && imageReasons.has(waitingReason)) {
    const [firstContainer] = listOf(spec.containers).map(fieldsOf);
    return {
      kind: 'ImageNotPulled',
      detail: textOf(container?.image ?? firstContainer?.image) ?? 'its image',
    };
  }
  const termination = state.terminated ?? fieldsOf(container?.lastState).terminated;
  if (termination !== undefined) {
    const { exitCode, reason: terminationReason } = fieldsOf(termination);
    return {
      kind: 'Crashing',
      detail: `exit code ${String(exitCode)}, ${textOf(terminationReason) ?? 'Error'}`,
    };
  }
  const unscheduled = listOf(conditions)
    .map(fieldsOf)
    .find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined)
    return {
      kind: 'NotScheduled',
      detail: textOf(unscheduled.message) ?? 'the scheduler gives no reason',
    };
  const notStartedReason = waitingReason ?? textOf(reason);
  // These are normal states before a pod's first start.
  if (
    notStartedReason === undefined ||
    notStartedReason === 'ContainerCreating' ||
    notStartedReason === 'PodInitializing'
  )
    return undefined;
  return { kind: 'NotStarted', detail: notStartedReason };
}
