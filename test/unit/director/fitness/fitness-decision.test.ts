import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { decideFitness, type Fitness } from '../../../../src/director/fitness/fitness-decision.ts';

const fit = { isServing: true, isMaster: false, faults: [], lostVips: [], announced: ['p'], interrupted: [] };
const master = { isMaster: true };
const noNetwork = { faults: ['NetworkUnavailable'] };
const noSession = { announced: [], interrupted: ['p'] };

/** Lists what goes against a director once these facts have lasted for a time. */
function judge(own: Partial<Fitness>, others: readonly Partial<Fitness>[], more: object = {}): string {
  const facts = {
    own: { ...fit, ...own },
    others: others.map((other) => ({ ...fit, ...other })),
    hasOtherMaster: own.isMaster !== true,
    detectionSkewMsOf: () => 2000,
    nowMs: 4500,
    ...more,
  };
  const { withdrawn, ...verdict } = decideFitness(facts, decideFitness({ ...facts, nowMs: 0 }));
  return [
    ...(withdrawn === 'All' ? ['all'] : [...withdrawn]).map((what) => `withdraws ${what}`),
    !verdict.canBeRoutedMaster && (verdict.canServe ? 'yields routed' : 'yields'),
    (verdict.unfitProblem ?? verdict.bgpProblem) && 'unready',
  ]
    .filter(Boolean)
    .join(', ');
}

it('an isolated director replaces a drained routed master, and no other', () => {
  const mayKeepRouted = (other: object, more = {}) =>
    decideFitness({
      own: fit,
      others: [{ ...fit, ...other }],
      isIsolated: true,
      detectionSkewMsOf: () => 0,
      nowMs: 0,
      ...more,
    }).canBeRoutedMaster;
  const drained = { isServing: false, isDrained: true };
  assert.equal(mayKeepRouted({ ...drained, ...master }), true);
  assert.equal(mayKeepRouted(drained), false);
  assert.equal(mayKeepRouted({ ...master, isServing: false }), false);
  assert.equal(
    mayKeepRouted({ ...drained, ...master }, { isDrained: true, own: { ...fit, ...drained } }),
    false,
  );
  assert.equal(mayKeepRouted({ ...drained, ...master }, { isCutOffFromBgp: true }), false);
});

describe('a director', () => {
  const silent = { hasSilentPeer: true };
  const cases: Record<string, readonly [expected: string, ...Parameters<typeof judge>]> = {
    'without a pod network': ['withdraws all, yields, unready', noNetwork, [master]],
    'that is still the routed master': ['yields, unready', { ...noNetwork, ...master }, [{}]],
    'whose fault the other may be about to notice': ['yields routed', noNetwork, [master], { nowMs: 4499 }],
    'that joins without a pod network': [
      'withdraws all, yields, unready',
      noNetwork,
      [],
      { ...silent, isJoining: true, hasOtherMaster: false, nowMs: 0 },
    ],
    'without a pod network, beside a drained one': ['', noNetwork, [{ ...master, isServing: false }]],
    'without servers for a VIP that only some others lack': [
      'withdraws b, yields routed',
      { lostVips: ['a', 'b'] },
      [{ ...master, lostVips: ['a'] }, { lostVips: ['a', 'b'] }],
    ],
    'without servers, beside one without a session': ['', { lostVips: ['a'] }, [{ ...master, ...noSession }]],
    'without servers, beside a master of 0.3.0': [
      'withdraws a, yields routed',
      { lostVips: ['a'] },
      [],
      silent,
    ],
    'without a session': ['yields routed, unready', noSession, [master]],
    'without a session, beside a master of 0.3.0': ['yields routed, unready', noSession, [], silent],
    'without a session, beside a dead one': ['', { ...noSession, ...master }, [], silent],
    'that drains with the only session': [
      'yields',
      { isServing: false },
      [{ ...master, ...noSession }],
      { isDrained: true },
    ],
    'that drains beside one with a session': [
      'withdraws all, yields',
      { isServing: false },
      [{ ...master, ...noSession }, {}],
      { isDrained: true },
    ],
    'that has yet to ask BIRD': ['unready', {}, [master], { isBgpUnread: true }],
  };
  for (const [which, [expected, ...facts]] of Object.entries(cases))
    it(`${which}: ${expected || 'stays'}`, () => assert.equal(judge(...facts), expected));
});

const anyFitness = fc
  .record({
    faults: fc.subarray(['NetworkUnavailable', 'Isolated']),
    lostVips: fc.subarray(['a', 'b']),
    announced: fc.subarray(['p', 'q']),
  })
  .map((one) => ({ ...one, interrupted: ['p', 'q'].filter((pool) => !one.announced.includes(pool)) }));

it('faults that all running directors share change nothing', () =>
  fc.assert(
    fc.property(anyFitness, fc.boolean(), fc.boolean(), (shared, isMaster, hasSilent) => {
      assert.equal(
        judge({ ...shared, isMaster }, [{ ...shared, isMaster: !isMaster }], { hasSilentPeer: hasSilent }),
        '',
      );
    }),
  ));

it('whatever their faults, one director is ready, and no withdrawal takes the last route of a VIP', () =>
  fc.assert(
    fc.property(fc.array(anyFitness, { minLength: 2, maxLength: 4 }), (some) => {
      const all = some.map((one, index) => ({ ...one, isMaster: index === 0 }));
      const verdicts = all.map((one, index) => judge(one, all.toSpliced(index, 1)));
      assert.ok(verdicts.some((verdict) => !verdict.includes('unready')));
      const routes = verdicts.filter((_, index) => all[index].announced.includes('p'));
      assert.ok(routes.length === 0 || routes.some((verdict) => !/withdraws (all|a)\b/.test(verdict)));
    }),
    { numRuns: 2000 },
  ));
