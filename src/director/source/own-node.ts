import { isDirectorNode, nodeType, parseNode, type ClusterConnection } from '#cluster';
import { isKubeError } from '#kube';

/**
 * The API server's response on whether this node has the director label. Only a definite response counts: without one,
 * or if the node is unknown, the director keeps serving.
 */
export type NodeRole = 'Director' | 'NoDirector' | 'NotFound' | 'Unknown';

export async function fetchNodeRole(
  { client }: Pick<ClusterConnection, 'client'>,
  nodeName: string,
  timeoutMs: number,
): Promise<NodeRole> {
  try {
    const node = parseNode(await client.get(nodeType, { name: nodeName }, { timeoutMs }));
    return isDirectorNode(node) ? 'Director' : 'NoDirector';
  } catch (error) {
    return isKubeError(error, 'LVS_KUBE_NOT_FOUND') ? 'NotFound' : 'Unknown';
  }
}
