/** `node demo/pictures/main.ts` makes the README's screenshot and its plot of weights, from one run of the demo's cluster. */
import { writeFileSync } from 'node:fs';
import { browserPackages, launchChromium, openPage } from '../../test/browser/chromium.ts';
import { bootPageProgram } from '../../test/browser/page-lab.ts';
import { ensureHostPackages } from '../../test/lab/host-packages.ts';
import type { PictureFunctions } from './inside.ts';
import { drawWeights } from './weights-plot.ts';

ensureHostPackages(console.log, browserPackages);
await using browser = await launchChromium();
const lab = await bootPageProgram<PictureFunctions>('demo/pictures/inside.ts', [], {
  memoryMiB: 2048,
  // Other load on this machine would make all pods look slow.
  hasOwnTime: true,
  longestSilenceMs: 900_000,
});
try {
  writeFileSync('docs/plots/weights.svg', drawWeights(await lab.call('readRecording')));
  const { page } = await openPage(browser, lab.url, { viewport: { width: 1480, height: 660 } });
  await page.locator('.live').waitFor();
  await page.screenshot({ path: 'docs/ui.png' });
} finally {
  await lab.stop();
}
