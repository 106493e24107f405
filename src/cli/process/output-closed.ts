import type { Readable } from 'node:stream';

/**
 * Runs work that prints repeatedly. Its signal aborts when a write to stdout fails, as after `| head`.
 * @param input a stream whose end aborts the signal too
 */
export async function untilOutputCloses<Result>(
  work: (signal: AbortSignal) => Promise<Result>,
  input?: Readable,
): Promise<Result> {
  const outputClosed = new AbortController();
  const abort = (): void => outputClosed.abort();
  process.stdout.on('error', abort);
  input?.on('end', abort).on('error', abort).resume();
  try {
    return await work(outputClosed.signal);
  } finally {
    process.stdout.off('error', abort);
    input?.destroy();
  }
}
