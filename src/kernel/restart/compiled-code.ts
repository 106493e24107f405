import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { ensureDirectory } from '#runtime';

export const compiledCodeFolder = 'compiled';

/**
 * Enables V8's compile cache, which saves a quarter of the startup time. The cache is in the state directory, which
 * only the director may write, because write access to the cache allows running arbitrary code in the next process. A
 * container image has its own cache.
 */
export function enableCodeCache(stateDirectory: string): void {
  try {
    ensureDirectory(stateDirectory);
  } catch {
    // The ledger reports an unusable state directory later.
    return;
  }
  enableCompileCache(join(stateDirectory, compiledCodeFolder));
}
