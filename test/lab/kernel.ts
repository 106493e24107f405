import { existsSync, mkdtempSync, rmSync, statfsSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { runKernel, type BootOptions, type LabResult } from './kernel-process.ts';
import { prepareLabFolder, type LabProgram } from './lab-folder.ts';
import { LabUnavailable } from './packages.ts';
import { takeProcessor } from './processor.ts';
import { findUmlKernel } from './uml-kernel.ts';
import { compileLibrary, compilePreload, explainEarlyDeath } from './whole-state.ts';

export { describeLabResult, type LabResult } from './kernel-process.ts';

/**
 * The lab kernel: Debian's User-Mode Linux, an ordinary process on the host that runs one program inside a real Linux
 * kernel with IPVS, on a read-only view of the host's file system. No root is needed.
 */

/** Where User-Mode Linux keeps its memory: it accepts nothing but a tmpfs, and looks here first. */
const sharedMemory = '/dev/shm';
const mebibyte = 1024 * 1024;
const minMemoryMiB = 320;

export interface LabOptions extends BootOptions {
  /** Upper bound of the kernel's memory; the host only gives what is used. @default 1024 */
  memoryMiB?: number;
  /** Without it the kernel dies on processors with AMX (see whole-state.c). False only to show that. @default true */
  hasWholeState?: boolean;
  /**
   * The lab's clock counts the work of the lab and skips the time in which all programs wait (see own-time.c): waiting
   * costs nothing, and a busy machine makes nothing late. @default false: the host's time
   */
  hasOwnTime?: boolean;
  /** Node.js starts faster and has a larger resident size (see prefault.c), so not for benchmarks. @default false */
  prefaults?: boolean;
  /** The socket of `slirp4netns --target-type=bess`, which becomes the device `vec0`. @default no way to the host */
  slirpSocket?: string;
}

/**
 * Boots a lab kernel, runs one program in it and waits for its end. Several may run at once.
 *
 * Inside, everything is writable only in memory, except the folder `$LAB_SCRATCH`, which host and lab share for the
 * time of the boot. All processes that the program leaves behind are ended. Standard input is empty unless
 * `interactive`.
 *
 * @throws LabUnavailable when this machine cannot boot the lab: no kernel, no room in /dev/shm
 */
export async function bootLab(program: LabProgram, options: LabOptions = {}): Promise<LabResult> {
  const kernel = findUmlKernel();
  if (kernel === undefined) throw new LabUnavailable('The lab kernel is missing. Run: npm run lab -- true');
  const memoryMiB = affordableMemoryMiB(options.memoryMiB ?? 1024);
  const interactive = options.interactive === true;
  const labDir = mkdtempSync(join(tmpdir(), 'lvs-lab-'));
  // Beside the kernel's memory, where files may be executed and no name has a space; /tmp promises neither.
  const preload = join(sharedMemory, `${basename(labDir)}.so`);
  const { processor, release } = takeProcessor();
  try {
    const prefault = options.prefaults === true ? { LD_PRELOAD: join(labDir, 'prefault.so') } : undefined;
    prepareLabFolder(labDir, { ...program, env: { ...prefault, ...program.env } }, interactive);
    if (prefault !== undefined) compileLibrary(prefault.LD_PRELOAD, ['prefault.c']);
    // The kernel's command line cannot carry a path with a space.
    symlinkSync(kernel.modules, join(labDir, 'modules'));
    if (options.hasWholeState !== false) compilePreload(preload, options.hasOwnTime === true);
    const argv = [
      'taskset',
      '--cpu-list',
      `${processor}`,
      kernel.program,
      `mem=${memoryMiB}M`,
      'rootfstype=hostfs',
      'rootflags=/',
      'ro',
      `init=${join(labDir, 'init')}`,
      `uml_dir=${labDir}`,
      'quiet',
      'con=null',
      ...(interactive ? ['con0=fd:0,fd:1'] : ['con0=null,fd:1', 'con1=null,fd:3', 'con2=null,fd:4']),
      ...(options.slirpSocket === undefined
        ? []
        : [`vec0:transport=bess,dst=${options.slirpSocket},depth=128,gro=1`]),
      'LAB_KERNEL=uml',
      `LAB_DIR=${labDir}`,
      `LAB_MODULES=${join(labDir, 'modules')}`,
    ];
    const env = {
      TMPDIR: sharedMemory,
      HOME: labDir,
      ...(existsSync(preload) && { LD_PRELOAD: preload }),
    };
    return await runKernel(labDir, { argv, env, leftover: preload, explainEarlyDeath }, options);
  } finally {
    release();
    rmSync(preload, { force: true });
    rmSync(labDir, { recursive: true, force: true, maxRetries: 5 });
  }
}

function affordableMemoryMiB(wanted: number): number {
  const { bavail, bsize } = statfsSync(sharedMemory);
  const freeMiB = Math.floor((bavail * bsize) / mebibyte) - 16;
  if (freeMiB < minMemoryMiB) {
    throw new LabUnavailable(
      `The lab keeps its memory in ${sharedMemory}, which has ${freeMiB} MiB free and needs ${minMemoryMiB}. ` +
        `As root, run: mount -o remount,size=2G ${sharedMemory} (in a container: --shm-size=2g)`,
    );
  }
  return Math.min(wanted, freeMiB);
}
