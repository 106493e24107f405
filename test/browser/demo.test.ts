/** `npm run demo -- --ui`, as a user runs it: with the default iptables backend, on the host's clock, until Ctrl-C. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { it } from 'node:test';
import { until } from '../support/until.ts';
import { launchChromium, openPage } from './chromium.ts';

it("the demo's link shows two directors and their traffic, and Ctrl-C ends it", async (context) => {
  const { LVS_IPTABLES: _, ...env } = process.env;
  const demo = spawn(process.execPath, ['demo/main.ts', '--ui'], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  context.after(() => demo.kill('SIGKILL'));
  let output = '';
  demo.stdout.setEncoding('utf8').on('data', (text) => (output += text));
  const untilPrinted = (pattern: RegExp) =>
    until(
      `the demo prints ${pattern}`,
      () => {
        assert.equal(demo.exitCode, null, output);
        return pattern.exec(output) ?? undefined;
      },
      { timeoutMs: 800_000, seen: () => output },
    );
  const [, link] = await untilPrinted(/^Open (http\S+)$/m);

  await using browser = await launchChromium();
  const { page, faults } = await openPage(browser, link);
  for (const name of ['shop', 'api', 'postgres', 'site'])
    await page.getByRole('link', { name }).first().waitFor();
  await page.getByRole('link', { name: /^Directors/ }).click();
  const table = page.locator('section', { has: page.getByRole('heading', { name: 'Directors' }) });
  const readRows = async () => (await table.locator('tbody tr').allInnerTexts()).toSorted().join('|');
  // After the VIPs come the numbers of services, of open connections and of new ones per second.
  const pair =
    /^192\.0\.2\.2\s[^|]*Backup[^|]*\|lab\s.*Ready\s+Master\s+192\.0\.2\.15.*\s4\s+[1-9]\d*\s+[1-9][^|]*$/s;
  // The story repeats, so a slow machine sees this state in a later round.
  await until(
    'the master has clients, and the other is its backup',
    async () => pair.test(await readRows()),
    {
      timeoutMs: 300_000,
      seen: readRows,
    },
  );
  await untilPrinted(/All real servers are serving/);
  assert.deepEqual(faults, []);

  demo.kill('SIGINT');
  assert.deepEqual(await once(demo, 'exit'), [0, null]);
  await assert.rejects(fetch(link));
});
