/** The built `lvs-operator ui` beside a real director in the lab. The oracle is ipvsadm. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { until } from '../support/until.ts';
import type { Browser, Page } from 'playwright-core';
import { launchChromium, openPage } from './chromium.ts';
import { bootPageLab, type PageLab } from './page-lab.ts';

/** `VIP ADDRESS WEIGHT ACTIVE` for each real server. */
function parseTable(ipvsadm: string): string[] {
  let vip = '';
  return ipvsadm.split('\n').flatMap((line) => {
    vip = /^TCP +([\d.]+):/.exec(line)?.[1] ?? vip;
    const [, address, weight, active] = /-> ([\d.:]+) +Masq +(\d+) +(\d+)/.exec(line) ?? [];
    return address === undefined ? [] : [`${vip} ${address} ${weight} ${active}`];
  });
}

const readRows = `[...document.querySelectorAll('.service tbody tr')].map((row) => [
  row.closest('.service').querySelector('.address'),
  ...['.server code', '.weight span', '.active', '.state'].map((cell) => row.querySelector(cell)),
].map((cell) => cell.textContent))`;

describe('the page of a real director', () => {
  let lab: PageLab;
  let browser: Browser;
  let page: Page;
  let faults: readonly string[];
  before(async () => {
    lab = await bootPageLab();
    browser = await launchChromium();
    ({ page, faults } = await openPage(browser, lab.url));
  });
  after(async () => {
    await browser?.close();
    await lab?.stop();
  });

  /** Waits until the page equals the kernel's table, and the second server of shop is as expected. */
  async function expectSecond(expected: RegExp): Promise<void> {
    const isShown = async () => {
      const rows = await page.evaluate<string[][]>(readRows);
      const second =
        rows
          .find(([, address]) => address === '198.51.100.12:443')
          ?.slice(2)
          .join(' ') ?? '';
      assert.match(second, expected);
      const kernel = parseTable(await lab.call('ipvsadm')).toSorted();
      const shown = rows
        .filter((row) => row[2] !== '–')
        .map((row) => row.slice(0, 4).join(' '))
        .toSorted();
      assert.deepEqual(shown, kernel);
      assert.ok(kernel.length >= 8);
      return true;
    };
    await until("the page shows the kernel's table", isShown, { intervalMs: 500, retriesErrors: true });
  }

  it('equals the kernel with open connections', async () => {
    await expectSecond(/^20 0 Serving$/);
    await lab.call('holdConnections', 14);
    await expectSecond(/^20 [1-9] Serving$/);
  });

  it('equals the kernel while a server fails and returns, and names the problem', async () => {
    await lab.call('setFailing', 2, true);
    await expectSecond(/^0 [1-9] Failing$/);
    // The weight is read from the kernel, and the problem from the director's status, which may follow later.
    const problems = page.getByRole('region', { name: 'Problems' });
    await problems.getByRole('listitem').filter({ hasText: 'default/shop' }).first().waitFor();
    assert.match(await problems.innerText(), /default\/shop.*Fix/s);
    await lab.call('setFailing', 2, false);
    await expectSecond(/^20 \d Serving$/);
  });

  it('equals the kernel while a server drains, leaves and returns', async () => {
    await lab.call('holdConnections', 14);
    await lab.call('setDrained', 2, true);
    await expectSecond(/^0 [1-9] Draining$/);
    await page.getByText(/drain ends within/).waitFor();
    await lab.call('holdConnections', 0);
    await expectSecond(/^$|Idle$/);
    await lab.call('setDrained', 2, false);
    await expectSecond(/^20 0 Serving$/);
  });

  it('remembers all that for a browser that comes later', async () => {
    await page.reload();
    const row = page.getByRole('row', { name: '198.51.100.12:443' });
    const history = await row.getByRole('img').getAttribute('aria-label');
    assert.match(history ?? '', /Serving.*Failing.*Draining.*Serving/);
  });

  it('shows a hostile manifest as a problem, in text', async () => {
    const name = '<img src=x onerror=alert(1)>';
    await lab.call('writeManifest', `${name}.yaml`, 'kind: [\n');
    await page.getByRole('region', { name: 'Problems' }).getByText(name).first().waitFor();
    assert.equal(await page.locator('main img').count(), 0);
  });

  it('says when the director is gone, and recovers', async () => {
    await lab.call('setDirectorRunning', false);
    await page.getByRole('alert').getByText('No director responds').waitFor();
    await lab.call('setDirectorRunning', true);
    await page.locator('.live').waitFor();
    await expectSecond(/^20 0 Serving$/);
  });

  it('has broken no policy and asked no other host', () => assert.deepEqual(faults, []));
});
