/** Fills a cluster with copies of one served Service, so that the controller and the API server need not make each. */
import { randomUUID } from 'node:crypto';
import { apiGroup } from '#api';
import { crdBase } from '../../test/apiserver/client.ts';
import { valueAt, type KubeObject } from '../../test/apiserver/objects.ts';
import type { RealCluster } from './real-cluster.ts';
import { storedEndpointSlice, storedPods, workloadOf, type Stored } from './workload.ts';

/** @returns all objects of the workload with an index, as they are stored for the first one once it is served */
export async function copyFirstService(cluster: RealCluster): Promise<(index: number) => readonly Stored[]> {
  const first = workloadOf(0);
  const service = await cluster.ask('GET', `/api/v1/namespaces/${first.namespace}/services/${first.name}`);
  const clusterIp = String(valueAt(service, '.spec.clusterIP'));
  // Without it, the API server would create one for each Service.
  const allocation = await cluster.ask('GET', `/apis/networking.k8s.io/v1/ipaddresses/${clusterIp}`);
  const originals = [storedIn('ipaddresses', allocation), storedIn('services/specs', service)];
  for (const plural of ['virtualservices', 'realservers', 'realserverslices', 'virtualaddresses'])
    for (const object of (await cluster.ask('GET', `${crdBase}/${plural}`)).items)
      originals.push(storedIn(`${apiGroup}/${plural}`, object));
  const text = JSON.stringify(originals);
  const uids = new Set(text.match(/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g));
  return (index) => {
    const workload = workloadOf(index);
    let copy = text.replaceAll(clusterIp, `10.96.${128 + (index >> 8)}.${index & 255}`);
    for (const field of ['namespace', 'name', 'podNetwork', 'vip'] as const)
      copy = copy.replaceAll(first[field], workload[field]);
    for (const uid of uids) copy = copy.replaceAll(uid, randomUUID());
    return [...(JSON.parse(copy) as Stored[]), ...storedPods(workload), storedEndpointSlice(workload)];
  };
}

function storedIn(folder: string, object: KubeObject): Stored {
  const { resourceVersion: _ofEtcd, ...metadata } = object.metadata;
  const key = ['/registry', folder, metadata.namespace ?? [], metadata.name].flat().join('/');
  return [key, JSON.stringify({ ...object, metadata })];
}
