import { readDirectorStatus } from '#api';
import { directorType, type ClusterConnection } from '#cluster';
import { isKubeError, type KubeObject } from '#kube';

export const noSuccessorWarning =
  'No other director is known to take over, so new clients may be rejected until the undrain.\n';

/** Whether all Directors are drained or not ready. False if the user may not list them. */
export async function lacksSuccessor({ client }: Pick<ClusterConnection, 'client'>): Promise<boolean> {
  try {
    const { items } = await client.listPage(directorType, {}, {});
    return !(items as readonly KubeObject[]).some(canServe);
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return false;
  }
}

function canServe({ spec, status }: KubeObject): boolean {
  const { maintenance } = (spec ?? {}) as { readonly maintenance?: { readonly drain?: boolean } };
  const { conditions } = readDirectorStatus({ status: status as Readonly<Record<string, unknown>> });
  return (
    maintenance?.drain !== true && conditions.some((one) => one.type === 'Ready' && one.status === 'True')
  );
}
