import type { RealServerResource, VirtualServiceResource } from '#api';
import { formatErrorForUser, objectKey, type ObjectName } from '#base';
import { parserOf, realServerType, virtualServiceType } from '#cluster';
import { isKubeError, leaseType, type KubeClient, type KubeObject } from '#kube';
import { findControllerNamespace } from '#cluster-overview';
import { virtualServiceNameOf } from '#controller';
import type { CommandSubject } from '../flags/subject.ts';

/** What `weights explain` shows: a VirtualService and its RealServers. */
export interface WeightsSubject {
  readonly virtualService: VirtualServiceResource;
  readonly realServers: readonly RealServerResource[];
}

/** @throws LvsError when the VirtualService does not exist or may not be read. */
export async function readWeightsSubject(
  client: KubeClient,
  subject: CommandSubject,
): Promise<WeightsSubject> {
  const { namespace } = subject;
  const name = await findVirtualService(client, subject);
  const virtualService = parserOf('VirtualService')(
    await client.get(virtualServiceType, { namespace, name }),
  );
  const parse = parserOf('RealServer');
  const realServers: RealServerResource[] = [];
  let continueToken: string | undefined;
  do {
    const page = await client.listPage(realServerType, { namespace }, { limit: 500, continueToken });
    for (const item of page.items) {
      const realServer = tryParse(parse, item as KubeObject);
      if (realServer?.spec.virtualServiceRef?.name === name) realServers.push(realServer);
    }
    ({ continueToken } = page);
  } while (continueToken !== undefined);
  return { virtualService, realServers };
}

/**
 * Returns the name of the VirtualService that a command's argument stands for, which may be a Gateway or a RealServer.
 */
async function findVirtualService(
  client: KubeClient,
  { kind, namespace, name = '' }: CommandSubject,
): Promise<string> {
  if (kind === 'Gateway') return virtualServiceNameOf({ name });
  if (kind !== 'RealServer') return name;
  const { spec } = parserOf('RealServer')(await client.get(realServerType, { namespace, name }));
  return spec.virtualServiceRef?.name ?? name;
}

/** A RealServer that cannot be read is left out; the others are still shown. */
function tryParse<T>(parse: (object: KubeObject) => T, object: KubeObject): T | undefined {
  try {
    return parse(object);
  } catch {
    return undefined;
  }
}

export const defaultControllerNamespace = 'lvs-system';

export interface LeaderPod {
  readonly namespace: string;
  readonly pod: string;
}

/** The pod of the controller that leads, or a sentence that says why it is not known. */
export type Leader = LeaderPod | { readonly why: string };

/** Finds the leader's pod from the Lease, whose holder is the pod name followed by `_` and a random ID. */
export async function findLeader(client: KubeClient, leaseName: ObjectName): Promise<Leader> {
  const namespace =
    leaseName.namespace ?? (await findControllerNamespace(client)).namespace ?? defaultControllerNamespace;
  const lease = { ...leaseName, namespace };
  const where = objectKey(lease);
  try {
    const { spec } = await client.get(leaseType, lease);
    const holder =
      typeof spec === 'object' && spec !== null && 'holderIdentity' in spec ? spec.holderIdentity : '';
    if (typeof holder !== 'string' || holder === '')
      return { why: `No controller is the leader: the Lease ${where} has no holder.` };
    return { namespace, pod: holder.replace(/_[^_]*$/, '') };
  } catch (error) {
    if (isKubeError(error, 'LVS_KUBE_NOT_FOUND'))
      return {
        why: `There is no Lease ${where}. Set --controller-namespace to the namespace of the controllers.`,
      };
    return { why: formatErrorForUser(error) };
  }
}
