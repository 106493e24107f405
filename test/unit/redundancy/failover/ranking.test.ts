import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, describe, it } from 'node:test';
import { listStates, openDirector, plainState, settle, type State } from './director-states.ts';

/** The ranking of "Who is elected" in docs/reference/failover.md, by what new clients get. */
const ranking = [
  { name: 'serves everything', priorities: [96, 104] },
  { name: 'serves some clients', priorities: [22, 97] },
  { name: 'may serve', priorities: [21, 21] },
  { name: 'serves nobody', priorities: [1, 20] },
  { name: 'takes no part', priorities: [0, 0] },
];
const [everything, some, maybe, nobody, noPart] = ranking.keys();

function rankOf({ servers, scripts, links, process }: State): number {
  if (scripts === 'required') return noPart;
  const hasLinkedVip = links.split(' ').some((name) => !name.startsWith('!'));
  if (process === 'drained' || process === 'joining' || servers === 'refusing' || !hasLinkedVip)
    return nobody;
  if (servers === 'silent') return maybe;
  return servers === 0 && scripts === 0 && !links.includes('!') && process === 'running' ? everything : some;
}

/** Whether two directors can be in these states at the same time. */
function canMeet(better: State, worse: State): boolean {
  // Each knows of the other's cordon, and a director yields for a subnet only to one that is as healthy.
  if (better.place === 'without a subnet') return rankOf(better) !== everything;
  return better.place !== 'cordoned' || !['home', 'priority'].includes(worse.place);
}

/** A dead process cannot make up for keepalived's penalty, so a second fault can take it below all others. */
const isDownWithFaults = ({ process, servers, scripts, links }: State): boolean =>
  process === 'down' && (links.includes('!') || scripts === 5 || !(Number(servers) + Number(scripts) <= 3));

describe('the ranking of directors', () => {
  let all: readonly { state: State; rank: number; priority: number }[];
  before(() => {
    all = listStates().map((state) => ({ state, rank: rankOf(state), priority: settle(state).priority }));
  });

  it('lets the better one of every pair preempt the other', () => {
    // States with the same rank, place and priority fare alike.
    const kinds = [
      ...new Map(
        all
          .filter(({ state }) => !isDownWithFaults(state))
          .map((entry) => [`${entry.rank} ${entry.state.place} ${entry.priority}`, entry]),
      ).values(),
    ];
    const wrong = kinds.flatMap((better) =>
      kinds
        .filter((worse) => better.rank < worse.rank && better.priority <= worse.priority)
        .filter((worse) => canMeet(better.state, worse.state))
        .map((worse) => ({ better, worse })),
    );
    assert.deepEqual(wrong.slice(0, 3), []);
  });

  it('never raises a director by the death of its process, so one that serves nobody stays below the others', () => {
    const priorities = new Map(all.map(({ state, priority }) => [JSON.stringify(state), priority]));
    for (const { state, priority } of all.filter((entry) => entry.state.process === 'down'))
      assert.ok(
        priority <= priorities.get(JSON.stringify({ ...state, process: 'running' })),
        JSON.stringify(state),
      );
  });

  it('has the priorities that the manual and ARCHITECTURE.md give', () => {
    const pages = ['docs/reference/failover.md', 'ARCHITECTURE.md'].map((path) => readFileSync(path, 'utf8'));
    for (const [rank, { name, priorities }] of ranking.entries()) {
      const found = all.flatMap((entry) =>
        entry.rank === rank && !isDownWithFaults(entry.state) ? entry.priority : [],
      );
      assert.deepEqual([name, Math.min(...found), Math.max(...found)], [name, ...priorities]);
      const range = rank === noPart ? 'none' : [...new Set(priorities)].join(' to ');
      for (const page of pages) assert.ok(page.includes(`\n| ${name} | ${range} |`), `${name}: ${range}`);
    }
  });

  for (const [change, priority, reason] of [
    [{ role: 'newcomer' }, 98, undefined],
    [{}, 99, undefined],
    [{ role: 'master' }, 100, undefined],
    [{ role: 'busy master' }, 101, undefined],
    [{ place: 'home' }, 102, 'preferred'],
    [{ place: 'priority', role: 'busy master' }, 104, 'highest available priority'],
    [{ place: 'cordoned', role: 'busy master' }, 97, 'cordoned'],
    [{ place: 'without a subnet', role: 'master' }, 96, 'lacks a subnet'],
    [{ servers: 1, role: 'master' }, 93, 'lost 1 service'],
    [{ servers: 3, scripts: 1 }, 71, 'lost 3 services, 1 failing script'],
    [{ servers: 'sorry' }, 64, 'lost 12 services'],
    [{ links: 'eth0 !eth1' }, 57, 'no link on eth1'],
    [{ process: 'isolated' }, 48, 'isolated'],
    [{ process: 'isolated', links: 'eth0 !eth1' }, 24, 'isolated, no link on eth1'],
    [
      { process: 'isolated', links: 'eth0 !eth1', servers: 1, role: 'busy master' },
      23,
      'isolated, no link on eth1, lost 1 service',
    ],
    [{ process: 'isolated', servers: 'silent' }, 21, 'isolated, no server confirmed'],
    [{ links: '!eth1 !eth2' }, 15, 'no link on eth1 and eth2'],
    [{ links: '!eth1', servers: 1, role: 'busy master' }, 10, 'no link on eth1, lost 1 service'],
    [{ servers: 'refusing' }, 15, 'lost all servers'],
    [{ process: 'drained' }, 8, 'drained'],
    [{ process: 'joining' }, 1, 'joining'],
    [{ scripts: 'required' }, 0, 'a required script fails'],
  ] as const)
    it(`gives ${priority} to a director with ${JSON.stringify(change)}`, () => {
      assert.deepEqual(settle({ ...plainState, ...change }), { priority, reason });
    });

  it('says that the checks of a new backup are pending, and not that it has lost services', () => {
    const director = openDirector(plainState);
    director.tick(0);
    assert.equal(director.election.rankReason, 'first checks pending');
  });
});

