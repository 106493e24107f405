import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureHostPackages } from '../host-packages.ts';
import { runKernel, type BootOptions, type LabResult } from '../kernel-process.ts';
import { makeLabFolder, type LabProgram } from '../lab-folder.ts';
import { provideDistributionKernel } from './distribution-kernel.ts';
import { makeInitramfs } from './initramfs.ts';
import { provideLaterKernel, type LaterSuite } from './later-kernel.ts';

/** With random addresses, the emulator would translate a program anew at each start. */
const fastInEmulator = ['norandmaps', 'mitigations=off', 'init_on_alloc=0', 'cryptomgr.notests'];
const onHostClock = '-accel tcg,thread=multi -cpu max -smp 2';
/** Each instruction takes a nanosecond, so that neither the emulator nor a busy host makes VRRP adverts late. */
const onOwnClock = '-accel tcg -cpu Nehalem -icount shift=0 -rtc clock=vm';

/**
 * `bootLab` with the kernel that people run: Debian's own, in QEMU, which computes every instruction itself and so needs no
 * rights and no processor that can do it. (/dev/kvm is not asked: it is there on machines where this kernel hangs with it.)
 * Everything is ten to thirty times slower than on the host, Node.js most of all.
 *
 * @param options.suite boots that later kernel instead, with one processor and a clock that counts instructions
 * @throws LabUnavailable when this machine has not what it takes
 */
export async function bootDistribution(
  program: LabProgram,
  { suite, ...options }: Omit<BootOptions, 'interactive'> & { readonly suite?: LaterSuite | undefined } = {},
): Promise<LabResult> {
  const kernel = await (suite
    ? provideLaterKernel(suite, console.error)
    : provideDistributionKernel(console.error));
  const labDir = makeLabFolder(program, `${kernel.root}/lib/modules`, false);
  try {
    writeFileSync(path.join(labDir, 'initramfs'), makeInitramfs(labDir, kernel));
    const commandLine = [
      'console=ttyS0',
      'quiet',
      ...fastInEmulator,
      // At once; QEMU ends instead of booting again.
      'panic=-1',
      'LAB_KERNEL=machine',
      `LAB_DIR=${labDir}`,
      '-- /init',
    ];
    const starter = fileURLToPath(new URL('machine.sh', import.meta.url));
    const hardware = suite ? ['3G', onOwnClock] : ['1G', onHostClock];
    const argv = [...asRoot(), 'sh', starter, labDir, kernel.image, commandLine.join(' '), ...hardware];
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

/** Installs what `bootDistribution` needs. */
export async function provideMachine(progress: (line: string) => void): Promise<void> {
  ensureHostPackages(progress, {
    'qemu-system-x86': 'the machine that boots the kernel, without any rights',
    ...(process.getuid?.() !== 0 && { uidmap: 'lets virtiofsd run without root' }),
  });
  // In Debian 12 it comes with QEMU.
  if (!existsSync('/usr/lib/qemu/virtiofsd'))
    ensureHostPackages(progress, { virtiofsd: 'shows that machine the files of the host' });
  await provideDistributionKernel(progress);
}
