import assert from 'node:assert/strict';
import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { holdConnections, startServers, type HoldCounts, type RunningTraffic } from '../lab/traffic.ts';
import { timeUntil, until } from '../support/until.ts';
import { Eyes, configFlags, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/**
 * What other hands change is put right, without a reset for those who are connected. The cheap look comes every second
 * (driftCheckSeconds 1), so a repair takes at most 1.5 s on a machine at rest. A test must not depend on how busy the
 * machine is: each time is printed, with their median, and none is asserted.
 */

const ports = [
  { name: 'http', port: 80 },
  { name: 'echo', port: 7 },
];
let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;
let vip: string;
let held: RunningTraffic<HoldCounts>;
/** The full check is out of the way: what the tests see is the work of the cheap look. */
const settings = configFlags({ driftCheckSeconds: 1, fullCheckSeconds: 3600 });

before(async () => {
  network = await layOutNetwork({ realServers: 2 });
  vip = network.vip4(0);
  await startServers(network.realServers, { http: [80], echo: [7] });
  director = new LabDirector(
    network.director,
    {
      'pool.yaml': labPool,
      'web.yaml': virtualService('web', vip, { ports, sourceRanges: ['192.0.2.0/24'] }),
      'web-all.yaml': realServer('web', ['198.51.100.11', '198.51.100.12'], { upperThreshold: 5000 }),
      'other.yaml': file(
        virtualService('other', network.routedVip4(0), { persistence: { timeoutSeconds: 60 } }),
        realServer('other', '198.51.100.11'),
      ),
    },
    settings,
  );
  await director.start();
  eyes = new Eyes(network.director);
  held = await holdConnections(network.client, { host: vip, port: 7, connections: 20, everyMs: 200 });
});

after(async () => {
  await director.stop();
  eyes.close();
  await network.remove();
});

const ledger = (): string => join(director.stateDirectory, 'ledger.json');
const sysctl = 'net/ipv4/vs/conn_reuse_mode';

function hostText(): string {
  const rules = eyes.link.observePacketRules({ isFull: true });
  const sysctls = [...eyes.link.sysctls.read([sysctl, 'net/ipv4/ip_forward'])];
  return [
    ...eyes.tableLines(),
    ...eyes.addressLines(),
    ...sysctls,
    JSON.stringify(rules),
    existsSync(ledger()),
  ].join('\n');
}

interface HandEdit {
  readonly what: string;
  /** Of ipvsadm, or a whole command. */
  readonly command: (() => readonly string[]) | 'remove the ledger';
}

const service = (): string[] => ['-t', `${vip}:7`];
const handEdits: readonly HandEdit[] = [
  { what: 'a service is deleted', command: () => ['ipvsadm', '-D', ...service()] },
  {
    what: 'a flag is added to a service',
    command: () => ['ipvsadm', '-E', ...service(), '-s', 'mh', '-b', 'mh-port'],
  },
  { what: 'the scheduler is changed', command: () => ['ipvsadm', '-E', ...service(), '-s', 'wlc'] },
  {
    what: 'the persistence is changed',
    command: () => ['ipvsadm', '-E', '-t', `${network.routedVip4(0)}:80`, '-s', 'rr', '-p', '99'],
  },
  {
    what: 'a real server is deleted',
    command: () => ['ipvsadm', '-d', ...service(), '-r', '198.51.100.11:7'],
  },
  {
    what: 'a real server is added',
    command: () => ['ipvsadm', '-a', ...service(), '-r', '198.51.100.99:7', '-m', '-w', '5'],
  },
  {
    what: 'a weight is changed',
    command: () => ['ipvsadm', '-e', ...service(), '-r', '198.51.100.11:7', '-m', '-w', '0', '-x', '5000'],
  },
  {
    what: 'the forwarding is changed',
    command: () => ['ipvsadm', '-e', ...service(), '-r', '198.51.100.12:7', '-g', '-w', '100', '-x', '5000'],
  },
  { what: 'a VIP is removed', command: () => ['ip', 'addr', 'del', `${vip}/32`, 'dev', 'eth0'] },
  { what: 'a routed VIP goes with its device', command: () => ['ip', 'link', 'del', 'lvs0'] },
  {
    what: 'our chain is flushed',
    command: () => ['sh', '-c', 'iptables -S | sed -n "s/^-N /-F /p" | xargs -n 2 iptables'],
  },
  {
    what: 'the jumps to our chains are deleted',
    command: () => ['iptables', '-F', 'INPUT'],
  },
  { what: 'a sysctl is changed', command: () => ['sh', '-c', `echo 1 >/proc/sys/${sysctl}`] },
  { what: 'the ledger is removed', command: 'remove the ledger' },
];

const repairTimesMs: number[] = [];

describe('changes by other hands', () => {
  for (const { what, command } of handEdits) {
    it(`are undone: ${what}`, async () => {
      const goal = hostText();
      const from = director.log.length;
      if (command === 'remove the ledger') {
        rmSync(ledger());
        assert.ok(!existsSync(ledger()));
      } else {
        await network.director.check(command());
      }
      const tookMs = await timeUntil(what, () => hostText() === goal);
      console.log(`${what}: repaired after ${tookMs} ms`);
      repairTimesMs.push(tookMs);
      if (command !== 'remove the ledger') await director.waitForLog(/reconcile applied changes/, { from });
    });
  }

  it('reset no connection', async () => {
    await sleep(500);
    const sorted = repairTimesMs.toSorted((a, b) => a - b);
    console.log(
      `median ${sorted[sorted.length >> 1]} ms of ${sorted.length} repairs, longest ${sorted.at(-1)} ms`,
    );
    const counts = await held.stop();
    console.log(`held ${counts.opened}, broken ${counts.broken}, longest gap ${counts.longestGapMs} ms`);
    assert.deepEqual([counts.opened, counts.broken, counts.failures], [20, 0, {}]);
  });

  // Open connections meanwhile: see director-emptied-table.test.ts.
  it('are undone when the whole table is flushed, and new clients are served again', async () => {
    const goal = hostText();
    const cut = await holdConnections(network.client, { host: vip, port: 7, connections: 10, everyMs: 100 });
    await network.director.check(['ipvsadm', '-C']);
    const tookMs = await timeUntil('the table', () => hostText() === goal);
    await sleep(1500);
    const counts = await cut.stop();
    console.log(
      `flush: repaired after ${tookMs} ms, broken ${counts.broken} of ${counts.opened}`,
      counts.failures,
    );
    const fresh = await holdConnections(network.client, {
      host: vip,
      port: 7,
      connections: 10,
      everyMs: 100,
    });
    assert.deepEqual([(await fresh.stop()).opened], [10]);
  });

  // /proc/net/ip_vs does not print thresholds.
  it('are undone by the full check, where the cheap look cannot see them: a threshold is changed', async () => {
    await director.stop();
    copyFileSync(configFlags({ driftCheckSeconds: 1, fullCheckSeconds: 2 })[1] ?? '', settings[1] ?? '');
    await director.start();
    const goal = eyes.tableLines().join('\n');
    const edit = ['ipvsadm', '-e', ...service(), '-r', '198.51.100.12:7', '-m', '-w', '100', '-x', '9'];
    const from = director.log.length;
    await network.director.check(edit);
    const tookMs = await timeUntil('the threshold', () => eyes.tableLines().join('\n') === goal);
    console.log(`a threshold is changed: repaired after ${tookMs} ms (fullCheckSeconds 2)`);
    await director.waitForLog(/reconcile applied changes/, { from });
  });

  // Above 64 services the full check compares their real servers some at a time.
  it('are undone by the full check of a large table, part by part: a threshold is changed', async () => {
    const first = 2000;
    const address = network.routedVip4(0);
    const many = Array.from({ length: 4 }, (_, part) => {
      const ports = Array.from({ length: 25 }, (__, index) => first + 25 * part + index);
      return [
        virtualService(`many${part}`, address, { ports: ports.map((port) => ({ name: `p${port}`, port })) }),
        realServer(`many${part}`, '198.51.100.11'),
      ];
    });
    const before = eyes.tableLines().length;
    let from = director.log.length;
    director.write('many.yaml', file(...many.flat()));
    await until('a hundred services', () => eyes.tableLines().length === before + 200, { timeoutMs: 20_000 });
    await director.waitForLog(/reconcile applied changes/, { from });
    const goal = eyes.tableLines().join('\n');
    for (const port of [first, first + 99]) {
      const edit = ['-e', '-t', `${address}:${port}`, '-r', `198.51.100.11:${port}`, '-m', '-w', '100'];
      from = director.log.length;
      await network.director.check(['ipvsadm', ...edit, '-x', '9']);
      const tookMs = await timeUntil('the threshold', () => eyes.tableLines().join('\n') === goal, {
        timeoutMs: 20_000,
      });
      console.log(`a threshold is changed at port ${port}: repaired after ${tookMs} ms (fullCheckSeconds 2)`);
      // The check may have come before we looked: that there was something to repair is in the log.
      await director.waitForLog(/reconcile applied changes/, { from });
    }
  });
});
