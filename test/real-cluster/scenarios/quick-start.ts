import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { version } from '../../../src/cli/version.ts';
import type { Cluster } from '../cluster.ts';
import { readCommands } from '../manual.ts';
import { listPodNames } from '../pods.ts';
import { imageArchive, locateReaderFolder } from '../release.ts';
import { imageRepository } from '../topology.ts';
import { sample } from '../traffic.ts';
import { untilPasses } from '../until.ts';

const address = '192.0.2.77';

export async function runQuickStart(cluster: Cluster): Promise<void> {
  // One director, since two slow nodes cannot keep the default timing of VRRP.
  const words = { SELECTOR: 'kubernetes.io/hostname=node1', ADDRESS: address, REPOSITORY: imageRepository };
  const commands = readCommands('README.md', 'helm install', words);
  // The boot has done the work of the first two commands.
  assert.deepEqual(commands.splice(0, 2), [
    'npm ci && npm run release',
    `skopeo copy --all oci-archive:${imageArchive} docker://${imageRepository}/lvs-operator:${version}`,
  ]);
  let output = '';
  for (const command of commands) output = await cluster.run(command, { cwd: locateReaderFolder(cluster) });
  assert.match(output, /^web-\S+ /, 'the last command prints the response of a pod');

  const pods = await listPodNames(cluster, '--selector=app=web');
  assert.equal(pods.length, 3);
  await untilPasses('all three pods respond', async () =>
    isDeepStrictEqual((await sample(cluster, `http://${address}/`)).pods, pods),
  );
  const inDirector = 'kubectl exec --namespace=lvs-directors daemonset/lvs-director --';
  assert.ok((await cluster.run(`${inDirector} lvs-operator status`)).includes(address));
  assert.match(await cluster.run(`${inDirector} keepalived --version 2>&1`), /^Keepalived v2\.3\./);
  assert.match(await cluster.run(`${inDirector} haproxy -v`), /^HAProxy version 3\.0\./);
  await cluster.run('kubectl delete service/web deployment/web addresspool/quick-start');
}
