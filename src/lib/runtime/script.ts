import { spawn } from 'node:child_process';
import { closeSync, existsSync, lstatSync, openSync, readSync, readlinkSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { errnoOf, readText } from './files.ts';

/** A program that the administrator of this host has declared. */
export interface Script {
  readonly name: string;
  readonly command: readonly string[];
  readonly user: string;
  readonly group?: string | undefined;
}

export type ScriptResult =
  | { readonly kind: 'exited'; readonly status: number }
  | { readonly kind: 'killed'; readonly signal: string }
  /**
   * It did not start. `why` continues a sentence that begins with the script, such as "runs x, which is not installed".
   */
  | { readonly kind: 'refused'; readonly why: string };

interface Launch {
  readonly program: string;
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

const searchPath = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];
/** These programs run the file that they are given, so that file must be protected too. */
const interpreter = /^(?:(?:ba|da|k|z)?sh|node|(?:perl|php|python|ruby)[\d.]*)$/;
/** These programs run the command that follows their own arguments. */
const wrapper = /^(?:env|nice|nohup|timeout)$/;
const maxLinks = 40;
/** The kernel's limits for `#!` lines (fs/exec.c, BINPRM_BUF_SIZE). */
const maxInterpreters = 5;
const shebangBytes = 256;

/**
 * Starts a script in its own process group, without a shell, input or output, and with no environment of ours.
 * @param variables its environment, and the values of `$(NAME)` in its arguments
 * @param onEnd called once, and never before this returns
 * @returns a function that kills the script with its children
 */
export function startScript(
  script: Script,
  variables: Readonly<Record<string, string>>,
  onEnd: (result: ScriptResult) => void,
): () => void {
  const reject = (why: string): (() => void) => {
    queueMicrotask(() => onEnd({ kind: 'refused', why }));
    return () => {};
  };
  const launch = prepareLaunch(script);
  if (typeof launch === 'string') return reject(launch);
  const { program, uid, gid, home } = launch;
  const args = script.command
    .slice(1)
    .map((word) =>
      word.replaceAll(/\$\((LVS_[A-Z_]+)\)/g, (whole, name: string) => variables[name] ?? whole),
    );
  const env = { ...variables, PATH: searchPath.join(':'), HOME: home, USER: script.user };
  const isSelf = uid === process.geteuid?.() && gid === process.getegid?.();
  try {
    const child = spawn(program, args, {
      env,
      cwd: '/',
      stdio: 'ignore',
      detached: true,
      ...(!isSelf && { uid, gid }),
    });
    child.once('error', (error) => onEnd({ kind: 'refused', why: describeStartError(error, script) }));
    child.once('exit', (status, signal) =>
      onEnd(status === null ? { kind: 'killed', signal: String(signal) } : { kind: 'exited', status }),
    );
    return () => {
      if (child.pid !== undefined && (child.exitCode ?? child.signalCode) === null) killGroup(child.pid);
    };
  } catch (error) {
    return reject(describeStartError(error, script));
  }
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has just exited, or has become a user whom this process may not signal.
  }
}

function describeStartError(error: unknown, { user }: Script): string {
  return `cannot be started as ${user} (${errnoOf(error) ?? 'unknown error'})`;
}

/** Returns why a script would not start, such as "runs x, which is not installed", or undefined if it would. */
export function findScriptProblem(script: Script): string | undefined {
  const launch = prepareLaunch(script);
  return typeof launch === 'string' ? launch : undefined;
}

/**
 * Resolves the user, group and program, or returns why the script cannot start. It runs before every start, because
 * files and users change.
 */
function prepareLaunch({ command: [name = '', ...args], user, group }: Script): Launch | string {
  const [, , listedUid = user, primaryGid = listedUid, , home = '/'] = findAccount('/etc/passwd', user);
  const listedGid = group === undefined ? primaryGid : (findAccount('/etc/group', group)[2] ?? group);
  const [uid = NaN, gid = NaN] = [listedUid, listedGid].map((id) =>
    /^\d{1,10}$/.test(id) ? Number(id) : NaN,
  );
  if (Number.isNaN(uid)) return `has the user ${user}, which is not in /etc/passwd`;
  if (Number.isNaN(gid)) return `has the group ${group}, which is not in /etc/group`;
  // Starting a script as another user needs CAP_SETUID. CAP_KILL is required too, or the script could never be stopped.
  if (process.geteuid?.() === 0 && uid !== 0 && !canSwitchUsers())
    return `runs as ${user}, which needs CAP_SETUID and CAP_KILL; "lvs-operator doctor" prints a systemd drop-in`;
  const program = findProgram(name);
  if (program === undefined) return `runs ${name}, which is not installed`;
  const [writeAccess] = listExecutedFiles(program, args).flatMap(
    (file) => findUntrustedWriteAccess(file, uid) ?? [],
  );
  if (writeAccess !== undefined) return `is refused, because ${writeAccess}`;
  const stats = statSync(program, { throwIfNoEntry: false });
  if (stats?.isFile() !== true || (stats.mode & 0o111) === 0)
    return `runs ${program}, which is not executable`;
  return { program, uid, gid, home };
}

/** Scripts run in `/`, so a relative path starts there. */
const fromRoot = (path: string): string => (path.startsWith('/') ? path : `/${path}`);
const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function findProgram(name: string): string | undefined {
  return name.includes('/') ? fromRoot(name) : searchPath.map((folder) => join(folder, name)).find(isFile);
}

