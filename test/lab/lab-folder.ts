/**
 * The folder that host and lab kernel share for the time of one boot: what to run, and what became of it. Its other half
 * is init.sh, the first program inside.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { readBackend } from './backend.ts';
import { labRoot, legacyCommands } from './root.ts';
import { LabUnavailable } from './unavailable.ts';

export const repository = resolve(import.meta.dirname, '../..');
const nodeFolder = dirname(process.execPath);

export interface LabProgram {
  /** Program and arguments. The program is looked up in the lab's PATH; Node is `process.execPath`. */
  argv: readonly string[];
  /**
   * Added to the lab's own environment (PATH, HOME, TERM, LANG, LAB=1, LAB_SCRATCH). The program that LVS_HAPROXY names
   * takes the place of the lab's HAProxy.
   */
  env?: Readonly<Record<string, string>>;
  /** @default the repository root */
  cwd?: string;
}

export function environmentOf({ env }: LabProgram): Record<string, string> {
  const LVS_IPTABLES = readBackend(env);
  const first = LVS_IPTABLES === 'legacy' ? `/run/bin:${legacyCommands}` : '/run/bin';
  const PATH = `${first}:${nodeFolder}:/usr/sbin:/usr/bin:/sbin:/bin`;
  return { PATH, HOME: '/run/home', LANG: 'C.UTF-8', TERM: 'dumb', LAB: '1', LVS_IPTABLES, ...env };
}

/** @returns what the program sees of the host under the host's own paths. Each has a mount point in the lab's root. */
export function makeMountPoints({ cwd = repository, env = {} }: LabProgram): string[] {
  // These two may be links that lead out of the repository.
  const linked = ['node_modules', 'build'].map((name) => realpathSync(join(repository, name)));
  const settings = Object.entries(env).flatMap(([name, value]) =>
    name.startsWith('LVS_') && isAbsolute(value) && existsSync(value) ? [value] : [],
  );
  const all = [
    ...new Set([repository, cwd, ...linked, ...settings, process.execPath].map((each) => resolve(each))),
  ];
  const paths = all.filter((each) => !all.some((other) => each.startsWith(`${other}/`)));
  for (const each of paths) {
    const isFolder = statSync(each).isDirectory();
    mkdirSync(join(labRoot, isFolder ? each : dirname(each)), { recursive: true });
    if (!isFolder) writeFileSync(join(labRoot, each), '', { flag: 'a' });
  }
  return paths;
}

/** Copies init.sh into the lab's root. Other labs are reading it, so it is only replaced after an edit. */
function installInit(): void {
  const [init, script] = [join(labRoot, 'init'), readFileSync(join(import.meta.dirname, 'init.sh'))];
  if (existsSync(init) && readFileSync(init).equals(script)) return;
  writeFileSync(`${init}.${process.pid}`, script, { mode: 0o755 });
  renameSync(`${init}.${process.pid}`, init);
}

/**
 * @param modules what `/lib/modules` is to the kernel
 * @returns the new folder
 * @throws LabUnavailable where its name is one that a kernel's command line cannot carry
 */
export function makeLabFolder(program: LabProgram, modules: string, interactive: boolean): string {
  const temporary = realpathSync(tmpdir());
  if (/[\s,:]/.test(temporary))
    throw new LabUnavailable(
      `The temporary folder ${temporary} has a space, comma or colon in its name; set TMPDIR to another one.`,
    );
  installInit();
  mkdirSync(join(labRoot, temporary), { recursive: true });
  const labDir = mkdtempSync(join(temporary, 'lvs-lab-'));
  mkdirSync(scratchOf(labDir));
  chmodSync(labDir, 0o755);
  symlinkSync(labRoot, join(labDir, 'root'));
  symlinkSync(modules, join(labDir, 'modules'));
  const environment: Record<string, string> = {
    ...environmentOf(program),
    ...(interactive && { TERM: process.env['TERM'] ?? 'linux' }),
    LAB_SCRATCH: scratchOf(labDir),
  };
  const haproxy = environment['LVS_HAPROXY'];
  const { columns, rows } = process.stdout;
  const lines = [
    ...(interactive && columns && rows ? [`stty cols ${columns} rows ${rows}`] : []),
    ...(haproxy === undefined ? [] : [`mount --bind ${quote(haproxy)} /usr/sbin/haproxy || exit 126`]),
    `cd ${quote(program.cwd ?? repository)} || exit 126`,
    `exec env -i ${Object.entries(environment)
      .map(([name, value]) => quote(`${name}=${value}`))
      .join(' ')} ${program.argv.map(quote).join(' ')}`,
  ];
  writeFileSync(join(labDir, 'command'), `${lines.join('\n')}\n`);
  writeFileSync(join(labDir, 'visible'), `${makeMountPoints(program).join('\n')}\n`);
  if (interactive) writeFileSync(join(labDir, 'interactive'), '');
  return labDir;
}

export function scratchOf(labDir: string): string {
  return join(labDir, 'scratch');
}

/** Whether init.sh came as far as the program, and the program's exit status if it ended. */
export function readLabFolder(labDir: string): { hasBegun: boolean; code: number | undefined } {
  const rcFile = join(labDir, 'rc');
  const code = existsSync(rcFile) ? Number.parseInt(readFileSync(rcFile, 'utf8'), 10) : Number.NaN;
  return {
    hasBegun: existsSync(join(labDir, 'begun')),
    code: Number.isInteger(code) ? code : undefined,
  };
}

function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
