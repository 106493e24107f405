import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { run } from '../../tools/run.ts';

const installed = '/usr/share/doc/keepalived/samples';
/** Relative to the repository, where tests run. */
const unpacked = 'build/keepalived-samples';

/** The folder with the sample configurations of Debian's keepalived package. */
export function findKeepalivedSamples(): string {
  return existsSync(`${installed}/keepalived.conf.sample`) ? installed : unpacked;
}

/** Unpacks the samples on a host whose dpkg leaves out documentation, as in containers. */
export function provideKeepalivedSamples(progress: (line: string) => void): void {
  if (existsSync(findKeepalivedSamples())) return;
  progress(`Unpacking the samples of keepalived into ${unpacked}`);
  mkdirSync(path.dirname(unpacked), { recursive: true });
  const folder = mkdtempSync(`${unpacked}-`);
  try {
    if (process.getuid?.() === 0) run(['apt-get', 'update', '-qq'], folder);
    run(['apt-get', 'download', '-qq', 'keepalived'], folder);
    for (const archive of readdirSync(folder)) run(['dpkg-deb', '--extract', archive, 'root'], folder);
    renameSync(path.join(folder, 'root', installed), unpacked);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
