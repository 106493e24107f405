/** "With kustomize" and "Check the result" of docs/guides/install.md. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Cluster } from '../cluster.ts';
import { readCodeBlock, readCommands } from '../manual.ts';
import { repository } from '../run-program.ts';
import { imageRepository } from '../topology.ts';
import { expectTranscript } from '../transcript.ts';
import { deployShop } from './shop.ts';
import { assertNodesAreClean } from './uninstall.ts';

export async function installByKustomize(cluster: Cluster): Promise<void> {
  // The reader's folder is beside deploy/.
  const checkout = path.join(cluster.folder, 'checkout');
  const cwd = path.join(checkout, 'site');
  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  symlinkSync(path.join(repository, 'deploy'), path.join(checkout, 'deploy'));
  const kustomization = readCodeBlock('docs/guides/install.md', '# kustomization.yaml', {
    REPOSITORY: imageRepository,
  });
  writeFileSync(path.join(cwd, 'kustomization.yaml'), kustomization);

  // One director, since deploy/ has the default timing of VRRP, which two slow nodes cannot keep.
  await cluster.run(`kubectl label nodes --all networking.lvs-operator.io/director-
    kubectl label node node1 networking.lvs-operator.io/director=`);
  for (const command of readCommands('docs/guides/install.md', 'kubectl apply --server-side -k'))
    await cluster.run(command, { cwd });
  await expectTranscript(cluster, readCodeBlock('docs/guides/install.md', '$ kubectl get lvsdir'));
  await deployShop(cluster, ['cluster', 'local', 'checked']);

  await cluster.run('lvs-operator withdraw && kubectl delete -k .', { cwd });
  await assertNodesAreClean(cluster);
}
