/** A fresh Debian with systemd, which the lab boots to install the package in. */
import { existsSync, globSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { run } from '../../tools/run.ts';
import { ensureHostPackages } from './host-packages.ts';

export interface SystemdRoot {
  /** Relative to the repository, where tests run. */
  readonly folder: string;
  readonly packages: readonly string[];
  /** The units that their packages enable, and that only a test may start. */
  readonly disabled: readonly string[];
}

/** What the package needs. apt would install it, and the lab has no mirror. */
const needed = ['systemd', 'iptables', 'iproute2', 'kmod', 'libatomic1', 'keepalived'];

export const bareRoot: SystemdRoot = {
  folder: 'build/systemd-bare-root',
  packages: [...needed, 'haproxy'],
  disabled: ['keepalived', 'haproxy'],
};

/** A host with firewalls and network managers. systemd brings systemd-networkd. */
export const managedRoot: SystemdRoot = {
  folder: 'build/systemd-managed-root',
  packages: [...needed, 'libstdc++6', 'procps', 'dbus', 'nftables', 'firewalld', 'ufw', 'network-manager'],
  disabled: ['keepalived', 'firewalld', 'ufw', 'NetworkManager'],
};

/** Bootstraps Debian 13, which stays until `build` is removed. Only root can; for others, the test says so. */
export function provideSystemdRoot(
  { folder, packages, disabled }: SystemdRoot,
  progress: (line: string) => void,
): void {
  if (existsSync(folder) || process.getuid?.() !== 0) return;
  ensureHostPackages(progress, { mmdebstrap: 'bootstraps Debian' });
  progress(`Bootstrapping Debian into ${folder}`);
  const own = `${folder}.${process.pid}`;
  mkdirSync(own, { recursive: true });
  try {
    // With namespaces of its own, mmdebstrap leaves no mount and no process behind when it is interrupted.
    const unshare = ['unshare', '--mount', '--pid', '--kill-child', '--mount-proc'];
    run([...unshare, 'mmdebstrap', '--variant=essential', `--include=${packages.join()}`, 'trixie', own]);
    run(['chroot', own, 'systemctl', 'disable', ...disabled]);
    renameSync(own, folder);
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
}

/** Has `first` and `second`, each with a package of today's sources. The second has a later version. */
export const packageFolder = 'build/systemd-packages';

export async function buildPackages(progress: (line: string) => void, count = 2): Promise<void> {
  progress(`Building Debian packages in ${packageFolder}`);
  rmSync(packageFolder, { recursive: true, force: true });
  const { buildDebianPackage } = await import('../../tools/release/host-packages.ts');
  for (const [name, version] of Object.entries({ first: '1', second: '2' }).slice(0, count)) {
    const outputFolder = `${packageFolder}/${name}`;
    mkdirSync(outputFolder, { recursive: true });
    await buildDebianPackage({ architecture: 'amd64', outputFolder, version, isFast: true });
  }
}

/** A copy of `managedRoot` with the first package, whose installation would take minutes in the emulator. */
export const installedRoot = 'build/systemd-installed-root';

export function installPackage(): void {
  if (!existsSync(managedRoot.folder)) return;
  rmSync(installedRoot, { recursive: true, force: true });
  run(['cp', '-a', managedRoot.folder, installedRoot]);
  run(['cp', ...globSync(`${packageFolder}/first/*.deb`), `${installedRoot}/package.deb`]);
  run(['chroot', installedRoot, 'dpkg', '--force-unsafe-io', '--install', '/package.deb']);
  const unneeded = ['ldconfig', 'systemd-journal-catalog-update', 'systemd-logind'];
  run(['chroot', installedRoot, 'systemctl', 'mask', ...unneeded]);
}
