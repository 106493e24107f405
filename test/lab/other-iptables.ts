/** iptables 1.8.7, which Debian 11 and Ubuntu 22.04 have, and the version of the image. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import path from 'node:path';
import { downloadFiles, openArchive } from '../../tools/debian/archive.ts';
import { commandIn, libraryFolder, provideUnpacked } from '../../tools/debian/unpack.ts';
import { readDockerfile } from '../../tools/dockerfile.ts';

const folders = {
  older: path.resolve('build/iptables-1.8.7'),
  image: path.resolve('build/iptables-of-image'),
};

/** Debian 11 signs its index with RSA, which tools/debian does not verify, so these are the checksums from that index. */
const olderPackages = {
  iptables: 'd3d90ea8ba3b371d02cc9483aa3e33851c4923854b786df60befc4ec67e5392d',
  libxtables12: '9702a4be6f267b58c8fc1cfa0747bbefccb8b9a9af2a3547535533fbf2a7c14d',
};

export async function provideOtherIptables(progress: (line: string) => void): Promise<void> {
  const { suite } = readDockerfile('.');
  await provideUnpacked(folders.image, { suite, packages: ['iptables'] }, progress);
  if (existsSync(folders.older)) return;
  const [archive, cwd] = [await openArchive(suite), mkdtempSync(`${folders.older}-`)];
  for (const [name, sha256] of Object.entries(olderPackages)) {
    const record = `Filename: pool/main/i/iptables/${name}_1.8.7-1_amd64.deb\nSHA256: ${sha256}`;
    execFileSync('tar', ['-xf', '-'], { cwd, input: await downloadFiles(archive, record) });
  }
  renameSync(cwd, folders.older);
}

/** The program that takes a command such as `iptables-save` as its first argument. */
export function iptablesOf(version: keyof typeof folders): string[] {
  const [root, program] = [folders[version], 'usr/sbin/xtables-nft-multi'];
  const libraries = `${root}/${libraryFolder}`;
  const command =
    version === 'image' ? commandIn(root, program) : [`LD_LIBRARY_PATH=${libraries}`, `${root}/${program}`];
  return ['env', `XTABLES_LIBDIR=${libraries}/xtables`, ...command];
}
