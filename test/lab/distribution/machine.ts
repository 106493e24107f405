import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runKernel, type BootOptions, type LabResult } from '../kernel-process.ts';
import { makeLabFolder, type LabProgram } from '../lab-folder.ts';
import { provideDistributionKernel } from './distribution-kernel.ts';
import { makeInitramfs } from './initramfs.ts';

/**
 * `bootLab` with the kernel that people run: Debian's own, in QEMU, which computes every instruction itself and so needs no
 * rights and no processor that can do it. (/dev/kvm is not asked: it is there on machines where this kernel hangs with it.)
 * Everything is ten to thirty times slower than on the host, Node.js most of all.
 *
 * @throws LabUnavailable when this machine has not what it takes
 */
export async function bootDistribution(
  program: LabProgram,
  options: Omit<BootOptions, 'interactive'> = {},
): Promise<LabResult> {
  const kernel = await provideDistributionKernel(console.error);
  const labDir = makeLabFolder(program, `${kernel.root}/lib/modules`, false);
  try {
    writeFileSync(path.join(labDir, 'initramfs'), makeInitramfs(labDir, kernel));
    const commandLine = [
      'console=ttyS0',
      'quiet',
      // At once; QEMU ends instead of booting again.
      'panic=-1',
      'LAB_KERNEL=machine',
      `LAB_DIR=${labDir}`,
      '-- /init',
    ];
    const starter = fileURLToPath(new URL('machine.sh', import.meta.url));
    const argv = [...asRoot(), 'sh', starter, labDir, kernel.image, commandLine.join(' ')];
    return await runKernel(labDir, { argv, env: {}, explainEarlyDeath }, options);
  } finally {
    rmSync(labDir, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** virtiofsd has to be root. Other users become that in a namespace of their own, which gives them no right to other files. */
function asRoot(): string[] {
  return process.getuid?.() === 0 ? [] : ['unshare', '--map-root-user', '--map-auto', '--mount'];
}

/** What this kernel, its first program or one of the programs around it said last, in one line with what to do. */
export function explainEarlyDeath(kernelLog: string): string {
  const said = /^.*(?:lab: |virtiofsd: |qemu\S*: |Kernel panic).*$/m.exec(kernelLog)?.[0];
  const reason = said ?? kernelLog.trim().split('\n').at(-1) ?? '';
  return (
    `Debian's kernel died before the first program ran: ${reason.trim() || 'it said nothing'}. ` +
    'Remove build/distribution-kernel to get the newest one, and report this line if that does not help'
  );
}
