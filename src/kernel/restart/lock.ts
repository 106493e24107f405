import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { LvsError, type Logger } from '#base';
import {
  AF_UNIX,
  SOCK_CLOEXEC,
  SOCK_STREAM,
  SOL_SOCKET,
  errno,
  formatErrno,
  loadLibc,
  type Libc,
} from '#netlink';
import { ensureDirectory } from '#runtime';

export interface DirectorLock {
  release(): Promise<void>;
}

export interface DirectorLockOptions {
  /** Created if it is missing. */
  readonly stateDirectory: string;
  readonly logger: Pick<Logger, 'warn'>;
  /** @default the C library of this process */
  readonly libc?: Libc | undefined;
}

const socketName = '\0lvs-operator/director';

// include/uapi/asm-generic/socket.h, include/uapi/asm-generic/fcntl.h
const SO_PEERCRED = 17;
const LOCK_EX = 2;
const LOCK_NB = 4;
const O_PATH = 0o10000000;

/**
 * Takes two locks. One allows a single director in each network namespace, because the IPVS table belongs to the
 * namespace. The other allows a single director for each state directory, because a ledger lists the entries of one
 * table. Both end with the process, so a crash leaves no lock behind.
 *
 * The first is an abstract unix socket (unix(7)). Any local user can take its name, so it counts only if root or this
 * process's own user holds it.
 * @throws LvsError LVS_LEDGER_LOCKED
 */
export async function acquireDirectorLock(options: DirectorLockOptions): Promise<DirectorLock> {
  const { stateDirectory, logger, libc = loadLibc() } = options;
  const server = await listen();
  if (server === undefined) {
    const holderUid = findSocketHolderUid(libc);
    if (holderUid === undefined || holderUid === 0 || holderUid === process.geteuid?.()) {
      throw new LvsError(
        'LVS_LEDGER_LOCKED',
        'Another lvs-operator director is running in this network namespace.',
        { hint: 'Stop it first. Only one director can manage an IPVS table.' },
      );
    }
    logger.warn('another user holds the name of the lock, so it is ignored', { uid: holderUid });
  }
  const close = async (): Promise<void> => {
    if (server !== undefined) await new Promise<void>((resolve) => server.close(() => resolve()));
  };
  try {
    const unlock = lockDirectory(stateDirectory, 'director', { logger, libc });
    return {
      release: async () => {
        unlock();
        await close();
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** @returns undefined when the name is taken */
async function listen(): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  const isListening = await new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(socketName, () => resolve(true));
  });
  return isListening ? server.unref() : undefined;
}

/** @returns the uid of the process that listens on the socket, or undefined if it was closed in the meantime */
function findSocketHolderUid(libc: Libc): number | undefined {
  const fd = libc.socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return undefined;
  try {
    const address = new Uint8Array(2 + socketName.length);
    new Uint16Array(address.buffer, 0, 1)[0] = AF_UNIX;
    address.set(new TextEncoder().encode(socketName), 2);
    // Every director listens, so a program that has bound the name without listening is not a director.
    if (libc.connect(fd, address, address.length) < 0) return unknownUser;
    const credentials = new Int32Array(3);
    const length = new Uint8Array(Uint32Array.of(12).buffer);
    const isRead = libc.getsockopt(fd, SOL_SOCKET, SO_PEERCRED, new Uint8Array(credentials.buffer), length);
    return isRead < 0 ? undefined : credentials[1];
  } finally {
    libc.close(fd);
  }
}

/** Stands for the user of a program that has bound the name without listening, which the kernel does not report. */
const unknownUser = -1;

/**
 * Locks a directory for one process. A directory that cannot be opened is not locked, and the first write to it reports
 * the problem. A file system without locks, such as some network ones, only gets a warning.
 * @returns a function that releases the lock
 * @throws LvsError LVS_LEDGER_LOCKED
 */
export function lockDirectory(
  path: string,
  program: 'director' | 'switch',
  { logger, libc = loadLibc() }: Pick<DirectorLockOptions, 'logger' | 'libc'>,
): () => void {
  try {
    ensureDirectory(path);
  } catch {
    return () => {};
  }
  const fd = libc.openReadOnly(path);
  if (fd < 0) return () => {};
  if (libc.flock(fd, LOCK_EX | LOCK_NB) === 0) return () => void libc.close(fd);
  const failure = libc.errno();
  libc.close(fd);
  if (failure !== errno.EAGAIN) {
    logger.warn(`the state directory cannot be locked, so a second ${program} that uses it is not detected`, {
      path,
      error: formatErrno(failure),
    });
    return () => {};
  }
  throw new LvsError(
    'LVS_LEDGER_LOCKED',
    `Another lvs-operator ${program} uses the state directory ${path}.`,
    {
      hint: `Give each ${program} its own with --state-dir.`,
    },
  );
}

/** Runs a short action while no other process holds the lock file. Without locks in the file system, it runs at once. */
export function withFileLock(path: string, action: () => void): void {
  const fd = openSync(path, 'a', 0o600);
  try {
    loadLibc().flock(fd, LOCK_EX);
    action();
  } finally {
    closeSync(fd);
  }
}

/**
 * Finds the director that uses a state directory, without taking a lock that could stop one from starting.
 * @returns its pid, or undefined if there is none or it is in another PID namespace
 */
export function findDirectorOf(stateDirectory: string): number | undefined {
  try {
    return findLockHolder(readFileSync('/proc/locks', 'latin1'), identifyInLocks(stateDirectory));
  } catch {
    return undefined;
  }
}

/** @param locks lines such as `1: FLOCK  ADVISORY  WRITE 1478 08:01:393219 0 EOF`; see proc_locks(5) */
export function findLockHolder(locks: string, file: string): number | undefined {
  const holders = [...locks.matchAll(/^\d+: FLOCK +\w+ +WRITE +(\d+) (\S+) /gm)];
  const pid = Number(holders.find(([, , locked]) => locked === file)?.[1]);
  return pid > 0 ? pid : undefined;
}

/**
 * Returns `MAJOR:MINOR:INODE`, by which /proc/locks names a file. The device is that of the mount, because stat(2)
 * reports another on Btrfs.
 */
function identifyInLocks(path: string): string {
  const fd = openSync(path, O_PATH);
  try {
    const mount = /^mnt_id:\s+(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))?.[1];
    const mounts = readFileSync('/proc/self/mountinfo', 'latin1');
    const [, ...device] = new RegExp(`^${mount} \\d+ (\\d+):(\\d+) `, 'm').exec(mounts) ?? [];
    const numbers = device.map((number) => Number(number).toString(16).padStart(2, '0'));
    return [...numbers, fstatSync(fd, { bigint: true }).ino].join(':');
  } finally {
    closeSync(fd);
  }
}
