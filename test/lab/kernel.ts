import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { readBackend } from './backend.ts';
import { compileLibrary } from './compile-library.ts';
import { explainEarlyDeath, explainRefusedPtrace } from './early-death.ts';
import { runKernel, type BootOptions, type LabResult } from './kernel-process.ts';
import { makeLabFolder, type LabProgram } from './lab-folder.ts';
import { nftModules, provideNftModules } from './nft-modules.ts';
import { takeProcessor } from './processor.ts';
import { labCommand, labRoot, provideLabRoot, umlKernel } from './root.ts';
import { UnfitMachine } from './unavailable.ts';

export { describeLabResult, type LabResult } from './kernel-process.ts';

/**
 * The lab kernel: Debian's User-Mode Linux, an ordinary process on the host that runs one program inside a real Linux
 * kernel with IPVS, on the file system of root.ts. It needs no privileges.
 */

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
  /**
   * Programs start faster (see fault-around.c), and Node.js has a larger resident size (see prefault.c), so not for
   * benchmarks. @default false
   */
  prefaults?: boolean;
  /** The socket of `slirp4netns --target-type=bess`, which becomes the device `vec0`. @default no way to the host */
  slirpSocket?: string;
  /** A tap device, which becomes `eth0`. @default none */
  tap?: string;
}

/**
 * Boots a lab kernel, runs one program in it and waits for its end. Several may run at once.
 *
 * Inside, everything is writable only in memory, except the folder `$LAB_SCRATCH`, which host and lab share for the
 * time of the boot. All processes that the program leaves behind are ended. Standard input is empty unless
 * `interactive`.
 *
 * @throws LabUnavailable when this machine cannot boot the lab
 */
export async function bootLab(program: LabProgram, options: LabOptions = {}): Promise<LabResult> {
  const hasNftables = readBackend(program.env) === 'nft';
  await (hasNftables ? provideNftModules() : provideLabRoot());
  const interactive = options.interactive === true;
  const preload = compileLibrary([
    'any-host.c',
    ...(options.hasWholeState === false ? [] : ['whole-state.c']),
    ...(options.hasOwnTime === true ? ['own-time.c'] : []),
    ...(options.prefaults === true ? ['fault-around.c'] : []),
  ]);
  const prefault = options.prefaults === true && {
    LD_PRELOAD: compileLibrary(['prefault.c', 'fewer-calls.c']).slice(labRoot.length),
  };
  const labDir = makeLabFolder(
    { ...program, env: { ...prefault, ...program.env } },
    hasNftables ? nftModules : umlKernel.modules,
    interactive,
  );
  const { processor, release } = takeProcessor();
  try {
    // Neither LD_PRELOAD nor the kernel's command line can carry a path with a space.
    symlinkSync(preload, join(labDir, 'preload.so'));
    const argv = [
      ...labCommand('taskset'),
      '--cpu-list',
      `${processor}`,
      umlKernel.program,
      `mem=${options.memoryMiB ?? 1024}M`,
      'rootfstype=hostfs',
      `rootflags=${labDir}/root/`,
      'ro',
      'init=/init',
      `uml_dir=${labDir}`,
      'quiet',
      'con=null',
      ...(interactive ? ['con0=fd:0,fd:1'] : ['con0=null,fd:1', 'con1=null,fd:3', 'con2=null,fd:4']),
      ...(options.slirpSocket === undefined
        ? []
        : [`vec0:transport=bess,dst=${options.slirpSocket},depth=128,gro=1`]),
      ...(options.tap === undefined ? [] : [`eth0=tuntap,${options.tap}`]),
      'LAB_KERNEL=uml',
      `LAB_DIR=${labDir}`,
    ];
    const env = { TMPDIR: labDir, HOME: labDir, LD_PRELOAD: join(labDir, 'preload.so') };
    const result = await runKernel(labDir, { argv, env, explainEarlyDeath }, options);
    const refusal = result.outcome === 'never began' ? explainRefusedPtrace(result.kernelLog) : undefined;
    if (refusal !== undefined) throw new UnfitMachine(refusal);
    return result;
  } finally {
    release();
    rmSync(labDir, { recursive: true, force: true, maxRetries: 5 });
  }
}
