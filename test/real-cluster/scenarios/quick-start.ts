import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { version } from '../../../src/cli/version.ts';
import { blocksOf, isShell } from '../../docs/pages.ts';
import type { Cluster } from '../cluster.ts';
import { readCodeBlock, readCommands } from '../manual.ts';
import { listPodNames } from '../pods.ts';
import { imageArchive, locateReaderFolder } from '../release.ts';
import { imageRepository } from '../topology.ts';
import { sample } from '../traffic.ts';
import { expectTranscript } from '../transcript.ts';
import { untilPasses } from '../until.ts';

const address = '192.0.2.70';

async function install(
  cluster: Cluster,
  selector: string,
  flags = '',
  repository = imageRepository,
): Promise<void> {
  const words = { SELECTOR: selector, RANGE: `${address}-192.0.2.79`, REPOSITORY: repository };
  const commands = readCommands('README.md', 'helm install', words);
  const helm = commands.pop();
  // dockerfile.test.ts does the work of the first command, and every boot that of the other two.
  assert.deepEqual(
    [...commands, ...readCommands('docs/guides/install.md', 'skopeo', words)],
    [
      `docker buildx build --platform linux/amd64 --tag ${repository}/lvs-operator:${version} --push .`,
      'npm ci && npm run release',
      `skopeo copy --all oci-archive:${imageArchive} docker://${repository}/lvs-operator:${version}`,
    ],
  );
  await cluster.run(`${helm} ${flags}`, { cwd: locateReaderFolder(cluster) });
  // Helm does not wait for them. No person types the next command that fast.
  await cluster.waitForDefinitions();
}

export async function runQuickStart(cluster: Cluster): Promise<void> {
  await serveQuickStart(cluster);
  await cluster.run('kubectl delete -f examples/quick-start; kubectl delete lvspool/quick-start');
}

export async function serveQuickStart(cluster: Cluster, flags?: string, repository?: string): Promise<void> {
  // One director, since two slow nodes cannot keep the default timing of VRRP.
  await install(cluster, 'kubernetes.io/hostname=node1', flags, repository);
  let output = '';
  for (const command of readCommands('README.md', 'kubectl apply', { ADDRESS: address }))
    output = await cluster.run(command);
  assert.match(output, /^web-\S+ /, 'the last command prints the response of a pod');
  await expectTranscript(cluster, readCodeBlock('README.md', '$ kubectl get'));

  const pods = await listPodNames(cluster, '--selector=app=web');
  assert.equal(pods.length, 3);
  await untilPasses('all three pods respond', async () =>
    isDeepStrictEqual((await sample(cluster, `http://${address}/`)).pods, pods),
  );
  const inDirector = 'kubectl exec --namespace=lvs-directors daemonset/lvs-director --';
  assert.ok((await cluster.run(`${inDirector} lvs-operator status`)).includes(address));
  assert.match(await cluster.run(`${inDirector} keepalived --version 2>&1`), /^Keepalived v2\.3\./);
  assert.match(await cluster.run(`${inDirector} haproxy -v`), /^HAProxy version 3\.0\./);
}

export async function followTutorial(cluster: Cluster): Promise<void> {
  await install(
    cluster,
    'kubernetes.io/os=linux',
    '--set director.configuration.failover.advertMilliseconds=1500',
  );
  let master: string | undefined;
  // The first block only shows the file that the second applies.
  const blocks = blocksOf('docs/tutorials/cluster.md').slice(1);
  const election = readCodeBlock('docs/guides/failover.md', '$ kubectl get lvsdir');
  assert.ok(
    blocks.some(({ text }) => text.trim() === election.trim()),
    'the guide to failover shows the same output',
  );
  for (const block of blocks) {
    if (block.heading === 'Fail over') master ??= await findMaster(cluster);
    let text = block.text.replaceAll('ADDRESS', address).replaceAll('NODE', master ?? '');
    // On the page, node1 has won the election.
    if (master === 'node2')
      text = text.replaceAll(/^node[12]/gm, (name) => (name === 'node1' ? 'node2' : 'node1'));
    if (isShell(block)) await cluster.run(text, { cwd: locateReaderFolder(cluster) });
    else if (block.language === 'yaml') await cluster.run('kubectl apply -f -', { input: text });
    else await expectTranscript(cluster, text);
  }
  await cluster.wait('--for=delete lvspool/quick-start');
}

function findMaster(cluster: Cluster): Promise<string> {
  return untilPasses('one node has the VIP', async () => {
    const bound = await Promise.all(cluster.nodes.map((node) => node.run(`ip address show to ${address}`)));
    const [master, other] = cluster.nodes.filter((_, index) => bound[index]?.includes(address));
    return other === undefined && master?.name;
  });
}
