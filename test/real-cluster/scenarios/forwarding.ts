/** examples/forwarding, with a pod on the master and one on the other node, before and after a move of the VIPs. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '../cluster.ts';
import { busyboxImage } from '../images.ts';
import { listPodNames } from '../pods.ts';
import { clientAddress } from '../topology.ts';
import { sample } from '../traffic.ts';
import { untilPasses } from '../until.ts';
import { findOwner } from './shop.ts';

const pool = `
apiVersion: networking.lvs-operator.io/v1alpha1
kind: AddressPool
metadata: { name: forwarding }
spec: { addresses: [192.0.2.110-192.0.2.112], namespaces: [default], announce: { l2: {} } }`;

export async function forwardToPods(cluster: Cluster, method: 'nat' | 'dr' | 'tun'): Promise<void> {
  const file = `--filename=examples/forwarding/${method}.yaml`;
  const read = (field: string) => cluster.run(`kubectl get lvsvs web-${method} --output='jsonpath=${field}'`);
  await cluster.images.push(busyboxImage);
  await cluster.apply(pool);
  await cluster.run(`kubectl apply ${file}`);
  await cluster.waitForRollout(`daemonset/web-${method}`);
  await cluster.wait(`--for=condition=Ready lvsvs/web-${method}`);
  const url = await read('http://{.status.addresses[0].ip}:{.spec.ports[0].port}/');
  // A pod on the host network has the name of its node.
  const pods =
    method === 'nat'
      ? await listPodNames(cluster, '--selector=app=web-nat')
      : cluster.nodes.map(({ name }) => name);
  const assertServed = async () => {
    await untilPasses('both pods respond', async () =>
      isDeepStrictEqual((await sample(cluster, url)).pods, pods),
    );
    if (method !== 'nat') assert.deepEqual((await sample(cluster, url)).sources, [clientAddress]);
  };
  await assertServed();
  const { owner, standby } = await findOwner(cluster);
  await cluster.run(`kubectl cordon ${owner.name}`);
  await untilPasses('the VIPs have moved', async () => (await findOwner(cluster)).owner === standby);
  await cluster.run(`kubectl uncordon ${owner.name}`);
  await assertServed();
  await untilPasses(
    'it is not degraded',
    async () => (await read('{.status.conditions[?(@.type=="Ready")].reason}')) === 'Ready',
  );
  await cluster.run(`kubectl delete ${file} --cascade=foreground`);
  for (const node of cluster.nodes)
    await untilPasses(
      'the VIP is gone',
      async () => !(await node.run('ip address')).includes(`${new URL(url).hostname}/`),
    );
}
