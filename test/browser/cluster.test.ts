/** The built `lvs-operator ui` on the in-process API server, with a real controller. No director has live figures. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { it } from 'node:test';
import { Environment } from '../apiserver/environment.ts';
import { productFile } from '../unit/cli/run-product.ts';
import { ClusterRig } from '../unit/controller/cluster-rig.ts';
import { launchChromium, openPage } from './chromium.ts';

it('the page of a cluster follows its objects, and says when the API server is gone', async () => {
  await using cleanup = new AsyncDisposableStack();
  const environment = new Environment('in-process');
  await environment.open();
  cleanup.defer(() => environment.close());
  const rig = cleanup.adopt(new ClusterRig(environment), (own) => own.close());
  await rig.virtualService('web');
  await rig.realServer('web', 'web', { podSelector: { matchLabels: { app: 'web' } } });
  await rig.pod('web-1', '10.244.1.5', { app: 'web' });

  // This server has no discovery, and the first two requests only have to succeed.
  environment.inProcess?.faults.add({ verb: 'nonresource' }, { do: 'answer', code: 200 }, 2);
  const flags = ['--kubeconfig', environment.kubeconfigFile, '--port=0', '--interval=1', '-A'];
  const ui = spawn(process.execPath, [await productFile(), 'ui', ...flags]);
  cleanup.defer(() => void ui.kill('SIGKILL'));
  ui.stderr.pipe(process.stderr);
  await once(ui.stdout, 'readable');
  const link = String(ui.stdout.read()).trim();
  await rig.start();
  // The controller runs on a clock of the tests, which advances while the rig waits.
  await rig.waitFor('web', 'AddressAssigned', 'False NoDefaultPool');
  const browser = cleanup.adopt(await launchChromium(), (own) => own.close());
  const { page, faults } = await openPage(browser, link);
  await page.locator('.service').getByText('No VIP').waitFor();
  await page.locator('.problems li', { hasText: '/web' }).getByText('Fix', { exact: true }).first().waitFor();

  await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.10'], default: true });
  await rig.waitFor('web', 'AddressAssigned', 'True Assigned');
  await rig.settled();
  await page.locator('.service').getByText('192.0.2.10', { exact: true }).waitFor();
  await page.locator('.service').getByText('10.244.1.5').waitFor();

  // No director serves it. Its heading, problems, conditions and events all have that message.
  await page.locator('.service .open').click();
  await page.getByRole('heading', { name: 'Conditions' }).waitFor();
  const text = await page.locator('main').innerText();
  assert.equal(text.split('No director serves it').length - 1, 1, text);
  const remedy = (await page.locator('.remedy').first().innerText()).replace(/^Fix\s*/, '');
  assert.equal(text.split(remedy).length - 1, 1, text);

  const outage = environment.inProcess?.faults.add({}, { do: 'drop' });
  for (const watch of environment.inProcess?.faults.watches({}) ?? []) watch.reset();
  await page.getByRole('alert').getByText('The API server cannot be read').waitFor();
  outage?.remove();
  await page.locator('.live').waitFor();
  assert.deepEqual(faults, []);
  ui.kill('SIGTERM');
  assert.deepEqual(await once(ui, 'exit'), [0, null]);
});
