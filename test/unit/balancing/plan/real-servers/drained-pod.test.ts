import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  rankOfState,
  stateOfEndpoint,
  stateOfPod,
} from '../../../../../src/balancing/plan/real-servers/endpoint-state.ts';

it('a pod that a user drains is no last resort for directors, even while it terminates', () => {
  const endpoint = { isReady: true, isServing: true, isTerminating: false };
  for (const deletionDeadlineMs of [undefined, 5]) {
    const pod = {
      phase: 'Running',
      ips: ['10.0.0.1'],
      isReady: true,
      deletionDeadlineMs,
      isDraining: true,
    } as const;
    const expected = {
      phase: 'Draining',
      reason: 'PodDrained',
      deadlineMs: deletionDeadlineMs,
      isLastResort: false,
    } as const;
    assert.deepEqual([stateOfPod(pod), stateOfEndpoint(endpoint, pod)], [expected, expected]);
    assert.equal(rankOfState(expected), 2);
  }
});
