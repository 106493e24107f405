/**
 * An injectable clock. Durations and timers use `monotonicMs`; `wallMs` is only for times that must survive a restart
 * (deadlines in the state file) or are shown to users.
 */
export interface Clock {
  /** Milliseconds since an arbitrary start; never jumps back. */
  monotonicMs(): number;
  /** Milliseconds since 1970-01-01T00:00:00Z. */
  wallMs(): number;
}

/** Injectable timers, so that a test decides when they fire. */
export interface Timers {
  /** Calls back once after `delayMs`. The returned function cancels the timer, and does nothing once it has fired. */
  after(delayMs: number, callback: () => void): () => void;
}

/** RFC 3339 in whole seconds, as Kubernetes writes times (metav1.Time). */
export function formatTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Waits for this time, or until the signal aborts. It never rejects, so callers must check the signal. */
export function pause(timers: Timers, delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true || delayMs <= 0) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = timers.after(delayMs, end);
    signal?.addEventListener('abort', end, { once: true });
  });
}
