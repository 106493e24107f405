import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FirewallSite } from '../../firewalls/law.ts';
import { readSeeds } from '../../histories/draw-history.ts';
import { locateRelease } from '../../upgrade/releases.ts';

test('generated firewalls hold', async (context) => {
  const site = new FirewallSite();
  context.after(() => site.remove());
  await site.start();
  for (const seed of readSeeds('6-70'))
    await context.test(`seed ${seed}`, () => site.checkSeed(seed).then(() => site.checkRemedies()));
});

test('the control: 0.5.0 serves clients whom the firewall denies, and refuses others', async (context) => {
  const site = new FirewallSite();
  context.after(() => site.remove());
  await site.start(locateRelease('553a870').program);
  const faults = [];
  for (let seed = 1; seed <= 30; seed++)
    await site.checkSeed(seed).catch(({ actual }) => faults.push(actual));
  for (const kind of ['served', 'refused'])
    assert.ok(
      faults.some((fault) => fault[kind].length > 0),
      kind,
    );
});
