import { pause, type Timers } from '#base';
import type { MissingData, Overview } from './overview.ts';

/**
 * Implements `OverviewSource.follow` by reading again and again. If a read fails, it yields the last overview again,
 * with unknown states and with the failure in `gaps`, the list of what could not be read.
 */
export async function* pollOverview(
  read: () => Promise<Overview>,
  timers: Timers,
  { intervalMs, signal }: { readonly intervalMs: number; readonly signal: AbortSignal },
): AsyncGenerator<Overview> {
  let last = await read();
  let next = last;
  while (!signal.aborted) {
    yield next;
    await pause(timers, intervalMs, signal);
    if (signal.aborted) return;
    try {
      next = last = await read();
    } catch (error) {
      const gap = describeFailure(error, last);
      const unknownState = { state: 'Unknown', reason: gap.reason, message: gap.message } as const;
      next = {
        ...last,
        gaps: [gap, ...last.gaps],
        directors: last.directors.map((director) => ({ ...director, ...unknownState })),
        services: last.services.map((service) => ({ ...service, ...unknownState })),
      };
    }
  }
}

function describeFailure(error: unknown, { readAt }: Overview): MissingData {
  const cause = error instanceof Error ? error.message : String(error);
  return { subject: 'everything', reason: 'Unreadable', message: `This is the state of ${readAt}. ${cause}` };
}
