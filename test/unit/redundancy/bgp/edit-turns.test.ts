import assert from 'node:assert/strict';
import { it } from 'node:test';
import { deflateRawSync } from 'node:zlib';
import * as fc from 'fast-check';
import { EditTurns } from '../../../../src/redundancy/bgp/edit-turns.ts';

/**
 * Runs directors for two minutes. A message takes a second.
 * @param arrivals the second at which each gets the edit
 * @param outage for how many seconds the edit ends a session
 * @param foreign what one more director sends
 * @returns the second at which each has applied it
 */
function play(arrivals: readonly number[], outage: number, foreign?: Buffer): readonly number[] {
  const sent = new Map<string, Buffer>(foreign && [['10.0.0.9', foreign]]);
  const count = arrivals.length + sent.size;
  const world = { second: 0, delivered: [...sent] };
  const directors = arrivals.map((arrival, index) => {
    const ownIp = `10.0.0.${index + 1}`;
    const peers = {
      members: { ownIp, count },
      send: (bytes: Buffer) => sent.set(ownIp, bytes),
      lastMessagesOf: () => new Map(world.delivered.filter(([from]) => from !== ownIp)),
    };
    return {
      arrival,
      applied: Infinity,
      turns: new EditTurns(peers, { monotonicMs: () => 1000 * world.second }),
    };
  });
  for (let second = 0; second < 120; second++) {
    Object.assign(world, { second, delivered: [...sent] });
    for (const director of directors) {
      const { arrival, applied, turns } = director;
      const [up, down] = second > applied && second <= applied + outage ? [[], ['p']] : [['p'], []];
      const edited = second >= arrival && second < applied ? ['p'] : [];
      if (turns.deferEdits({ up, down, edited }).size < edited.length) director.applied = second;
    }
  }
  return directors.map(({ applied }) => applied);
}

const saying = (json: string) => Buffer.concat([Buffer.from('LB\u0001'), deflateRawSync(json)]);

it('every director applies an edit, and only after the session of the last one is back', () =>
  fc.assert(
    fc.property(fc.array(fc.nat(20), { minLength: 2, maxLength: 4 }), fc.nat(10), (arrivals, outage) => {
      const times = play(arrivals, outage).toSorted((a, b) => a - b);
      assert.ok(times.every((time, at) => time < Infinity && (at === 0 || time > times[at - 1] + outage)));
    }),
  ));

it('a wrong edit stops at the first director', () =>
  assert.deepEqual(play([0, 0, 0], Infinity), [3, Infinity, Infinity]));

it('the only director applies an edit at once', () => assert.deepEqual(play([0], 1), [0]));

it('a session that is down holds an edit up only at the last one that works', () => {
  assert.deepEqual(play([0], 1, saying('{"down":["p"]}')), [Infinity]);
  assert.deepEqual(play([0, 0], 1, saying('{"down":["p"]}')), [3, 10]);
});

it('a director without a readable report gets a head start', () => {
  for (const bytes of [Buffer.from('LB'), Buffer.from('LB\u0001?'), ...['null', '{"up":1}', '{'].map(saying)])
    assert.deepEqual(play([0], 1, bytes), [15]);
});
