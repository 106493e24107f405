/** With many routes, HAProxy gets a change entry by entry, and the files follow later. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { systemClock } from '../../src/cli/system-clock.ts';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { until } from '../support/until.ts';
import { httpRoute } from './switch-objects.ts';
import { LoopbackSwitch } from './switch-on-loopback.ts';

let site: LoopbackSwitch;
/** The files are due when this clock has advanced. */
let nowMs = 0;
const clock = { ...systemClock, monotonicMs: () => nowMs };
const inState = (name: string) => join(site.stateDirectory, 'switch', name);
const redirect = (statusCode: number, value = '/') => ({
  matches: [{ path: { value } }],
  filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https', statusCode } }],
});
const routeOf = (host: string, ...rules: readonly object[]) =>
  httpRoute(host.replace('*', 'any'), 'web', rules, [host]);

function statusOf(host: string, path = '/'): Promise<number | undefined> {
  return new Promise((resolve) => {
    http
      .get({ host: '127.0.0.1', port: site.port, path, headers: { host }, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      )
      .on('error', () => resolve(undefined));
  });
}

async function add(host: string): Promise<void> {
  site.write(`${host}.yaml`, routeOf(host, redirect(301)));
  await until('the host redirects', async () => (await statusOf(host)) === 301);
}

const isSaved = (host: string) => readFileSync(inState('current/routes.map'), 'utf8').includes(host);
const changes = async () => (await site.running.report())?.changes;
const readMap = async () =>
  (await sendCommand(inState('haproxy.sock'), 'show map routes.map'))
    .split('\n')
    .map((line) => line.replace(/^\S+ /, ''))
    .toSorted();

async function save(): Promise<void> {
  nowMs += 2000;
  await until('all is saved', () => !existsSync(inState('unsaved')));
}

before(async () => {
  site = await LoopbackSwitch.create();
  const many = Array.from({ length: 500 }, (_, index) =>
    routeOf(`h${index}.org`, redirect(301 + (index % 2))),
  );
  site.write('many.yaml', ...many);
  await site.start({ clock, resyncMs: Infinity });
});
after(() => site.remove());

it('hosts and paths come, change and go without a reload, and the files catch up', async () => {
  const steps = [
    [[routeOf('*.a.org', redirect(301))], [301, 301]],
    [
      [routeOf('*.a.org', redirect(301)), routeOf('w.a.org', redirect(302, '/x'))],
      [301, 302],
    ],
    [
      [routeOf('*.a.org', redirect(302)), routeOf('w.a.org', redirect(301, '/x'))],
      [302, 301],
    ],
    [[routeOf('w.a.org', redirect(302, '/x'), redirect(301, '/y;z'))], [404, 302]],
    [[routeOf('w.a.org', redirect(301))], [301, 301]],
  ] as const;
  for (const [routes, [root, below]] of steps) {
    site.write('edited.yaml', ...routes);
    await until(
      'both paths have their status',
      async () => (await statusOf('w.a.org')) === root && (await statusOf('w.a.org', '/x')) === below,
    );
  }
  assert.deepEqual([isSaved('w.a.org'), (await changes())?.Reload], [false, 0]);
  await save();
  assert.deepEqual(await readMap(), readFileSync(inState('current/routes.map'), 'utf8').trim().split('\n'));
});

it('an HAProxy that has read the older files gets the change again', async () => {
  await add('reloaded.org');
  process.kill(Number(readFileSync(inState('haproxy.pid'), 'utf8')), 'SIGUSR2');
  await until('the host is unknown', async () => (await statusOf('reloaded.org')) === 404);
  assert.equal(await statusOf('h0.org'), 301);
  await save();
  await until('the host redirects', async () => (await statusOf('reloaded.org')) === 301);
});

it('a process that stops saves first, so the next one needs no reload', async () => {
  await add('stopped.org');
  await site.running.stop(false);
  assert.ok(readFileSync(inState('last-good.json'), 'utf8').includes('stopped.org'));
  await site.start({ clock, resyncMs: Infinity });
  assert.deepEqual(await changes(), { Live: 0, Reload: 0, Start: 0 });
});

it('after a crash before the files were written, the next process reloads once', async () => {
  await add('crashed.org');
  assert.deepEqual([isSaved('crashed.org'), existsSync(inState('unsaved'))], [false, true]);
  cpSync(inState('current'), inState('crash'), { recursive: true, dereference: true });
  await site.running.stop(false);
  rmSync(inState('current'));
  cpSync(inState('crash'), inState('current'), { recursive: true });
  writeFileSync(inState('unsaved'), '');
  await site.start({ clock, resyncMs: Infinity });
  assert.deepEqual(await changes(), { Live: 0, Reload: 1, Start: 0 });
  assert.deepEqual(
    [await statusOf('crashed.org'), isSaved('crashed.org'), existsSync(inState('unsaved'))],
    [301, true, false],
  );
  await add('later.org');
  assert.equal((await changes())?.Reload, 1);
});
