import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Candidacy } from '../../../../src/redundancy/failover/election/candidacy.ts';
import {
  basePriority,
  preferredWeight,
  rankDirector,
  noHeartbeatWeight,
} from '../../../../src/redundancy/failover/keepalived/priority.ts';

/** What version 0.1.0 advertises. */
const released = { able: 100, unable: 50 };

const services = (count, lost = 0, more = {}) =>
  Array.from({ length: count }, (_, index) => ({
    name: `service-${index}`,
    vips: ['192.0.2.10'],
    hasNoWorkingServer: index < lost,
    hasFallback: false,
    hasServerInUse: index >= lost,
    intervalMs: 2000,
    detectionMs: 9000,
    ...more,
  }));
const sound = {
  canServe: true,
  isDrained: false,
  hasClients: false,
  hasContact: true,
  isAlone: false,
  hasHeartbeat: true,
  deadLinks: [],
};

const weigh = (candidacy, isMaster, isPreferred = false) =>
  rankDirector({
    ...candidacy.assess(isMaster, { covers: () => true, vipsByLink: new Map() }),
    standing: candidacy.findStanding(isMaster, isPreferred),
  }).weight;

/** Returns the priority in each second. Each step is a number of seconds and the facts in that time. */
function live(isMaster, ...steps) {
  const candidacy = new Candidacy();
  let second = 0;
  return steps.flatMap(([seconds, facts]) =>
    Array.from({ length: seconds }, () => {
      candidacy.observe({ ...sound, services: services(2), ...facts }, 1000 * second++);
      return basePriority + weigh(candidacy, isMaster);
    }),
  );
}
const master = (facts = {}) => live(true, [70, facts]).at(-1);
const backup = (facts = {}, seconds = 70) => live(false, [seconds, facts]).at(-1);

describe('the priority of a director', () => {
  it('ranks a cordoned director below all that are as healthy, and above all others', () => {
    for (const lost of [0, 1]) {
      const own = { services: services(4, lost), cordon: 'Own', hasClients: true };
      assert.equal(master(own), backup(own));
      assert.ok(master(own) < backup({ ...own, cordon: 'Other' }, 20));
      const worse = new Candidacy();
      for (let second = 0; second < 70; second++)
        worse.observe({ ...sound, ...own, cordon: 'Other', services: services(4, lost + 1) }, 1000 * second);
      assert.ok(backup(own) > basePriority + preferredWeight + weigh(worse, true, true));
    }
  });

  it('moves nothing when all directors lose and regain a service, whichever notices first', () => {
    for (const count of [1, 2, 20])
      for (const lead of [-3, 0, 3])
        for (const outage of [1, 5, 30]) {
          const steps = (at) => [
            [at, { services: services(count) }],
            [outage, { services: services(count, 1) }],
            [120 - at, { services: services(count) }],
          ];
          const ofBackup = live(false, ...steps(70 + lead));
          const preempted = live(true, ...steps(70)).findIndex((own, second) => own <= ofBackup[second]);
          assert.equal(preempted, -1, `${count} services, lead ${lead} s, outage ${outage} s`);
        }
  });

  it('falls below that of a backup with more services, also for a busy, preferred master', () => {
    for (const [count, lost, lostOnBackup] of [
      [1, 1, 0],
      [2, 1, 0],
      [200, 2, 1],
      [200, 9, 8],
      [200, 200, 199],
    ]) {
      const own = master({ services: services(count, lost), hasClients: true }) + preferredWeight;
      assert.ok(own < backup({ services: services(count, lostOnBackup) }, 20), `${lost} of ${count}`);
    }
  });

  it('is higher for a master that has served than for one that booted and hears nobody, however long', () => {
    for (const own of [services(2), services(2, 1), services(2, 0, { detectionMs: 0 })]) {
      const deaf = live(true, [
        600,
        { hasContact: false, services: own.map((one) => ({ ...one, hasNoWorkingServer: false })) },
      ]);
      assert.ok(Math.max(...deaf) < master({ services: own, isAlone: true }));
      assert.ok(Math.max(...deaf) < released.able);
    }
  });

  it('is higher for the master that clients reach, after a partition', () => {
    assert.ok(master({ hasClients: true }) > master());
  });

  it('does not let a director preempt with the health that it had before its start', () => {
    assert.ok(backup({}, 9) < master({ services: services(2, 1) }));
    assert.ok(backup({}, 12) > master({ services: services(2, 1) }), 'the control');
  });

  it('does not let the restart of an isolated backup outrank an isolated master', () => {
    const silent = { services: services(2, 2, { hasServerInUse: true }), canServe: false };
    const restart = (isMaster, wasIsolated, later) =>
      live(isMaster, [9, { wasIsolated }], [20, { ...later, wasIsolated }]);
    assert.equal(Math.max(...restart(false, true, silent)), master(silent));
    assert.ok(Math.max(...restart(false, false, silent)) > master(silent), 'the control');
    assert.equal(restart(false, true, {}).at(-1), backup({}, 29), 'its servers respond again');
    assert.deepEqual(restart(true, true, silent), restart(true, false, silent), 'a master keeps its rank');
  });

  it('lets a preferred director preempt only after a minute in which it was not alone', () => {
    const candidacy = new Candidacy();
    const isSteadyAt = (second, isAlone) => {
      candidacy.observe({ ...sound, services: [], isAlone }, second * 1000);
      return candidacy.isSteady;
    };
    assert.deepEqual(
      [isSteadyAt(0, true), isSteadyAt(100, false), isSteadyAt(160, false)],
      [false, false, true],
    );
    assert.ok(backup() + preferredWeight > master({ hasClients: true }));
  });

  it('ranks isolated directors by their losses, and all above one that gives no response', () => {
    const silentMaster = master({ services: services(20, 20), hasClients: true }) + preferredWeight;
    const isolated = (lost) => ({ services: services(20, lost, { hasFallback: true }), canServe: false });
    for (const lost of [1, 2, 4, 8]) {
      const worse = master({ ...isolated(lost + 1), hasClients: true });
      assert.ok(backup({ ...isolated(lost), cordon: 'Own' }) > worse, `${lost} lost`);
    }
    assert.ok(backup({ ...isolated(20), cordon: 'Own' }) + noHeartbeatWeight > silentMaster);
  });

  it('fits between those of the last release', () => {
    assert.ok(backup() <= released.able && master() >= released.able, 'nobody preempts');
    assert.ok(backup({ services: services(200, 199) }, 1) > released.unable);
    assert.ok(master({ services: services(2, 1), hasClients: true }) < released.able);
  });
});
