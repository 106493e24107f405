/** Starts everything, up to two ready nodes. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { prepareNodes } from './cluster-node.ts';
import type { Cluster } from './cluster.ts';
import { layOutNetwork, startControlPlane } from './control-plane.ts';
import { locateDebianRoot } from './debian-root.ts';
import { nginxImage, pauseImage } from './images.ts';
import { pushRelease } from './release.ts';
import { repository } from './run-program.ts';
import { setUpMachine } from './set-up.ts';
import { nodeName, nodeNumbers, podNetwork } from './topology.ts';

/**
 * Boots an empty cluster, with the image of this checkout in its registry. It ends with this process at the latest.
 * @param isBare leaves the pod network and metrics.k8s.io to the user. The nodes are not ready without the first.
 * @returns the way to end it earlier
 */
export async function bootCluster(
  cluster: Cluster,
  progress: (line: string) => void,
  isBare = false,
): Promise<() => Promise<void>> {
  const { folder, sandbox, pki, images, nodes } = cluster;
  if (cluster.isRunning) throw new Error(`A cluster is already running in ${folder}.`);
  await setUpMachine(progress);
  progress('Booting the control plane and two nodes');
  rmSync(folder, { recursive: true, force: true });
  for (const name of ['bin', 'home', 'logs']) mkdirSync(path.join(folder, name), { recursive: true });
  if (isBare) cluster.markAsBare();
  provideClientPrograms(path.join(folder, 'bin'));
  const close = await sandbox.open();
  const startNodes = async (): Promise<void> => {
    await pki.create();
    await layOutNetwork(sandbox);
    await sandbox.start('images', [
      process.execPath,
      path.join(import.meta.dirname, 'image-server.ts'),
      images.folder,
    ]);
    await prepareNodes(sandbox, locateDebianRoot(), pki);
    await startControlPlane(sandbox, pki);
    if (isBare) await sandbox.run(['touch', '/run/root/cluster/bare']);
    for (const node of nodes) await node.powerOn();
    for (const number of nodeNumbers) {
      const node = `node/${nodeName(number)}`;
      await cluster.wait(`--for=create ${node}`);
      if (isBare)
        await cluster.run(`kubectl patch ${node} --patch='{"spec": {"podCIDR": "${podNetwork(number)}"}}'`);
    }
    if (!isBare) await cluster.wait('--for=condition=Ready nodes --all');
    await cluster.wait('--for=create serviceaccount/default');
  };
  const pushImages = async (): Promise<void> => {
    for (const image of [pauseImage, nginxImage]) await images.push(image);
    await pushRelease(cluster);
  };
  try {
    await Promise.all([startNodes(), pushImages()]);
    return close;
  } catch (error) {
    await close();
    throw new Error(
      `The cluster did not boot. Its logs are in ${path.join(folder, 'logs')}. ${String(error)}`,
      {
        cause: error,
      },
    );
  }
}

export function provideClientPrograms(bin: string): void {
  for (const name of ['kubectl', 'helm'] as const)
    symlinkSync(findKubernetesProgram(name), path.join(bin, name));
  // Building the image has made the bundle.
  const command = `exec '${process.execPath}' '${path.join(repository, 'dist/lvs-operator.mjs')}' "$@"`;
  writeFileSync(path.join(bin, 'lvs-operator'), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  // The program knows by the name of its file that it is a plugin.
  mkdirSync(path.join(bin, 'plugin'));
  symlinkSync(path.join(repository, 'dist/lvs-operator.mjs'), path.join(bin, 'plugin/kubectl-lvs'));
  const plugin = `exec '${process.execPath}' '${path.join(bin, 'plugin/kubectl-lvs')}' "$@"`;
  writeFileSync(path.join(bin, 'kubectl-lvs'), `#!/bin/sh\n${plugin}\n`, { mode: 0o755 });
}
