import path from 'node:path';
import { systemClock } from '../../../../src/cli/system-clock.ts';
import { systemTimers } from '#kube';
import type { OverviewSource } from '#overview';
import { findClient, LiveOverview, readPageFiles, selectView, servePage } from '#ui';
import { buildProduct } from '../../../../tools/build.ts';

/** The built page and its server in this process, on a source of the caller. */
export async function serveSource(
  source: OverviewSource,
  intervalMs?: number,
): Promise<{ readonly url: string; close(): Promise<void> }> {
  const files = readPageFiles(path.dirname((await buildProduct()).file));
  const world = { clock: systemClock, timers: systemTimers };
  const live = await LiveOverview.open({ source, namespace: undefined, intervalMs, ...world });
  const server = await servePage({
    ports: [0],
    files,
    getView: (query) => selectView(live.state, query),
    findClient: (query) => findClient(source, undefined, query),
  });
  const stopped = new AbortController();
  const following = live.follow(stopped.signal);
  return {
    url: server.url,
    close: async () => {
      stopped.abort();
      await Promise.all([following, server.close()]);
    },
  };
}
