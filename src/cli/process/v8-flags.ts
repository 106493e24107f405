import { setFlagsFromString } from 'node:v8';

/**
 * Sets how the heap of a command grows. V8 reads these flags at each garbage collection, so they take effect in a running
 * process.
 *
 * Commands that end soon keep V8's defaults. They are the fastest, and after any change of a flag Node.js compiles its
 * own modules anew.
 */
export function sizeHeapFor(command: string): void {
  switch (command) {
    case 'controller':
    case 'director':
    case 'switch':
      // By default the old generation may grow to four times the live data before it is collected.
      setFlagsFromString('--heap-growing-percent=40');
      break;
    case 'node-tunnel':
      // It runs on every node and has almost no work, so its young generation stays at 1 MB.
      setFlagsFromString('--semi-space-growth-factor=1 --heap-growing-percent=15');
      break;
    default:
  }
}

/**
 * Runs one-off work without V8's optimizing compilers, while clients wait. They would finish only after the work is
 * done, and they double its time on a single-CPU host.
 */
export async function withoutV8Optimizers<T>(work: () => Promise<T>): Promise<T> {
  setFlagsFromString('--no-maglev --no-turbofan');
  try {
    return await work();
  } finally {
    setFlagsFromString('--maglev --turbofan');
  }
}
