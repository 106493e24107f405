/** Programs that run on the host itself, such as Chromium and QEMU. Neither `npm test` nor the demo needs one. */
import { spawnSync } from 'node:child_process';
import { run } from '../../tools/run.ts';

/**
 * Root installs what is missing with apt-get; other users are told what to install.
 *
 * @param packages the reason for each, by its name in Debian
 * @throws Error when a package is missing and cannot be installed here
 */
export function ensureHostPackages(
  progress: (line: string) => void,
  packages: Readonly<Record<string, string>>,
): void {
  const names = Object.keys(packages);
  const query = spawnSync('dpkg-query', ['-W', '-f', '${Package} ${db:Status-Status}\n', ...names]);
  if (query.error !== undefined)
    throw new Error(`This needs Debian, with ${names.join(', ')}. Use the dev container (.devcontainer).`);
  const states = String(query.stdout).split('\n');
  const missing = names.filter((name) => !states.includes(`${name} installed`));
  if (missing.length === 0) return;
  if (process.getuid?.() !== 0)
    throw new Error(`Debian packages are missing. As root, run: apt-get install ${missing.join(' ')}`);
  progress(`Installing Debian packages: ${missing.join(' ')}`);
  // One source that fails does not make the others useless.
  spawnSync('apt-get', ['update', '-qq'], { stdio: 'ignore' });
  run(['apt-get', 'install', '-qq', '-y', '--no-install-recommends', ...missing], undefined, {
    DEBIAN_FRONTEND: 'noninteractive',
  });
}