/** Returns the program and the files that it runs. Later arguments are data, which others may write. */
function listExecutedFiles(program: string, args: readonly string[], depth = 0): readonly string[] {
  const [shebangProgram, ...options] = depth < maxInterpreters ? readShebang(program) : [];
  const files = [
    program,
    ...(shebangProgram === undefined ? [] : listExecutedFiles(fromRoot(shebangProgram), options, depth + 1)),
  ];
  const wraps = wrapper.test(basename(program));
  if (!wraps && !interpreter.test(basename(program))) return files;
  for (const [index, word] of args.entries()) {
    if (word.startsWith('-')) continue;
    // An option such as `sh -c`, `perl -e` or `python -m` is followed by code or a module, and not by the path of a
    // script.
    const isInline = !wraps && /^-\w*[cem]$/.test(args[index - 1] ?? '');
    const [first = ''] = word.trim().split(/\s/);
    const file = (
      wraps ? [findProgram(word) ?? ''] : [word, ...(isInline ? [first] : [])].map(fromRoot)
    ).find(isFile);
    // An interpreter reads its file, so the `#!` line of that file is only a comment.
    if (file !== undefined)
      return [
        ...files,
        ...(wraps || isInline ? listExecutedFiles(file, args.slice(index + 1), depth) : [file]),
      ];
    if (isInline) break;
  }
  return files;
}

/** Returns the words of the `#!` line of a file, or none. */
function readShebang(file: string): readonly string[] {
  const head = Buffer.alloc(shebangBytes);
  let descriptor: number | undefined;
  try {
    if (!isFile(file)) return [];
    descriptor = openSync(file, 'r');
    const text = head.toString('utf8', 0, readSync(descriptor, head));
    return /^#!([^\n]*)/.exec(text)?.[1]?.match(/[^ \t]+/g) ?? [];
  } catch {
    // A file that may be executed but not read cannot be a script.
    return [];
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns the fields of the line with a name or ID. */
function findAccount(file: string, nameOrId: string): readonly string[] {
  const lines = (readText(file) ?? '').split('\n').map((line) => line.split(':'));
  return lines.find(([name, , id]) => name === nameOrId || id === nameOrId) ?? [];
}

const capKill = 1 << 5;
const capSetuid = 1 << 7;

function canSwitchUsers(): boolean {
  const [, low = 'ff'] = /^CapEff:\s*\w*(\w\w)$/m.exec(readText('/proc/self/status') ?? '') ?? [];
  return (Number.parseInt(low, 16) & (capKill | capSetuid)) === (capKill | capSetuid);
}

/**
 * Says how someone other than root, this process and `uid` could replace a file: through the file itself, a folder
 * above it, or a symbolic link on the way.
 * @param path an absolute path
 */
export function findUntrustedWriteAccess(path: string, uid = 0): string | undefined {
  const trusted = new Set([0, uid, process.geteuid?.()]);
  const pending = path.split('/');
  let [folder, links] = ['/', 0];
  try {
    for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
      const currentPath = join(folder, part);
      const stats = lstatSync(currentPath);
      if (!trusted.has(stats.uid)) return `${currentPath} belongs to user ${stats.uid}`;
      if (stats.isSymbolicLink()) {
        if (++links > maxLinks) return `${path} is a loop of links`;
        const target = readlinkSync(currentPath);
        if (target.startsWith('/')) folder = '/';
        pending.unshift(...target.split('/'));
        continue;
      }
      // In a sticky folder, only the owner of an entry can replace it.
      const isSticky = stats.isDirectory() && (stats.mode & 0o1000) !== 0;
      if ((stats.mode & (stats.gid === 0 ? 0o002 : 0o022)) !== 0 && !isSticky)
        return `others can write ${currentPath}`;
      folder = currentPath;
    }
  } catch (error) {
    return `${path} cannot be read (${errnoOf(error)})`;
  }
  return undefined;
}

/** The systemd drop-in that lets the director's service run scripts. */
export const dropInFile = '/etc/systemd/system/lvs-operator-director.service.d/scripts.conf';

/**
 * The systemd settings that undo the director's whole sandbox. Any mount namespace that is left would hide from the
 * host what a script mounts.
 */
const withoutSandbox = [
  'CapabilityBoundingSet=~',
  ...['ReadWritePaths', 'RestrictAddressFamilies', 'SystemCallArchitectures', 'SystemCallFilter'].map(
    (list) => `${list}=`,
  ),
  ...`NoNewPrivileges PrivateDevices LockPersonality ProtectSystem ProtectHome ProtectClock ProtectControlGroups
    ProtectHostname ProtectKernelLogs ProtectKernelModules ProtectKernelTunables RestrictNamespaces RestrictRealtime
    RestrictSUIDSGID`
    .split(/\s+/)
    .map((flag) => `${flag}=no`),
];

/** Returns the lines of `dropInFile`, which opens the sandbox of the director as far as its scripts may need. */
export function listDropInLines(scripts: readonly Pick<Script, 'user'>[]): readonly string[] {
  const hasRoot = scripts.some(({ user }) => user === 'root' || user === '0');
  return [
    '[Service]',
    ...(hasRoot
      ? withoutSandbox
      : ['CapabilityBoundingSet=CAP_SETUID CAP_KILL', 'ProtectSystem=full', 'ProtectHome=read-only']),
  ];
}
