/** Debian's Chromium without a window, for the tests, the benchmark and the screenshot of the page. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';

export const browserPackages: Readonly<Record<string, string>> = {
  chromium: 'shows the page of "lvs-operator ui"',
  'fonts-inter': 'the font of the page, where a system has no other',
  'fonts-dejavu-core': 'its font for addresses',
};

export function launchChromium(): Promise<Browser> {
  const executablePath = (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .map((folder) => path.join(folder, 'chromium'))
    .find((file) => existsSync(file));
  if (executablePath === undefined) throw new Error('Chromium is missing. Run: apt-get install chromium');
  return chromium.launch({
    executablePath,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
    ],
  });
}

export interface WatchedPage {
  readonly page: Page;
  /** Exceptions, dialogs, violations of the Content-Security-Policy, and requests that leave the link. */
  readonly faults: readonly string[];
}

/** Opens the link in a new profile. */
export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<WatchedPage> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: 'en-GB', ...options });
  page.setDefaultTimeout(120_000);
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(String(error)));
  page.on('dialog', (dialog) => faults.push(`dialog: ${dialog.message()}`));
  page.on('request', (request) => {
    if (!request.url().startsWith(url.replace(/#.*/, ''))) faults.push(`request: ${request.url()}`);
  });
  page.on('console', (message) => {
    if (/Content.Security.Policy|Trusted/i.test(message.text())) faults.push(message.text());
  });
  await page.goto(url);
  return { page, faults };
}
