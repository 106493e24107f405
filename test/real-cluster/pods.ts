import type { Cluster } from './cluster.ts';

export interface Pod {
  readonly name: string;
  readonly node: string | undefined;
  readonly ip: string | undefined;
  readonly isReady: boolean;
  readonly image: string;
  /** Of all containers together. */
  readonly restarts: number;
}

interface PodObject {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string; readonly containers: readonly { readonly image: string }[] };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly restartCount: number }[];
  };
}

/**
 * The pods that are not terminating, sorted by name.
 * @param selection flags of `kubectl get pods`
 */
export async function listPods(cluster: Pick<Cluster, 'get'>, selection: string): Promise<Pod[]> {
  const { items } = await cluster.get<{ items: PodObject[] }>(`pods ${selection}`);
  return items
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata, spec, status: { podIP, conditions = [], containerStatuses = [] } }) => ({
      name: metadata.name,
      node: spec.nodeName,
      ip: podIP,
      isReady: conditions.some(({ type, status }) => type === 'Ready' && status === 'True'),
      image: spec.containers[0]?.image ?? '',
      restarts: containerStatuses.reduce((sum, { restartCount }) => sum + restartCount, 0),
    }));
}

export async function listPodNames(cluster: Cluster, selection: string): Promise<string[]> {
  return (await listPods(cluster, selection)).map(({ name }) => name);
}
