import assert from 'node:assert/strict';
import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { until } from '../support/until.ts';
import { readStatus, sleep, conditionOf } from './director-eyes.ts';
import { file, realServer, virtualService } from './director-objects.ts';
import { keepalivedPids } from './director-pair.ts';
import { assertMoved, assertUnnoticed, harmOf } from '../site/harm.ts';
import { startEveryMethod, vip } from '../site/set-ups.ts';
import type { Site } from '../site/site.ts';

/** What happens to shared addresses when processes of their owner stop, and when its clock is set. */

let site: Site;
before(async () => {
  site = await startEveryMethod();
});
after(() => site.remove());

const reasonOf = (host: LabHost) => conditionOf(site.directorOn(host), 'Owner').split(' ')[1];

function signal(director: LabDirector, name: NodeJS.Signals): void {
  assert.ok(director.pid);
  process.kill(director.pid, name);
}

suite('shared addresses', () => {
  test('stay when the director of the owner stands still for 5 seconds', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const harm = await harmOf(site, t, async () => {
      signal(site.directorOn(owner), 'SIGSTOP');
      await sleep(5000);
      signal(site.directorOn(owner), 'SIGCONT');
    });
    assertUnnoticed(harm);
    assert.equal(await site.watch.untilOwned(vip), owner);
  });

  test('move when it stands still for a minute, and stay there when it wakes', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const harm = await harmOf(site, t, async () => {
      signal(site.directorOn(owner), 'SIGSTOP');
      await sleep(60_000);
      assert.notEqual(await site.watch.untilOwned(vip), owner);
      signal(site.directorOn(owner), 'SIGCONT');
    });
    assertMoved(harm);
    assert.notEqual(await site.watch.untilOwned(vip), owner);
  });

  test('move when keepalived of the owner stands still, which then has none of them', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const pids = keepalivedPids(site.directorOn(owner));
    const harm = await harmOf(site, t, async () => {
      for (const pid of pids) process.kill(pid, 'SIGSTOP');
      await sleep(2000);
      assert.equal(site.watch.owners(vip).length, 2, 'the kernel of the first still has them: the control');
      await until('the first has none', () => !site.watch.owners(vip).includes(owner));
    });
    assertMoved(harm);
    assert.notEqual(await site.watch.untilOwned(vip), owner);
    await until('keepalived runs again', () =>
      keepalivedPids(site.directorOn(owner)).every((pid) => !pids.includes(pid)),
    );
  });

  test('leave a host on which no process works any more', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const { pid = 0 } = site.directorOn(owner);
    const all = [pid, ...keepalivedPids(site.directorOn(owner))];
    const harm = await harmOf(site, t, async () => {
      for (const one of all) process.kill(one, 'SIGSTOP');
      await sleep(10_000);
      assert.equal(site.watch.owners(vip).length, 2, 'the kernel of the first still has them: the control');
      await sleep(60_000);
      assert.notEqual(await site.watch.untilOwned(vip), owner);
    });
    assertMoved(harm);
    // Its keepalived announces the expired addresses, and the master needs up to 2 seconds to correct that.
    const atWaking = await harmOf(site, t, () => {
      for (const one of all) process.kill(one, 'SIGCONT');
      return Promise.resolve();
    });
    assertMoved({ ...atWaking, pauseMs: 1000 });
    assert.equal(site.watch.owners(vip).length, 1);
  });

  test('move when keepalived of the owner is killed', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const harm = await harmOf(site, t, () => {
      for (const pid of keepalivedPids(site.directorOn(owner))) process.kill(pid, 'SIGKILL');
      return Promise.resolve();
    });
    assertMoved(harm);
    assert.notEqual(await site.watch.untilOwned(vip), owner);
  });

  test('move from a host whose keepalived is missing or ends at once, which says so', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const untilSaid = (words: string) =>
      until(`the first says "${words}"`, () => {
        const { conditions } = readStatus(site.directorOn(owner));
        const { reason, message = '' } = conditions.find(({ type }) => type === 'Owner') ?? {};
        return reason === 'NoElection' && message.includes(words);
      });
    // The disk of the lab is read-only, so links take the place of its programs.
    const hide =
      'mkdir /tmp/sbin && mount --bind /usr/sbin /tmp/sbin && mount -t tmpfs sbin /usr/sbin && ' +
      'ln -s /tmp/sbin/* /usr/sbin/ && rm /usr/sbin/keepalived';
    await owner.check(['sh', '-c', hide]);
    const harm = await harmOf(site, t, async () => {
      for (const pid of keepalivedPids(site.directorOn(owner))) process.kill(pid, 'SIGKILL');
      await untilSaid('keepalived is not installed on this host.');
      const old = '#!/bin/sh\necho "unrecognized option --config-test"\nexit 1\n';
      writeFileSync('/usr/sbin/keepalived', old, { mode: 0o755 });
      await untilSaid('unrecognized option --config-test');
    });
    await owner.check(['umount', '/usr/sbin']);
    assertMoved(harm);
    assert.notEqual(await site.watch.untilOwned(vip), owner);
    await until('keepalived runs again', () => keepalivedPids(site.directorOn(owner)).length === 2);
  });

  test('move from a host that cannot write a new one into the configuration of keepalived', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const { directors, realServers } = site.network;
    const added = site.network.vip4(9);
    // A folder in the place of the file refuses it as a full disk does.
    const blocked = join(site.directorOn(owner).stateDirectory, 'failover/keepalived.conf.next');
    mkdirSync(blocked);
    const text = file(virtualService('new', added), realServer('new', realServers[0]?.rip4 ?? ''));
    const harm = await harmOf(site, t, async () => {
      for (const host of directors) site.directorOn(host).write('new.yaml', text);
      assert.notEqual(await site.watch.untilOwned(added), owner);
    });
    rmdirSync(blocked);
    assertMoved(harm);
    await until('the first can take over again', () => reasonOf(owner) !== 'NoElection');
  });

  test('stay when the clock of the hosts is set', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const harm = await harmOf(site, t, async () => {
      for (const hours of ['+1', '-2', '+1']) {
        await owner.check(['date', '-s', `${hours} hours`]);
        await sleep(5000);
      }
    });
    assertUnnoticed(harm);
    assert.equal(await site.watch.untilOwned(vip), owner);
  });
});
