/** The exception "You change the method to DR" in docs/reference/edits.md. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { StaleRouteRepair } from '../../../../src/director/loop/stale-route-repair.ts';

const vip = '192.0.2.10';

/** A director that has the servers `a` and `b` with the first method, and then with the second. */
class Rig {
  nowMs = 0;
  readonly host = {
    state: {},
    traffic: { listUnresolvedNeighbours: () => [vip] },
    conflicts: { isBound: () => true },
    failover: { isHeldElsewhere: () => false },
  };
  readonly entries = new StaleRouteRepair(this.host, { monotonicMs: () => this.nowMs });
  readonly #protocol: string;
  #services;

  constructor(before, after, protocol = 'TCP') {
    this.#protocol = protocol;
    for (const servers of [before, after]) this.write(servers);
  }

  write(methods, weight = 1): void {
    const servers = Object.entries(methods).map(([name, forwarding]) => [
      name,
      { config: { forwarding, weight } },
    ]);
    const service = {
      key: { kind: 'address', vip, protocol: this.#protocol },
      realServers: new Map(servers),
    };
    this.host.state = { table: (this.#services = new Map([['web', service]])) };
    this.entries.observe();
  }

  /** @returns the servers that the plan deletes */
  at(nowMs: number, isDriftCheck = true): string {
    this.nowMs = nowMs;
    const { realServers } = this.entries
      .apply({ services: this.#services }, isDriftCheck)
      .services.get('web');
    return [...realServers].flatMap(([name, { intent }]) => (intent === 'ForceRemoved' ? name : [])).join();
  }
}

const [nat, direct] = ['NAT', 'DR'].map((method) => ({ a: method, b: method }));

describe('servers that have changed to DR', () => {
  it('leave in two halves of 30 ms if the host looks for its own VIP', () => {
    const rig = new Rig(nat, direct);
    assert.deepEqual(
      [4000, 4029, 4030, 4059, 4060].map((nowMs) => rig.at(nowMs)),
      ['a', 'a', 'b', 'b', ''],
    );
    assert.equal(rig.entries.dueAtMs, undefined);
  });

  it('are all gone after the second half', () => {
    const rig = new Rig(...['NAT', 'DR'].map((method) => ({ a: method, b: method, c: method, d: method })));
    assert.deepEqual(
      [4000, 4030, 4060].map((nowMs) => rig.at(nowMs)),
      ['a,c', 'b,d', ''],
    );
  });

  it('stay away for 30 ms from their deletion', () => {
    const rig = new Rig(nat, direct);
    rig.at(4000);
    rig.nowMs = 4020;
    rig.write({ b: 'DR' });
    assert.equal(rig.entries.dueAtMs, 4050);
  });

  it('leave at once with UDP', () => {
    const rig = new Rig(nat, direct, 'UDP');
    assert.deepEqual([rig.entries.dueAtMs, rig.at(0, false)], [0, 'a']);
    assert.equal(new Rig(direct, direct, 'UDP').at(0), '', 'not at a start');
    assert.equal(new Rig(nat, { a: 'TUN', b: 'NAT' }, 'UDP').at(0), '', 'not with another method');
  });

  it('go before those that had DR at the start, which may have older entries too', () =>
    assert.deepEqual(
      [new Rig({ a: 'DR', b: 'NAT' }, direct).at(4000), new Rig(direct, direct).at(4000)],
      ['b', 'a'],
    ));

  for (const [intervalMs, repairAtMs] of [
    [1000, 15_000],
    [3000, 19_000],
    [10_000, 30_000],
  ])
    it(`stay until a resolution from before a takeover has ended, with a check every ${intervalMs} ms`, () => {
      const rig = new Rig(direct, direct);
      let nowMs = 10_000;
      rig.host.failover.isHeldElsewhere = () => nowMs === 10_000;
      while (rig.at(nowMs) === '' && nowMs < 60_000) nowMs += intervalMs;
      assert.equal(nowMs, repairAtMs);
    });

  for (const [what, prepare, nowMs = 4000] of [
    ['while the host looks for nothing', ({ host }) => (host.traffic.listUnresolvedNeighbours = () => [])],
    ['while the VIP is not bound', ({ host }) => (host.conflicts.isBound = () => false)],
    ['while another director has the VIP', ({ host }) => (host.failover.isHeldElsewhere = () => true)],
    ['while they get no clients', (rig) => rig.write(direct, 0)],
    [
      'once they have been added anew',
      (rig) => [{}, direct, direct].forEach((servers) => rig.write(servers)),
    ],
    ['while a resolution from before the start can last', () => {}, 3250],
  ])
    it(`stay ${what}`, () => {
      const rig = new Rig(nat, direct);
      prepare(rig);
      assert.equal(rig.at(nowMs), '');
    });
});
