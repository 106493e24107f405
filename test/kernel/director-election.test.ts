import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { until } from '../support/until.ts';
import { readStatus } from './director-eyes.ts';
import { untilServed } from '../site/harm.ts';
import { layOutTwoUplinks, secondVip, vip } from '../site/set-ups.ts';
import type { Site, SiteDirector } from '../site/site.ts';

let site: Site;
before(async () => {
  site = await layOutTwoUplinks(2, { healthCheck: { tcp: {}, intervalSeconds: 1 } });
  for (const director of site.directors) await site.startOne(director);
});
after(() => site.remove());

/** The master, then the backup, once both have settled. */
async function findRoles(): Promise<readonly SiteDirector[]> {
  const reasonOf = (one: SiteDirector) =>
    readStatus(one).conditions.find(({ type }) => type === 'Owner')?.reason;
  let roles: readonly SiteDirector[] = [];
  await until('one is elected', () => {
    // Right after a move, both statuses still name the former master.
    const owners = site.watch.owners(vip);
    const holds = (one: SiteDirector) => owners.some((host) => host === one.host);
    roles = [...site.directors.filter(holds), ...site.directors.filter((one) => !holds(one))];
    return owners.length === 1 && roles.map(reasonOf).join() === 'Elected,Standby';
  });
  return roles;
}

const drain = (director: SiteDirector, verb: string, ...flags: string[]) =>
  director.command([verb, 'director', '--state-dir', director.stateDirectory, ...flags]);

suite('the election', () => {
  test('counts no repairs after a fresh start', async () => {
    for (const director of await findRoles()) assert.equal(readStatus(director).counters.driftRepairs, 0);
  });

  test('shows both directors and their roles on each', async () => {
    const [master, backup] = await findRoles();
    const heardBy = (director: SiteDirector): string => {
      const { state, role } = readStatus(director).peers?.[0].report ?? {};
      return `${state} ${role}`;
    };
    await until(
      'each has heard the state and the role of the other',
      () => heardBy(backup) === 'Ready Master' && heardBy(master) === 'Ready Backup',
    );
    const { stdout } = await backup.status();
    assert.match(stdout, new RegExp(` ${readStatus(master).address} +Ready +Master `));
    assert.match(stdout, new RegExp(` ${readStatus(backup).address} +Ready +Backup `));
  });

  test('names the object in which the manifests of two directors differ, until they are equal again', async () => {
    const warnings = () =>
      site.directors.flatMap((one) =>
        readStatus(one).problems.filter(({ reason }) => reason === 'ManifestsDiffer'),
      );
    assert.deepEqual(warnings(), []);
    site.directors[0].edit('all.yaml', '"rr"', '"wlc"');
    await until('both warn', () => warnings().length === 2);
    for (const { message } of warnings()) assert.match(message, /Compare VirtualService default\/web/);
    const [, backup] = await findRoles();
    assert.match((await drain(backup, 'drain')).stderr, /^Warning: ManifestsDiffer: .* default\/web/);
    await drain(backup, 'undrain');
    site.directors[1].edit('all.yaml', '"rr"', '"wlc"');
    await until('neither warns', () => warnings().length === 0);
  });

  test('follows a drain without a cluster, which lasts until the undrain', async () => {
    const [first, second] = await findRoles();
    const refused = await drain(first, 'drain', '--reason', 'two\nlines');
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /reason .*a line of text/);
    const { code, stdout, stderr } = await drain(first, 'drain', '--reason', 'new disks', '--wait');
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /No connection is left/);
    await untilServed(site, second);
    assert.match((await drain(second, 'drain')).stderr, /No other director is known to take over/);
    await drain(second, 'undrain');
    await site.startOne(first);
    await site.untilSays(first, 'Ready', 'False Maintenance');
    assert.equal((await drain(first, 'undrain')).code, 0);
    await site.untilSays(first, 'Ready', 'True Serving');
  });

  test('serves one uplink while the other is dead on all directors, and says so', async () => {
    const [first, second] = await findRoles();
    await site.wire('set director-eth2 down', 'set director2-eth2 down');
    for (const director of site.directors) {
      await site.untilSays(director, 'Ready', 'False NoLink');
      const states = readStatus(director).virtualServices.map(
        ({ object, reason }) => `${object.name} ${reason}`,
      );
      assert.ok(states.includes('partner NoLink') && !states.includes('web NoLink'), states.join());
    }
    const owner = await site.watch.untilOwned(vip);
    const [master, backup] = owner === first.host ? [first, second] : [second, first];
    await untilServed(site, master);
    await site.wire(`set ${backup.host.name}-eth2 up`);
    await untilServed(site, backup, secondVip);
    await site.wire(`set ${master.host.name}-eth2 up`);
  });

  test('restores an address that a person has taken off the second uplink', async () => {
    const [master] = await findRoles();
    await master.host.ip([`address del ${secondVip}/32 dev eth2`]);
    await until('a director has it', () => site.watch.owners(secondVip).length === 1);
  });

  test('moves the addresses from a master that has lost the servers of one service', async () => {
    const [first, second] = await findRoles();
    await first.host.ip([`route add blackhole ${site.network.realServers[0].rip4}`]);
    await untilServed(site, second);
  });

  test('is not claimed to have a winner while no director has a link for it', async () => {
    await site.wire('set director-eth0 down', 'set director2-eth0 down');
    for (const director of site.directors) {
      await site.untilSays(director, 'Owner', 'False NoElection');
      await site.untilSays(director, 'Ready', 'False NoLink');
    }
  });
});
