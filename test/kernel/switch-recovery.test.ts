import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import net from 'node:net';
import { after, before, it } from 'node:test';
import { listWorkers } from '../../src/l7/switch/haproxy/workers.ts';
import { readProcessState } from '../../src/l7/switch/haproxy/processes.ts';
import { runCommand } from '../unit/cli/run-command.ts';
import { until } from '../support/until.ts';
import { LoopbackSwitch } from './switch-on-loopback.ts';

/** Whichever process of HAProxy is killed or hangs, the switch says so and serves again. */

let lvsSwitch: LoopbackSwitch;
before(async () => {
  lvsSwitch = await LoopbackSwitch.create();
  lvsSwitch.redirectTo('first');
  await lvsSwitch.start();
});
after(() => lvsSwitch.remove());

async function findPids() {
  let pids;
  await until('a master and its worker run', async () => {
    const master = (await lvsSwitch.running.report())?.haproxyPid;
    const workers = await listWorkers(join(lvsSwitch.stateDirectory, 'switch/master.sock')).catch(() => []);
    pids = { master, worker: workers.find(({ isOld }) => !isOld)?.pid };
    return pids.master !== undefined && pids.worker !== undefined;
  });
  return pids;
}

const isLogged = (message, pid) =>
  lvsSwitch.lines.some((line) => line.message === message && line.pid === pid);

for (const [name, signals, hung] of [
  ['the master is killed', { master: 'SIGKILL' }],
  ['the worker is killed', { worker: 'SIGKILL' }],
  ['the worker is told to exit', { worker: 'SIGTERM' }],
  ['a stopped worker keeps the ports of a killed master', { worker: 'SIGSTOP', master: 'SIGKILL' }],
  ['the worker hangs', { worker: 'SIGSTOP' }, 'worker'],
  ['the master hangs', { master: 'SIGSTOP' }, 'master'],
] as const)
  it(`serves again when ${name}`, async () => {
    const pids = await findPids();
    for (const [process_, signal] of Object.entries(signals)) process.kill(pids[process_], signal);
    await until('all have exited', () =>
      Object.values(pids).every((pid) => readProcessState(pid) === 'Exited'),
    );
    await until(
      'it serves and is ready',
      async () => (await lvsSwitch.leadsTo('first')) && lvsSwitch.running.isReady,
    );
    if (hung) assert.ok(isLogged('HAProxy hangs and is killed', pids[hung]));
    await until('the exit is logged', () =>
      lvsSwitch.lines.some(({ message }) => message === 'HAProxy has exited'),
    );
  });

it('logs a good reload after a restart as no error', async () => {
  await findPids();
  const from = lvsSwitch.lines.length;
  lvsSwitch.redirectTo('second');
  const lines = () => lvsSwitch.lines.slice(from);
  await until('a reload is logged', () => lines().some(({ change }) => change === 'Reload'));
  assert.doesNotMatch(JSON.stringify(lines()), /does not accept/);
});

it('does not say "serves" of an HAProxy that has died after the last status', async () => {
  const status = () => runCommand(['status', '--state-dir', lvsSwitch.stateDirectory]);
  const { master, worker } = await findPids();
  await until('the status is good', async () => (await status()).code === 0, { intervalMs: 250 });
  await lvsSwitch.running.stop(false);
  process.kill(-master, 'SIGKILL');
  await until('both have exited', () => [master, worker].every((pid) => readProcessState(pid) === 'Exited'));
  const { code, stdout } = await status();
  assert.deepEqual([code, /HAProxy: (.*),/.exec(stdout)[1]], [1, 'DOES NOT SERVE ALL ROUTES']);
});

it('takes a port once another program has left it, without waiting for the periodic comparison', async () => {
  const other = net.createServer().listen(lvsSwitch.port, '127.0.0.1');
  await once(other, 'listening');
  await lvsSwitch.start({ clock: { monotonicMs: () => 0, wallMs: Date.now } });
  assert.match((await lvsSwitch.running.report()).problems.join(), /Another program/);
  other.close();
  await until('it leads to the second', () => lvsSwitch.leadsTo('second'));
});
