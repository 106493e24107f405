/** A fresh Debian with systemd, which the lab boots to install the package in. */
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { run } from '../../tools/run.ts';
import { ensureHostPackages } from './host-packages.ts';

/** Relative to the repository, where tests run. */
export const systemdRoot = 'build/systemd-root';

/** What the package depends on and suggests. apt would install them, and the lab has no mirror. */
const packages = ['systemd', 'iptables', 'iproute2', 'kmod', 'libatomic1', 'keepalived', 'haproxy'];

/** Bootstraps Debian 13, which stays until `build` is removed. Only root can; for others, the test says so. */
export function provideSystemdRoot(progress: (line: string) => void): void {
  if (existsSync(systemdRoot) || process.getuid?.() !== 0) return;
  ensureHostPackages(progress, { mmdebstrap: 'bootstraps Debian' });
  progress(`Bootstrapping Debian into ${systemdRoot}`);
  const own = `${systemdRoot}.${process.pid}`;
  mkdirSync(own, { recursive: true });
  try {
    // With namespaces of its own, mmdebstrap leaves no mount and no process behind when it is interrupted.
    const unshare = ['unshare', '--mount', '--pid', '--kill-child', '--mount-proc'];
    run([...unshare, 'mmdebstrap', '--variant=essential', `--include=${packages.join()}`, 'trixie', own]);
    // User-Mode Linux has NAT for iptables-legacy only.
    for (const name of ['iptables', 'ip6tables'])
      run(['chroot', own, 'update-alternatives', '--set', name, `/usr/sbin/${name}-legacy`]);
    run(['chroot', own, 'systemctl', 'disable', 'keepalived', 'haproxy']);
    renameSync(own, systemdRoot);
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
}

/** Has `first` and `second`, each with a package of today's sources. The second has a later version. */
export const packageFolder = 'build/systemd-packages';

export async function buildPackages(progress: (line: string) => void): Promise<void> {
  progress(`Building two Debian packages in ${packageFolder}`);
  rmSync(packageFolder, { recursive: true, force: true });
  const { buildDebianPackage } = await import('../../tools/release/host-packages.ts');
  for (const [name, version] of Object.entries({ first: '1', second: '2' })) {
    const outputFolder = `${packageFolder}/${name}`;
    mkdirSync(outputFolder, { recursive: true });
    await buildDebianPackage({ architecture: 'amd64', outputFolder, version, isFast: true });
  }
}
