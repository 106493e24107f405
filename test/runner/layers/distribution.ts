import { existsSync } from 'node:fs';
import { provideDistributionKernel } from '../../lab/distribution/distribution-kernel.ts';
import { ensureHostPackages } from '../../lab/host-packages.ts';
import type { Layer } from './layer.ts';

/** Packet rules in Debian's own kernel, for what User-Mode Linux lacks. */
export const distribution: Layer = {
  name: 'distribution',
  parts: [
    { files: ['test/distribution/*.test.ts'], place: 'virtual machine', isFallback: true },
    // These boot that kernel themselves.
    { files: ['test/distribution-host/*.test.ts'], place: 'own process' },
  ],
  prepare: async ({ progress }) => {
    ensureHostPackages(progress, {
      'qemu-system-x86': 'the machine that boots the kernel, without any rights',
      ...(process.getuid?.() !== 0 && { uidmap: 'lets virtiofsd run without root' }),
    });
    // In Debian 12 it comes with QEMU.
    if (!existsSync('/usr/lib/qemu/virtiofsd'))
      ensureHostPackages(progress, { virtiofsd: 'shows that machine the files of the host' });
    await provideDistributionKernel(progress);
  },
};
