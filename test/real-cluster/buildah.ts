/** Builds the Dockerfile with Debian's buildah. Its base image is made here, so that no container registry is needed. */
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import { readDockerfile } from '../../tools/dockerfile.ts';
import { ensureHostPackages } from '../lab/host-packages.ts';
import { repository, runProgram } from './run-program.ts';

/** An interrupted build then leaves no mount and no process behind. */
const inNamespaces = ['unshare', '--mount', '--pid', '--kill-child', '--mount-proc'];

/** Does what `docker buildx build --platform PLATFORM .` does, and writes the image to an OCI archive. */
export async function buildDockerfile(platform: string, archive: string): Promise<void> {
  ensureHostPackages(console.log, { buildah: 'builds the Dockerfile', mmdebstrap: 'makes its base' });
  const scratch = mkdtempSync(`${archive}-`);
  const storage = [`--root=${scratch}/storage`, `--runroot=${scratch}/run`, '--storage-driver=vfs'];
  const buildah = (...args: string[]) => runProgram([...inNamespaces, 'buildah', ...storage, ...args]);
  try {
    const { base, suite } = readDockerfile(repository);
    await layOutBase(path.join(scratch, 'base'), suite);
    await buildah('from', '--name=base', 'scratch');
    await buildah('add', 'base', path.join(scratch, 'base'), '/');
    await buildah('commit', '--rm', 'base', `docker.io/library/${base}`);
    const flags = ['--isolation=chroot', '--pull-never', `--platform=${platform}`];
    await buildah('build', ...flags, '--tag=product', repository);
    await buildah('push', 'product', `oci-archive:${archive}`);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Like the slim image of Node.js, it has a minimal Debian, Node.js and npm, but no Git, Python or compiler. */
async function layOutBase(root: string, suite: string): Promise<void> {
  await runProgram([...inNamespaces, 'mmdebstrap', '--variant=minbase', '--include=libatomic1', suite, root]);
  const local = path.join(root, 'usr/local');
  const npm = realpathSync((await runProgram(['sh', '-c', 'command -v npm'])).trim());
  cpSync(process.execPath, `${local}/bin/node`);
  cpSync(path.resolve(npm, '../..'), `${local}/lib/node_modules/npm`, { recursive: true, dereference: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', `${local}/bin/npm`);

  // The build downloads packages in the way that this machine does.
  const apt = await runProgram(['apt-config', 'dump', 'Acquire']);
  const acquire = apt.match(/^Acquire::(?:https?::Proxy|Check-).*\n/gm) ?? [];
  writeFileSync(path.join(root, 'etc/apt/apt.conf.d/99host'), acquire.join(''));
  const registry = await runProgram(['npm', 'config', 'get', 'registry']);
  mkdirSync(`${local}/etc`, { recursive: true });
  writeFileSync(`${local}/etc/ca.pem`, getCACertificates().join('\n'));
  writeFileSync(`${local}/etc/npmrc`, `cafile=/usr/local/etc/ca.pem\nregistry=${registry}`);
}
