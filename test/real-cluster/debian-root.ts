/**
 * A root file system of the Debian release that the Dockerfile names. Images are assembled in it, and nodes boot from it.
 * So the host's release makes no difference, and containerd is never installed on the host.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { readDockerfile } from '../../tools/dockerfile.ts';
import { repository, runProgram } from './run-program.ts';

/** Beside those of the Dockerfile. */
const packages = {
  'libstdc++6': "Node.js needs it; the Dockerfile's base image has it",
  containerd: 'the container runtime of the nodes',
  crun: 'starts containers with much less CPU time than runc',
  kmod: 'modprobe',
  mount: 'the kubelet mounts volumes with it',
  ipvsadm: 'shows what a director has programmed',
  ipset: "kube-proxy's ipvs mode needs it",
  tcpdump: 'for people who look for a fault',
  busybox: 'the remote shell of a node, and the shell in the image nginx',
  nginx: 'the application',
  catatonit: 'the pause container, which also reaps orphans',
  prometheus: 'scrapes the kubelets',
};

/** Mount points. Only the namespace of a cluster or of an image build mounts something there. */
const folders = ['build', 'cluster', 'opt/kubernetes', 'opt/cni', 'usr/lib/modules'];

const dockerfile = readDockerfile(repository);
const include = [...dockerfile.packages, ...Object.keys(packages)].join(',');

/** Where the root is once `provideDebianRoot` has run. A changed list of packages makes a new one. */
export function locateDebianRoot(): string {
  const digest = createHash('sha256').update([include, folders].join()).digest('hex').slice(0, 8);
  return path.join(repository, 'build/cluster', `${dockerfile.suite}-${digest}`);
}

export async function provideDebianRoot(progress: (line: string) => void): Promise<void> {
  const root = locateDebianRoot();
  if (existsSync(root)) return;
  progress(`Bootstrapping Debian ${dockerfile.suite} into ${path.relative(repository, root)}`);
  const own = `${root}.${process.pid}`;
  mkdirSync(own, { recursive: true });
  try {
    // With namespaces of its own, mmdebstrap leaves no mount and no process behind when it is interrupted.
    await runProgram([
      'unshare',
      '--mount',
      '--pid',
      '--kill-child',
      '--mount-proc',
      'mmdebstrap',
      '--variant=essential',
      `--include=${include}`,
      dockerfile.suite,
      own,
    ]);
    for (const folder of folders) mkdirSync(path.join(own, folder), { recursive: true });
    const files = { hosts: '127.0.0.1 localhost\n', 'resolv.conf': '', hostname: '', 'machine-id': '' };
    for (const [name, text] of Object.entries(files)) {
      rmSync(path.join(own, 'etc', name), { force: true });
      writeFileSync(path.join(own, 'etc', name), text);
    }
    if (!existsSync(root)) renameSync(own, root);
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
}
