import { fieldsOf, listOf, textOf } from '#cluster';
import { isKubeError, type KubeClient, type ResourceType } from '#kube';
import type { MissingData } from '#overview';
import { usualNamespace } from './read-cluster.ts';
import type { LeaseRecord } from './records.ts';

const bindingType: ResourceType = {
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  plural: 'clusterrolebindings',
  kind: 'ClusterRoleBinding',
  isNamespaced: false,
};

/**
 * Reads the controller's namespace from its ClusterRoleBinding. The Lease is no proof, because any tenant can create a
 * Lease of the same name, but not a ClusterRoleBinding. The namespace is undefined if the binding is missing or cannot
 * be read.
 */
export async function findControllerNamespace(
  client: KubeClient,
): Promise<{ readonly namespace: string | undefined; readonly isForbidden: boolean }> {
  try {
    const { subjects } = await client.get(bindingType, { name: 'lvs-controller' });
    return { namespace: textOf(fieldsOf(listOf(subjects)[0])['namespace']), isForbidden: false };
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return { namespace: undefined, isForbidden: error.code === 'LVS_KUBE_DENIED' };
  }
}

/**
 * Returns a warning for the overview (a `MissingData`) if none of the Leases is in the controller's usual namespace. It
 * is for a user who may not read the ClusterRoleBinding, and so cannot tell the controller's Lease from one that a
 * tenant has created under the same name.
 */
export function warnOfUnverifiedLeases(leases: readonly LeaseRecord[]): readonly MissingData[] {
  const [lease] = leases;
  if (lease === undefined || leases.some(({ namespace }) => namespace === usualNamespace)) return [];
  return [
    {
      subject: 'whether the controller works',
      reason: 'Forbidden',
      message: `The Lease in namespace ${lease.namespace} may be a tenant's, and you may not get the ClusterRoleBinding lvs-controller to check that. Pass --controller-namespace.`,
      permission: { verb: 'get', resource: `${bindingType.plural}.${bindingType.group}` },
    },
  ];
}
