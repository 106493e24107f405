import type { Timers } from '../base/index.ts';
import type { Gap, Overview } from './overview.ts';

/** Implements `OverviewSource.follow` by reading again and again. A failed reading repeats the last with a gap. */
export async function* pollOverview(
  read: () => Promise<Overview>,
  timers: Timers,
  { intervalMs, signal }: { readonly intervalMs: number; readonly signal: AbortSignal },
): AsyncGenerator<Overview> {
  let last = await read();
  let next = last;
  while (!signal.aborted) {
    yield next;
    await pause(intervalMs, timers, signal);
    if (signal.aborted) return;
    try {
      next = last = await read();
    } catch (error) {
      next = { ...last, gaps: [describeFailure(error, last), ...last.gaps] };
    }
  }
}

function describeFailure(error: unknown, { readAt }: Overview): Gap {
  const cause = error instanceof Error ? error.message : String(error);
  return { subject: 'everything', reason: 'Unreadable', message: `This is the state of ${readAt}. ${cause}` };
}

function pause(ms: number, timers: Timers, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const cancel = timers.after(ms, end);
    signal.addEventListener('abort', end);
  });
}
