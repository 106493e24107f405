/**
 * The file system in memory with which Debian's own kernel begins: one small program of ours and the few modules that it
 * needs to reach the host's files.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { run } from '../../../tools/run.ts';
import { labCommand } from '../root.ts';
import type { DistributionKernel } from './distribution-kernel.ts';

/** virtiofs carries the host's files, virtio_console the program's output. */
const neededModules = ['virtio_pci', 'virtiofs', 'virtio_console'];

const regularFile = 0o100000;
const executable = 0o755;

/** @param folder where the compiler may write */
export function makeInitramfs(folder: string, kernel: DistributionKernel): Buffer {
  const source = fileURLToPath(new URL('first-program.c', import.meta.url));
  const program = `${folder}/first-program`;
  run([...labCommand('tcc'), '-nostdlib', '-static', '-o', program, source]);
  // In the order in which they must be loaded; what the kernel has built in is told as `builtin NAME`.
  const modules = neededModules.flatMap((name) =>
    run([...labCommand('modprobe'), '-d', kernel.root, '-S', kernel.release, '--show-depends', name])
      .split('\n')
      .flatMap((line) => /^insmod (\S+)/.exec(line)?.[1] ?? []),
  );
  return formatArchive([
    { name: 'init', data: readFileSync(program) },
    ...[...new Set(modules)].map((file, index) => ({
      name: `${String.fromCodePoint(0x61 + index)}.ko`,
      data: readFileSync(file),
    })),
  ]);
}

/** The kernel's cpio, "newc" (Documentation/driver-api/early-userspace/buffer-format.rst), of files in one folder. */
function formatArchive(files: readonly { readonly name: string; readonly data: Uint8Array }[]): Buffer {
  const end = { name: 'TRAILER!!!', data: new Uint8Array() };
  return Buffer.concat(
    [...files, end].flatMap(({ name, data }, index) => {
      const mode = regularFile | executable;
      const fields = [index + 1, mode, 0, 0, 1, 0, data.length, 0, 0, 0, 0, name.length + 1, 0];
      const numbers = fields.map((field) => field.toString(16).padStart(8, '0')).join('');
      return [padded(Buffer.from(`070701${numbers}${name}\0`)), padded(data)];
    }),
  );
}

/** Names and contents both end on a multiple of four bytes. */
function padded(bytes: Uint8Array): Buffer {
  return Buffer.concat([bytes], Math.ceil(bytes.length / 4) * 4);
}
