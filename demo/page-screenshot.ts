/** `node demo/page-screenshot.ts` makes docs/ui.png from a run of the demo. */
import path from 'node:path';
import { browserPackages, launchChromium, openPage } from '../test/browser/chromium.ts';
import { bootPageLab } from '../test/browser/page-lab.ts';
import { ensureHostPackages } from '../test/lab/host-packages.ts';
import { playTroubles } from './page.ts';

ensureHostPackages(console.log, browserPackages);
const browser = await launchChromium();
const lab = await bootPageLab({ isWhole: true });
try {
  await lab.call('startClients');
  await playTroubles(lab, console.log);
  const { page } = await openPage(browser, lab.url, { viewport: { width: 1280, height: 720 } });
  await page.locator('.live').waitFor();
  await page.screenshot({ path: path.join(import.meta.dirname, '../docs/ui.png') });
} finally {
  await browser.close();
  await lab.stop();
}
