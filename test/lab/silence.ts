import { availableParallelism, loadavg } from 'node:os';

export interface SilenceWatch {
  /** The program has printed something. */
  refresh(): void;
  stop(): void;
}

/** The share of a core that a busy process gets now. */
const shareOfCore = (): number => Math.min(1, availableParallelism() / (loadavg()[0] ?? 0));

/** Calls back once after a silence of `limitMs`. Time counts less on a busy machine, where a program is only slow. */
export function watchSilence(limitMs: number, onSilent: () => void, share = shareOfCore): SilenceWatch {
  const stepMs = Math.min(limitMs, 1000);
  let silentMs = 0;
  const timer = setInterval(() => {
    silentMs += stepMs * share();
    if (silentMs < limitMs) return;
    clearInterval(timer);
    onSilent();
  }, stepMs);
  return { refresh: () => void (silentMs = 0), stop: () => clearInterval(timer) };
}
