import { readFileSync, readlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** A network file system. If its server is down, every call blocks, by default forever, and so does the director. */
export interface NetworkMount {
  readonly path: string;
  readonly type: string;
}

/** The network file system types in /proc/self/mountinfo. autofs is included, because it mounts on access. */
const networkTypes =
  /^(?:9p|afs|autofs|ceph|cifs|coda|davfs|fuse(?:blk)?(?:\..+)?|gfs2|glusterfs|lustre|ncpfs|nfs4?|ocfs2|smb3|smbfs)$/;
/** The kernel's limit on following symbolic links (MAXSYMLINKS). */
const maxLinks = 40;

/** Tells whether a path leads to a network file system, without accessing that file system. */
export class NetworkMounts {
  readonly #mounts: ReadonlyMap<string, NetworkMount>;

  /** @param mountInfo the content of /proc/self/mountinfo; see proc(5) */
  constructor(mountInfo: string) {
    const mounts = mountInfo.split('\n').flatMap((line): [string, NetworkMount][] => {
      const [mountFields = '', fileSystemFields = ''] = line.split(' - ');
      const path = mountFields.split(' ')[4]?.replaceAll(/\\(\d{3})/g, unescape);
      const type = fileSystemFields.split(' ')[0] ?? '';
      return path !== undefined && networkTypes.test(type) ? [[path, { path, type }]] : [];
    });
    this.#mounts = new Map(mounts);
  }

  static ofThisHost(): NetworkMounts {
    try {
      return new NetworkMounts(readFileSync('/proc/self/mountinfo', 'utf8'));
    } catch {
      return new NetworkMounts('');
    }
  }

  /** The first network file system on the way to a file. Links are followed. */
  find(path: string): NetworkMount | undefined {
    if (this.#mounts.size === 0) return undefined;
    let folder = '/';
    let names = namesOf(resolve(path));
    for (let links = 0; links <= maxLinks;) {
      const [name, ...rest] = names;
      if (name === undefined) return undefined;
      const next = name === '..' ? dirname(folder) : join(folder, name);
      const mount = this.#mounts.get(next);
      if (mount !== undefined) return mount;
      const target = readLink(next);
      if (target === undefined) {
        folder = next;
        names = rest;
        continue;
      }
      links++;
      if (target.startsWith('/')) folder = '/';
      names = [...namesOf(target), ...rest];
    }
    return undefined;
  }
}

function namesOf(path: string): string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}

/** @returns undefined if the path is not a symbolic link */
function readLink(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}

/** Decodes the octal escapes that mountinfo uses for spaces and other special characters. */
function unescape(_whole: string, digits: string): string {
  return String.fromCharCode(Number.parseInt(digits, 8));
}