/**
 * Plays the same changes to a master and a backup. keepalived sees a link at once, a missing heartbeat after two
 * seconds, and its return after one. A director notices a change at its next tick.
 * @param leadMs how much earlier the backup's checks have their results
 * @returns the longest time for which the backup ranks above the master
 */
function findLongestLead(links: string, changes: readonly Partial<State>[], leadMs: number): number {
  const stateAt = (atMs: number) => changes[Math.floor((atMs - 70_000) / 20_000)] ?? {};
  const pair = (['master', 'backup'] as const).map((role) => {
    const first = { ...plainState, role, links };
    const lead = role === 'backup' ? leadMs : 0;
    const seenAt = (atMs: number) => ({
      ...first,
      ...stateAt(atMs + lead),
      links: stateAt(atMs).links ?? links,
    });
    return { seenAt, director: openDirector(first) };
  });
  let [longestMs, sinceMs] = [0, undefined];
  for (let atMs = 0; atMs < 90_000 + 20_000 * changes.length; atMs += 250) {
    const [ofMaster, ofBackup] = pair.map(({ seenAt, director }) => {
      director.tick(atMs, seenAt(atMs));
      const hasFallen = [1000, 2000].every((ms) => seenAt(atMs - ms).process === 'isolated');
      return director.advertise({ ...seenAt(atMs), process: hasFallen ? 'isolated' : 'running' });
    });
    sinceMs = ofBackup > ofMaster ? (sinceMs ?? atMs) : undefined;
    longestMs = Math.max(longestMs, sinceMs === undefined ? 0 : atMs - sinceMs + 250);
  }
  return longestMs;
}

describe('a fault that both directors have', () => {
  const isolated = { process: 'isolated' } as const;
  for (const [name, links, changes] of [
    ['the link of all VIPs is lost', 'eth1', [{ links: '!eth1' }]],
    [
      'silent servers begin to refuse',
      'eth0',
      [isolated, { ...isolated, servers: 'silent' }, { ...isolated, servers: 'refusing' }, isolated],
    ],
    [
      'isolated directors lose a link and services',
      'eth0 eth1',
      [
        isolated,
        { ...isolated, links: 'eth0 !eth1' },
        { ...isolated, links: 'eth0 !eth1', servers: 9 },
        isolated,
      ],
    ],
    [
      'directors without a link become isolated',
      'eth0 eth1',
      [{ links: 'eth0 !eth1' }, { ...isolated, links: 'eth0 !eth1' }],
    ],
  ] as const)
    it(`moves nothing when ${name}`, () => {
      assert.equal(findLongestLead(links, changes, 0), 0);
    });

  it('moves nothing when either sees first that silent servers refuse', () => {
    const changes = ['refusing', 'silent', 'refusing'].map((servers) => ({ servers }));
    for (const leadMs of [-2000, 2000]) assert.equal(findLongestLead('eth0', changes, leadMs), 0);
    assert.ok(findLongestLead('eth0', changes, 6000) > 0, 'the control');
  });
});
