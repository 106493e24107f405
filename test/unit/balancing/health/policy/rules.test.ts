import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  toCheckStart,
  dampCheckState,
  detectIsolation,
  firstCheckState,
  isPanicking,
  isQuorumMet,
  newFlapHistory,
  slowStartWeight,
} from '#health/pure';
import { nextCheckState } from '../../../../../src/balancing/health/policy/check-state.ts';

describe('a director is isolated if most servers of most services are silent', () => {
  const [lost, half, fine] = [3, 2, 0].map((failing) => ({ tenant: 'a', serving: 4, failing }));
  const ofOther = (service) => ({ ...service, tenant: 'b' });

  for (const [what, isIsolated, services, more] of [
    ['two services and three hosts are enough', true, [lost, lost]],
    ['two hosts are too few', false, [lost, lost], { failingHosts: 2 }],
    ['one service is too few', false, [lost]],
    [
      'a service without servers does not count',
      false,
      [lost, { ...fine, serving: 0 }, { ...lost, serving: 0 }],
    ],
    [
      'nor does it count against the others',
      true,
      [lost, lost, { ...fine, serving: 0 }, { ...fine, serving: 0 }],
    ],
    ['half of the servers are not most', false, [half, half]],
    ['half of the services are not most', false, [lost, lost, fine, fine]],
    ['it lasts while a third of the services are silent', true, [lost, fine, fine], { wasIsolated: true }],
    ['it ends at a quarter', false, [lost, fine, fine, fine], { wasIsolated: true }],
    ['one of two namespaces cannot keep it up', false, [lost, lost, ofOther(fine)], { wasIsolated: true }],
    ['two namespaces can cause it', true, [lost, ofOther(lost)]],
  ] as const)
    it(what, () => {
      const input = { services, failingHosts: 3, isUplinkDown: false, wasIsolated: false, ...more };
      assert.equal(detectIsolation(input), isIsolated ? 'MostServersFail' : undefined);
    });
});

it('a server that fails twice in ten minutes stays out for a minute', () => {
  const isUpAfter = (secondFailure: number, passing: number) =>
    [
      [false, 0],
      [true, 1],
      [false, secondFailure],
      [true, passing],
    ].reduce(({ history }, [isUp, second]) => dampCheckState(history, isUp, 1000 * second), {
      history: newFlapHistory(true),
    }).isUp;
  assert.deepEqual(
    [isUpAfter(10, 69), isUpAfter(10, 70), isUpAfter(590, 599), isUpAfter(590, 600), isUpAfter(601, 602)],
    [false, true, false, true, true],
  );
});

it('a quorum begins at its minimum, and only then has a hysteresis', () => {
  const isMet = (policy, up: number, wasMet?: boolean) => {
    const members = [0, 1, 2, 3].map((index) => ({ isUp: index < up, configuredWeight: 1 }));
    return isQuorumMet({ countIn: 'Servers', minimum: 2, hysteresis: 1, ...policy }, members, wasMet);
  };
  assert.deepEqual(
    [isMet({}, 1), isMet({}, 2), isMet({}, 2, false), isMet({}, 1, true)],
    [false, true, false, true],
  );
  const percent = { isPercent: true, minimum: 90, hysteresis: 20 };
  assert.deepEqual([isMet(percent, 3, false), isMet(percent, 4, false)], [false, true]);
});

it('panic begins below the threshold, and never without servers', () =>
  assert.deepEqual(
    [isPanicking(50, 1, 3), isPanicking(50, 2, 4), isPanicking(50, 0, 0)],
    [true, false, false],
  ));

it('slow start has ten equal steps of at least a second, and leaves weight 0 alone', () => {
  const weightAt = (seconds: number, nowMs: number, weight = 110) =>
    slowStartWeight(weight, 0, 1000 * seconds, nowMs);
  assert.deepEqual(
    [0, 29_999, 30_000, 299_999, 300_000].map((nowMs) => weightAt(300, nowMs).weight),
    [10, 10, 20, 100, 110],
  );
  assert.deepEqual(weightAt(4, 0), { weight: 22, nextStepAtMs: 1000 });
  assert.deepEqual([weightAt(300, 0, 0).weight, weightAt(300, 0, 1).weight], [0, 1]);
});

describe('a check state', () => {
  const thresholds = { successThreshold: 2, failureThreshold: 3 };
  const passed = { kind: 'passed' };
  const failed = (reason: string, status?: string) => ({ kind: 'failed', reason, status });
  const after = (beginning, ...outcomes) =>
    outcomes.reduce(
      (state, outcome) => nextCheckState(state, outcome, thresholds, 9),
      firstCheckState(beginning, 5),
    );
  const [newUp, newDown] = ['Up', 'Down'].map((initialState) => ({ kind: 'new', initialState }));
  const down = { kind: 'kept', isUp: false, reason: 'ConnectTimeout', sinceMs: 1 };

  it('survives an edit of the check, with its cause and its time', () => {
    for (const beginning of [newUp, newDown, down])
      assert.deepEqual(toCheckStart(after(beginning)), beginning);
    assert.equal(after({ ...down, isUp: true }).reason, undefined);
  });

  it('is proven by a first probe that agrees with it', () =>
    assert.deepEqual(
      [after(newUp, passed).isProven, after(newDown, failed('ConnectTimeout')).isProven],
      [true, true],
    ));

  it('has the cause of the last failure, but an absent host stays unreachable', () => {
    const causeAfter = (...failures) => after(down, ...failures).status ?? after(down, ...failures).reason;
    assert.equal(causeAfter(failed('HostUnreachable'), failed('ConnectTimeout')), 'HostUnreachable');
    assert.equal(causeAfter(failed('ConnectionRefused'), failed('ConnectTimeout')), 'ConnectTimeout');
    assert.equal(causeAfter(failed('StatusUnexpected', '500'), failed('StatusUnexpected', '503')), '503');
  });

  it('has the weight of a script only while it is up', () => {
    const weighed = { ...passed, weight: 7 };
    assert.deepEqual([after(down, weighed).weight, after(down, weighed, weighed).weight], [undefined, 7]);
  });
});
