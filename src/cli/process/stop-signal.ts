import { readFileSync } from 'node:fs';
import { constants } from 'node:os';

const stopSignals = ['SIGTERM', 'SIGINT'] as const;

/** Resolves with the name of the signal. A second signal terminates the process at once. */
export function waitForStop(): Promise<string> {
  return new Promise((resolve) => {
    for (const signal of stopSignals) process.once(signal, () => resolve(signal));
  });
}

/**
 * Makes PID 1 of a container terminate on a stop signal like any other process, unless a command waits for the signal.
 * By default, PID 1 ignores signals that have no handler. Must be called before any other listener is added.
 */
export function obeyStopSignals(): void {
  if (process.pid !== 1) return;
  const handledSignalMask = readCaughtSignals();
  for (const signal of stopSignals) {
    const number = constants.signals[signal];
    // Node.js starts with a one-shot handler (SA_RESETHAND). If that is gone, the signal has already arrived.
    if (handledSignalMask !== undefined && (handledSignalMask & (1 << (number - 1))) === 0)
      process.exit(128 + number);
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + number);
    });
  }
}

/** One bit for each of the signals 1 to 16 that has a handler. Undefined without /proc. */
function readCaughtSignals(): number | undefined {
  try {
    const [, bits] = /^SigCgt:\s+\w*(\w{4})$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
    return bits === undefined ? undefined : Number.parseInt(bits, 16);
  } catch {
    return undefined;
  }
}
