import { fieldsOf, listOf, textOf } from '../cluster/index.ts';
import { isKubeError, type KubeClient, type ResourceType } from '../kube/index.ts';

const bindingType: ResourceType = {
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  plural: 'clusterrolebindings',
  kind: 'ClusterRoleBinding',
  isNamespaced: false,
};

/**
 * Reads the controller's namespace from the binding of its role. Any tenant can create a Lease, but not that.
 * @returns undefined if there is none, or the user may not read it
 */
export async function findControllerNamespace(client: KubeClient): Promise<string | undefined> {
  try {
    const { subjects } = await client.get(bindingType, { name: 'lvs-controller' });
    return textOf(fieldsOf(listOf(subjects)[0])['namespace']);
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return undefined;
  }
}
