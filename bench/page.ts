/**
 * How fast the page of `lvs-operator ui` responds at size: the built page in Chromium, and its server in this process on
 * made-up overviews, with five minutes of history. Times run in the page, from an input to the frame after its result.
 * The CPU times are those of the main threads, and say more on a busy machine.
 */
import { loadavg } from 'node:os';
import type { Page } from 'playwright-core';
import type { Overview, OverviewSource } from '#overview';
import { windowMs } from '../src/admin/ui/history.ts';
import { browserPackages, launchChromium, openPage } from '../test/browser/chromium.ts';
import { ensureHostPackages } from '../test/lab/host-packages.ts';
import { serveSource } from '../test/unit/admin/ui/made-page.ts';
import { makeOverview, makeService, makeSource } from '../test/unit/admin/ui/made-source.ts';

export interface PageOptions {
  readonly services: number;
  readonly realServers: number;
  readonly rounds: number;
}

/** @returns a table for people */
export async function benchmarkPage({ services, realServers, rounds }: PageOptions): Promise<string> {
  ensureHostPackages(console.error, browserPackages);
  const overviewAt = (atMs: number): Overview =>
    makeOverview(atMs, {
      services: Array.from({ length: services }, (_, n) => makeService(n, realServers, atMs)),
    });
  const filled = Promise.withResolvers<void>();
  const server = await serveSource(withPast(overviewAt, filled.resolve));
  await filled.promise;
  const browser = await launchChromium();
  try {
    const { page } = await openPage(browser, server.url);
    await page.locator('.services').first().waitFor();
    const session = await page.context().newCDPSession(page);
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
    const readCpu = async (): Promise<readonly [number, number]> => {
      const { metrics } = await session.send('Performance.getMetrics');
      const { user, system } = process.threadCpuUsage();
      return [
        1000 * (metrics.find(({ name }) => name === 'ThreadTime')?.value ?? NaN),
        (user + system) / 1000,
      ];
    };
    const results = new Map<string, number[][]>();
    const step = async (what: string, action: string, result: string): Promise<void> => {
      const before = await readCpu();
      const ms = await measure(page, action, result);
      const after = await readCpu();
      results.set(what, [...(results.get(what) ?? []), [ms, after[0] - before[0], after[1] - before[1]]]);
    };
    for (let round = 0; round < rounds; round++) {
      const number = services - 1 - round;
      const type = `const field = document.querySelector('input'); field.value = 'service-${number}';
        field.dispatchEvent(new Event('input'))`;
      await step('search', type, `.service:only-child [href$="-${number}"]`);
      await step('open a service', `document.querySelector('.service a').click()`, '.chart canvas');
      await step('show the list', `location.hash = ''`, '.services');
    }
    const row = (cells: readonly string[]): string => cells.map((cell) => cell.padStart(16)).join('');
    const median = (all: readonly number[][], column: number): string =>
      `${all
        .map((each) => each[column] ?? NaN)
        .toSorted((a, b) => a - b)
        [all.length >> 1]?.toFixed(0)} ms`;
    return [
      `The page with ${services} services of ${realServers} real servers; medians of ${rounds} rounds, ` +
        `load average ${loadavg()[0]?.toFixed(1)}:`,
      row(['', 'until drawn', 'CPU of the page', 'of the server']),
      ...[...results].map(([what, all]) => row([what, ...[0, 1, 2].map((column) => median(all, column))])),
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
    const start = performance.now();
    ${action};
    while (!document.querySelector(${JSON.stringify(result)})) await new Promise(requestAnimationFrame);
    await new Promise((resolve) => setTimeout(resolve));
    return performance.now() - start;
  })()`);
}
