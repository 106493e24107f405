import { fieldsOf, listOf, textOf } from '#cluster';
import { isKubeError, type KubeClient, type KubeObject, type ResourceType } from '#kube';

const applicationType: ResourceType = {
  group: 'argoproj.io',
  version: 'v1alpha1',
  plural: 'applications',
  kind: 'Application',
  isNamespaced: true,
};

/**
 * Whether Argo CD is about to delete an object together with its Application. It runs pre-delete hooks also when it
 * deletes only the Application (argoproj/argo-cd#27278). An Application in another cluster is not seen.
 */
export async function isDeletedByArgo(
  client: Pick<KubeClient, 'listPage'>,
  { metadata }: KubeObject,
): Promise<boolean> {
  // Argo CD tracks by this annotation or this label. Both name the Application as NAME or NAMESPACE_NAME.
  const owner =
    textOf(fieldsOf(metadata['annotations'])['argocd.argoproj.io/tracking-id'])?.split(':')[0] ??
    textOf(fieldsOf(metadata['labels'])['app.kubernetes.io/instance']);
  if (owner === undefined) return false;
  const [name, namespace] = owner.split('_').toReversed();
  try {
    const { items } = await client.listPage(
      applicationType,
      { namespace, fieldSelector: `metadata.name=${name}` },
      {},
    );
    return items.length > 0 && (items as readonly KubeObject[]).every(isCascading);
  } catch (error) {
    if (isKubeError(error, 'LVS_KUBE_NOT_FOUND')) return false;
    throw error;
  }
}

function isCascading({ metadata }: KubeObject): boolean {
  return (
    metadata['deletionTimestamp'] !== undefined &&
    listOf(metadata['finalizers']).some((name) =>
      String(name).startsWith('resources-finalizer.argocd.argoproj.io'),
    )
  );
}
