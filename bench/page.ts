/**
 * How fast the page of `lvs-operator ui` responds at size: the built page in Chromium, and its server in this process on
 * made-up overviews, with five minutes of history. Times run in the page, from an input to the frame after its result.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { Page } from 'playwright-core';
import type { Overview, OverviewSource } from '../src/overview/index.ts';
import { windowMs } from '../src/ui/history.ts';
import { browserPackages, launchChromium, openPage } from '../test/browser/chromium.ts';
import { ensureLabPackages } from '../test/lab/packages.ts';
import { serveSource } from '../test/ui/made-page.ts';
import { makeOverview, makeService, makeSource } from '../test/ui/made-source.ts';

export interface PageOptions {
  readonly services: number;
  readonly realServers: number;
  readonly rounds: number;
}

/** @returns a table for people */
export async function benchmarkPage({ services, realServers, rounds }: PageOptions): Promise<string> {
  ensureLabPackages(console.error, browserPackages);
  const overviewAt = (atMs: number): Overview =>
    makeOverview(atMs, {
      services: Array.from({ length: services }, (_, n) => makeService(n, realServers, atMs)),
    });
  const filled = Promise.withResolvers<void>();
  const server = await serveSource(withPast(overviewAt, filled.resolve));
  await filled.promise;
  const browser = await launchChromium();
  const block = monitorEventLoopDelay({ resolution: 1 });
  try {
    const { page } = await openPage(browser, server.url);
    await page.locator('.service').first().waitFor();
    block.enable();
    const times = new Map<string, number[]>();
    const note = (what: string, ms: number) => times.set(what, [...(times.get(what) ?? []), ms]);
    for (let round = 0; round < rounds; round++) {
      const number = services - 1 - round;
      await page.reload({ waitUntil: 'commit' });
      note('load', await measure(page, 'start = 0', '.service'));
      const type = `const field = document.querySelector('input'); field.value = 'service-${number}';
        field.dispatchEvent(new Event('input'))`;
      note('search', await measure(page, type, `.service:only-child [href$="-${number}"]`));
      note(
        'open a service',
        await measure(page, `document.querySelector('.service a').click()`, '.chart canvas'),
      );
      note('back to the list', await measure(page, `location.hash = ''`, '.pager'));
    }
    const lines = [...times].map(([what, all]) => {
      const sorted = all.toSorted((a, b) => a - b).map((ms) => ms.toFixed(0).padStart(5));
      return `  ${what.padEnd(18)} median ${sorted[all.length >> 1]} ms   slowest ${sorted.at(-1)} ms`;
    });
    return [
      `The page with ${services} services of ${realServers} real servers, ${rounds} rounds:`,
      ...lines,
      `  the server's event loop was held for at most ${(block.max / 1e6).toFixed(0)} ms`,
    ].join('\n');
  } finally {
    await browser.close();
    await server.close();
  }
}

/** A source that first replays the last five minutes. */
function withPast(overviewAt: (atMs: number) => Overview, onFilled: () => void): OverviewSource {
  const present = makeSource(() => overviewAt(Date.now()));
  const startMs = Date.now() - windowMs;
  return {
    ...present,
    read: () => Promise.resolve(overviewAt(startMs)),
    async *follow(query, options) {
      for (let atMs = startMs; atMs < Date.now(); atMs += options.intervalMs) yield overviewAt(atMs);
      onFilled();
      yield* present.follow(query, options);
    },
  };
}

function measure(page: Page, action: string, result: string): Promise<number> {
  return page.evaluate(`(async () => {
    let start = performance.now();
    ${action};
    while (!document.querySelector(${JSON.stringify(result)})) await new Promise(requestAnimationFrame);
    await new Promise((resolve) => setTimeout(resolve));
    return performance.now() - start;
  })()`);
}
